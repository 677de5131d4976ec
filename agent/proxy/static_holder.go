package proxy

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// ReadFile answers another agent's query. What this agent's own rules deny counts as missing, unless the
// query asks for an explanation and there is one.
func (p *Proxy) ReadFile(q files.Query) (files.Part, error) {
	snap := p.snap.Load()
	rt := snap.routeNamed(q.Route)
	if rt == nil {
		return files.Part{}, errors.ErrUnsupported
	}
	root, rules := rt.Files.AccelRedirect[q.Accel], files.Rules(snap.isNoScript) // the application has checked the client
	var linked []string
	holder := holderRules{snap: snap, rt: rt, query: q}
	if q.Accel == "" {
		root, rules, linked = rt.Files.Root, holder.permit, rt.Files.Links
	}
	if root == "" {
		return files.Part{}, errors.ErrUnsupported
	}
	if q.Locate {
		return holder.locate()
	}
	part, err := p.disk.ReadPart(root, q, rules, linked...)
	if err != nil && !errors.Is(err, files.ErrMissing) && q.Explain {
		if found, _ := holder.locate(); found.Hidden {
			return files.Part{Hidden: true}, nil
		}
	}
	switch {
	case err == nil && len(holder.needs) > 0:
		return files.Part{Needs: holder.needs}, nil
	case errors.Is(err, files.ErrDenied), errors.Is(err, files.ErrPrivate), errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.ELOOP):
		return files.Part{}, files.ErrMissing
	}
	return part, err
}

// holderRules are this agent's rules for the client of another agent, whose routes may differ. That agent
// counts the request for rate limits, and checks logins.
type holderRules struct {
	snap  *snapshot
	rt    *routeEntry
	query files.Query
	needs []files.Login // that the request has not passed
}

// locate says what the name leads to in the route's root, and what these rules demand for that.
func (r *holderRules) locate() (files.Part, error) {
	place, found := files.Locate(r.rt.Files.Root, string(r.query.Name), r.rt.Files.Links)
	if !found || r.rt.Files.Root == "" {
		return files.Part{}, files.ErrMissing
	}
	part := files.Part{Real: []byte(place.Real), IsNoFile: place.IsNoFile, Hidden: r.rt.hides(place)}
	if !place.IsNoFile && r.permit(place) {
		part.Needs = r.needs
	}
	return part, nil
}

// permit implements files.Rules.
func (r *holderRules) permit(p files.Place) bool {
	s, q := r.snap, &r.query
	hosts := s.hostsOf(r.rt, q.Host)
	if len(hosts) == 0 || q.Host != "" && !s.mayServe(r.rt, s.At([]byte(q.Host), r), r.rt.mappings, p, r.passes) {
		return false
	}
	return !slices.ContainsFunc(hosts, func(host string) bool {
		site := s.At([]byte(host), r)
		return !leadsToFile(r.rt, site, string(q.Name)) || !s.mayServe(r.rt, site, r.rt.mappings, p, r.passes)
	})
}

// Meets implements route.Facts.
func (r *holderRules) Meets(c *route.Condition) (met, known bool) {
	met, known = r.query.Conditions[c.Key]
	return met, known
}

// passes reports whether the client passes a route, or could with the logins that it adds to needs.
func (r *holderRules) passes(a alias) bool {
	client := []byte(r.query.Client)
	if a.Route.rejects(client) {
		return false
	}
	if a.Route.needsPassword(client) {
		r.need(loginOf(alias{Route: a.Route}))
	}
	if a.Route.needsServer(client) {
		r.need(loginOf(a))
	}
	return true
}

func (r *holderRules) need(l files.Login) {
	if !slices.Contains(r.query.Passed, l) && !slices.Contains(r.needs, l) {
		r.needs = append(r.needs, l)
	}
}

// loginOf returns a login as agents name it to each other.
func loginOf(a alias) files.Login {
	return files.Login{Route: a.Route.Name, Path: route.EscapePath([]byte(a.Path))}
}

// hostsOf returns the host if it leads to the route here. Otherwise it returns all that do: the host
// may be the other agent's own address, or missing.
func (s *snapshot) hostsOf(rt *routeEntry, host string) (all []string) {
	leadsThere := func(host string) bool {
		return slices.ContainsFunc(rt.Paths(), func(path string) bool { return s.At([]byte(host), nil).Reaches(&rt.Route, path) })
	}
	if host != "" && leadsThere(host) {
		return []string{host}
	}
	for _, host := range s.hosts {
		if leadsThere(host) {
			all = append(all, host)
		}
	}
	return all
}

// leadsToFile reports whether a visitor of this agent can ask for a file of the route's root. Another
// route may have taken its path.
func leadsToFile(rt *routeEntry, site route.Site[*routeEntry], name string) bool {
	if rt.MayLeadTo(name) {
		return true
	}
	for _, path := range rt.pathsOf(name) {
		for _, path := range []string{path, files.Directory(path)} {
			m := site.Find([]byte(route.EscapePath([]byte(path))))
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
