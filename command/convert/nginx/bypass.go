package nginx

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// bypass is a location that nginx chooses for only some of the paths that a template stands for.
type bypass struct {
	location *scope
	from     *request         // as it was when it got the template as its path
	paths    *pattern.Pattern // for which that stands
	lost     *pattern.Pattern // those of the location's paths that must be denied, once checkBypassed has found them
	isDenied bool             // the cause's own route denies the paths that match the location, so it keeps no client from the rules
}

// withBypass returns a request whose present path may also have had a location.
func withBypass(r request, l *scope) request {
	from := r
	from.bypassed = nil
	r.bypassed = append(slices.Clip(r.bypassed), bypass{location: l, from: &from, paths: r.paths()})
	return r
}

// bypassingGuardsIn is bypassing for the regular expressions within a location that may keep requests out.
func bypassingGuardsIn(r request, outer *scope) request {
	for _, l := range outer.regexes {
		if r.patterns.Overlap(r.paths(), r.patterns.Prefix(l.prefixAround()), l.re) {
			if hasFurtherRules(r, l, draft.Guards{}) || l.jumps() != nil {
				r = withBypass(r, l)
			}
			r = bypassingGuardsIn(r, l)
		}
	}
	return r
}

// hasFurtherRules reports whether a location may keep out a request that has passed these guards.
func hasFurtherRules(r request, l *scope, passed draft.Guards) bool {
	return hasStricterRules(r, l, passed) || guardsOtherwise(r, l)
}

// checkBypassed deals with the locations that nginx chooses for only some of the paths that a request may have been given.
// If one has rules that the proxy would not apply, the requests that may get it are denied, or all if no pattern says which.
func checkBypassed(r request, a answer) answer {
	if r.isTrial {
		return a
	}
	var lost []bypass
	missed := map[missedBy][]int{} // the lines of locations
	bypassed := slices.DeleteFunc(slices.Clone(r.bypassed), func(b bypass) bool { return takesClientsPath(r, b) })
	for _, b := range bypassed {
		l := b.location
		if !r.isIndex || !strings.HasPrefix(b.from.uri, vPath) { // denyIdleScripts knows the index of the client's own path
			b.addDetours(a)
		}
		hasRules := hasFurtherRules(r, l, a.Guards)
		isChecked := hasRules && isCheckedName(r, a, b) && keepsRules(r, b)
		losesGuard := hasRules && !isChecked || !r.isIndex && (l.rewritesToRules() || l.withholds(a))
		if a.Status < 400 && losesGuard {
			b.lost = patternOf(r.patterns, l)
			lost = append(lost, b)
			continue
		}
		if a.Status < 400 && !r.isIndex {
			if targets := overlapping(r.patterns, b.paths, pathsToRulesIn(r, l, a.Guards)); len(targets) > 0 {
				b.lost = cmp.Or(pattern.Union(targets), patternOf(r.patterns, l))
				lost = append(lost, b)
			}
		}
		if isChecked {
			r.found.guardsNewPaths[l], a.needsNewName = true, a.needsNewName || !r.isIndex
		}
		isRejectedEitherWay := l.refusesAll() && (isChecked || a.Status == 403 || a.Status == 404)
		switch onlyAddsRules := isChecked && l.answersLike(r.scope); {
		case isRejectedEitherWay, onlyAddsRules:
		case r.isIndex && r.hasZonesForIndexes(l):
		case r.isIndex:
			a.otherLocations = append(slices.Clip(a.otherLocations), l)
		default:
			by := missedBy{b.from.cause, stricterRules(r, a, l)}
			missed[by] = append(missed[by], l.d.Line)
		}
	}
	if b := denyOrigins(r.patterns, lost); b != nil {
		r.pattern, r.when = a.Pattern, a.When
		return r.denyNewPath(b.from.cause, fmt.Sprintf("all that the line gives a new path below %s, because "+neverGets+", "+mayRejectIt, r.zone, b.location.d.Line))
	}
	for by, lines := range missed {
		a.Notes = append(slices.Clip(a.Notes), by.note(lines))
	}
	return a
}

