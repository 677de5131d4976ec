package condition

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// ByPattern follows the requests whose current path matches a pattern, and then the others.
func ByPattern(r request.Request, p *pattern.Pattern, yes, no, unsure answer.Way) []answer.Answer {
	if r.Conv.IsSpent(r.Scope.Directive) {
		return nil
	}
	r.Found.Doubts.Add(r.Scope.Directive, p)
	_, isKnown := r.KnownPath()
	isMoved := !isKnown && !strings.HasPrefix(r.URI, tmpl.Path)
	if len(p.Doubts) > 0 && isMoved && r.Patterns.Overlap(r.Paths(), r.Patterns.Prefix(p.Lead)) {
		r.Found.Doubts.AddMoved(p, r.Zone) // Needed by: rewrite ^/v/(.*) /$1 last; location ~ ^/./ { return 204; } location / { deny all; }
	}
	if p.Unless != nil && r.URI == tmpl.Path && !r.Exact && r.Pattern == nil && !r.IsTrial {
		if answers := splitDotFiles(r, p, yes, no); answers != nil {
			return answers
		}
	}
	if p.Except != nil {
		plain := r.Patterns.Compiled(p.Source)
		others := func(r request.Request) []answer.Answer { return splitPlain(r, plain, false, yes, no, unsure) }
		return ByPattern(r, p.Except, no, others, func(r request.Request) []answer.Answer {
			isIndexOfMatch := r.IsOwnIndex() && r.First != nil && r.First.Regex == p
			if isIndexOfMatch && request.MatchesWithoutEnding(r.Patterns, p.Except, r.Paths(), r.IndexName) { // the directory was no exception either
				return others(r)
			}
			some := r.Patterns.Some(r.ZonePaths(), r.Pattern, p.Except)
			if some == nil || r.URI != tmpl.Path {
				return unsure(r)
			}
			// Needed by: location ~ /a\b { if ($uri ~ ^/(?!b/)) { return 204; } }
			r = r.With(site.Note(r.Scope.Directive, "the exceptions of a lookahead hold only where they come before the rest of the pattern"))
			return append(no(r.Narrowed(some)), others(r)...)
		})
	}
	return splitPlain(r, p, r.Server.HasZones[p], yes, no, unsure)
}

// splitDotFiles writes a ban on dot files with an exception as ordered routes, which are easier to read than one
// pattern. It returns nil if the exception would need many routes, or cannot have them.
// Needed by: location ~ /\.(?!well-known) { deny all; }
func splitDotFiles(r request.Request, p *pattern.Pattern, yes, no answer.Way) []answer.Answer {
	const few, fewServers = 3, 20 // each prefix needs its own exception, and a configuration has a limit of patterns
	prefixes := slices.DeleteFunc(slices.Clone(r.Server.Locations), func(l *site.Scope) bool { return l.Exact })
	if len(prefixes) > few || len(r.Site.Servers) > fewServers || r.Patterns.Covers(r.Patterns.Compiled("/[.]"), r.ZonePaths()) {
		return nil
	}
	if failsToJoin(r.Narrowed(p.Unless), no) {
		return nil
	}
	matched := r.Captured(p, tmpl.LostCapture) // the patterns of the routes have no groups
	twoNames, oneName := matched, matched
	twoNames.Pattern, oneName.Pattern = r.Patterns.Compiled("/[.].*/[.]"), r.Patterns.Compiled("/[.]")
	exempt := no(r.Narrowed(p.Unless))
	isAboutPatterns := func(n draft.Note) bool { return strings.Contains(n.Text, "pattern") }
	isCostly := func(a answer.Answer) bool {
		return len(a.When.Raw) > 0 || slices.ContainsFunc(a.Notes, isAboutPatterns)
	}
	if len(exempt) == 0 || len(exempt) > few || slices.ContainsFunc(exempt, isCostly) {
		return nil
	}
	for i := range exempt {
		exempt[i].Hint = strings.TrimPrefix(p.Unless.Source, "(?i)") + "-" + exempt[i].Hint
	}
	below := yes(twoNames)
	for i := range below {
		below[i].Hint = "nested-" + below[i].Hint
	}
	return slices.Concat(below, exempt, yes(oneName), no(r))
}

// failsToJoin reports whether a way has a pattern that cannot be joined with the request's.
func failsToJoin(r request.Request, w answer.Way) bool {
	before := r.Conv.FailedJoins
	r.IsTrial = true
	w(r)
	return r.Conv.FailedJoins > before
}

