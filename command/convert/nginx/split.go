package nginx

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// split follows the requests whose present path matches a pattern, and then the others. If no route can tell them
// apart, all go the way unsure.
func (c *converter) split(r request, p *pattern.Pattern, yes, no, unsure way) []answer {
	if c.isSpent(r.scope.d) {
		return nil
	}
	r.server.doubts.add(r.scope.d, p)
	if _, isKnown := r.knownPath(); len(p.Doubts) > 0 && !isKnown && !strings.HasPrefix(r.uri, vPath) && c.Overlap(c.pathsOf(r), c.prefix(p.Lead)) {
		r.server.doubts.addMoved(p, r.zone)
	}
	if p.Unless != nil && r.uri == vPath && !r.exact && r.pattern == nil && !r.isTrial {
		if answers := c.splitDotFiles(r, p, yes, no); answers != nil {
			return answers
		}
	}
	if p.Except != nil {
		plain := c.compiled(p.Source)
		others := func(r request) []answer { return c.splitPlain(r, plain, false, yes, no, unsure) }
		return c.split(r, p.Except, no, others, func(r request) []answer {
			if r.isOwnIndex() && r.first != nil && r.first.re == p && c.matchesWithoutEnding(p.Except, c.pathsOf(r), r.indexName) { // the directory was no exception either
				return others(r)
			}
			some := c.Some(c.prefix(r.zone), r.pattern, p.Except)
			if some == nil || r.uri != vPath {
				return unsure(r)
			}
			r = r.with(note(r.scope.d, "the exceptions of a lookahead hold only where they come before the rest of the pattern"))
			return append(no(r.narrowed(some)), others(r)...)
		})
	}
	return c.splitPlain(r, p, r.server.hasZones[p], yes, no, unsure)
}

// splitDotFiles writes a ban on dot files with an exception as ordered routes, which are easier to read than one
// pattern. It returns nil if the exception would need many routes, or cannot have them.
func (c *converter) splitDotFiles(r request, p *pattern.Pattern, yes, no way) []answer {
	const few, fewServers = 3, 20 // each prefix needs its own exception, and a configuration has a limit of patterns
	prefixes := slices.DeleteFunc(slices.Clone(r.server.locations), func(l *scope) bool { return l.exact })
	if len(prefixes) > few || len(c.servers) > fewServers || c.Covers(c.compiled("/[.]"), c.prefix(r.zone)) {
		return nil
	}
	if c.failsToJoin(r.narrowed(p.Unless), no) {
		return nil
	}
	matched := r.captured(p, lostCapture) // the patterns of the routes have no groups
	twoNames, oneName := matched, matched
	twoNames.pattern, oneName.pattern = c.compiled("/[.].*/[.]"), c.compiled("/[.]")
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
func (c *converter) failsToJoin(r request, w way) bool {
	before := c.failedJoins
	r.isTrial = true
	w(r)
	return c.failedJoins > before
}

func (c *converter) splitPlain(r request, p *pattern.Pattern, hasZones bool, yes, no, unsure way) []answer {
	if path, known := r.knownPath(); known {
		return splitText(r, p, path, yes, no)
	}
	if c.isKnownToMiss(r, p) {
		return no(r)
	}
	if r.uri != vPath {
		r.server.doubts.addUnseen(p)
		lead, tail := r.cutLead()
		switch paths := c.pathsOf(r); {
		case !c.Overlap(paths, p):
			return no(r)
		case beginsAll(p, lead):
			return yes(capturedTail(r, p, lead, tail))
		case c.Covers(p, paths), strings.HasPrefix(r.uri, vPath) && c.coversLonger(r, p):
			return yes(r.captured(p, lostCapture))
		case !c.matchesAtEitherPrefix(r, p):
			return unsure(r)
		}
		matches := yes
		yes, hasZones = func(r request) []answer { return matches(r.captured(p, lostCapture)) }, false // a capture may have the prefix
	}
	zone := c.prefix(r.zone)
	switch {
	case beginsAll(p, r.zone):
		r.server.doubts.addUnseen(p)
		return yes(capturedTail(r, p, r.zone, vRest))
	case hasZones && !slices.ContainsFunc(p.Heads, func(h pattern.Head) bool { return h.Open && strings.HasPrefix(r.zone, h.Text) }), !c.Overlap(zone, r.pattern, p):
		return no(r)
	}
	always := c.Covers(p, zone, r.pattern)
	if always {
		r.server.doubts.addUnseen(p)
	}
	if always && p.NumSubexp() == 0 {
		return yes(r)
	}
	both, matched := c.Both(zone, r.pattern, p), r
	own := func(n int) string { return "${" + strconv.Itoa(n) + "}" }
	switch some := p.WithOptionalGroup(); {
	case both == nil && always && some != nil && c.Covers(r.pattern, zone, some):
		return append(yes(r.narrowed(some).captured(some, own)), yes(r.captured(p, lostCapture))...)
	case both == nil && always:
		return yes(r.captured(p, lostCapture))
	case both == nil:
		c.failedJoins++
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
func (c *converter) matchesAtEitherPrefix(r request, p *pattern.Pattern) bool {
	lead, keepsRest := strings.CutSuffix(strings.Replace(r.uri, vPath, r.zone+vRest, 1), vRest)
	hasNewPrefix := keepsRest && isFixed(lead) && strings.HasSuffix(lead, "/")
	return hasNewPrefix && !r.isIndex && !r.isTrial && c.testsOnlyRest(p, lead) && c.testsOnlyRest(p, r.zone)
}

// isKnownToMiss reports whether a pattern has not matched the client's path, and so does not match the present one.
func (c *converter) isKnownToMiss(r request, p *pattern.Pattern) bool {
	if !slices.Contains(r.missed, p.Source) {
		return false
	}
	return r.uri == vPath || r.isOwnIndex() && c.matchesWithoutEnding(p, c.pathsOf(r), r.indexName)
}

// coversLonger reports whether a pattern matches the paths of all these requests, whatever is appended to them.
func (c *converter) coversLonger(r request, p *pattern.Pattern) bool {
	open, paths := c.compiled(withoutEnd(p)), []*pattern.Pattern{c.prefix(r.zone), r.pattern}
	if r.isIndex && strings.HasPrefix(r.uri, vPath+"/") && !c.lacksSlash(r, vPath) {
		paths = append(paths, directoryPath)
	}
	return open != nil && c.Covers(open, paths...)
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
