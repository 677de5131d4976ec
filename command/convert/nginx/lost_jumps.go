package nginx

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A jump is lost for a request if no route can apply it: its expression cannot be translated or joined with another, or
// a new path bypasses its location. It still guards the paths that it would lead to rules, so those are denied.

// pathsToRules returns patterns for the paths that a jump may lead to rules, other than those that they have passed. It ignores
// the rules that all its new paths meet, such as those of a fixed target. Callers find those by a trial or by LeadsToRules.
func pathsToRules(r request.Request, j site.Jump, passed draft.Guards) (found []*pattern.Pattern) {
	isPage := j.Directive.Name == "error_page"
	if tmpl.IsFixed(r.Site.WithOnlyPath(j)) || isPage && r.InErrorPage {
		return nil
	}
	r.InErrorPage = r.InErrorPage || isPage && !j.In.IsOn("recursive_error_pages")
	key, all := request.JumpKey{j.Directive, j.In, j.To, draft.Key(passed), r.InErrorPage}, []*pattern.Pattern{j.Takes}
	if known, ok := r.Found.JumpsToRules[key]; ok || !r.Server.IsGuarded() {
		return known
	}
	r.Found.JumpsToRules[key] = all // so a path that comes back to this jump counts as one with rules

	add := func(prefix string, targets []*pattern.Pattern) {
		for _, target := range targets {
			if len(found) > request.MaxOrigins || r.Conv.IsSpent(j.Directive) {
				return
			}
			switch origins := r.Conv.OriginsOfJump(j, prefix, target); {
			case origins == pattern.Nothing:
			case origins != nil && j.From == j.Takes:
				found = append(found, origins)
			case r.Patterns.Overlap(j.Takes, origins):
				found = append(found, limitedTo(r.Patterns, j.Takes, origins))
			}
		}
	}
	for _, later := range j.LaterRewrites() {
		if later.In.LeadsToRules([]*site.Directive{later.Directive}) {
			add("", []*pattern.Pattern{later.Takes})
		} else {
			add("", pathsToRules(r, later, passed))
		}
	}
	r.Scope, r.URI, r.Pattern = r.Server.Scope, j.To, j.From
	usual, others := request.LocationsOfNewPath(r)
	for _, next := range usual.Rewrites() { // in the other locations, such a rewrite counts as a rule
		if usual != r.Server.Scope && usual.LeadsToRules([]*site.Directive{next.Directive}) && !r.Patterns.Covers(next.Takes, r.Paths()) {
			add(usual.PrefixAround(), []*pattern.Pattern{next.Takes})
		}
	}
	for _, l := range append(others, usual) {
		switch {
		case l == r.Server.Scope:
		case l == j.In && j.KeepsWholePath(): // otherwise "try_files $uri $uri/index.html" would close its location
		case l == usual || !hasFurtherRules(r, l, passed) && !rewritesToRules(l):
			add(l.PrefixAround(), pathsToRulesIn(r, l, passed))
		case l.Regex != nil && l.Regex.Unless != nil: // with its exception, a ban on dot files would give a very long pattern
			add(l.PrefixAround(), []*pattern.Pattern{r.Patterns.Compiled("/[.]")})
		default:
			add(l.PrefixAround(), []*pattern.Pattern{site.PatternOf(r.Patterns, l)})
		}
	}
	if len(found) > request.MaxOrigins {
		found = all
	}
	r.Found.JumpsToRules[key] = found
	return found
}

// pathsToRulesIn is pathsToRules for all jumps of a location.
func pathsToRulesIn(r request.Request, l *site.Scope, passed draft.Guards) (paths []*pattern.Pattern) {
	for _, j := range l.Jumps() {
		for _, p := range pathsToRules(r, j, passed) {
			if l.Regex == nil {
				paths = append(paths, p)
			} else if r.Patterns.Overlap(l.Regex, p) {
				paths = append(paths, limitedTo(r.Patterns, l.Regex, p))
			}
		}
	}
	if slices.Contains(paths, l.Regex) {
		return []*pattern.Pattern{l.Regex}
	}
	return paths
}

