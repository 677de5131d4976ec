package proxy

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/gate"
	"github.com/rondel-project/rondel/agent/proxy/resolve"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// ReadFile answers the query of another agent, whose routes may differ. The file has to pass this agent's gate too.
func (p *Proxy) ReadFile(q files.Query) (files.Part, error) {
	g := p.snap.Load().routing
	e := g.table.Named(q.Route)
	switch {
	case e == nil, q.Accel == "" && e.Root == "", q.Accel != "" && e.Files.AccelRedirect[q.Accel] == "":
		return files.Part{}, errors.ErrUnsupported
	case q.Accel != "": // the application has checked the client
		part, err := p.files.Disk.ReadPart(e.Files.AccelRedirect[q.Accel], q, g.scripts.IsNoScript)
		return part, orMissing(err)
	}
	h := heldFile{routing: g, route: e, query: q}
	if q.Locate {
		return h.locate()
	}
	part, err := p.files.Disk.ReadPart(e.Files.Root, q, h.mayServe, e.Files.Links...)
	switch {
	case err == nil && len(h.needs) == 0:
		return part, nil
	case err == nil:
		return files.Part{Real: part.Real, Needs: h.needs}, nil
	case errors.Is(err, files.ErrDirectory) && !files.HasIndex(&e.Files, string(q.Name)):
		return files.Part{}, files.ErrMissing
	case !errors.Is(err, files.ErrMissing): // the other agent must not leave the request to an application that has the file
		if found, _ := h.locate(); found.Hidden {
			return found, nil
		}
	}
	return files.Part{}, orMissing(err)
}

// orMissing returns files.ErrMissing for a file that this agent does not serve.
func orMissing(err error) error {
	if errors.Is(err, files.ErrDenied) || errors.Is(err, files.ErrPrivate) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ELOOP) {
		return files.ErrMissing
	}
	return err
}

// heldFile is a file that another agent asks for. As gate.Checks, it leaves rate limits and logins to that agent.
type heldFile struct {
	*routing
	route *route.Entry
	query files.Query
	needs []files.Login // that the request has not passed
}

// locate says what the name leads to in the route's root, and what this agent's rules say about that.
func (h *heldFile) locate() (files.Part, error) {
	place, found := files.Locate(h.route.Files.Root, string(h.query.Name), h.route.Files.Links)
	if !found {
		return files.Part{}, files.ErrMissing
	}
	part := files.Part{Real: []byte(place.Real), IsNoFile: place.IsNoFile}
	if part.Hidden = !h.passes(place); !part.Hidden {
		part.Needs = h.needs
	}
	return part, nil
}

// mayServe implements files.Filter. It passes over a compressed copy that needs a further login.
func (h *heldFile) mayServe(p files.Place) bool {
	h.needs = nil
	hosts := h.hostsOfRoute()
	isUnreachable := func(host string) bool { return !h.leadsToFile(host) }
	if len(hosts) == 0 || slices.ContainsFunc(hosts, isUnreachable) || !h.scripts.Filter(h.route.Route)(p) {
		return false
	}
	return h.passes(p) && (len(h.needs) == 0 || p.Name == string(h.query.Name))
}

// passes reports whether the client may have a file at its own host and at those of the route, once it has passed h.needs.
func (h *heldFile) passes(p files.Place) bool {
	hosts, name := h.hostsOfRoute(), string(h.query.Name)
	if h.query.Host != "" && !slices.Contains(hosts, h.query.Host) {
		hosts = append(hosts, h.query.Host)
	}
	path := []byte(route.EscapePath([]byte(h.route.MappingOf(h.route.Prefix, name).PathOf(name))))
	return !slices.ContainsFunc(hosts, func(host string) bool {
		site := h.table.Reported([]byte(host), h.query.Conditions)
		defer site.Release()
		own := h.route
		for e := range site.Around(route.CleanPath(path)) {
			if e.Index == own.Index { // the route may have several paths
				own = e
				break
			}
		}
		target := resolve.Target{Outcome: resolve.SendFile, Places: []resolve.Place{resolve.NewPlace(&site, h.route, p, name)}}
		if h.query.Locate { // an application that speaks HTTP may serve it
			target.Outcome = resolve.Forward
		}
		var g gate.Gate
		g.Begin(gate.Request{
			Site: &site, Route: route.Match{Entry: own, Sent: path}, Client: []byte(h.query.Client), Checks: h,
			Service: resolve.Service{Exists: h.query.Locate, MayServeFiles: true},
		})
		_, err := g.Authorize(&target)
		return err != nil
	})
}

func (h *heldFile) Count(*route.Entry) error           { return nil }
func (h *heldFile) CheckPassword(e *route.Entry) error { return h.Ask(e, "", nil) }

func (h *heldFile) Ask(e *route.Entry, path string, _ []byte) error {
	if l := gate.LoginOf(e, path); !slices.Contains(h.query.Passed, l) && !slices.Contains(h.needs, l) {
		h.needs = append(h.needs, l)
	}
	return nil
}

// hostsOfRoute returns the request's host if it leads to the route here. Otherwise it returns all that do: the host
// may be the other agent's own address, or missing.
func (h *heldFile) hostsOfRoute() (all []string) {
	leadsThere := func(host string) bool {
		site := h.table.At([]byte(host))
		return slices.ContainsFunc(h.route.Paths(), func(path string) bool { return site.Reaches(h.route.Route, path) })
	}
	if h.query.Host != "" && leadsThere(h.query.Host) {
		return []string{h.query.Host}
	}
	for _, host := range h.hosts {
		if leadsThere(host) {
			all = append(all, host)
		}
	}
	return all
}

// leadsToFile reports whether a visitor of this agent can ask for the file. Another route may have taken its path.
func (h *heldFile) leadsToFile(host string) bool {
	name := string(h.query.Name)
	if h.route.MayLeadTo(name) {
		return true
	}
	site := h.table.Reported([]byte(host), h.query.Conditions)
	defer site.Release()
	for _, mapping := range h.route.Mappings {
		rest, ok := mapping.Below(name)
		if !ok {
			continue
		}
		dir, _ := filepath.Split(mapping.Path + rest)
		for _, path := range []string{mapping.Path + rest, dir} {
			m := site.Find([]byte(route.EscapePath([]byte(path))))
			isFile := func(found string) bool { return filepath.Join(m.Root, found) == filepath.Join(h.route.Root, name) }
			if m.Entry != nil && m.Root != "" && slices.ContainsFunc(files.AppendNames(nil, strings.TrimPrefix(path, m.Mount()), m.Files.Index), isFile) {
				return true
			}
		}
	}
	return false
}
