package route

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
)

// index has the entries by host and path.
type index[T any] struct {
	exact  map[string]*paths[T] // by host
	suffix map[string]*paths[T] // by what follows "*"
	any    *paths[T]
}

// paths are the entries of one host.
type paths[T any] struct {
	all      []*entry[T]            // in their order of precedence
	byPrefix map[string][]*entry[T] // the same, by path without a final slash
	lengths  []int                  // of those prefixes, the longest first
}

func newIndex[T any](entries []*entry[T]) *index[T] {
	exact, suffix := map[string][]*entry[T]{}, map[string][]*entry[T]{}
	var anyHost []*entry[T]
	for _, e := range entries {
		switch {
		case e.host == "" || e.host == "*":
			anyHost = append(anyHost, e)
		case strings.HasPrefix(e.host, "*."):
			suffix[e.host[1:]] = append(suffix[e.host[1:]], e)
		default:
			exact[e.host] = append(exact[e.host], e)
		}
	}
	ix := &index[T]{exact: map[string]*paths[T]{}, suffix: map[string]*paths[T]{}, any: newPaths(anyHost)}
	for host, list := range exact {
		ix.exact[host] = newPaths(list)
	}
	for host, list := range suffix {
		ix.suffix[host] = newPaths(list)
	}
	for host, list := range byOwnHost(entries) { // of equal paths, the routes with this own host come first
		ix.eachHost([]byte(host), func(p *paths[T]) bool {
			list = append(list, p.all...)
			return true
		})
		ix.exact[host] = newPaths(list)
	}
	return ix
}

// byOwnHost returns the entries that are reached at a member's own address. The rules for their site hold there too.
func byOwnHost[T any](entries []*entry[T]) map[string][]*entry[T] {
	hosts := map[string][]*entry[T]{}
	var byHost map[string][]*entry[T]
	for _, e := range entries {
		if e.own == "" {
			continue
		}
		if byHost == nil {
			byHost = map[string][]*entry[T]{}
			for _, o := range entries {
				byHost[o.host] = append(byHost[o.host], o)
			}
		}
		hosts[e.own] = append(hosts[e.own], e)
		for _, o := range byHost[e.host] {
			below := o != e && o.strict && covers(e.prefix, []byte(o.prefix))
			above := e.refines() && o.restricts && covers(o.prefix, []byte(e.prefix))
			if below || above {
				hosts[e.own] = append(hosts[e.own], o)
			}
		}
	}
	return hosts
}

func newPaths[T any](list []*entry[T]) *paths[T] {
	slices.SortStableFunc(list, precedence)
	p := &paths[T]{all: list, byPrefix: map[string][]*entry[T]{}}
	for _, e := range list {
		prefix := trimSlash(e.path)
		p.byPrefix[prefix], p.lengths = append(p.byPrefix[prefix], e), append(p.lengths, len(prefix))
	}
	p.lengths = slices.Compact(p.lengths)
	return p
}

// precedence orders entries: the longest prefix first, and within one the exact paths, then those with a
// condition, then "/a/", then "/a". Ties between conditions go by name, since routes merge from several sources.
func precedence[T any](a, b *entry[T]) int {
	first := func(is, other bool) int {
		switch {
		case is == other:
			return 0
		case is:
			return -1
		}
		return 1
	}
	order := cmp.Or(len(trimSlash(b.path))-len(trimSlash(a.path)), first(a.exact, b.exact), first(a.isConditional(), b.isConditional()))
	if order == 0 && a.isConditional() {
		return cmp.Or(cmp.Compare(a.route.Order, b.route.Order), cmp.Compare(a.route.Name, b.route.Name))
	}
	return cmp.Or(order, len(b.path)-len(a.path))
}

// eachHost visits the entries for a host until visit returns false: its own, those for its suffixes from the
// longest, and those for any host.
func (ix *index[T]) eachHost(name []byte, visit func(*paths[T]) bool) {
	if p := ix.exact[string(name)]; p != nil && !visit(p) {
		return
	}
	for i := 1; len(ix.suffix) > 0 && i < len(name); i++ {
		if name[i] != '.' {
			continue
		}
		if p := ix.suffix[string(name[i:])]; p != nil && !visit(p) {
			return
		}
	}
	visit(ix.any)
}

// each visits the entries whose path fits a request's, in their order of precedence, until visit returns false.
// It does not look at their conditions.
func (ix *index[T]) each(host, path []byte, visit func(*entry[T]) bool) {
	ix.eachHost(host, func(p *paths[T]) bool {
		for _, n := range p.lengths {
			if n > len(path) || n > 0 && n < len(path) && path[n] != '/' {
				continue
			}
			for _, e := range p.byPrefix[string(path[:n])] {
				if e.fits(path) && !visit(e) {
					return false
				}
			}
		}
		return true
	})
}

// plain returns the first entry for a path that has no exact path and no condition, or nil.
func (ix *index[T]) plain(host, path []byte) (found *entry[T]) {
	ix.each(host, path, func(e *entry[T]) bool {
		if !e.refines() {
			found = e
		}
		return found == nil
	})
	return found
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
