package nginx

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// splitByPattern follows the requests whose present path matches a pattern, and then the others. If no route can tell them
// apart, all go the way unsure.
func splitByPattern(r request, p *pattern.Pattern, yes, no, unsure way) []answer {
	if r.conv.isSpent(r.scope.d) {
		return nil
	}
	r.found.doubts.add(r.scope.d, p)
	if _, isKnown := r.knownPath(); len(p.Doubts) > 0 && !isKnown && !strings.HasPrefix(r.uri, vPath) && r.patterns.Overlap(r.paths(), r.patterns.Prefix(p.Lead)) {
		r.found.doubts.addMoved(p, r.zone)
	}
	if p.Unless != nil && r.uri == vPath && !r.exact && r.pattern == nil && !r.isTrial {
		if answers := splitDotFiles(r, p, yes, no); answers != nil {
			return answers
		}
	}
	if p.Except != nil {
		plain := r.patterns.Compiled(p.Source)
		others := func(r request) []answer { return splitPlain(r, plain, false, yes, no, unsure) }
		return splitByPattern(r, p.Except, no, others, func(r request) []answer {
			if r.isOwnIndex() && r.first != nil && r.first.re == p && matchesWithoutEnding(r.patterns, p.Except, r.paths(), r.indexName) { // the directory was no exception either
				return others(r)
			}
			some := r.patterns.Some(r.zonePaths(), r.pattern, p.Except)
			if some == nil || r.uri != vPath {
				return unsure(r)
			}
			r = r.with(note(r.scope.d, "the exceptions of a lookahead hold only where they come before the rest of the pattern"))
			return append(no(r.narrowed(some)), others(r)...)
		})
	}
	return splitPlain(r, p, r.server.hasZones[p], yes, no, unsure)
}