// pathsToRulesBelow is pathsToRulesIn for a location with a regular expression, and for all within it.
func pathsToRulesBelow(r request.Request, l *site.Scope) []*pattern.Pattern {
	paths := pathsToRulesIn(r, l, r.Passed)
	for _, inner := range l.Regexes {
		for _, p := range pathsToRulesBelow(r, inner) {
			paths = append(paths, limitedTo(r.Patterns, l.Regex, p))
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
func withPathsToRulesDenied(r request.Request, lost []site.Jump, usual []answer.Answer) []answer.Answer {
	if r.IsTrial || r.IsIndex {
		return usual
	}
	for _, j := range lost {
		var targets, denied []*pattern.Pattern
		for _, a := range usual {
			if !a.IsError() {
				targets = site.Unique(append(targets, pathsToRules(r, j, a.Guards)...))
			}
		}
		for _, target := range overlapping(r.Patterns, r.Paths(), targets) {
			if paths := request.ClientPathsFor(r, target); answer.LetsSomePass(r, usual, paths) {
				denied = append(denied, paths)
			}
		}
		if denied == nil {
			continue
		}
		r.Found.Doubts.Add(j.Directive, j.Takes) // the denial may miss a path outside ASCII
		r.Found.Doubts.AddUnseen(j.Takes)
		denial := answer.DenyNewPath(r, j.Directive, "those that the line may lead to further rules, since no route applies it")
		if denial.Pattern = pattern.Union(denied); denial.Pattern == nil {
			denial.Pattern, usual = r.Pattern, nil
		}
		usual = append([]answer.Answer{denial}, usual...)
	}
	return usual
}

// denyJumpsOf rejects those requests that a location which is left out may lead to rules.
func denyJumpsOf(r request.Request, l *site.Scope) (denials []answer.Answer) {
	for _, target := range pathsToRulesIn(r, l, r.Passed) {
		denial := answer.DenyNewPath(r, l.Directive, "those that the location may lead to further rules, since no route has it")
		if denial.Pattern = cmp.Or(request.ClientPathsFor(r, target), r.Pattern); denial.Pattern != pattern.Nothing {
			denials = append(denials, denial)
		}
	}
	return denials
}

// overlapping returns those targets that one of some paths may match.
func overlapping(patterns *pattern.Comparer, paths *pattern.Pattern, targets []*pattern.Pattern) []*pattern.Pattern {
	return slices.DeleteFunc(targets, func(target *pattern.Pattern) bool { return !patterns.Overlap(paths, target) })
}

// hiddenBy returns the paths of those steps of a scope that rewrite. around matches at least the paths that reach them, or is nil.
func hiddenBy(patterns *pattern.Comparer, s *site.Scope, steps []*site.Step, around *pattern.Pattern) (list []site.Hidden) {
	for _, st := range steps {
		if st.Directive.Name != "rewrite" || st.RedirectStatus() != 0 || st.IsForMissingFiles {
			continue
		}
		paths := st.Paths()
		if around != nil && patterns.Covers(paths, around) {
			paths = around
		} else if around != nil {
			paths = cmp.Or(patterns.Both(nil, around, paths), paths)
		}
		l := s.Location()
		if site.HasPrefix(paths) || site.HasPrefix(l.Regex) || len(l.PrefixAround()) > len("/") && !strings.HasPrefix(l.Path, "@") {
			list = append(list, site.Hidden{Directive: st.Directive, Paths: paths})
		}
	}
	return list
}

// rewritesToRules reports whether a location's rewrites lead to rules, whatever values their variables have.
func rewritesToRules(l *site.Scope) bool {
	var lines []*site.Directive
	for _, j := range l.Rewrites() {
		lines = append(lines, j.Directive)
	}
	return l.LeadsToRules(lines)
}
