package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// checkTarget reports if the route for a request's new path would reject it, although nginx does not ask that location.
func checkTarget(r request, a answer) answer {
	lead, known := r.knownPath()
	if !known {
		lead = r.pathLead()
	}
	l, regexes := r.server.descend(lead, known)
	paths := r.paths()
	if i := slices.IndexFunc(regexes, func(l *scope) bool { return r.patterns.Covers(l.re, paths) }); i >= 0 {
		l = regexes[i]
	}
	isInternal := l.last("internal") != nil
	if isInternal && l.re == nil && strings.HasSuffix(l.path, "/") && !hasStricterRules(r, l, draft.Guards{}) { // no other route finds its files
		r.found.takesNewPaths[l], isInternal = true, false
	}
	isRejected := isInternal || l != r.scope.location() && hasStricterRules(r, l, a.Guards) || rejectsDirectly(r)
	if isRejected && (len(regexes) > 0 || !isOfAnotherApplication(r, l, a)) {
		a.Notes = append(a.Notes, note(r.cause, fmt.Sprintf("requests may be rejected: the rules of line %d also hold for the new path"+addException, l.d.Line)))
	} else if internal := r.server.exactInternalAmong(paths); internal != nil && a.Service != "" && r.cause.Name == "rewrite" {
		a.Notes = append(a.Notes, note(r.cause, fmt.Sprintf("the new path %s gets 404, because line %d is internal"+addException, internal.path, internal.d.Line)))
	} else if rule := ruleForSomeTargets(r, a.Guards, lead, regexes); rule != nil {
		n := note(r.cause, fmt.Sprintf("the rules of line %d also hold for a new path that matches there"+addException, rule.d.Line))
		n.Minor = lead != "/" // otherwise the application's whole tree gets the rules of the site, and is hardly an alias of that
		a.Notes = append(a.Notes, n)
	}
	return a
}

// isOfAnotherApplication reports whether a location is "/", and has one answer for all requests, without the service of a. The proxy
// does not apply its rules to that service's new paths.
func isOfAnotherApplication(r request, l *scope, a answer) bool {
	if r.isTrial || l.path != "/" || l.exact || l.re != nil || l == r.scope.location() || a.Service == "" || len(a.files) > 0 {
		return false
	}
	r.isTrial, r.notes, r.condition = true, nil, nil
	answers := serveRequest(r)
	return len(answers) == 1 && answers[0].Service != a.Service
}

// checkCapturedScript reports if the site's location for scripts would reject one that only a part of the request's path names.
// The proxy takes that name for a new path.
func checkCapturedScript(r request, a answer, filename *directive) []draft.Note {
	name := a.files[0].path
	if r.uri != vPath || r.scope.alias() != nil || isFixed(name) || strings.Contains(name, vPath) || r.beginsWith(name) {
		return nil
	}
	direct := r
	direct.scope = r.server.locationOf(fixedDir(name) + "/a.php")
	if direct.scope == r.scope.location() || direct.root() != a.base || !hasStricterRules(r, direct.scope, a.Guards) {
		return nil
	}
	const text = "requests may be rejected: the rules of line %d also hold for the script's own path: if the site needs such requests, give this location a root of its own"
	return []draft.Note{note(firstOf(r.scope.own["try_files"], []*directive{filename}), fmt.Sprintf(text, direct.scope.d.Line))}
}

// exactInternalAmong returns an exact location with internal for one of some paths, or nil.
func (s *server) exactInternalAmong(paths *pattern.Pattern) *scope {
	for _, l := range s.internals {
		if l.exact && paths.Matches(l.path) {
			return l
		}
	}
	return nil
}

// fitNewPaths adjusts a refusal to the other routes whose new paths lead to its location. It must be called after all
// requests of the server have been followed, since checkTarget and checkBypassed find those routes.
func (a *answer) fitNewPaths() {
	l := a.from.location()
	if a.Status == 404 && a.isInvalid { // without candidates, it gives 404 too
		a.Status = 0
	} else if a.Status == 404 && a.found.takesNewPaths[l] {
		const why = "the route gives clients 404 by trying only a file that is never served; respond would also reject the rewrites that lead here"
		a.Status, a.Notes = 0, append(slices.Clip(a.Notes), remark(l.last("internal"), why))
	}
	a.GuardsNewPaths = a.Status >= 400 && a.found.guardsNewPaths[l]
}

// ruleForSomeTargets returns a location with further rules that may match a request's new path, although not its own, or nil.
func ruleForSomeTargets(r request, passed draft.Guards, lead string, regexes []*scope) *scope {
	if strings.HasPrefix(r.uri, vPath) { // it begins with the client's, and checkBypassed has the locations for its ending
		return nil
	}
	paths := r.paths()
	for _, l := range regexes {
		isMissed := r.first != nil && r.first.noRegex || l.re.Anchored // by the request's own path
		if isMissed && l != r.scope.location() && r.patterns.Overlap(l.re, paths) && hasStricterRules(r, l, passed) {
			return l
		}
	}
	for _, l := range r.server.locations {
		if len(l.path) > len(lead) && strings.HasPrefix(l.path, lead) && l.re == nil && hasStricterRules(r, l, passed) && r.patterns.Overlap(r.patterns.Prefix(l.path), paths) {
			return l
		}
	}
	return nil
}

// rejectsDirectly reports whether an if would reject some of these requests, had the client asked for their new path.
func rejectsDirectly(r request) bool {
	if r.isTrial {
		return false
	}
	r.isTrial, r.notes, r.condition = true, nil, nil
	return slices.ContainsFunc(serveRequest(r), func(a answer) bool {
		return a.Status >= 400 && a.Status < 500 && len(a.Notes) == 0 // with a note, the converter could not tell
	})
}

const addException = ": if the site needs such requests, give them a new path that has no rules"
