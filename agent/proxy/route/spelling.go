package route

import "strings"

// Match is the route of a request.
type Match[T any] struct {
	// Route is the zero value if no route matches.
	Route T
	// Prefix is the route's path that matches, decoded and without a final slash.
	Prefix string
	// Path is the path for the instance. It is the request's own, unless the instance could
	// take that for the path of another route.
	Path []byte
	// Guards are other routes that protect the path as some servers read it, or an alias of it.
	Guards []T
	// Aliases are the further paths about which the servers of the route and its guards have to decide.
	Aliases []Alias[T]
	// TooManyDots says that no route was looked for, because of MaxDotSegments.
	TooManyDots bool
}

// Alias is a route that protects a request under another path than its own. Path is decoded and cleaned. It is
// "" unless the route has forward_auth: all other rules are the same for each of a route's paths.
type Alias[T any] struct {
	Route T
	Path  string
}

// Match returns the route of a request, or nothing.
func (t *Table[T]) Match(host, path []byte) T { return t.Find(host, path).Route }

// Find looks for the route of a request. It compares the path as it was sent, unless a route is
// concerned that matches any spelling.
func (t *Table[T]) Find(host, path []byte) Match[T] {
	host = Hostname(host)
	sent := t.sent.find(host, path)
	if t.clean == nil {
		return sent.match(path, nil, nil)
	}
	if isPlain(path) {
		s := guardSearch[T]{table: t, host: host, chosen: choose(sent, t.clean.find(host, path))}
		if s.chosen != nil {
			s.visitAliases(path)
		}
		return s.chosen.match(path, s.found, s.aliases)
	}
	if dotSegments(path) > MaxDotSegments {
		return Match[T]{TooManyDots: true}
	}
	climbs, leaves := false, false
	cleaned := reading(0).clean(nil, path, func(from, to []byte) {
		a, b := t.clean.find(host, from), t.clean.find(host, to)
		climbs, leaves = true, leaves || a != b && (a.isStrict() || b.isStrict())
	})
	e := choose(sent, t.clean.find(host, cleaned))
	if e == nil {
		return Match[T]{}
	}
	// An application that resolves no dot segments takes "/admin/../shop" for a page of "/admin".
	moved := sent == nil || sent.route != e.route || sent.prefix != e.prefix
	if leaves || moved && (climbs || sent != nil && sent.protects) {
		path = []byte(EscapePath(cleaned))
	}
	s := guardSearch[T]{table: t, host: host, chosen: e}
	s.readAll("", path)
	if e.route.StripPrefix && e.prefix != "" {
		s.readAll(e.prefix, StripPrefix(path, e.prefix))
	}
	return e.match(path, s.found, s.aliases)
}

// IsCostly reports whether Find may take longer for a path than an event loop should.
func (t *Table[T]) IsCostly(path []byte) bool {
	const long = 2 << 10
	return t.clean != nil && !isPlain(path) && (len(path) > long || dotSegments(path) > 0)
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
	return Match[T]{Route: e.value, Prefix: e.prefix, Path: path, Guards: guards, Aliases: aliases}
}

// cleanPrefix returns a written prefix as cleaned paths have it.
func cleanPrefix(path string) string { return string(CleanPath([]byte(withoutStar(path)))) }

func trimSlash(path string) string { return strings.TrimSuffix(path, "/") }
