package nginx

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

const addException = ": if the site needs such requests, give them a new path that has no rules"

// checkTarget reports if the route for a request's new path would reject it, although nginx does not ask that location.
// Needed by: location /a/ { proxy_pass http://app/b/; } location /b/ { deny all; }
func checkTarget(r request.Request, a answer.Answer) answer.Answer {
	lead, known := r.KnownPath()
	if !known {
		lead = r.PathLead()
	}
	l, regexes := r.Server.Descend(lead, known)
	paths := r.Paths()
	if i := slices.IndexFunc(regexes, func(l *site.Scope) bool { return r.Patterns.Covers(l.Regex, paths) }); i >= 0 {
		l = regexes[i]
	}
	isInternal := l.Last("internal") != nil
	if isInternal && l.Regex == nil && strings.HasSuffix(l.Path, "/") && !hasStricterRules(r, l, draft.Guards{}) { // no other route finds its files
		r.Found.TakesNewPaths[l], isInternal = true, false
	}
	isRejected := isInternal || l != r.Scope.Location() && hasStricterRules(r, l, a.Guards) || rejectsDirectly(r)
	if isRejected && (len(regexes) > 0 || !isOfAnotherApplication(r, l, a)) {
		a.Notes = append(a.Notes, site.Note(r.Cause, fmt.Sprintf("requests may be rejected: the rules of line %d also hold for the new path"+addException, l.Directive.Line)))
	} else if internal := r.Server.ExactInternalAmong(paths); internal != nil && a.Service != "" && r.Cause.Name == "rewrite" {
		// Needed by: location /a/ { rewrite ^/a/(.*) /b/$1 break; proxy_pass http://app; } location = /b/c { internal; }
		a.Notes = append(a.Notes, site.Note(r.Cause, fmt.Sprintf("the new path %s gets 404, because line %d is internal"+addException, internal.Path, internal.Directive.Line)))
	} else if rule := ruleForSomeTargets(r, a.Guards, lead, regexes); rule != nil {
		n := site.Note(r.Cause, fmt.Sprintf("the rules of line %d also hold for a new path that matches there"+addException, rule.Directive.Line))
		n.Minor = lead != "/" // otherwise the application's whole tree gets the rules of the site, and is hardly an alias of that
		a.Notes = append(a.Notes, n)
	}
	return a
}

// isOfAnotherApplication reports whether a location is "/", and has one answer for all requests, without the service of a. The proxy
// does not apply its rules to that service's new paths.
func isOfAnotherApplication(r request.Request, l *site.Scope, a answer.Answer) bool {
	isForAllPaths := l.Path == "/" && !l.Exact && l.Regex == nil
	if r.IsTrial || !isForAllPaths || l == r.Scope.Location() || a.Service == "" || len(a.Files) > 0 {
		return false
	}
	r.IsTrial, r.Notes, r.Condition = true, nil, nil
	answers := serveRequest(r)
	return len(answers) == 1 && answers[0].Service != a.Service
}

// ruleForSomeTargets returns a location with further rules that may match a request's new path, although not its own, or nil.
// Needed by: location /a/ { proxy_pass http://app/b/; } location /b/c/ { deny all; }
func ruleForSomeTargets(r request.Request, passed draft.Guards, lead string, regexes []*site.Scope) *site.Scope {
	if strings.HasPrefix(r.URI, tmpl.Path) { // it begins with the client's, and checkBypassed has the locations for its ending
		return nil
	}
	paths := r.Paths()
	for _, l := range regexes {
		isMissed := r.First != nil && r.First.NoRegex || l.Regex.Anchored // by the request's own path
		if isMissed && l != r.Scope.Location() && r.Patterns.Overlap(l.Regex, paths) && hasStricterRules(r, l, passed) {
			return l
		}
	}
	for _, l := range r.Server.Locations {
		isBelow := len(l.Path) > len(lead) && strings.HasPrefix(l.Path, lead) && l.Regex == nil
		if isBelow && hasStricterRules(r, l, passed) && r.Patterns.Overlap(r.Patterns.Prefix(l.Path), paths) {
			return l
		}
	}
	return nil
}

// rejectsDirectly reports whether an if would reject some of these requests, had the client asked for their new path.
// Needed by: if ($uri ~ ^/b/) { return 403; } location /a/ { proxy_pass http://app/b/; }
func rejectsDirectly(r request.Request) bool {
	if r.IsTrial {
		return false
	}
	r.IsTrial, r.Notes, r.Condition = true, nil, nil
	return slices.ContainsFunc(serveRequest(r), func(a answer.Answer) bool {
		return a.Status >= 400 && a.Status < 500 && len(a.Notes) == 0 // with a note, the converter could not tell
	})
}

