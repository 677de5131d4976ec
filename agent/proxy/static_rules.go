package proxy

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// fileRules finds the rules for the file that a request really opens.
type fileRules struct {
	x        *exchange
	hidden   bool
	rejecter *routeEntry
	others   []*routeEntry // of the file's other paths, which the request has yet to pass
}

// permit implements files.Rules.
func (r *fileRules) permit(p files.Place) bool {
	x := r.x
	r.hidden, r.rejecter = x.rt.hides(p), nil
	if x.Rewritten != nil && !r.hidden { // by the route of the new path
		o := x.snap.Match(x.Request.Host, x.Path)
		r.hidden = o != nil && o.Files.Root == x.rt.Files.Root && o.hides(p)
	}
	return !r.hidden && x.snap.mayServe(x.rt, x.Request.Host, p, func(o *routeEntry) bool {
		switch {
		case x.hasPassed(o), slices.Contains(r.others, o):
		case o.rejects(x.Origin.Client):
			r.rejecter = o
		default:
			r.others = append(r.others, o)
		}
		return r.rejecter == nil
	})
}

// apply answers a request that may not have the file, since the application might serve it too. err is
// that of opening it.
func (r *fileRules) apply(err error) verdict {
	switch denied := errors.Is(err, files.ErrDenied); {
	case denied && r.hidden:
		return answered(r.x.answer(http.StatusNotFound, noFile))
	case denied && r.rejecter != nil:
		return r.x.pass(r.rejecter)
	case err == nil:
		return r.x.pass(r.others...)
	}
	return proceed
}

// mayServe reports whether a client may have a file of a route's root: it is neither hidden nor a script, and the client
// passes every route that restricts one of the file's paths at this host.
func (s *snapshot) mayServe(rt *routeEntry, host []byte, p files.Place, passes func(*routeEntry) bool) bool {
	if rt.hides(p) {
		return false
	}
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

// hides reports whether files.hide covers one of a file's names.
func (rt *routeEntry) hides(p files.Place) bool {
	h := rt.Files.Hide
	return h.Covers(p.Name) || p.Real != p.Name && h.Covers(p.Real) || h.Covers(p.Linked)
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
// That agent counts the request for rate limits, and checks the logins that it names.
func (s *snapshot) rulesFor(rt *routeEntry, q files.Query) files.Rules {
	hosts := s.hostsOf(rt, q.Host)
	passes := func(o *routeEntry) bool {
		return !o.rejects([]byte(q.Client)) && (!o.NeedsLogin() || slices.Contains(q.Logins, o.Name))
	}
	return func(p files.Place) bool {
		return len(hosts) > 0 && (q.Host == "" || s.mayServe(rt, []byte(q.Host), p, passes)) && !slices.ContainsFunc(hosts, func(host string) bool {
			return !s.leadsToFile(rt, host, string(q.Name)) || !s.mayServe(rt, []byte(host), p, passes)
		})
	}
}

// hostsOf returns the host if it leads to the route here. Otherwise it returns all that do: the host
// may be the other agent's own address, or missing.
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

// mayRewriteTo reports whether a path begins as the route's rewritten ones do.
func (rt *routeEntry) mayRewriteTo(name string) bool {
	fixed, _, _ := strings.Cut(rt.Rewrite, route.RestPlaceholder)
	return fixed != "" && strings.HasPrefix(name, fixed)
}

// leadsToFile reports whether a visitor of this agent can ask for a file of the route's root. Another
// route may have taken its path.
func (s *snapshot) leadsToFile(rt *routeEntry, host, name string) bool {
	if name == rt.Files.Fallback || rt.mayRewriteTo(name) {
		return true
	}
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
