package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// mapping is a block "map" or "geo".
type mapping struct {
	d          *directive
	literals   []entry
	byKey      map[string]string // their values, by the key in lower case
	values     map[string]bool   // the same
	regexes    []entry
	otherwise  string
	uses       []string // the variables in its key and its values
	isVolatile bool
	isOpaque   bool // some of its lines cannot be read
}

type entry struct {
	test
	value string
}

const (
	maxEntries = 64     // lines of a map that each need routes of their own
	maxRegexes = 10_000 // of a map
	maxMaps    = 64     // that a request consults; they may refer to each other
)

func (rd *reader) readMap(d *directive) *mapping {
	m := &mapping{d: d, byKey: map[string]string{}, values: map[string]bool{}}
	m.uses = namesIn(d.Arg(0))
	hasHostnames := false
	for _, line := range d.Block {
		m.uses = append(m.uses, namesIn(line.Arg(0))...)
		source, isRegex := strings.CutPrefix(line.Name, "~")
		source, ignoresCase := strings.CutPrefix(source, "*")
		switch {
		case line.Name == "volatile" && line.Args == nil:
			m.isVolatile = true
		case line.Name == "hostnames" && line.Args == nil && m.literals == nil:
			hasHostnames = true
		case line.Name == "default":
			m.otherwise = line.Arg(0)
		case line.Name == "include", line.Args == nil, len(m.regexes) >= maxRegexes:
			m.isOpaque = true
		case isRegex:
			m.regexes = append(m.regexes, entry{test: expressionTest(source, ignoresCase), value: line.Arg(0)})
		default:
			key := strings.TrimPrefix(line.Name, `\`)
			m.literals = append(m.literals, entry{test: test{text: key, ignoresCase: true}, value: line.Arg(0)})
			m.byKey[lowerASCII(key)], m.values[line.Arg(0)] = line.Arg(0), true
		}
	}
	if m.uses = unique(m.uses); hasHostnames {
		rd.asHostnames(m)
	}
	return m
}

func expressionTest(source string, ignoresCase bool) test {
	re, _ := pattern.FromPCRE(source, ignoresCase) // nil is reported where it is used
	return test{text: source, isRegex: true, ignoresCase: ignoresCase, re: re}
}

func namesIn(text string) (names []string) {
	for _, written := range variable.FindAllString(text, -1) {
		names = append(names, nameOf(written))
	}
	return names
}

// variablesIn returns the names of the variables that a text needs, also through maps.
func (all *Site) variablesIn(text string) []string {
	names := unique(namesIn(text))
	for i := 0; i < len(names) && i <= maxMaps; i++ {
		if m := all.maps[names[i]]; m != nil {
			names = unique(append(names, m.uses...))
		}
	}
	return names
}

func lowerASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, text)
}

// hasOwnTexts reports whether a map has a fixed value that is not just its key.
func (m *mapping) hasOwnTexts() bool {
	return slices.ContainsFunc(m.d.Block, func(line *directive) bool {
		return line.Args != nil && !strings.HasPrefix(line.Arg(0), "$") && line.Arg(0) != line.Name
	})
}

// isOfPaths reports whether the map is a table of so many redirects or the like that each key gets a zone.
func (m *mapping) isOfPaths() bool {
	return len(m.values) > maxEntries/2 && (m.d.Arg(0) == "$uri" || m.d.Arg(0) == "$request_uri")
}

// onlyOmitsForStatuses reports whether a map gives one fixed text, except for a few statuses other than 200. It may be nil.
func (m *mapping) onlyOmitsForStatuses() bool {
	if m == nil || m.d.Arg(0) != "$status" || m.isOpaque || m.regexes != nil || m.otherwise == "" || strings.Contains(m.otherwise, "$") || !isHeader("A", m.otherwise) {
		return false
	}
	return !slices.ContainsFunc(m.literals, func(e entry) bool { return e.value != "" || e.text == "200" })
}

// whyNoMap names the likely reason that a map is not translated, and a remedy.
func whyNoMap(m *mapping) string {
	formless := slices.IndexFunc(m.regexes, func(e entry) bool { return e.isRegex && e.re == nil })
	switch key := m.d.Arg(0); {
	case m.d.Name == "geo":
		return "geo needs a plain list of networks, and the client's own address: write it so, or use allow and deny, and convert again"
	case m.isOpaque:
		return fmt.Sprintf("the map of line %d has an include that is missing, too many lines, or hostnames with keys that depend on a final dot: change that, or write the routes by hand", m.d.Line)
	case formless >= 0:
		return fmt.Sprintf("regular expression number %d in the map of line %d %s", formless+1, m.d.Line, hasNoForm)
	case variable.FindString(key) != key:
		return fmt.Sprintf("the key of line %d has several parts: give each part a map of its own, join those in the key, and convert again", m.d.Line)
	case strings.HasPrefix(key, "$sent_"), strings.HasPrefix(key, "$upstream_"), key == "$status":
		return fmt.Sprintf("the map of line %d depends on the response: write a location for each value, or let the application decide", m.d.Line)
	}
	return fmt.Sprintf("a fallback, an index or a capture may change what the map of line %d gives, or it needs too many or too complex routes: write a location for each value", m.d.Line)
}

// lookUp returns a map's value, if it is the same for all these requests.
func lookUp(r request, m *mapping) (string, bool) {
	key := r.settled(r.keyOf(m))
	if m.isOpaque || !isFixed(key) && len(m.literals)+len(m.regexes) > 0 {
		return "", false
	}
	if value, ok := m.byKey[lowerASCII(key)]; ok {
		return r.expand(value), true
	}
	for _, e := range m.regexes {
		if e.re == nil {
			return "", false
		}
		if key != "" && e.re.Matches(key) {
			groups := e.re.FindStringSubmatch(key)
			return r.captured(e.re, func(n int) string { return groups[n] }).expand(e.value), true
		}
	}
	return r.expand(m.otherwise), true
}

// mapOf returns the map whose variable a template is, or nil.
func (all *Site) mapOf(template string) (string, *mapping) {
	name := unknownName(template)
	return name, all.maps[name]
}

// bindMaps fixes the keys of the maps that a text is the first to use. nginx keeps their values, whatever a rewrite changes.
func (r request) bindMaps(text string) request {
	for _, name := range r.site.variablesIn(text) {
		if m := r.site.maps[name]; m != nil && !m.isVolatile {
			r = r.set("key of "+m.d.Arg(1), r.keyOf(m))
		}
	}
	return r
}

// keyOf returns the template that a map is looked up with.
func (r request) keyOf(m *mapping) string {
	key, isBound := r.variables["key of "+m.d.Arg(1)]
	if !isBound {
		return r.expand(m.d.Arg(0))
	}
	return mark.ReplaceAllStringFunc(key, func(found string) string { // the requests may have been split by another map since then
		name, inner := r.site.mapOf(found)
		if value, isSplit := r.variables[name]; isSplit && inner != nil && r.server.firstSets[name] == nil {
			return value
		}
		return found
	})
}

// mapsInKey returns the variables of other maps that a map's key still depends on.
func mapsInKey(r request, m *mapping) (names []string) {
	for _, found := range mark.FindAllString(r.keyOf(m), -1) {
		if name, inner := r.site.mapOf(found); inner != nil && !inner.isVolatile && r.server.firstSets[name] == nil {
			names = append(names, name)
		}
	}
	return unique(names)
}

// testMap follows the requests for which a map's variable passes a test, and then the others.
func testMap(r request, name string, m *mapping, t test, then, otherwise, unsure way) []answer {
	if r.maps++; r.maps > maxMaps || r.conv.isSpent(m.d) {
		return unsure(r)
	}
	fails := func(e entry) bool {
		passes, _ := t.result(e.value)
		return !passes && !e.isLiteral
	}
	if _, hasCaptures := r.variables["1"]; hasCaptures && slices.ContainsFunc(m.regexes, fails) { // an expression that matches replaces them
		r = r.withLostCaptures()
	}
	compare := func(r request) []answer { return splitByTest(r, r.variables[name], t, then, otherwise, unsure) }
	if inner := mapsInKey(r, m); inner != nil && (t.isAny || unknownName(r.keyOf(m)) == "") {
		return splitValues(r, inner, func(r request) []answer {
			if value, ok := lookUp(r, m); ok {
				return compare(r.set(name, value))
			}
			if r.lead(r.keyOf(m)) == "" { // it may be empty, and then nginx tries no expression
				return unsure(r)
			}
			return splitMap(r, name, m, compare, unsure)
		})
	}
	if settings := settingsOf(r, unknown(name)); settings != nil {
		return splitSettings(r, name, settings, t, then, otherwise, unsure)
	}
	return splitMap(r, name, m, compare, unsure)
}

// settingsOf returns those of a template that is the variable of a map for a raw part of the request, or else nil.
func settingsOf(r request, template string) (settings []setting) {
	if settings = refererSettings(r, template); settings != nil {
		return settings
	}
	name, m := r.site.mapOf(template)
	if r.maps++; m == nil || m.isOpaque || m.isOfPaths() || r.maps > maxMaps {
		return nil
	}
	part := r.rawPart(r.keyOf(m))
	if part == "" || m.d.Name == "geo" && part != draft.Client {
		return nil
	}
	// No two literals match one value, so those with the same result can stand together.
	entries := slices.SortedStableFunc(slices.Values(m.literals), func(a, b entry) int { return strings.Compare(a.value, b.value) })
	matchesNothing := func(e entry) bool {
		return e.isRegex && slices.ContainsFunc(r.conv.rawPatterns(e.test), func(p *pattern.Pattern) bool { return p.MatchString("") })
	}
	if slices.ContainsFunc(m.regexes, matchesNothing) { // nginx tries no expression for an empty value
		entries = append(entries, entry{value: m.otherwise})
	}
	for _, e := range append(entries, m.regexes...) {
		s := setting{part: part, list: r.conv.listOf(e.test), value: e.value, test: e.test}
		if s.list == nil {
			s.list, s.value, s.isTemplate = doubtfulValues(e.test), uncertain(name), true
		}
		settings = append(settings, s)
	}
	return append(settings, lastSettings(r, r.expand(m.otherwise))...)
}

// lastSettings returns the settings with which a variable has a template for all remaining requests.
func lastSettings(r request, template string) []setting {
	if settings := settingsOf(r, template); settings != nil {
		return settings
	}
	return []setting{{value: template, isTemplate: true}}
}

// splitMap follows the requests for each line of a map, with the variable set to its value.
func splitMap(r request, name string, m *mapping, then, unsure way) []answer {
	source, entries := r.keyOf(m), m.regexes
	switch {
	case m.isOpaque, m.d.Name == "geo": // settingsOf has its networks, if the client's address is known
		return unsure(r)
	case m.isOfPaths() && r.uri == vPath && (source == vPath || source == vTarget || r.exact):
		if r.zone == "/" {
			r.conv.log.Report(m.d, "a key matches a path only in its own case, and with any query; one with a query or an escape never matches: give these a route with when.raw")
		}
		if value, ok := m.byKey[lowerASCII(r.zone)]; ok && r.exact {
			return then(r.set(name, r.expand(value)))
		}
	case source == r.uri:
		entries = slices.Concat(r.conv.joinedLiterals(m), entries)
	default:
		entries = slices.Concat(m.literals, entries)
	}
	if len(entries) > maxEntries {
		return unsure(r)
	}
	var from func(r request, at int) []answer
	from = func(r request, at int) []answer {
		if at == len(entries) {
			return then(r.set(name, r.expand(m.otherwise)))
		}
		e := entries[at]
		matches := func(r request) []answer {
			if e.isRegex && !e.isLiteral && e.re != nil && e.re.NumSubexp() == 0 {
				r = r.withoutCaptures()
			}
			return then(r.set(name, r.expand(e.value)))
		}
		return splitByTest(r, source, e.test, matches, func(r request) []answer { return from(r, at+1) }, unsure)
	}
	return from(r, 0)
}

// joinedLiterals returns a few patterns for the paths that have the same value.
func (c *conversion) joinedLiterals(m *mapping) []entry {
	const longest = 3000
	joined := c.joined[m]
	if joined != nil {
		return joined
	}
	open := map[string]int{} // the entry that takes further keys, by its value
	for _, e := range m.literals {
		if at, ok := open[e.value]; ok && len(joined[at].text) < longest {
			joined[at].text += "|" + pattern.Quote(e.text)
		} else {
			open[e.value], joined = len(joined), append(joined, entry{test: test{text: pattern.Quote(e.text), isRegex: true}, value: e.value})
		}
	}
	for i, e := range joined {
		joined[i].re, _ = pattern.FromPCRE("^(?:"+e.text+`)\z`, true) // nil is reported where it is used
	}
	c.joined[m] = joined
	return joined
}