// checkCapturedScript reports if the site's location for scripts would reject one that only a part of the request's path names.
// The proxy takes that name for a new path.
// Needed by: location ~ ^/\d(/.+\.php)$ { fastcgi_param SCRIPT_FILENAME /r$1; fastcgi_pass php:9000; } location ~ \.php$ { deny all; }
func checkCapturedScript(r request.Request, a answer.Answer, filename *site.Directive) []draft.Note {
	name := a.Files[0].Path
	if r.URI != tmpl.Path || r.Scope.Alias() != nil || tmpl.IsFixed(name) || strings.Contains(name, tmpl.Path) || r.BeginsWith(name) {
		return nil
	}
	direct := r
	direct.Scope = r.Server.LocationOf(tmpl.FixedDir(name) + "/a.php")
	if direct.Scope == r.Scope.Location() || direct.Root() != a.Base || !hasStricterRules(r, direct.Scope, a.Guards) {
		return nil
	}
	const text = "requests may be rejected: the rules of line %d also hold for the script's own path: if the site needs such requests, give this location a root of its own"
	return []draft.Note{site.Note(firstOf(r.Scope.Own["try_files"], []*site.Directive{filename}), fmt.Sprintf(text, direct.Scope.Directive.Line))}
}

// checkBypassed deals with the locations that nginx chooses for only some of the paths that a request may have been given.
// If one has rules that the proxy would not apply, the requests that may get it are denied, or all if no pattern says which.
// Needed by: rewrite ^/v\d/(.*) /$1 last; location /a/ { root /a; }
func checkBypassed(r request.Request, a answer.Answer) answer.Answer {
	if r.IsTrial {
		return a
	}
	var lost []request.Bypass
	missed := map[missedBy][]int{} // the lines of locations
	bypassed := slices.DeleteFunc(slices.Clone(r.Bypassed), func(b request.Bypass) bool { return request.TakesClientsPath(r, b) })
	for _, b := range bypassed {
		l := b.Location
		if !r.IsIndex || !strings.HasPrefix(b.From.URI, tmpl.Path) { // render.DenyIdleScripts knows the index of the client's own path
			answer.AddDetours(b, a)
		}
		hasRules := hasFurtherRules(r, l, a.Guards)
		isChecked := hasRules && answer.IsCheckedName(r, a, b) && keepsRules(r, b)
		losesGuard := hasRules && !isChecked || !r.IsIndex && (rewritesToRules(l) || answer.Withholds(l, a))
		if a.Status < 400 && losesGuard {
			b.Lost = site.PatternOf(r.Patterns, l)
			lost = append(lost, b)
			continue
		}
		if a.Status < 400 && !r.IsIndex {
			isElsewhere := func(target *pattern.Pattern) bool { return !r.Patterns.Overlap(b.Paths, target) }
			if targets := slices.DeleteFunc(pathsToRulesIn(r, l), isElsewhere); len(targets) > 0 {
				b.Lost = cmp.Or(pattern.Union(targets), site.PatternOf(r.Patterns, l))
				lost = append(lost, b)
			}
		}
		if isChecked {
			r.Found.GuardsNewPaths[l], a.NeedsNewName = true, a.NeedsNewName || !r.IsIndex
		}
		isRejectedEitherWay := l.RefusesAll() && (isChecked || a.Status == 403 || a.Status == 404)
		switch onlyAddsRules := isChecked && answersLike(l, r.Scope); {
		case isRejectedEitherWay, onlyAddsRules:
		case r.IsIndex && r.HasZonesForIndexes(l):
		case r.IsIndex:
			a.OtherLocations = append(slices.Clip(a.OtherLocations), l)
		default:
			by := missedBy{b.From.Cause, stricterRules(r, a, l)}
			missed[by] = append(missed[by], l.Directive.Line)
		}
	}
	if b := request.DenyOrigins(r.Patterns, lost); b != nil {
		r.Pattern, r.When = a.Pattern, a.When
		return answer.DenyNewPath(r, b.From.Cause, fmt.Sprintf("those below %s that the line gives a new path, because "+answer.NeverGets+", "+answer.MayRejectIt, r.Zone, b.Location.Directive.Line))
	}
	for by, lines := range missed {
		a.Notes = append(slices.Clip(a.Notes), by.note(lines))
	}
	return a
}

// hasFurtherRules reports whether a location may keep out a request that has passed these guards.
func hasFurtherRules(r request.Request, l *site.Scope, passed draft.Guards) bool {
	return hasStricterRules(r, l, passed) || request.GuardsOtherwise(r, l)
}

// missedBy is what the locations share that one message names.
type missedBy struct {
	cause       *site.Directive
	consequence string
}

func (m missedBy) note(lines []int) draft.Note {
	lines = slices.Compact(slices.Sorted(slices.Values(lines)))
	text, next := fmt.Sprintf(answer.NeverGets+" or its headers", lines[0]), ", nor that of line %d"
	for _, line := range lines[1:] {
		text, next = text+fmt.Sprintf(next, line), " or %d"
	}
	return site.Note(m.cause, text+m.consequence+answer.GiveThemARoute)
}