func splitPlain(r request.Request, p *pattern.Pattern, hasZones bool, yes, no, unsure answer.Way) []answer.Answer {
	if path, known := r.KnownPath(); known {
		return splitText(r, p, path, yes, no)
	}
	if isKnownToMiss(r, p) {
		return no(r)
	}
	if r.URI != tmpl.Path {
		r.Found.Doubts.AddUnseen(p)
		lead, tail := r.CutLead()
		switch paths := r.Paths(); {
		case !r.Patterns.Overlap(paths, p):
			return no(r)
		case beginsAll(p, lead):
			return yes(capturedTail(r, p, lead, tail))
		case r.Patterns.Covers(p, paths), strings.HasPrefix(r.URI, tmpl.Path) && coversLonger(r, p):
			return yes(r.Captured(p, tmpl.LostCapture))
		case !matchesAtEitherPrefix(r, p):
			return unsure(r)
		}
		matches := yes
		yes, hasZones = func(r request.Request) []answer.Answer { return matches(r.Captured(p, tmpl.LostCapture)) }, false // a capture may have the prefix
	}
	zone := r.ZonePaths()
	beginsZone := func(h pattern.Head) bool { return h.Open && strings.HasPrefix(r.Zone, h.Text) }
	switch {
	case beginsAll(p, r.Zone):
		r.Found.Doubts.AddUnseen(p)
		return yes(capturedTail(r, p, r.Zone, tmpl.Rest))
	case hasZones && !slices.ContainsFunc(p.Heads, beginsZone), !r.Patterns.Overlap(zone, r.Pattern, p):
		return no(r)
	}
	always := r.Patterns.Covers(p, zone, r.Pattern)
	if always {
		r.Found.Doubts.AddUnseen(p)
	}
	if always && p.NumSubexp() == 0 {
		return yes(r)
	}
	both, matched := r.Patterns.Both(zone, r.Pattern, p), r
	own := func(n int) string { return "${" + strconv.Itoa(n) + "}" }
	switch some := p.WithOptionalGroup(); {
	case both == nil && always && some != nil && r.Patterns.Covers(r.Pattern, zone, some):
		return append(yes(r.Narrowed(some).Captured(some, own)), yes(r.Captured(p, tmpl.LostCapture))...)
	case both == nil && always:
		return yes(r.Captured(p, tmpl.LostCapture))
	case both == nil:
		r.Conv.FailedJoins++
		return unsure(r)
	case both == p || p.NumSubexp() > 0:
		matched = r.Narrowed(both).Captured(p, own)
	default:
		matched.Pattern = both
	}
	if always {
		return yes(matched)
	}
	return append(yes(matched), no(r)...)
}

// matchesAtEitherPrefix reports whether only the prefix of a request's path has changed, and a pattern does not depend on that.
// Needed by: location ^~ /a/ { rewrite ^/a/(.*) /b/$1 last; } location ~ \.js$ { expires 1h; }
func matchesAtEitherPrefix(r request.Request, p *pattern.Pattern) bool {
	lead, keepsRest := strings.CutSuffix(strings.Replace(r.URI, tmpl.Path, r.Zone+tmpl.Rest, 1), tmpl.Rest)
	hasNewPrefix := keepsRest && tmpl.IsFixed(lead) && strings.HasSuffix(lead, "/")
	return hasNewPrefix && !r.IsIndex && !r.IsTrial && request.TestsOnlyRest(r.Patterns, p, lead) && request.TestsOnlyRest(r.Patterns, p, r.Zone)
}

// isKnownToMiss reports whether a pattern has not matched the client's path, and so does not match the current one.
func isKnownToMiss(r request.Request, p *pattern.Pattern) bool {
	if !slices.Contains(r.Missed, p.Source) {
		return false
	}
	return r.URI == tmpl.Path || r.IsOwnIndex() && request.MatchesWithoutEnding(r.Patterns, p, r.Paths(), r.IndexName)
}

// coversLonger reports whether a pattern matches the paths of all these requests, whatever is appended to them.
func coversLonger(r request.Request, p *pattern.Pattern) bool {
	open, paths := r.Patterns.Compiled(request.WithoutEnd(p)), []*pattern.Pattern{r.ZonePaths(), r.Pattern}
	if r.IsIndex && strings.HasPrefix(r.URI, tmpl.Path+"/") && !r.LacksSlash(tmpl.Path) {
		paths = append(paths, request.DirectoryPath)
	}
	return open != nil && r.Patterns.Covers(open, paths...)
}

func splitText(r request.Request, p *pattern.Pattern, text string, yes, no answer.Way) []answer.Answer {
	if !p.Matches(text) {
		return no(r)
	}
	groups := p.FindStringSubmatch(text)
	return yes(r.Captured(p, func(n int) string { return groups[n] }))
}

// beginsAll reports whether a pattern matches all paths with a prefix in the same way.
func beginsAll(p *pattern.Pattern, prefix string) bool {
	return slices.ContainsFunc(p.Heads, func(h pattern.Head) bool { return h.Open && strings.HasPrefix(prefix, h.Text) }) &&
		(p.NumSubexp() == 0 || !slices.ContainsFunc(p.Heads, func(h pattern.Head) bool { return len(h.Text) > len(prefix) && strings.HasPrefix(h.Text, prefix) }))
}

// capturedTail sets the captures of a pattern that beginsAll paths with a prefix, where tail is what follows that.
func capturedTail(r request.Request, p *pattern.Pattern, prefix, tail string) request.Request {
	const end = "\x00"
	groups := p.FindStringSubmatch(prefix + end)
	isClientsPath := prefix == r.Zone && tail == tmpl.Rest
	return r.Captured(p, func(n int) string {
		if isClientsPath && groups[n] == prefix+end {
			return tmpl.Path
		}
		return strings.Replace(groups[n], end, tail, 1)
	})
}
