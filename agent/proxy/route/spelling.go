package route

import (
	"math/bits"
	"regexp"
	"strings"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// Match is the route of a request.
type Match[T any] struct {
	// Route is the zero value if no route matches.
	Route T
	// Prefix is the route's path that matches, decoded and without a final slash.
	Prefix string
	// Pattern is the route's, or nil.
	Pattern *regexp.Regexp
	// Path is the path for the instance. It is the request's own, unless the instance could
	// take that for the path of another route.
	Path []byte
	// Guards are other routes that protect the path, also as some servers read it, or an alias of it.
	Guards []T
	// Aliases are the further paths about which the servers of the route and its guards have to decide.
	Aliases []Alias[T]
	// TooManyDots says that no route was looked for, because of MaxDotSegments.
	TooManyDots bool
	// TooLong says the same because of MaxPatternWork.
	TooLong bool
}

// Alias is a route that protects a request under another path than its own. Path is decoded and cleaned. It is
// "" unless the route has forward_auth: all other rules are the same for each of a route's paths.
type Alias[T any] struct {
	Route T
	Path  string
}

// Match returns the route of a request, or nothing.
func (s Site[T]) Match(path []byte) T { return s.Find(path).Route }

// Find looks for the route of a request. It compares the path as it was sent, unless a route is
// concerned that matches any spelling.
func (s Site[T]) Find(path []byte) Match[T] {
	t := s.table
	sent := t.sent.plain(s.host, path)
	if t.clean == nil {
		return sent.match(path, nil, nil)
	}
	if isPlain(path) && (t.patterns == 0 || len(path) <= MaxPatternWork) {
		return s.findPlain(sent, path)
	}
	if dotSegments(path) > MaxDotSegments {
		return Match[T]{TooManyDots: true}
	}
	if t.IsTooLong(path) {
		return Match[T]{TooLong: true}
	}
	climbs, leaves := false, false
	cleaned := reading(0).clean(nil, path, func(from, to []byte) {
		a, b := s.lookUp(from), s.lookUp(to)
		climbs, leaves = true, leaves || t.patterns > 0 || a != b && (a.isStrict() || b.isStrict())
	})
	e := choose(sent, s.lookUp(cleaned))
	if e == nil {
		return Match[T]{}
	}
	// An application that resolves no dot segments takes "/admin/../shop" for a page of "/admin".
	plain := e
	if e.refines() {
		plain = t.clean.plain(s.host, cleaned)
	}
	moved := sent == nil || plain == nil || sent.route != plain.route || sent.prefix != plain.prefix
	if leaves || moved && (climbs || sent != nil && sent.protects) {
		path = []byte(EscapePath(cleaned))
	}
	search := guardSearch[T]{Site: s, chosen: e}
	search.readAll("", path)
	if e.route.StripPrefix && e.prefix != "" {
		search.readAll(e.prefix, StripPrefix(path, e.prefix))
	}
	return e.match(path, search.found, search.aliases)
}

// findPlain is Find for a path that has one reading.
func (s Site[T]) findPlain(sent *entry[T], path []byte) Match[T] {
	search := guardSearch[T]{Site: s}
	s.eachRule(path, func(e *entry[T], rules *traits[T]) {
		if search.chosen == nil {
			search.chosen = choose(sent, e)
		} else {
			search.add(rules, path)
		}
	})
	if search.chosen == nil {
		search.chosen = choose(sent, nil)
	}
	if search.chosen != nil {
		search.visitAliases(path)
	}
	return search.chosen.match(path, search.found, search.aliases)
}

// IsTooLong reports whether patterns would have to be matched against more than MaxPatternWork for a path.
func (t *Table[T]) IsTooLong(path []byte) bool {
	return t.patterns > 0 && (len(path)<<bits.OnesCount8(uint8(relevantReadings(path))))*(1+dotSegments(path)) > MaxPatternWork
}

// IsCostly reports whether Find may take longer for a path than an event loop should.
func (t *Table[T]) IsCostly(path []byte) bool {
	const long = 2 << 10
	return t.patterns*len(path) > loopWork || t.clean != nil && !isPlain(path) && (len(path) > long || dotSegments(path) > 0)
}

// HasCostlyConditions is IsCostly for the query and the headers.
func (t *Table[T]) HasCostlyConditions(q *http1.Request) bool {
	if t.valuePatterns == 0 {
		return false
	}
	size := len(q.Query)
	for i := range q.Fields.Fields {
		size += len(q.Fields.Fields[i].Line)
	}
	return t.valuePatterns*size > loopWork
}

// choose decides between the entry for the path as it was sent and that for the cleaned path.
func choose[T any](sent, clean *entry[T]) *entry[T] {
	if sent.isStrict() || clean.isStrict() {
		return clean
	}
	return sent
}

func (e *entry[T]) isStrict() bool { return e != nil && e.strict }

func (e *entry[T]) match(path []byte, guards []T, aliases []Alias[T]) Match[T] {
	if e == nil {
		return Match[T]{}
	}
	return Match[T]{Route: e.value, Prefix: e.prefix, Pattern: e.pattern, Path: path, Guards: guards, Aliases: aliases}
}

// cleanPrefix returns a written prefix as cleaned paths have it.
func cleanPrefix(path string) string { return string(CleanPath([]byte(withoutStar(path)))) }

func trimSlash(path string) string { return strings.TrimSuffix(path, "/") }