// stricterRules returns the end of a message if an answer has rules that a bypassed location lacks.
// Needed by: rewrite ^/v/(.*) /$1 last; location /a/ { } location / { deny 10.0.0.1; }
func stricterRules(r request.Request, a answer.Answer, bypassed *site.Scope) string {
	chosen := a.From.Location()
	if r.Scope = bypassed; !chosen.RefusesAll() && accessOf(r).Include(a.Guards) {
		return ""
	}
	return fmt.Sprintf(", so the rules of line %d may reject it", chosen.Directive.Line)
}

// answersLike reports whether a location sends the same files, or has the same upstream, with the same headers as a scope.
func answersLike(l, s *site.Scope) bool {
	isSame := func(name string) bool { return l.Holder(name) == s.Holder(name) }
	inheritsSame := isSame("root") && isSame("add_header") && isSame("expires") && isSame("proxy_set_header") && isSame("internal")
	triesOwnFile := l.Own["try_files"] == nil || l.Own["try_files"][0].Arg(0) == "$uri"
	onlyRejects := !slices.ContainsFunc(l.Script.Steps, func(st *site.Step) bool { return !mayReject(st) })
	return l.Handler.Arg(0) == s.HandlerInForce().Arg(0) && inheritsSame && triesOwnFile && onlyRejects
}

// rewritesToRules reports whether a location's rewrites lead to rules, whatever values their variables have.
func rewritesToRules(l *site.Scope) bool {
	var lines []*site.Directive
	for _, j := range l.Rewrites() {
		lines = append(lines, j.Directive)
	}
	return l.LeadsToRules(lines)
}

// keepsRules reports whether the routes for a client's own request for the new path have the rules that nginx applies to r.
func keepsRules(r request.Request, b request.Bypass) bool {
	return !request.GuardsOtherwise(r, b.Location) && hasPlainRules(r, b.Location) && request.ReachesDirectly(r, b)
}

// hasPlainRules reports whether a scope's steps do nothing but reject requests, for reasons that a rewrite has not changed.
// An error page must not replace such a refusal either.
// Needed by: location ~ ^/d/.*\.html$ { deny all; error_page 403 https://a.test/; }
func hasPlainRules(r request.Request, s *site.Scope) bool {
	if s == nil {
		return true
	}
	r.Scope = s
	if s.Last("internal") != nil && s.Replaces(404) || s.Replaces(403) && accessOf(r).closed {
		return false
	}
	for _, st := range s.Script.Steps {
		isPlain := st.Directive.Name == "if" && hasPlainRules(r, st.Body) || st.Directive.Name == "set" || s.RefusesBy(st.Directive)
		if !isPlain || request.ReadsChange(r, st.Directive) {
			return false
		}
	}
	return hasPlainRules(r, s.Limit)
}

// bypassingGuardsIn records that a new path bypasses those regular expressions within a location that may keep requests out.
// Needed by: rewrite ^/v\d/(.*) /$1 last; location /a/ { location ~ \.sql$ { deny all; } }
func bypassingGuardsIn(r request.Request, outer *site.Scope) request.Request {
	for _, l := range outer.Regexes {
		if r.Patterns.Overlap(r.Paths(), r.Patterns.Prefix(l.PrefixAround()), l.Regex) {
			if hasFurtherRules(r, l, draft.Guards{}) || l.Jumps() != nil {
				r = request.WithBypass(r, l)
			}
			r = bypassingGuardsIn(r, l)
		}
	}
	return r
}

// bypassingExpression records that a new path bypasses a location with a regular expression. If that rejects all its requests and the proxy
// would not do so for a new path, it tries to deny only the paths that match the expression, so that the rewrite keeps its other requests.
// Needed by: location ~ /private/ { deny all; } rewrite ^(.*)$ $1.html;
func bypassingExpression(r request.Request, l *site.Scope) (request.Request, []answer.Answer) {
	bypassing := request.WithBypass(r, l)
	b := &bypassing.Bypassed[len(bypassing.Bypassed)-1]
	if r.IsTrial || !l.RefusesAll() || keepsRules(r, *b) || request.HasException(r, l) {
		return bypassing, nil
	}
	denial := answer.Deny(r, r.Cause, fmt.Sprintf("only those that match the expression of line %d, because no route has its rules for the new path", l.Directive.Line))
	denial.Pattern = cmp.Or(r.Patterns.Both(r.ZonePaths(), r.Pattern, l.Regex), l.Regex)
	if request.EndingDecides(r, l) {
		return r, []answer.Answer{denial}
	}
	if b.IsDenied = true; !keepsRules(r, *b) {
		b.IsDenied = false
		return bypassing, nil
	}
	if _, regexes := r.Server.Descend(r.Zone, r.Exact); !slices.Contains(regexes, l) { // no path in this zone has the rules
		return bypassing, nil
	}
	return bypassing, []answer.Answer{denial}
}
