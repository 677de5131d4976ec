package nginx

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// checkCandidate reports if the route for a file's path has a say in it, although its location has none. That path is a
// candidate of try_files, or comes from "rewrite … break".
func checkCandidate(r request, a answer, uri string) []draft.Note {
	isRewritten := uri == r.uri && uri != vPath && r.broken
	if uri == r.uri && !isRewritten || r.isIndex || r.scope.alias() != nil || !strings.HasPrefix(r.lead(uri), "/") {
		return nil
	}
	if !isRewritten {
		r.cause = r.scope.own["try_files"][0]
	}
	r.uri, r.isIndex, r.onlyFiles, r.broken, r.bypassed = uri, true, true, false, nil
	found := slices.DeleteFunc(locate(r), func(o answer) bool { return o.isOnlyForNewPath })
	if line := rulesForCandidate(r, a, found); line > 0 && !isRewritten { // checkTarget has those of a rewrite
		return []draft.Note{note(r.cause, fmt.Sprintf("requests may be rejected: the rules of line %d also hold for a candidate"+addException, line))}
	}
	line, file := headersForCandidate(r, a, found), "a file"
	if line == 0 {
		return nil
	}
	needsIndex := strings.HasPrefix(uri, vPath) // such a candidate borrows headers only if it is named like an index
	if needsIndex {
		file = "an index file"
	}
	n := note(r.cause, fmt.Sprintf("%s that this line finds also gets the headers of line %d: give both locations the same add_header and expires lines", file, line))
	n.NeedsIndex = needsIndex
	return []draft.Note{n}
}

// keepOwnHeaders avoids that difference in a route that looks for no index. There, no name needs to count as one.
func (a *answer) keepOwnHeaders() {
	borrows := func(n draft.Note) bool { return n.NeedsIndex }
	if a.Scripts == nil && !slices.ContainsFunc(a.files, candidate.isDirectory) && slices.ContainsFunc(a.Notes, borrows) {
		a.index, a.Notes = noIndex, slices.DeleteFunc(slices.Clone(a.Notes), borrows)
	}
}

// rulesForCandidate returns the line of another location that may reject a candidate, or 0. found has the answers for its path.
func rulesForCandidate(r request, a answer, found []answer) int {
	paths := r.paths()
	for _, l := range slices.Concat(r.server.locations, r.server.regexes) { // "$uri.html" may be what one of them protects
		if strings.HasPrefix(r.uri, vPath+".") && (l.exact && paths.Matches(l.path) || l.re != nil && r.patterns.Covers(paths, l.re)) && l != r.scope.location() && hasStricterRules(r, l, a.Guards) {
			return l.d.Line
		}
	}
	for _, o := range found { // a rule may hold only under a condition
		if o.Pattern == found[len(found)-1].Pattern && (o.Status >= 400 || !a.Include(o.Guards)) && o.from.location() != r.scope.location() {
			return o.At.Line
		}
	}
	return 0
}

// headersForCandidate returns the line of another location whose route may give a candidate its headers, or 0.
func headersForCandidate(r request, a answer, found []answer) int {
	for _, l := range slices.Concat(r.server.locations, r.server.regexes) {
		hasOtherHeaders := l.holder("add_header") != r.scope.holder("add_header") || l.holder("expires") != r.scope.holder("expires")
		if hasOtherHeaders && !l.exact && !l.refusesAll() && l.mayLendHeaders() && entersByEnding(r, l) {
			return l.d.Line
		}
	}
	for _, other := range found { // a header may depend on a condition
		l, usual := other.from.location(), found[len(found)-1]
		isLender := l == usual.from.location() && l != r.scope.location() && l.mayLendHeaders()
		if isLender && other.Status == 0 && (other.MaxAge != a.MaxAge || !maps.Equal(other.headers, a.headers)) {
			return other.At.Line
		}
	}
	return 0
}

// entersByEnding reports whether a candidate such as "$uri/index.html" may match a location that the client's path does not.
func entersByEnding(r request, l *scope) bool {
	ending, keepsPath := strings.CutPrefix(r.uri, vPath)
	if !keepsPath || !strings.HasPrefix(ending, "/") || r.exact {
		return false
	}
	if l.re != nil {
		paths := r.paths()
		return isFixed(ending) && r.patterns.Overlap(paths, l.re) && !r.patterns.Covers(l.re, paths) && !matchesWithoutEnding(r.patterns, l.re, paths, ending)
	}
	stem, isDirectory := strings.CutSuffix(l.path, "/")
	return isDirectory && strings.HasPrefix(stem, r.zone) && r.pattern.Matches(stem) && !l.addsSlash()
}

// checkDirectoryCandidate reports that a location for scripts does not run a directory's fastcgi_index before its fallback.
func checkDirectoryCandidate(r request, name string) []draft.Note {
	d := r.scope.own["try_files"][0]
	if r.scope.last("fastcgi_index") == nil || slices.Contains(d.Args, "=404") || !r.patterns.Overlap(append(r.presentPaths(), ordinaryDirectory)...) {
		return nil
	}
	return []draft.Note{note(d, "the candidate "+name+" is left out, so a directory does not run its fastcgi_index"+giveScriptsALocation)}
}

// checkOtherScript is for a location whose SCRIPT_FILENAME is fixed. The proxy also gives that script the headers of the route
// that matches the script's own path, and nginx does not.
func checkOtherScript(r request, d *directive, script string) []draft.Note {
	l := r.server.locationOf(script)
	own := r.scope.headerLines()
	isForeign := func(d *directive) bool {
		return !slices.ContainsFunc(own, func(o *directive) bool { return o.Name == d.Name && slices.Equal(o.Args, d.Args) })
	}
	if !slices.ContainsFunc(l.headerLines(), isForeign) || l.refusesAll() || !l.mayLendHeaders() {
		return nil
	}
	return []draft.Note{note(d, fmt.Sprintf("the script also gets the headers of line %d: give both locations the same add_header and expires lines", l.d.Line))}
}

func (s *scope) headerLines() []*directive {
	return slices.Concat(s.all("add_header"), s.all("expires"))
}

// mayLendHeaders reports whether a location's route may give its headers to a file that another route sends. It does if it is
// exact or has a pattern, and one with rules may get the pattern "^/".
func (l *scope) mayLendHeaders() bool {
	return l.exact || l.re != nil || l.path != "" && !l.isZone() || l.hasRules()
}
