package nginx

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// bypassingGuardsIn is bypassing for the regular expressions within a location that may keep requests out.
func bypassingGuardsIn(r request.Request, outer *site.Scope) request.Request {
	for _, l := range outer.Regexes {
		if r.Patterns.Overlap(r.Paths(), r.Patterns.Prefix(l.PrefixAround()), l.Regex) {
			if hasFurtherRules(r, l, draft.Guards{}) || l.Jumps() != nil {
				r = request.WithBypass(r, l)
			}
			r = bypassingGuardsIn(r, l)
		}
	}
	return r
}

// hasFurtherRules reports whether a location may keep out a request that has passed these guards.
func hasFurtherRules(r request.Request, l *site.Scope, passed draft.Guards) bool {
	return hasStricterRules(r, l, passed) || request.GuardsOtherwise(r, l)
}

// checkBypassed deals with the locations that nginx chooses for only some of the paths that a request may have been given.
// If one has rules that the proxy would not apply, the requests that may get it are denied, or all if no pattern says which.
func checkBypassed(r request.Request, a answer.Answer) answer.Answer {
	if r.IsTrial {
		return a
	}
	var lost []request.Bypass
	missed := map[missedBy][]int{} // the lines of locations
	bypassed := slices.DeleteFunc(slices.Clone(r.Bypassed), func(b request.Bypass) bool { return request.TakesClientsPath(r, b) })
	for _, b := range bypassed {
		l := b.Location
		if !r.IsIndex || !strings.HasPrefix(b.From.URI, tmpl.Path) { // render.DenyIdleScripts knows the index of the client's own path
			answer.AddDetours(b, a)
		}
		hasRules := hasFurtherRules(r, l, a.Guards)
		isChecked := hasRules && answer.IsCheckedName(r, a, b) && keepsRules(r, b)
		losesGuard := hasRules && !isChecked || !r.IsIndex && (rewritesToRules(l) || answer.Withholds(l, a))
		if a.Status < 400 && losesGuard {
			b.Lost = site.PatternOf(r.Patterns, l)
			lost = append(lost, b)
			continue
		}
		if a.Status < 400 && !r.IsIndex {
			if targets := overlapping(r.Patterns, b.Paths, pathsToRulesIn(r, l)); len(targets) > 0 {
				b.Lost = cmp.Or(pattern.Union(targets), site.PatternOf(r.Patterns, l))
				lost = append(lost, b)
			}
		}
		if isChecked {
			r.Found.GuardsNewPaths[l], a.NeedsNewName = true, a.NeedsNewName || !r.IsIndex
		}
		isRejectedEitherWay := l.RefusesAll() && (isChecked || a.Status == 403 || a.Status == 404)
		switch onlyAddsRules := isChecked && answersLike(l, r.Scope); {
		case isRejectedEitherWay, onlyAddsRules:
		case r.IsIndex && r.HasZonesForIndexes(l):
		case r.IsIndex:
			a.OtherLocations = append(slices.Clip(a.OtherLocations), l)
		default:
			by := missedBy{b.From.Cause, stricterRules(r, a, l)}
			missed[by] = append(missed[by], l.Directive.Line)
		}
	}
	if b := request.DenyOrigins(r.Patterns, lost); b != nil {
		r.Pattern, r.When = a.Pattern, a.When
		return answer.DenyNewPath(r, b.From.Cause, fmt.Sprintf("all that the line gives a new path below %s, because "+answer.NeverGets+", "+answer.MayRejectIt, r.Zone, b.Location.Directive.Line))
	}
	for by, lines := range missed {
		a.Notes = append(slices.Clip(a.Notes), by.note(lines))
	}
	return a
}

// missedBy is what the locations share that one message names.
type missedBy struct {
	cause       *site.Directive
	consequence string
}