// splitDotFiles writes a ban on dot files with an exception as ordered routes, which are easier to read than one
// pattern. It returns nil if the exception would need many routes, or cannot have them.
func splitDotFiles(r request, p *pattern.Pattern, yes, no way) []answer {
	const few, fewServers = 3, 20 // each prefix needs its own exception, and a configuration has a limit of patterns
	prefixes := slices.DeleteFunc(slices.Clone(r.server.locations), func(l *scope) bool { return l.exact })
	if len(prefixes) > few || len(r.site.servers) > fewServers || r.patterns.Covers(r.patterns.Compiled("/[.]"), r.zonePaths()) {
		return nil
	}
	if failsToJoin(r.narrowed(p.Unless), no) {
		return nil
	}
	matched := r.captured(p, lostCapture) // the patterns of the routes have no groups
	twoNames, oneName := matched, matched
	twoNames.pattern, oneName.pattern = r.patterns.Compiled("/[.].*/[.]"), r.patterns.Compiled("/[.]")
	exempt := no(r.narrowed(p.Unless))
	isCostly := func(a answer) bool { return len(a.When.Raw) > 0 || slices.ContainsFunc(a.Notes, isAboutPatterns) }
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

func lostCapture(n int) string { return unknown(strconv.Itoa(n)) }

func isAboutPatterns(n draft.Note) bool { return strings.Contains(n.Text, "pattern") }

// failsToJoin reports whether a way has a pattern that cannot be joined with the request's.
func failsToJoin(r request, w way) bool {
	before := r.conv.failedJoins
	r.isTrial = true
	w(r)
	return r.conv.failedJoins > before
}

func splitPlain(r request, p *pattern.Pattern, hasZones bool, yes, no, unsure way) []answer {
	if path, known := r.knownPath(); known {
		return splitText(r, p, path, yes, no)
	}
	if isKnownToMiss(r, p) {
		return no(r)
	}
	if r.uri != vPath {
		r.found.doubts.addUnseen(p)
		lead, tail := r.cutLead()
		switch paths := r.paths(); {
		case !r.patterns.Overlap(paths, p):
			return no(r)
		case beginsAll(p, lead):
			return yes(capturedTail(r, p, lead, tail))
		case r.patterns.Covers(p, paths), strings.HasPrefix(r.uri, vPath) && coversLonger(r, p):
			return yes(r.captured(p, lostCapture))
		case !matchesAtEitherPrefix(r, p):
			return unsure(r)
		}
		matches := yes
		yes, hasZones = func(r request) []answer { return matches(r.captured(p, lostCapture)) }, false // a capture may have the prefix
	}
	zone := r.zonePaths()
	switch {
	case beginsAll(p, r.zone):
		r.found.doubts.addUnseen(p)
		return yes(capturedTail(r, p, r.zone, vRest))
	case hasZones && !slices.ContainsFunc(p.Heads, func(h pattern.Head) bool { return h.Open && strings.HasPrefix(r.zone, h.Text) }), !r.patterns.Overlap(zone, r.pattern, p):
		return no(r)
	}
	always := r.patterns.Covers(p, zone, r.pattern)
	if always {
		r.found.doubts.addUnseen(p)
	}
	if always && p.NumSubexp() == 0 {
		return yes(r)
	}
	both, matched := r.patterns.Both(zone, r.pattern, p), r
	own := func(n int) string { return "${" + strconv.Itoa(n) + "}" }
	switch some := p.WithOptionalGroup(); {
	case both == nil && always && some != nil && r.patterns.Covers(r.pattern, zone, some):
		return append(yes(r.narrowed(some).captured(some, own)), yes(r.captured(p, lostCapture))...)
	case both == nil && always:
		return yes(r.captured(p, lostCapture))
	case both == nil:
		r.conv.failedJoins++
		return unsure(r)
	case both == p || p.NumSubexp() > 0:
		matched = r.narrowed(both).captured(p, own)
	default:
		matched.pattern = both
	}
	if always {
		return yes(matched)
	}
	return append(yes(matched), no(r)...)
}

// matchesAtEitherPrefix reports whether only the prefix of a request's path has changed, and a pattern does not depend on that.
func matchesAtEitherPrefix(r request, p *pattern.Pattern) bool {
	lead, keepsRest := strings.CutSuffix(strings.Replace(r.uri, vPath, r.zone+vRest, 1), vRest)
	hasNewPrefix := keepsRest && isFixed(lead) && strings.HasSuffix(lead, "/")
	return hasNewPrefix && !r.isIndex && !r.isTrial && testsOnlyRest(r.patterns, p, lead) && testsOnlyRest(r.patterns, p, r.zone)
}

// isKnownToMiss reports whether a pattern has not matched the client's path, and so does not match the present one.
func isKnownToMiss(r request, p *pattern.Pattern) bool {
	if !slices.Contains(r.missed, p.Source) {
		return false
	}
	return r.uri == vPath || r.isOwnIndex() && matchesWithoutEnding(r.patterns, p, r.paths(), r.indexName)
}

// coversLonger reports whether a pattern matches the paths of all these requests, whatever is appended to them.
func coversLonger(r request, p *pattern.Pattern) bool {
	open, paths := r.patterns.Compiled(withoutEnd(p)), []*pattern.Pattern{r.zonePaths(), r.pattern}
	if r.isIndex && strings.HasPrefix(r.uri, vPath+"/") && !r.lacksSlash(vPath) {
		paths = append(paths, directoryPath)
	}
	return open != nil && r.patterns.Covers(open, paths...)
}

// withoutEnd returns an expression for those matches of a pattern that do not depend on where the path ends.
func withoutEnd(p *pattern.Pattern) string {
	const never = `[^\s\S]`
	source := beforeWord.ReplaceAllString(openEnd.ReplaceAllString(p.Source, "$1"), "${1}"+never)
	return strings.NewReplacer("$", never, `\z`, never, `\B`, never).Replace(source)
}

// beforeWord finds a \b that does not follow a letter or a digit. It may match only because a word is appended to the path.
var beforeWord = regexp.MustCompile(`(^|\W|\\\w)\\b`)

// openEnd finds the end of a pattern after which a path may go on.
var openEnd = regexp.MustCompile(`(\.[*+]\)?)\$$`)

func splitText(r request, p *pattern.Pattern, text string, yes, no way) []answer {
	if !p.Matches(text) {
		return no(r)
	}
	groups := p.FindStringSubmatch(text)
	return yes(r.captured(p, func(n int) string { return groups[n] }))
}

// beginsAll reports whether a pattern matches all paths with a prefix in the same way.
func beginsAll(p *pattern.Pattern, prefix string) bool {
	return slices.ContainsFunc(p.Heads, func(h pattern.Head) bool { return h.Open && strings.HasPrefix(prefix, h.Text) }) &&
		(p.NumSubexp() == 0 || !slices.ContainsFunc(p.Heads, func(h pattern.Head) bool { return len(h.Text) > len(prefix) && strings.HasPrefix(h.Text, prefix) }))
}

// capturedTail sets the captures of a pattern that beginsAll paths with a prefix, where tail is what follows that.
func capturedTail(r request, p *pattern.Pattern, prefix, tail string) request {
	const end = "\x00"
	groups := p.FindStringSubmatch(prefix + end)
	isClientsPath := prefix == r.zone && tail == vRest
	return r.captured(p, func(n int) string {
		if isClientsPath && groups[n] == prefix+end {
			return vPath
		}
		return strings.Replace(groups[n], end, tail, 1)
	})
}
