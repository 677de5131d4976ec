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
func (c *converter) pathsToRules(r request, j jump, passed draft.Guards) (found []*pattern.Pattern) {
	isPage := j.d.Name == "error_page"
	if isFixed(c.withOnlyPath(j)) || isPage && r.inErrorPage {
		return nil
	}
	r.inErrorPage = r.inErrorPage || isPage && !j.in.isOn("recursive_error_pages")
	key, all := jumpKey{j.d, j.in, j.to, draft.Key(passed), r.inErrorPage}, []*pattern.Pattern{j.takes}
	if known, ok := r.server.jumpsToRules[key]; ok || !r.server.isGuarded() {
		return known
	}
	r.server.jumpsToRules[key] = all // so a path that comes back to this jump counts as one with rules

	add := func(prefix string, targets []*pattern.Pattern) {
		for _, target := range targets {
			if len(found) > maxOrigins || c.isSpent(j.d) {
				return
			}
			switch origins := c.originsOfJump(j, prefix, target); {
			case origins == pattern.Nothing:
			case origins != nil && j.from == j.takes:
				found = append(found, origins)
			case c.Overlap(j.takes, origins):
				found = append(found, c.limitedTo(j.takes, origins))
			}
		}
	}
	for _, later := range j.laterRewrites() {
		if later.in.leadsToRules([]*directive{later.d}) {
			add("", []*pattern.Pattern{later.takes})
		} else {
			add("", c.pathsToRules(r, later, passed))
		}
	}
	r.scope, r.uri, r.pattern = r.server.scope, j.to, j.from
	usual, others := c.locationsOfNewPath(r)
	for _, next := range usual.rewrites() { // in the other locations, such a rewrite counts as a rule
		if usual != r.server.scope && usual.leadsToRules([]*directive{next.d}) && !c.Covers(next.takes, c.pathsOf(r)) {
			add(usual.prefixAround(), []*pattern.Pattern{next.takes})
		}
	}
	for _, l := range append(others, usual) {
		switch {
		case l == r.server.scope:
		case l == j.in && j.keepsWholePath(): // otherwise "try_files $uri $uri/index.html" would close its location
		case l == usual || !c.hasFurtherRules(r, l, passed) && !l.rewritesToRules():
			add(l.prefixAround(), c.pathsToRulesIn(r, l, passed))
		case l.re != nil && l.re.Unless != nil: // with its exception, a ban on dot files would give a very long pattern
			add(l.prefixAround(), []*pattern.Pattern{c.compiled("/[.]")})
		default:
			add(l.prefixAround(), []*pattern.Pattern{c.patternOf(l)})
		}
	}
	if len(found) > maxOrigins {
		found = all
	}
	r.server.jumpsToRules[key] = found
	return found
}

// originsOfJump returns a pattern for the paths that a jump may lead to a target. If a variable such as a cookie could lead
// all paths there by itself, only those count that get there without it. Otherwise one such line would close a site with a ban on dot files.
func (c *converter) originsOfJump(j jump, prefix string, target *pattern.Pattern) *pattern.Pattern {
	origins := j.from.Origins(j.to, prefix, target)
	if plain := c.withOnlyPath(j); plain != j.to && c.Covers(origins, j.from) {
		return j.from.Origins(plain, prefix, target)
	}
	return origins
}

// pathsToRulesIn is pathsToRules for all jumps of a location.
func (c *converter) pathsToRulesIn(r request, l *scope, passed draft.Guards) (paths []*pattern.Pattern) {
	for _, j := range l.jumps() {
		for _, p := range c.pathsToRules(r, j, passed) {
			if l.re == nil {
				paths = append(paths, p)
			} else if c.Overlap(l.re, p) {
				paths = append(paths, c.limitedTo(l.re, p))
			}
		}
	}
	if slices.Contains(paths, l.re) {
		return []*pattern.Pattern{l.re}
	}
	return paths
}