func (m missedBy) note(lines []int) draft.Note {
	lines = slices.Compact(slices.Sorted(slices.Values(lines)))
	text := fmt.Sprintf(answer.NeverGets+" or its headers", lines[0])
	for i, line := range lines[1:] {
		if i == 0 {
			text += fmt.Sprintf(", nor that of line %d", line)
		} else {
			text += fmt.Sprintf(" or %d", line)
		}
	}
	return site.Note(m.cause, text+m.consequence+answer.GiveThemARoute)
}

// stricterRules returns the end of a message if an answer has rules that a bypassed location lacks.
func stricterRules(r request.Request, a answer.Answer, bypassed *site.Scope) string {
	chosen := a.From.Location()
	if r.Scope = bypassed; !chosen.RefusesAll() && accessOf(r).Include(a.Guards) {
		return ""
	}
	return fmt.Sprintf(", so the rules of line %d may reject it", chosen.Directive.Line)
}

// answersLike reports whether a location sends the same files, or has the same upstream, with the same headers as a scope.
func answersLike(l *site.Scope, s *site.Scope) bool {
	isSame := func(name string) bool { return l.Holder(name) == s.Holder(name) }
	return l.Handler.Arg(0) == s.HandlerInForce().Arg(0) && isSame("root") && isSame("add_header") && isSame("expires") && isSame("proxy_set_header") &&
		isSame("internal") && (l.Own["try_files"] == nil || l.Own["try_files"][0].Arg(0) == "$uri") &&
		!slices.ContainsFunc(l.Script.Steps, func(st *site.Step) bool { return !site.MayReject([]*site.Directive{st.Directive}) })
}

// keepsRules reports whether the routes for a client's own request for the new path have the rules that nginx applies to r.
func keepsRules(r request.Request, b request.Bypass) bool {
	return !request.GuardsOtherwise(r, b.Location) && hasPlainRules(r, b.Location) && request.ReachesDirectly(r, b)
}

// hasPlainRules reports whether a scope's steps do nothing but reject requests, for reasons that a rewrite has not changed.
// An error page must not replace such a refusal either.
func hasPlainRules(r request.Request, s *site.Scope) bool {
	if s == nil {
		return true
	}
	r.Scope = s
	if s.Last("internal") != nil && s.Replaces(404) || s.Replaces(403) && accessOf(r).closed {
		return false
	}
	for _, st := range s.Script.Steps {
		isPlain := st.Directive.Name == "if" && hasPlainRules(r, st.Body) || st.Directive.Name == "set" || s.RefusesBy(st.Directive)
		if !isPlain || request.ReadsChange(r, st.Directive) {
			return false
		}
	}
	return hasPlainRules(r, s.Limit)
}

// bypassingExpression is bypassing for a location with a regular expression. If that rejects all its requests and the proxy would
// not do so for a new path, it tries to deny only the paths that match the expression, so that the rewrite keeps its other requests.
func bypassingExpression(r request.Request, l *site.Scope) (request.Request, []answer.Answer) {
	bypassing := request.WithBypass(r, l)
	b := &bypassing.Bypassed[len(bypassing.Bypassed)-1]
	if r.IsTrial || !l.RefusesAll() || keepsRules(r, *b) || request.HasException(r, l) {
		return bypassing, nil
	}
	denial := answer.Deny(r, r.Cause, fmt.Sprintf("only those that match the expression of line %d, because no route has its rules for the new path", l.Directive.Line))
	denial.Pattern = cmp.Or(r.Patterns.Both(r.ZonePaths(), r.Pattern, l.Regex), l.Regex)
	if request.EndingDecides(r, l) {
		return r, []answer.Answer{denial}
	}
	if b.IsDenied = true; !keepsRules(r, *b) {
		b.IsDenied = false
		return bypassing, nil
	}
	if _, regexes := r.Server.Descend(r.Zone, r.Exact); !slices.Contains(regexes, l) { // no path in this zone has the rules
		return bypassing, nil
	}
	return bypassing, []answer.Answer{denial}
}
