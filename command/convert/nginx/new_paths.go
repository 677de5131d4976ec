package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// checkTarget reports if the route for a request's new path would reject it, although nginx does not ask that location.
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
	if r.IsTrial || l.Path != "/" || l.Exact || l.Regex != nil || l == r.Scope.Location() || a.Service == "" || len(a.Files) > 0 {
		return false
	}
	r.IsTrial, r.Notes, r.Condition = true, nil, nil
	answers := serveRequest(r)
	return len(answers) == 1 && answers[0].Service != a.Service
}

// checkCapturedScript reports if the site's location for scripts would reject one that only a part of the request's path names.
// The proxy takes that name for a new path.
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

// ruleForSomeTargets returns a location with further rules that may match a request's new path, although not its own, or nil.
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
		if len(l.Path) > len(lead) && strings.HasPrefix(l.Path, lead) && l.Regex == nil && hasStricterRules(r, l, passed) && r.Patterns.Overlap(r.Patterns.Prefix(l.Path), paths) {
			return l
		}
	}
	return nil
}

// rejectsDirectly reports whether an if would reject some of these requests, had the client asked for their new path.
func rejectsDirectly(r request.Request) bool {
	if r.IsTrial {
		return false
	}
	r.IsTrial, r.Notes, r.Condition = true, nil, nil
	return slices.ContainsFunc(serveRequest(r), func(a answer.Answer) bool {
		return a.Status >= 400 && a.Status < 500 && len(a.Notes) == 0 // with a note, the converter could not tell
	})
}

const addException = ": if the site needs such requests, give them a new path that has no rules"
