package route

import (
	"regexp"
	"strings"
)

// Table finds the route of a request. T is what stands for a route. A table never
// changes.
type Table[T any] struct {
	sent  *index[T] // for paths as they are sent; it has only plain routes
	clean *index[T] // for cleaned paths; nil if no route matches any spelling

	restricts    bool // some route does
	triesHTML    bool // some route does
	asks         bool // some route does
	refinesRules bool // see RefinesRules
	longest      int  // the length of the longest prefix

	patterns      int          // the size of those for paths, together
	valuePatterns int          // the same for conditions, in which a plain value counts 1
	conditions    []*Condition // the distinct ones
}

// entry is one path of a route at one of its hosts.
type entry[T any] struct {
	*traits[T]
	host, path string
	prefix     string // see Match.Prefix
	script     string // see Route.mainScript
}

// traits are what the entries of a route have in common.
type traits[T any] struct {
	route *Route
	value T
	own   string // see NewTable

	exact   bool
	pattern *regexp.Regexp // nil: there is none
	when    *Condition     // nil: there is none

	strict    bool // the route matches any spelling
	protects  bool // see Route.Protects
	restricts bool // see Route.Restricts
	asks      bool // the route has forward_auth, whose server may have rules for paths

	// guard has the route's rules without respond, or is nil if there are none. See entry.rulesFor.
	guard *traits[T]
}

// Guard is implemented by a T that has to know when it stands for its route without respond.
type Guard[T any] interface{ WithoutRespond() T }

// NewTable returns the table of valid routes; values[i] stands for routes[i]. own[i] is
// one more host by which routes[i] is reached, "" for none: there it competes with
// all routes that match the host, by the length of its path.
func NewTable[T any](routes []Route, values []T, own []string) Table[T] {
	var t Table[T]
	var written []*entry[T]
	var all compiled
	for i := range routes {
		r := &routes[i]
		shared := newTraits(r, values[i], &all)
		if i < len(own) {
			shared.own = own[i]
		}
		t.triesHTML = t.triesHTML || r.Files.TriesHTML()
		t.restricts, t.asks = t.restricts || shared.restricts, t.asks || shared.asks
		t.refinesRules = t.refinesRules || shared.restricts && shared.refines()
		t.patterns += sizeOf(r.Pattern)
		t.valuePatterns += len(r.When.Header) + len(r.When.Query)
		for _, pattern := range r.When.patterns() {
			t.valuePatterns += sizeOf(pattern)
		}
		for host, path := range r.Matches() {
			prefix := trimSlash(cleanPrefix(path))
			written = append(written, &entry[T]{traits: shared, host: strings.ToLower(host), path: path, prefix: prefix, script: r.mainScript(prefix)})
			t.longest = max(t.longest, len(prefix))
		}
	}
	t.conditions, t.sent = all.conditions(), newIndex(sentEntries(written))
	clean, strict := make([]*entry[T], len(written)), false
	for i, e := range written {
		clean[i], strict = e.at(cleanPrefix(e.path)), strict || e.strict
	}
	if strict {
		t.clean = newIndex(clean)
	}
	return t
}

func newTraits[T any](r *Route, value T, all *compiled) *traits[T] {
	t := &traits[T]{
		route: r, value: value, exact: r.Exact, pattern: all.pattern(r.Pattern), when: all.condition(&r.When),
		strict: r.MatchesAnySpelling(), protects: r.Protects(), restricts: r.Restricts(), asks: r.ForwardAuth.URL != "",
	}
	if r.Respond.Status == 0 {
		if t.restricts {
			t.guard = t
		}
		return t
	}
	rules := *r
	if rules.Respond = (Respond{}); rules.Restricts() {
		if g, ok := any(value).(Guard[T]); ok {
			value = g.WithoutRespond()
		}
		t.guard = newTraits(&rules, value, all)
	}
	return t
}

// sentEntries returns the plain entries in each form in which clients send their paths.
func sentEntries[T any](written []*entry[T]) (sent []*entry[T]) {
	taken := map[string]bool{}
	for _, e := range written {
		if !e.refines() {
			sent, taken[e.host+trimSlash(e.path)] = append(sent, e), true
		}
	}
	for _, e := range sent {
		for _, path := range asSent(e.path) {
			if !taken[e.host+trimSlash(path)] { // a route that is written so comes first
				sent = append(sent, e.at(path))
			}
		}
	}
	return sent
}

// at returns the entry with another spelling of its path.
func (e *entry[T]) at(path string) *entry[T] {
	if path == e.path {
		return e
	}
	other := *e
	other.path = path
	return &other
}

// fits reports whether a path is the entry's, or below it.
func (e *entry[T]) fits(path []byte) bool {
	if e.exact {
		return e.path == string(path)
	}
	return covers(e.path, path)
}

func (t *traits[T]) isConditional() bool { return t.pattern != nil || t.when != nil }

// refines reports whether the route gets only some of the requests below its prefix.
func (t *traits[T]) refines() bool { return t.exact || t.isConditional() }

// Restricts reports whether some route does.
func (t *Table[T]) Restricts() bool { return t.restricts }

// RefinesRules reports whether some route restricts an exact path, a pattern or a condition.
func (t *Table[T]) RefinesRules() bool { return t.refinesRules }

// Conditions returns the distinct conditions of all routes.
func (t *Table[T]) Conditions() []*Condition { return t.conditions }
