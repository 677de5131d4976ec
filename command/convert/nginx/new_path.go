package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// bypass is a location that nginx chooses for only some of the paths that a template stands for.
type bypass struct {
	location *scope
	uri      string // the template
}

// rewritesAgain reports whether the location is a prefix whose paths all get another one.
func (b bypass) rewritesAgain() bool {
	return b.location.re == nil && slices.ContainsFunc(b.location.script.steps, func(st *step) bool { return st.d.Name == "rewrite" && st.redirectStatus() == 0 })
}

// checkBypassed deals with the locations that nginx chooses for only some of the paths that a request may have been given.
// No route can tell those requests from the others. So if the location has rules that the proxy would not apply, all are denied.
func (c *converter) checkBypassed(r request, a answer) answer {
	for _, b := range r.bypassed {
		l := b.location
		text := fmt.Sprintf("the new path never gets the location of line %d", l.d.Line)
		hasRules, isChecked := c.restricts(r, l, a.Guards), c.isCheckedName(r, a, b)
		if hasRules && !isChecked && a.Status < 400 {
			r.pattern, r.when = a.Pattern, a.When
			return r.deny(r.cause, text+", which has rules: give these requests a route of their own")
		}
		a.needsNewName = a.needsNewName || hasRules && isChecked && !r.isIndex
		isRejectedEitherWay := l.refusesAll() && (isChecked || a.Status == 403 || a.Status == 404)
		isReportedWithIndex := r.isIndex && (hasRules || !strings.Contains(l.re.Text(), "php")) // by addIndex, unless the location is for scripts
		onlyAddsRules := hasRules && isChecked && l.answersLike(r.scope)
		if !isRejectedEitherWay && !isReportedWithIndex && !onlyAddsRules {
			a.Notes = append(slices.Clip(a.Notes), note(r.cause, text+": give these requests a route of their own"))
		}
	}
	return a
}

// isCheckedName reports whether the proxy applies a location's rules to the new path by itself. It does for an index, for
// the target of a rewrite, and for the file that it opens, but not for a fallback that replaces the path again.
func (c *converter) isCheckedName(r request, a answer, b bypass) bool {
	if r.isIndex {
		return true
	}
	if slices.ContainsFunc(r.bypassed, bypass.rewritesAgain) { // nginx may apply the rules to yet another path
		return false
	}
	target, _ := cutQuery(a.Rewrite)
	isForFiles := b.location.re != nil && !b.location.re.Anchored
	return target == b.uri || isForFiles && r.uri == b.uri && c.opensOwnFile(r, a)
}

// answersLike reports whether a location sends the same files, or has the same upstream, with the same headers as a scope.
func (l *scope) answersLike(s *scope) bool {
	isSame := func(name string) bool { return l.holder(name) == s.holder(name) }
	return l.handler.Arg(0) == s.handlerInForce().Arg(0) && isSame("root") && isSame("add_header") && isSame("expires") && isSame("proxy_set_header") &&
		!slices.ContainsFunc(l.script.steps, func(st *step) bool { return !mayReject([]*directive{st.d}) })
}

// opensOwnFile reports whether an answer sends or runs nothing but a file that the request's present path names.
func (c *converter) opensOwnFile(r request, a answer) bool {
	isOther := func(f candidate) bool {
		return isFixed(f.path) || f.isScript && (f.path != r.uri || !c.Covers(scriptPath, c.pathsOf(r)))
	}
	return len(a.files) > 0 && !slices.ContainsFunc(a.files, isOther)
}

// checkTarget reports if the route for a request's new path would reject it, although nginx does not ask that location.
func (c *converter) checkTarget(r request, a answer) answer {
	lead, known := r.knownPath()
	if !known {
		lead = r.lead(r.uri)
	}
	l, regexes := r.server.descend(lead, known)
	if i := slices.IndexFunc(regexes, func(l *scope) bool { return c.Covers(l.re, c.pathsOf(r)) }); i >= 0 {
		l = regexes[i]
	}
	if l.last("internal") != nil || l != r.scope.location() && c.restricts(r, l, a.Guards) || c.rejectsDirectly(r) {
		a.Notes = append(a.Notes, note(r.cause, fmt.Sprintf("requests may be rejected: the rules of line %d also hold for the new path: see the exceptions in the manual's page on access rules", l.d.Line)))
	} else if rule := c.ruleForSomeTargets(r, a.Guards, lead, regexes); rule != nil {
		n := note(r.cause, fmt.Sprintf("the rules of line %d also hold for a new path that matches there: see the exceptions in the manual's page on access rules", rule.d.Line))
		n.Minor = lead != "/" // otherwise the application's whole tree gets the rules of the site, and is hardly an alias of that
		a.Notes = append(a.Notes, n)
	}
	return a
}

// ruleForSomeTargets returns a location with further rules that may match a request's new path, although not its own, or nil.
func (c *converter) ruleForSomeTargets(r request, passed draft.Guards, lead string, regexes []*scope) *scope {
	if strings.HasPrefix(r.uri, vPath) { // it begins with the client's, and checkBypassed has the locations for its ending
		return nil
	}
	paths := c.pathsOf(r)
	for _, l := range regexes {
		isMissed := r.first != nil && r.first.noRegex || l.re.Anchored // by the request's own path
		if isMissed && l != r.scope.location() && c.Overlap(l.re, paths) && c.restricts(r, l, passed) {
			return l
		}
	}
	for _, l := range r.server.locations {
		if len(l.path) > len(lead) && strings.HasPrefix(l.path, lead) && l.re == nil && !r.hasZoneFor(l) && c.restricts(r, l, passed) && c.Overlap(c.prefix(l.path), paths) {
			return l
		}
	}
	return nil
}

// rejectsDirectly reports whether an if would reject some of these requests, had the client asked for their new path.
func (c *converter) rejectsDirectly(r request) bool {
	if r.isTrial {
		return false
	}
	r.isTrial, r.notes, r.condition = true, nil, nil
	return slices.ContainsFunc(c.serve(r), func(a answer) bool {
		return a.Status >= 400 && a.Status < 500 && len(a.Notes) == 0 // with a note, the converter could not tell
	})
}
