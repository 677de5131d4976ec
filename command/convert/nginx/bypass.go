package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// bypass is a location that nginx chooses for only some of the paths that a template stands for.
type bypass struct {
	location *scope
	uri      string           // the template
	paths    *pattern.Pattern // for which it stands
	cause    *directive       // has given them to the request
	first    *scope           // the location of the client's path, or nil if the server has rewritten that before
	isDenied bool             // the cause's own route denies the paths that match the location, so it keeps no client from the rules
}

// bypassing returns a request whose present path may also have had a location.
func (c *converter) bypassing(r request, l *scope) request {
	r.bypassed = append(slices.Clip(r.bypassed), bypass{location: l, uri: r.uri, paths: c.pathsOf(r), cause: r.cause, first: r.first})
	return r
}

// rewritesAgain reports whether the location is a prefix whose paths all get another one.
func (b bypass) rewritesAgain() bool {
	return b.location.re == nil && slices.ContainsFunc(b.location.script.steps, func(st *step) bool { return st.d.Name == "rewrite" && st.redirectStatus() == 0 })
}

// checkBypassed deals with the locations that nginx chooses for only some of the paths that a request may have been given.
// No route can tell those requests from the others. So if the location has rules that the proxy would not apply, all are denied.
func (c *converter) checkBypassed(r request, a answer) answer {
	for _, b := range r.bypassed {
		if r.isTrial || c.takesClientsPath(r, b) {
			continue
		}
		l := b.location
		text := fmt.Sprintf("the new path never gets the location of line %d", l.d.Line)
		hasRules := c.restricts(r, l, a.Guards) || c.guardsOtherwise(r, l)
		isChecked := hasRules && c.isCheckedName(r, a, b) && c.keepsRules(r, b)
		if hasRules && !isChecked && a.Status < 400 {
			r.pattern, r.when = a.Pattern, a.When
			denial := r.deny(r.cause, text+", which has rules: give these requests a route of their own")
			denial.isOnlyForNewPath = true
			return denial
		}
		if isChecked {
			l.guardsNewPaths, a.needsNewName = true, a.needsNewName || !r.isIndex
		}
		isRejectedEitherWay := l.refusesAll() && (isChecked || a.Status == 403 || a.Status == 404)
		switch onlyAddsRules := isChecked && l.answersLike(r.scope); {
		case isRejectedEitherWay, onlyAddsRules:
		case r.isIndex:
			a.otherLocations = append(slices.Clip(a.otherLocations), l)
		default:
			a.Notes = append(slices.Clip(a.Notes), note(r.cause, text+": give these requests a route of their own"))
		}
	}
	return a
}

// takesClientsPath reports whether the new path only adds an ending to the client's, and nginx would already have chosen the location
// for the client's path. Then the ending cannot lead there.
func (c *converter) takesClientsPath(r request, b bypass) bool {
	ending, keepsPath := strings.CutPrefix(b.uri, vPath)
	l := b.location
	if !keepsPath || !isFixed(ending) || l.re == nil || !l.isTriedBefore(b.first) {
		return false
	}
	if r.indexName != "" && ending == "/"+r.indexName { // the client's path has that slash
		ending = r.indexName
		if except := l.re.Except; except != nil && !c.Covers(c.compiled(withoutEnd(except)), except, directoryPath) {
			return false // a lookahead may exempt only the directory
		}
	}
	matchesBefore := c.compiled("(?:" + withoutEnd(l.re) + ").*" + pattern.Quote(ending) + "$")
	return matchesBefore != nil && c.Covers(matchesBefore, l.re, b.paths)
}

// isTriedBefore reports whether nginx has tried a location's expression for the paths that get another location, which may be nil.
func (l *scope) isTriedBefore(chosen *scope) bool {
	switch {
	case chosen == nil, chosen.exact: // the server has rewritten the path before, or an exact match has ended the search
		return false
	case chosen.re != nil: // the search ends at the first expression that matches, and goes on within that location
		return l.parent == chosen || l.parent == chosen.parent && l.d.Index < chosen.d.Index
	}
	_, tried := l.server.descend(chosen.path, false)
	return slices.Contains(tried, l)
}

// isCheckedName reports whether the proxy looks up the rules for the new path by itself. It does for an index, for
// the target of a rewrite, and for the file that it opens, but not for a fallback that replaces the path again.
func (c *converter) isCheckedName(r request, a answer, b bypass) bool {
	if r.isIndex {
		return true
	}
	if slices.ContainsFunc(r.bypassed, bypass.rewritesAgain) { // nginx may apply the rules to yet another path
		return false
	}
	if target, _ := cutQuery(a.Rewrite); target == b.uri {
		return true
	}
	matchesAnywhere := b.location.re != nil && !b.location.re.Anchored
	if alias := r.scope.alias(); alias != nil && matchesAnywhere { // the file's name lacks the location's prefix
		matchesAnywhere = alias.re == nil && c.testsOnlyRest(b.location.re, alias.path)
	}
	return matchesAnywhere && r.uri == b.uri && c.opensOwnFile(r, a)
}

// answersLike reports whether a location sends the same files, or has the same upstream, with the same headers as a scope.
func (l *scope) answersLike(s *scope) bool {
	isSame := func(name string) bool { return l.holder(name) == s.holder(name) }
	return l.handler.Arg(0) == s.handlerInForce().Arg(0) && isSame("root") && isSame("add_header") && isSame("expires") && isSame("proxy_set_header") &&
		isSame("internal") && (l.own["try_files"] == nil || l.own["try_files"][0].Arg(0) == "$uri") &&
		!slices.ContainsFunc(l.script.steps, func(st *step) bool { return !mayReject([]*directive{st.d}) })
}

// opensOwnFile reports whether an answer sends or runs nothing but a file that the request's present path names.
func (c *converter) opensOwnFile(r request, a answer) bool {
	isOther := func(f candidate) bool {
		return isFixed(f.path) || f.isScript && (f.path != r.uri || !c.Covers(scriptPath, c.pathsOf(r)))
	}
	return len(a.files) > 0 && !slices.ContainsFunc(a.files, isOther)
}
