package route

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
)

// index has the entries by host and path.
type index struct {
	exact  map[string]*paths // by host
	suffix map[string]*paths // by what follows "*"
	any    *paths
}

// paths are the entries of one host.
type paths struct {
	all      []*Entry            // in their order of precedence
	byPrefix map[string][]*Entry // the same, by path without a final slash
	lengths  []int               // of those prefixes, the longest first

	hasRules   bool         // some entry has
	conditions []*condition // of the entries, each once
}

func newIndex(entries []*Entry) *index {
	exact, suffix := map[string][]*Entry{}, map[string][]*Entry{}
	var anyHost []*Entry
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
	ix := &index{exact: map[string]*paths{}, suffix: map[string]*paths{}, any: newPaths(anyHost)}
	for host, list := range exact {
		ix.exact[host] = newPaths(list)
	}
	for host, list := range suffix {
		ix.suffix[host] = newPaths(list)
	}
	for host, list := range byOwnHost(entries) { // of equal paths, the routes with this own host come first
		ix.eachHost([]byte(host), func(p *paths) bool {
			list = append(list, p.all...)
			return true
		})
		ix.exact[host] = newPaths(list)
	}
	return ix
}

// byOwnHost returns the entries that are reached at a member's own address. The rules for their site hold there too.
func byOwnHost(entries []*Entry) map[string][]*Entry {
	hosts := map[string][]*Entry{}
	var byHost map[string][]*Entry
	for _, e := range entries {
		if e.own == "" {
			continue
		}
		if byHost == nil {
			byHost = map[string][]*Entry{}
			for _, o := range entries {
				byHost[o.host] = append(byHost[o.host], o)
			}
		}
		hosts[e.own] = append(hosts[e.own], e)
		for _, o := range byHost[e.host] {
			below := o != e && o.strict && covers(e.Prefix, []byte(o.Prefix))
			above := e.refines() && o.HasRules() && covers(o.Prefix, []byte(e.Prefix))
			if below || above {
				hosts[e.own] = append(hosts[e.own], o)
			}
		}
	}
	return hosts
}

func newPaths(list []*Entry) *paths {
	slices.SortStableFunc(list, precedence)
	p := &paths{all: list, byPrefix: map[string][]*Entry{}}
	seen := map[*condition]bool{nil: true}
	for _, e := range list {
		p.hasRules = p.hasRules || e.HasRules()
		if !seen[e.when] {
			p.conditions, seen[e.when] = append(p.conditions, e.when), true
		}
		prefix := trimSlash(e.path)
		p.byPrefix[prefix], p.lengths = append(p.byPrefix[prefix], e), append(p.lengths, len(prefix))
	}
	p.lengths = slices.Compact(p.lengths)
	return p
}

// precedence orders entries: the longest prefix first, and within one the exact paths, then those with a
// condition, then "/a/", then "/a". Ties between conditions go by name, since routes merge from several sources.
func precedence(a, b *Entry) int {
	first := func(is, other bool) int {
		switch {
		case is == other:
			return 0
		case is:
			return -1
		}
		return 1
	}
	order := cmp.Or(len(trimSlash(b.path))-len(trimSlash(a.path)), first(a.Exact, b.Exact), first(a.IsConditional(), b.IsConditional()))
	if order == 0 && a.IsConditional() {
		return cmp.Or(cmp.Compare(a.Order, b.Order), cmp.Compare(a.Name, b.Name))
	}
	return cmp.Or(order, len(b.path)-len(a.path))
}

// eachHost visits the entries for a host until visit returns false: its own, those for its suffixes from the
// longest, and those for any host.
func (ix *index) eachHost(name []byte, visit func(*paths) bool) {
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
func (ix *index) each(host, path []byte, visit func(*Entry) bool) {
	ix.eachHost(host, func(p *paths) bool {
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
func (ix *index) plain(host, path []byte) (found *Entry) {
	ix.each(host, path, func(e *Entry) bool {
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
