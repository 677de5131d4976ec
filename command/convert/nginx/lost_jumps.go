package nginx

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A jump is lost for a request if no route can apply it: its expression cannot be translated or joined with another, or
// a new path bypasses its location. It still guards the paths that it would lead to rules, so those are denied.

// withPathsToRulesDenied returns the answers for requests without some jumps that are left out. It denies those that a jump may lead
// to rules that their usual answers lack.
// Needed by: rewrite ^/old/(?<!x)(.*) /$1 last; location / { proxy_pass http://app; } location /admin/ { deny all; }
func withPathsToRulesDenied(r request.Request, lost []site.Jump, usual []answer.Answer) []answer.Answer {
	if r.IsTrial || r.IsIndex {
		return usual
	}
	for _, j := range lost {
		if !mayLeadToRules(r, j) || !r.Patterns.Overlap(r.Paths(), j.Takes) {
			continue
		}
		denied := request.ClientPathsFor(r, j.Takes)
		if !answer.LetsSomePass(r, usual, denied) {
			continue
		}
		r.Found.Doubts.Add(j.Directive, j.Takes) // the denial may miss a path outside ASCII
		r.Found.Doubts.AddUnseen(j.Takes)
		denial := answer.DenyNewPath(r, j.Directive, "those that the line may lead to further rules, since no route applies it")
		if denial.Pattern = denied; denial.Pattern == nil {
			denial.Pattern, usual = r.Pattern, nil
		}
		usual = append([]answer.Answer{denial}, usual...)
	}
	return usual
}

// denyJumpsOf rejects those requests that a location which is left out may lead to rules.
// Needed by: location ~ /a\b { location ~ /b\b { rewrite ^/a/(.*) /$1 last; } } location /admin/ { deny all; }
func denyJumpsOf(r request.Request, l *site.Scope) (denials []answer.Answer) {
	for _, target := range pathsToRulesIn(r, l) {
		denial := answer.DenyNewPath(r, l.Directive, "those that the location may lead to further rules, since no route has it")
		if denial.Pattern = cmp.Or(request.ClientPathsFor(r, target), r.Pattern); denial.Pattern != pattern.Nothing {
			denials = append(denials, denial)
		}
	}
	return denials
}

// settleLoosened denies the locations whose expressions have no form in RE2 if they are guards. It leaves the others out, except
// for the paths that they may lead to rules.
// Needed by: location ~ ^/a++b { deny all; }
func (c *converter) settleLoosened(s *site.Server) {
	anyRequest := c.conv.NewRequest(s, &site.Listener{TLS: true}) // with TLS, the guards for client certificates count too
	for _, l := range s.Loosened {
		if !c.site.MustNotBeLeftOut(l) {
			for _, h := range hiddenBy(c.conv.Patterns, l, l.Script.Steps, l.Regex) { // these files stay hidden without the location
				h.Location = l // Needed by: location ~ ^/old/(?<!x) { rewrite ^ /new/ last; }
				s.Hidden = append(s.Hidden, h)
			}
			guarded := pathsToRulesBelow(anyRequest, l)
			if guarded == nil {
				l.LeaveOut()
				c.conv.Log.Report(l.Directive, "the location is left out: its regular expression has no form in RE2: write a route with a pattern by hand")
				continue
			}
			l.LimitTo(cmp.Or(pattern.Union(guarded), l.Regex))
			c.conv.Log.Report(l.Directive, "only the requests that the location may lead to rules are denied, and it is left out for the others")
		}
		l.DenyAll()
		c.conv.Log.Add(site.DenialNote(l.Directive, answer.WhyLost(l.Directive)))
	}
}

// mayLeadToRules reports whether a jump may lead some of its paths to rules and others not. The rules of a fixed target
// are found by a trial or by LeadsToRules.
func mayLeadToRules(r request.Request, j site.Jump) bool {
	isSecondPage := j.Directive.Name == "error_page" && r.InErrorPage
	return r.Server.IsGuarded() && !isSecondPage && r.Site.VariesWithPath(r.Server, j)
}

// pathsToRulesIn returns patterns for the paths of a location that one of its jumps may lead to rules.
func pathsToRulesIn(r request.Request, l *site.Scope) (paths []*pattern.Pattern) {
	for _, j := range l.Jumps() {
		switch {
		case !mayLeadToRules(r, j):
		case l.Regex == nil:
			paths = append(paths, j.Takes)
		case r.Patterns.Overlap(l.Regex, j.Takes):
			paths = append(paths, limitedTo(r.Patterns, l.Regex, j.Takes))
		}
	}
	if slices.Contains(paths, l.Regex) {
		return []*pattern.Pattern{l.Regex}
	}
	return paths
}

// pathsToRulesBelow is pathsToRulesIn for a location with a regular expression, and for all within it.
func pathsToRulesBelow(r request.Request, l *site.Scope) []*pattern.Pattern {
	paths := pathsToRulesIn(r, l)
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

// hiddenBy returns the paths of those steps of a scope that rewrite. around matches at least the paths that reach them, or is nil.
// Needed by: rewrite ^/old/(?<!x) /a.html last;
func hiddenBy(patterns *pattern.Comparer, s *site.Scope, steps []*site.Step, around *pattern.Pattern) (list []site.Hidden) {
	for _, st := range steps {
		if st.Directive.Name != "rewrite" || st.RedirectStatus() != 0 || st.IsForMissingFiles {
			continue
		}
		paths := st.Paths()
		if around != nil {
			paths = limitedTo(patterns, around, paths)
		}
		l := s.Location()
		if site.HasPrefix(paths) || site.HasPrefix(l.Regex) || len(l.PrefixAround()) > len("/") && !strings.HasPrefix(l.Path, "@") {
			list = append(list, site.Hidden{Directive: st.Directive, Paths: paths})
		}
	}
	return list
}
