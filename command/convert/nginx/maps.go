package nginx

import (
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// mapping is a block "map".
type mapping struct {
	d         *directive
	literals  []entry
	byKey     map[string]string // their values, by the key in lower case
	regexes   []entry
	otherwise string
	isOpaque  bool // some of its lines cannot be read
}

type entry struct {
	d  *directive
	re *pattern.Pattern
}

// maxEntries is how many lines of a map may each become a condition.
const maxEntries = 64

func readMap(d *directive) *mapping {
	m := &mapping{d: d, byKey: map[string]string{}}
	for _, line := range d.Block {
		source, isRegex := strings.CutPrefix(line.Name, "~")
		source, ignoresCase := strings.CutPrefix(source, "*")
		switch {
		case line.Name == "volatile":
		case line.Name == "default":
			m.otherwise = line.Arg(0)
		case line.Name == "include", line.Name == "hostnames", len(m.regexes) > MaxPatterns:
			m.isOpaque = true
		case isRegex:
			re, err := pattern.FromPCRE(source, ignoresCase)
			m.regexes, m.isOpaque = append(m.regexes, entry{line, re}), m.isOpaque || err != nil
		default:
			m.literals, m.byKey[strings.ToLower(line.Name)] = append(m.literals, entry{d: line}), line.Arg(0)
		}
	}
	return m
}

// isOfPaths reports whether the literal keys are paths, each of which gets a zone.
func (m *mapping) isOfPaths() bool {
	return m.d.Arg(0) == "$uri" && len(m.literals) > maxEntries/2 || m.d.Arg(0) == "$request_uri"
}

// lookUp returns a map's value, if it is the same for all these requests.
func (c *converter) lookUp(r request, m *mapping) (string, bool) {
	key := r.settled(c.expand(r, m.d.Arg(0)))
	if m.isOpaque || !isFixed(key) && len(m.literals)+len(m.regexes) > 0 {
		return "", false
	}
	return c.valueFor(r, m, key), true
}

func (c *converter) valueFor(r request, m *mapping, key string) string {
	if value, ok := m.byKey[strings.ToLower(key)]; ok {
		return c.expand(r, value)
	}
	for _, e := range m.regexes {
		if e.re.Matches(key) {
			groups := e.re.FindStringSubmatch(key)
			return c.expand(r.captured(e.re, func(n int) string { return groups[n] }), e.d.Arg(0))
		}
	}
	return c.expand(r, m.otherwise)
}

// mapInHeaders returns a map that chooses between two texts for an add_header, which is worth a second route, or nil.
func (c *converter) mapInHeaders(r request) (string, *mapping) {
	for _, d := range r.scope.all("add_header") {
		name := strings.ToLower(strings.Trim(variable.FindString(d.Arg(1)), "${}"))
		if m := c.maps[name]; m != nil && !r.internal && len(m.literals) == 1 && m.regexes == nil && !m.isOfPaths() &&
			!strings.Contains(m.otherwise+m.literals[0].d.Arg(0), "$") && c.valueOf(r, name) == unknown(name) {
			return name, m
		}
	}
	return "", nil
}

// splitMap follows the requests for each line of a map, with the variable set to its value.
func (c *converter) splitMap(r request, name string, m *mapping, then, unsure way) []answer {
	if m.isOpaque {
		return unsure(r)
	}
	source, entries := c.expand(r, m.d.Arg(0)), m.regexes
	if !m.isOfPaths() || r.uri != vPath {
		entries = slices.Concat(m.literals[:min(len(m.literals), maxEntries+1)], m.regexes)
	} else {
		if len(m.literals) > 0 && r.zone == "/" {
			c.report(m.d, "a key matches a path only in its own case, and with any query; one with a query or an escape never matches")
		}
		if value, ok := m.byKey[strings.ToLower(r.zone)]; ok && r.exact {
			return then(r.set(name, c.expand(r, value)))
		}
	}
	if len(entries) > maxEntries {
		return unsure(r)
	}
	var from func(r request, at int) []answer
	from = func(r request, at int) []answer {
		if at == len(entries) {
			return then(r.set(name, c.expand(r, m.otherwise)))
		}
		e := entries[at]
		t := test{text: e.d.Name, re: e.re, strict: true}
		if e.re == nil && strings.ToLower(e.d.Name) != strings.ToUpper(e.d.Name) && source != vHost {
			t.re = c.compiled("(?i)^" + pattern.Quote(e.d.Name) + "$")
		}
		matches := func(r request) []answer { return then(r.set(name, c.expand(r, e.d.Arg(0)))) }
		return c.compare(r, source, t, matches, func(r request) []answer { return from(r, at+1) }, unsure)
	}
	return from(r, 0)
}
