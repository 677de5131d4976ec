package nginx

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// split follows the requests whose present path matches a pattern, and then the others. If no route can tell them
// apart, all go the way unsure.
func (c *converter) split(r request, p *pattern.Pattern, yes, no, unsure way) []answer {
	if c.isSpent(r.scope.d) {
		return nil
	}
	if p.Except != nil {
		plain := c.compiled(p.Source)
		others := func(r request) []answer { return c.splitPlain(r, plain, false, yes, no, unsure) }
		return c.split(r, p.Except, no, others, func(r request) []answer {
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

func (c *converter) splitPlain(r request, p *pattern.Pattern, hasZones bool, yes, no, unsure way) []answer {
	if path, known := r.knownPath(); known {
		return splitText(r, p, path, yes, no)
	}
	lost := func(n int) string { return unknown(strconv.Itoa(n)) }
	if r.uri != vPath {
		lead, tail := r.lead(r.uri), strings.TrimPrefix(r.uri, r.lead(r.uri))
		if strings.HasPrefix(tail, vPath) {
			lead, tail = "", r.uri
		}
		switch paths := c.pathsOf(r); {
		case !c.Overlap(paths, p):
			return no(r)
		case beginsAll(p, lead):
			return yes(capturedTail(r, p, lead, tail))
		case c.Covers(p, paths), strings.HasPrefix(r.uri, vPath) && !strings.Contains(openEnd.ReplaceAllString(p.Source, ""), "$") && c.Covers(p, c.prefix(r.zone), r.pattern):
			return yes(r.captured(p, lost))
		}
		return unsure(r)
	}
	zone := c.prefix(r.zone)
	switch {
	case beginsAll(p, r.zone):
		return yes(capturedTail(r, p, r.zone, vRest))
	case hasZones && !slices.ContainsFunc(p.Heads, func(h pattern.Head) bool { return h.Open && strings.HasPrefix(r.zone, h.Text) }), !c.Overlap(zone, r.pattern, p):
		return no(r)
	}
	always := c.Covers(p, zone, r.pattern)
	if always && p.NumSubexp() == 0 {
		return yes(r)
	}
	both, matched := c.Both(zone, r.pattern, p), r
	own := func(n int) string { return "${" + strconv.Itoa(n) + "}" }
	switch some := p.WithOptionalGroup(); {
	case both == nil && always && some != nil && c.Covers(r.pattern, zone, some):
		return append(yes(r.narrowed(some).captured(some, own)), yes(r.captured(p, lost))...)
	case both == nil && always:
		return yes(r.captured(p, lost))
	case both == nil:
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

// openEnd finds the end of a pattern after which a path may go on.
var openEnd = regexp.MustCompile(`\.[*+]\)?\$$`)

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
	const mark = "\x00"
	groups := p.FindStringSubmatch(prefix + mark)
	return r.captured(p, func(n int) string {
		if tail == vRest && groups[n] == prefix+mark {
			return vPath
		}
		return strings.Replace(groups[n], mark, tail, 1)
	})
}

// splitMethods follows the requests with one of the methods, and then the others. GET includes HEAD.
func (c *converter) splitMethods(r request, methods []string, yes, no way) []answer {
	matched := r
	if matched.when.Methods = methods; r.when.Methods != nil {
		matched.when.Methods = slices.DeleteFunc(withHead(r.when.Methods), func(m string) bool { return !slices.Contains(withHead(methods), m) })
		if len(matched.when.Methods) == len(withHead(r.when.Methods)) {
			return yes(r)
		}
	}
	if len(matched.when.Methods) == 0 {
		return no(r)
	}
	if slices.Contains(matched.when.Methods, "GET") {
		matched.when.Methods = slices.DeleteFunc(slices.Clone(matched.when.Methods), func(m string) bool { return m == "HEAD" })
	}
	return append(yes(matched), no(r)...)
}

func withHead(methods []string) []string {
	if slices.Contains(methods, "GET") && !slices.Contains(methods, "HEAD") {
		return append(slices.Clone(methods), "HEAD")
	}
	return slices.Clone(methods)
}

// splitField follows the requests whose header, or else parameter, has a value as "when" writes it, and then the others.
func splitField(r request, isHeader bool, name, value string, yes, no, unsure way) []answer {
	matched := r
	fields := &matched.when.Query
	if isHeader {
		fields = &matched.when.Header
	}
	switch known, ok := (*fields)[name]; {
	case ok && known == value:
		return yes(r)
	case ok && !strings.HasPrefix(known, "~") && strings.HasPrefix(value, "~"):
		return splitText(r, pattern.Must(value[1:]), known, yes, no)
	case ok && !strings.HasPrefix(known, "~"):
		return no(r)
	case ok && strings.HasPrefix(value, "~"):
		return unsure(r)
	case ok && !pattern.Must(known[1:]).Matches(value):
		return no(r)
	}
	all := map[string]string{}
	maps.Copy(all, *fields)
	all[name], *fields = value, all
	return append(yes(matched), no(r)...)
}