// pathsToRulesBelow is pathsToRulesIn for a location with a regular expression, and for all within it.
func (c *converter) pathsToRulesBelow(r request, l *scope) []*pattern.Pattern {
	paths := c.pathsToRulesIn(r, l, r.passed)
	for _, inner := range l.regexes {
		for _, p := range c.pathsToRulesBelow(r, inner) {
			paths = append(paths, c.limitedTo(l.re, p))
		}
	}
	return paths
}

// limitedTo returns a pattern for at least those paths that match both a limit and p. If that is all of the limit's, it returns the limit.
func (c *converter) limitedTo(limit, p *pattern.Pattern) *pattern.Pattern {
	if c.Covers(p, limit) {
		return limit
	}
	return cmp.Or(c.Both(nil, limit, p), p)
}

// withPathsToRulesDenied returns the answers for requests without some jumps that are left out. It denies those that a jump may lead
// to rules that their usual answers lack.
func (c *converter) withPathsToRulesDenied(r request, lost []jump, usual []answer) []answer {
	if r.isTrial || r.isIndex {
		return usual
	}
	for _, j := range lost {
		var targets, denied []*pattern.Pattern
		for _, a := range usual {
			if !a.isError() {
				targets = unique(append(targets, c.pathsToRules(r, j, a.Guards)...))
			}
		}
		for _, target := range c.overlapping(c.pathsOf(r), targets) {
			if paths := c.clientPathsFor(r, target); c.letsSomePass(r, usual, paths) {
				denied = append(denied, paths)
			}
		}
		if denied == nil {
			continue
		}
		r.server.doubts.add(j.d, j.takes) // the denial may miss a path outside ASCII
		r.server.doubts.addUnseen(j.takes)
		denial := r.denyNewPath(j.d, "those that the line may lead to further rules, since no route applies it")
		if denial.Pattern = pattern.Union(denied); denial.Pattern == nil {
			denial.Pattern, usual = r.pattern, nil
		}
		usual = append([]answer{denial}, usual...)
	}
	return usual
}

// denyJumpsOf rejects those requests that a location which is left out may lead to rules.
func (c *converter) denyJumpsOf(r request, l *scope) (denials []answer) {
	for _, target := range c.pathsToRulesIn(r, l, r.passed) {
		denial := r.denyNewPath(l.d, "those that the location may lead to further rules, since no route has it")
		if denial.Pattern = cmp.Or(c.clientPathsFor(r, target), r.pattern); denial.Pattern != pattern.Nothing {
			denials = append(denials, denial)
		}
	}
	return denials
}

// clientPathsFor returns a pattern for at least those requests whose present path matches a target, or nil for all.
func (c *converter) clientPathsFor(r request, target *pattern.Pattern) *pattern.Pattern {
	switch zone := c.prefix(r.zone); {
	case r.uri != vPath:
		return c.originsOf(r, "", target)
	case !c.Overlap(zone, r.pattern, target):
		return pattern.Nothing
	case c.Covers(target, zone, r.pattern):
		return nil
	default:
		return cmp.Or(c.Both(zone, r.pattern, target), target)
	}
}

// letsSomePass reports whether a request with one of some paths may get an answer that is no error.
func (c *converter) letsSomePass(r request, answers []answer, paths *pattern.Pattern) bool {
	zone := c.prefix(r.zone)
	for _, a := range answers {
		if !a.isError() && c.Overlap(zone, paths, a.Pattern) {
			return true
		}
		if a.isError() && draft.Key(a.When) == draft.Key(r.when) && c.Covers(a.Pattern, zone, paths) {
			break
		}
	}
	return false
}

// overlapping returns those targets that one of some paths may match.
func (c *converter) overlapping(paths *pattern.Pattern, targets []*pattern.Pattern) []*pattern.Pattern {
	return slices.DeleteFunc(targets, func(target *pattern.Pattern) bool { return !c.Overlap(paths, target) })
}
