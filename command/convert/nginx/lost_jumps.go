package nginx

import (
	"cmp"
	"slices"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A jump is lost for a request if no route can apply it: its expression cannot be translated or joined with another, or
// a new path bypasses its location. It still guards the paths that it would lead to rules, so those are denied.

// jumpKey identifies a result of pathsToRules.
type jumpKey struct {
	d           *directive
	in          *scope // several locations may inherit an error_page
	to          string
	passed      string // the key of the guards
	inErrorPage bool
}

// pathsToRules returns patterns for the paths that a jump may lead to rules, other than those that they have passed. It ignores
// the rules that all its new paths meet, such as those of a fixed target. Callers find those by a trial or by leadsToRules.
func pathsToRules(r request, j jump, passed draft.Guards) (found []*pattern.Pattern) {
	isPage := j.d.Name == "error_page"
	if isFixed(r.site.withOnlyPath(j)) || isPage && r.inErrorPage {
		return nil
	}
	r.inErrorPage = r.inErrorPage || isPage && !j.in.isOn("recursive_error_pages")
	key, all := jumpKey{j.d, j.in, j.to, draft.Key(passed), r.inErrorPage}, []*pattern.Pattern{j.takes}
	if known, ok := r.found.jumpsToRules[key]; ok || !r.server.isGuarded() {
		return known
	}
	r.found.jumpsToRules[key] = all // so a path that comes back to this jump counts as one with rules

	add := func(prefix string, targets []*pattern.Pattern) {
		for _, target := range targets {
			if len(found) > maxOrigins || r.conv.isSpent(j.d) {
				return
			}
			switch origins := r.conv.originsOfJump(j, prefix, target); {
			case origins == pattern.Nothing:
			case origins != nil && j.from == j.takes:
				found = append(found, origins)
			case r.patterns.Overlap(j.takes, origins):
				found = append(found, limitedTo(r.patterns, j.takes, origins))
			}
		}
	}
	for _, later := range j.laterRewrites() {
		if later.in.leadsToRules([]*directive{later.d}) {
			add("", []*pattern.Pattern{later.takes})
		} else {
			add("", pathsToRules(r, later, passed))
		}
	}
	r.scope, r.uri, r.pattern = r.server.scope, j.to, j.from
	usual, others := locationsOfNewPath(r)
	for _, next := range usual.rewrites() { // in the other locations, such a rewrite counts as a rule
		if usual != r.server.scope && usual.leadsToRules([]*directive{next.d}) && !r.patterns.Covers(next.takes, r.paths()) {
			add(usual.prefixAround(), []*pattern.Pattern{next.takes})
		}
	}
	for _, l := range append(others, usual) {
		switch {
		case l == r.server.scope:
		case l == j.in && j.keepsWholePath(): // otherwise "try_files $uri $uri/index.html" would close its location
		case l == usual || !hasFurtherRules(r, l, passed) && !l.rewritesToRules():
			add(l.prefixAround(), pathsToRulesIn(r, l, passed))
		case l.re != nil && l.re.Unless != nil: // with its exception, a ban on dot files would give a very long pattern
			add(l.prefixAround(), []*pattern.Pattern{r.patterns.Compiled("/[.]")})
		default:
			add(l.prefixAround(), []*pattern.Pattern{patternOf(r.patterns, l)})
		}
	}
	if len(found) > maxOrigins {
		found = all
	}
	r.found.jumpsToRules[key] = found
	return found
}

// originsOfJump returns a pattern for the paths that a jump may lead to a target. If a variable such as a cookie could lead
// all paths there by itself, only those count that get there without it. Otherwise one such line would close a site with a ban on dot files.
func (c *conversion) originsOfJump(j jump, prefix string, target *pattern.Pattern) *pattern.Pattern {
	origins := j.from.Origins(j.to, prefix, target)
	if plain := c.site.withOnlyPath(j); plain != j.to && c.patterns.Covers(origins, j.from) {
		return j.from.Origins(plain, prefix, target)
	}
	return origins
}

// pathsToRulesIn is pathsToRules for all jumps of a location.
func pathsToRulesIn(r request, l *scope, passed draft.Guards) (paths []*pattern.Pattern) {
	for _, j := range l.jumps() {
		for _, p := range pathsToRules(r, j, passed) {
			if l.re == nil {
				paths = append(paths, p)
			} else if r.patterns.Overlap(l.re, p) {
				paths = append(paths, limitedTo(r.patterns, l.re, p))
			}
		}
	}
	if slices.Contains(paths, l.re) {
		return []*pattern.Pattern{l.re}
	}
	return paths
}

// pathsToRulesBelow is pathsToRulesIn for a location with a regular expression, and for all within it.
func pathsToRulesBelow(r request, l *scope) []*pattern.Pattern {
	paths := pathsToRulesIn(r, l, r.passed)
	for _, inner := range l.regexes {
		for _, p := range pathsToRulesBelow(r, inner) {
			paths = append(paths, limitedTo(r.patterns, l.re, p))
		}
	}
	return paths
}

// limitedTo returns a pattern for at least those paths that match both a limit and p. If that is all of the limit's, it returns the limit.
func limitedTo(patterns *pattern.Comparer, limit, p *pattern.Pattern) *pattern.Pattern {
	if patterns.Covers(p, limit) {
		return limit
	}
	return cmp.Or(patterns.Both(nil, limit, p), p)
}

// withPathsToRulesDenied returns the answers for requests without some jumps that are left out. It denies those that a jump may lead
// to rules that their usual answers lack.
func withPathsToRulesDenied(r request, lost []jump, usual []answer) []answer {
	if r.isTrial || r.isIndex {
		return usual
	}
	for _, j := range lost {
		var targets, denied []*pattern.Pattern
		for _, a := range usual {
			if !a.isError() {
				targets = unique(append(targets, pathsToRules(r, j, a.Guards)...))
			}
		}
		for _, target := range overlapping(r.patterns, r.paths(), targets) {
			if paths := clientPathsFor(r, target); letsSomePass(r, usual, paths) {
				denied = append(denied, paths)
			}
		}
		if denied == nil {
			continue
		}
		r.found.doubts.add(j.d, j.takes) // the denial may miss a path outside ASCII
		r.found.doubts.addUnseen(j.takes)
		denial := r.denyNewPath(j.d, "those that the line may lead to further rules, since no route applies it")
		if denial.Pattern = pattern.Union(denied); denial.Pattern == nil {
			denial.Pattern, usual = r.pattern, nil
		}
		usual = append([]answer{denial}, usual...)
	}
	return usual
}

// denyJumpsOf rejects those requests that a location which is left out may lead to rules.
func denyJumpsOf(r request, l *scope) (denials []answer) {
	for _, target := range pathsToRulesIn(r, l, r.passed) {
		denial := r.denyNewPath(l.d, "those that the location may lead to further rules, since no route has it")
		if denial.Pattern = cmp.Or(clientPathsFor(r, target), r.pattern); denial.Pattern != pattern.Nothing {
			denials = append(denials, denial)
		}
	}
	return denials
}

// clientPathsFor returns a pattern for at least those requests whose present path matches a target, or nil for all.
func clientPathsFor(r request, target *pattern.Pattern) *pattern.Pattern {
	switch zone := r.zonePaths(); {
	case r.uri != vPath:
		return r.originsOf("", target)
	case !r.patterns.Overlap(zone, r.pattern, target):
		return pattern.Nothing
	case r.patterns.Covers(target, zone, r.pattern):
		return nil
	default:
		return cmp.Or(r.patterns.Both(zone, r.pattern, target), target)
	}
}

// letsSomePass reports whether a request with one of some paths may get an answer that is no error.
func letsSomePass(r request, answers []answer, paths *pattern.Pattern) bool {
	zone := r.zonePaths()
	for _, a := range answers {
		if !a.isError() && r.patterns.Overlap(zone, paths, a.Pattern) {
			return true
		}
		if a.isError() && draft.Key(a.When) == draft.Key(r.when) && r.patterns.Covers(a.Pattern, zone, paths) {
			break
		}
	}
	return false
}

// overlapping returns those targets that one of some paths may match.
func overlapping(patterns *pattern.Comparer, paths *pattern.Pattern, targets []*pattern.Pattern) []*pattern.Pattern {
	return slices.DeleteFunc(targets, func(target *pattern.Pattern) bool { return !patterns.Overlap(paths, target) })
}