// withholds reports whether a location keeps its paths from the application or the files of an answer. It may redirect
// them, as to a login, or be within a login and send only files.
//
//	rewrite ^/v\d+/(.*)$ /$1 last; location /admin/ { return 302 /login; }
func (l *scope) withholds(a answer) bool {
	redirects := slices.ContainsFunc(l.script.steps, func(st *step) bool {
		return st.d.Name == "return" && (isURL(st.d.Arg(0)) || strings.HasPrefix(st.d.Arg(0), "3")) || st.d.Name == "rewrite" && st.redirectStatus() != 0
	})
	hasLogin := l.isOn("auth_basic") || l.isOn("auth_request")
	onlySendsFiles := l.handler == nil && !l.fallsBack()
	return a.Status == 0 && redirects || a.Service != "" && len(a.files) == 0 && hasLogin && onlySendsFiles
}

// missedBy is what the locations share that one message names.
type missedBy struct {
	cause       *directive
	consequence string
}

func (m missedBy) note(lines []int) draft.Note {
	lines = slices.Compact(slices.Sorted(slices.Values(lines)))
	text := fmt.Sprintf(neverGets+" or its headers", lines[0])
	for i, line := range lines[1:] {
		if i == 0 {
			text += fmt.Sprintf(", nor that of line %d", line)
		} else {
			text += fmt.Sprintf(" or %d", line)
		}
	}
	return note(m.cause, text+m.consequence+giveThemARoute)
}

// stricterRules returns the end of a message if an answer has rules that a bypassed location lacks.
func stricterRules(r request, a answer, bypassed *scope) string {
	chosen := a.from.location()
	if r.scope = bypassed; !chosen.refusesAll() && accessOf(r).Include(a.Guards) {
		return ""
	}
	return fmt.Sprintf(", so the rules of line %d may reject it", chosen.d.Line)
}

const (
	neverGets      = "the new path never gets the location of line %d"
	mayRejectIt    = "where nginx may reject it"
	giveThemARoute = ": give these requests a route of their own"
)

// takesClientsPath reports whether the new path only adds an ending to the client's, and nginx would already have chosen the location
// for the client's path. Then the ending cannot lead there.
func takesClientsPath(r request, b bypass) bool {
	ending, keepsPath := strings.CutPrefix(b.from.uri, vPath)
	l := b.location
	if !keepsPath || !isFixed(ending) || l.re == nil || !l.isTriedBefore(b.from.first) {
		return false
	}
	if r.indexName != "" && ending == "/"+r.indexName { // the client's path has that slash
		ending = r.indexName
		if except := l.re.Except; except != nil && !r.patterns.Covers(r.patterns.Compiled(withoutEnd(except)), except, directoryPath) {
			return false // a lookahead may exempt only the directory
		}
	}
	return matchesWithoutEnding(r.patterns, l.re, b.paths, ending)
}

// matchesWithoutEnding reports whether each of some paths that matches p also does so without its ending.
func matchesWithoutEnding(patterns *pattern.Comparer, p, paths *pattern.Pattern, ending string) bool {
	matchesBefore := patterns.Compiled("(?:" + withoutEnd(p) + ").*" + pattern.Quote(ending) + "$")
	return matchesBefore != nil && patterns.Covers(matchesBefore, p, paths)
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
func isCheckedName(r request, a answer, b bypass) bool {
	if r.isIndex {
		return true
	}
	if target, _ := cutQuery(a.Rewrite); target == b.from.uri {
		return true
	}
	matchesAnywhere := b.location.re != nil && !b.location.re.Anchored
	if alias := r.scope.alias(); alias != nil && matchesAnywhere { // the file's name lacks the location's prefix
		matchesAnywhere = alias.re == nil && testsOnlyRest(r.patterns, b.location.re, alias.path)
	}
	return matchesAnywhere && r.uri == b.from.uri && opensOwnFile(r, a)
}

// answersLike reports whether a location sends the same files, or has the same upstream, with the same headers as a scope.
func (l *scope) answersLike(s *scope) bool {
	isSame := func(name string) bool { return l.holder(name) == s.holder(name) }
	return l.handler.Arg(0) == s.handlerInForce().Arg(0) && isSame("root") && isSame("add_header") && isSame("expires") && isSame("proxy_set_header") &&
		isSame("internal") && (l.own["try_files"] == nil || l.own["try_files"][0].Arg(0) == "$uri") &&
		!slices.ContainsFunc(l.script.steps, func(st *step) bool { return !mayReject([]*directive{st.d}) })
}

// opensOwnFile reports whether an answer sends or runs nothing but a file that the request's present path names.
func opensOwnFile(r request, a answer) bool {
	isOther := func(f candidate) bool {
		return isFixed(f.path) || f.isScript && (f.path != r.uri || !r.patterns.Covers(scriptPath, r.paths()))
	}
	return len(a.files) > 0 && !slices.ContainsFunc(a.files, isOther)
}
