package route

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
)

// Table finds the route of a request. T is what stands for a route. A table never
// changes.
type Table[T any] struct {
	sent  index[T]  // for paths as they are sent
	clean *index[T] // for cleaned paths; nil if no route matches any spelling

	restricts bool // some route does
	triesHTML bool // some route does
	asks      bool // some route does
	longest   int  // the length of the longest prefix
}

// index finds an entry by host and path.
type index[T any] struct {
	exact  map[string][]entry[T] // by host; longest path first
	suffix []hostEntries[T]      // by what follows "*", longest first
	any    []entry[T]
}

// entry is one path of a route at one of its hosts.
type entry[T any] struct {
	host, path string
	own        string // see NewTable
	prefix     string // see Match.Prefix
	script     string // see Route.mainScript
	strict     bool   // the route matches any spelling
	protects   bool   // see Route.Protects
	restricts  bool   // see Route.Restricts
	asks       bool   // the route has forward_auth, whose server may have rules for paths
	route      *Route
	value      T
}

type hostEntries[T any] struct {
	suffix  string
	entries []entry[T]
}

// NewTable returns the table of routes; values[i] stands for routes[i]. own[i] is
// one more host by which routes[i] is reached, "" for none: there it competes with
// all routes that match the host, by the length of its path.
func NewTable[T any](routes []Route, values []T, own []string) Table[T] {
	var t Table[T]
	var written []entry[T]
	taken := map[string]bool{}
	for i := range routes {
		r := &routes[i]
		t.triesHTML = t.triesHTML || r.Files.TriesHTML()
		for host, path := range r.Matches() {
			e := entry[T]{host: strings.ToLower(host), path: path, prefix: trimSlash(cleanPrefix(path)), strict: r.MatchesAnySpelling(), route: r, value: values[i]}
			e.script, e.protects, e.restricts = r.mainScript(e.prefix), r.Protects(), r.Restricts()
			t.restricts, t.longest = t.restricts || e.restricts, max(t.longest, len(e.prefix))
			e.asks = r.ForwardAuth.URL != ""
			t.asks = t.asks || e.asks
			if i < len(own) {
				e.own = own[i]
			}
			written, taken[e.host+trimSlash(path)] = append(written, e), true
		}
	}
	sent, clean, strict := slices.Clone(written), slices.Clone(written), false
	for i, e := range written {
		clean[i].path, strict = cleanPrefix(e.path), strict || e.strict
		for _, e.path = range asSent(e.path) {
			if key := e.host + trimSlash(e.path); !taken[key] { // a route that is written so comes first
				sent, taken[key] = append(sent, e), true
			}
		}
	}
	t.sent = *newIndex(sent)
	if strict {
		t.clean = newIndex(clean)
	}
	return t
}

func newIndex[T any](entries []entry[T]) *index[T] {
	t := &index[T]{exact: map[string][]entry[T]{}}
	suffixes := map[string][]entry[T]{}
	for _, e := range entries {
		switch {
		case e.host == "" || e.host == "*":
			t.any = append(t.any, e)
		case strings.HasPrefix(e.host, "*."):
			suffixes[e.host[1:]] = append(suffixes[e.host[1:]], e)
		default:
			t.exact[e.host] = append(t.exact[e.host], e)
		}
	}
	for suffix, list := range suffixes {
		t.suffix = append(t.suffix, hostEntries[T]{suffix, list})
	}
	slices.SortFunc(t.suffix, func(a, b hostEntries[T]) int {
		return cmp.Or(cmp.Compare(len(b.suffix), len(a.suffix)), cmp.Compare(a.suffix, b.suffix))
	})
	t.addOwn(entries)
	sortByPath(t.any)
	for _, list := range t.exact {
		sortByPath(list)
	}
	for _, h := range t.suffix {
		sortByPath(h.entries)
	}
	return t
}

func (t *index[T]) addOwn(entries []entry[T]) {
	hosts := map[string][]entry[T]{}
	for _, e := range entries {
		if e.own == "" {
			continue
		}
		hosts[e.own] = append(hosts[e.own], e)
		for _, below := range entries { // the rules for a site hold at a member's address, too
			if below.strict && below.host == e.host && strings.HasPrefix(below.prefix, e.prefix+"/") {
				hosts[e.own] = append(hosts[e.own], below)
			}
		}
	}
	for host, list := range hosts { // of equal paths, the routes with this own host come first
		list = append(list, t.exact[host]...)
		for _, h := range t.suffix {
			if strings.HasSuffix(host, h.suffix) {
				list = append(list, h.entries...)
			}
		}
		t.exact[host] = append(list, t.any...)
	}
}

func sortByPath[T any](list []entry[T]) {
	slices.SortStableFunc(list, func(a, b entry[T]) int { return cmp.Compare(len(b.path), len(a.path)) })
}

// find returns the entry for a request, or nil: the host exactly, by its
// longest suffix, or any; within it the longest path prefix that has whole segments.
func (t *index[T]) find(name, path []byte) *entry[T] {
	if len(t.exact) > 0 {
		if e := longest(t.exact[string(name)], path); e != nil {
			return e
		}
	}
	for i := range t.suffix {
		h := &t.suffix[i]
		if len(name) > len(h.suffix) && string(name[len(name)-len(h.suffix):]) == h.suffix {
			if e := longest(h.entries, path); e != nil {
				return e
			}
		}
	}
	return longest(t.any, path)
}

func longest[T any](list []entry[T], path []byte) *entry[T] {
	for i := range list {
		if e := &list[i]; covers(e.path, path) {
			return e
		}
	}
	return nil
}

// covers reports whether a path begins with the whole segments of a route's path p.
func covers(p string, path []byte) bool {
	if p == "" || p == "/" {
		return true
	}
	return len(path) >= len(p) && string(path[:len(p)]) == p && (len(path) == len(p) || p[len(p)-1] == '/' || path[len(p)] == '/')
}

// Hostname returns the host without port and final dot, in lower case. It
// allocates only for hosts that have capitals.
func Hostname(host []byte) []byte {
	for i := len(host) - 1; i >= 0; i-- {
		if host[i] == ':' {
			host = host[:i]
			break
		}
		if host[i] == ']' {
			break
		}
	}
	if n := len(host); n > 1 && host[n-1] == '.' {
		host = host[:n-1]
	}
	for _, b := range host {
		if b >= 'A' && b <= 'Z' {
			return bytes.ToLower(host)
		}
	}
	return host
}
