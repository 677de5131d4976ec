package proxy

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// mayServe reports whether a client may have a file of a route's root: it is no script, and the client
// passes every route that restricts one of the file's paths at this host.
func (s *snapshot) mayServe(rt *routeEntry, host []byte, p files.Place, passes func(*routeEntry) bool) bool {
	names := []string{p.Name, p.Real}
	for _, name := range slices.Compact(names) {
		if rt.FastCGI.NamesScript(name) {
			return false
		}
		for _, mount := range rt.mounts {
			if !s.PassesFileRules(host, mount, name, passes) {
				return false
			}
		}
	}
	if p.Path == "" { // where this machine would have it
		p.Path = filepath.Join(rt.Files.Root, p.Real)
	}
	return s.isNoScript(p)
}

// isNoScript reports whether no route runs the file. Routes may share a directory.
func (s *snapshot) isNoScript(p files.Place) bool {
	for _, rt := range s.scripted {
		for i := range len(p.Path) {
			if p.Path[i] == '/' && rt.FastCGI.NamesScript(p.Path[i:]) && isSameFile(p.Path[:i+1], rt.Files.Root) {
				return false
			}
		}
	}
	return true
}

func isSameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return filepath.Clean(a) == filepath.Clean(b) || errA == nil && errB == nil && os.SameFile(first, second)
}

// rejects reports whether the route keeps its paths from a client, however seldom that asks.
func (rt *routeEntry) rejects(client []byte) bool {
	return !rt.allows(client) || rt.Respond.Status >= http.StatusBadRequest
}

// rulesFor returns this agent's rules for the client of another agent, whose routes may be older.
// That agent counts the request for rate limits.
func (s *snapshot) rulesFor(rt *routeEntry, q files.Query) files.Rules {
	hosts := s.hostsOf(rt, q.Host)
	passes := func(o *routeEntry) bool { return !o.rejects([]byte(q.Client)) }
	return func(p files.Place) bool {
		return len(hosts) > 0 && (q.Host == "" || s.mayServe(rt, []byte(q.Host), p, passes)) && !slices.ContainsFunc(hosts, func(host string) bool {
			return !s.leadsToFile(rt, host, string(q.Name)) || !s.mayServe(rt, []byte(host), p, passes)
		})
	}
}

// hostsOf returns the host if it leads to the route here. Otherwise it returns all that do: the host
// may be the other agent's own address, and older agents name none.
func (s *snapshot) hostsOf(rt *routeEntry, host string) (all []string) {
	leadsThere := func(host string) bool {
		return slices.ContainsFunc(rt.Paths(), func(path string) bool { return s.Match([]byte(host), []byte(path)) == rt })
	}
	if host != "" && leadsThere(host) {
		return []string{host}
	}
	for _, o := range s.routes {
		for _, host := range o.Hosts() {
			if !slices.Contains(all, host) && leadsThere(host) {
				all = append(all, host)
			}
		}
	}
	return all
}

// leadsToFile reports whether a visitor of this agent can ask for a file of the route's root. Another
// route may have taken its path.
func (s *snapshot) leadsToFile(rt *routeEntry, host, name string) bool {
	for _, mount := range rt.mounts {
		for _, path := range []string{mount + name, mount + files.Directory(name)} {
			m := s.Find([]byte(host), []byte(route.EscapePath([]byte(path))))
			if m.Route != nil && m.Route.StripPrefix {
				path = strings.TrimPrefix(path, m.Prefix)
			}
			if m.Route != nil && m.Route.Files.Root != "" && filepath.Join(m.Route.Files.Root, files.Name(path)) == filepath.Join(rt.Files.Root, name) {
				return true
			}
		}
	}
	return false
}
