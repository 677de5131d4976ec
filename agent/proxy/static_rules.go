package proxy

import (
	"bytes"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// fileRules finds the rules for the file that a request really opens.
type fileRules struct {
	x        *exchange
	name     string // that the request asks for
	isFixed  bool   // the request has no say in that
	hidden   bool
	rejecter *routeEntry
	others   []*routeEntry // of the file's other paths, which the request has yet to pass
	aliases  []alias       // about which a server has yet to decide
}

// permit implements files.Rules.
func (r *fileRules) permit(p files.Place) bool {
	x := r.x
	r.hidden, r.rejecter = x.hides(p), nil
	return !r.hidden && x.snap.mayServe(x.rt, x.site(), r.mappingsOf(p.Name), p, func(a alias) bool {
		switch o := a.Route; {
		case x.hasPassed(o), slices.Contains(r.others, o):
		case o.rejects(x.Origin.Client):
			r.rejecter = o
			return false
		default:
			r.others = append(r.others, o)
		}
		if a.Path != "" && !r.isDecided(a) {
			r.aliases = append(r.aliases, a)
		}
		return true
	})
}

// isDecided reports whether the request has passed a route, whose server need not be asked about a path of the file.
// Its rules may know "/app.js" and "/docs/index.html", but not "/app.js.gz" and "/docs/index".
func (r *fileRules) isDecided(a alias) bool {
	if !r.x.hasPassed(a.Route) {
		return false
	}
	name, isEntry := r.x.pathOf(r.name), r.isFixed || r.x.isForEntry()
	switch name {
	case a.Path:
		return isEntry
	case a.Path + ".html":
		return isEntry || !bytes.HasSuffix(route.CleanPath(r.x.Path), []byte(".html"))
	}
	return files.IsSentAs(name, a.Path)
}

// pathOf returns the decoded path by which the request's route has a file.
func (x *exchange) pathOf(name string) string { return x.rt.MappingOf(x.prefix, name).PathOf(name) }

// mappingsOf returns those of the route, and the one by which a capture has led to a file.
func (r *fileRules) mappingsOf(name string) []route.Mapping {
	x := r.x
	if len(x.rt.Files.Try) == 0 || x.pattern == nil || r.isFixed {
		return x.rt.mappings
	}
	m, ok := route.MappingBetween(string(route.CleanPath(x.Request.Path)), name)
	if !ok || slices.Contains(x.rt.mappings, m) {
		return x.rt.mappings
	}
	return append(slices.Clip(x.rt.mappings), m)
}

// pathsOf returns all decoded paths at which clients find a file of the route's root.
func (rt *routeEntry) pathsOf(name string) (paths []string) {
	for _, m := range rt.mappings {
		if rest, ok := m.Below(name); ok {
			paths = append(paths, m.Path+rest)
		}
	}
	return paths
}

// apply answers a request that may not have the file, since the application might serve it too. err is
// that of opening it.
func (r *fileRules) apply(err error) verdict {
	switch denied := errors.Is(err, files.ErrDenied); {
	case denied && r.hidden, errors.Is(err, files.ErrHidden):
		return answered(r.x.answer(http.StatusNotFound, noFile))
	case denied && r.rejecter != nil:
		return r.x.pass([]*routeEntry{r.rejecter}, nil)
	case err == nil:
		return r.x.pass(r.others, r.aliases)
	}
	return proceed
}

// mayServe reports whether a client may have a file of a route's root: it is neither hidden nor a script, and the client
// passes every route that restricts one of the file's paths at this host.
func (s *snapshot) mayServe(rt *routeEntry, site route.Site[*routeEntry], mappings []route.Mapping, p files.Place, passes func(alias) bool) bool {
	if rt.hides(p) {
		return false
	}
	passesItsRules := func(a alias) bool {
		if p.Real == p.Name { // the route has not chosen where a link leads
			a.Route = rt.rulesOf(a.Route)
		}
		return a.Route == nil || passes(a)
	}
	for _, name := range slices.Compact([]string{p.Name, p.Real}) {
		if rt.FastCGI.NamesScript(name) {
			return false
		}
		for _, m := range mappings {
			if rest, ok := m.Below(name); ok && !site.PassesFileRules(m.Path, rest, passesItsRules) {
				return false
			}
		}
	}
	if p.Path == "" { // where this machine would have it
		p.Path = filepath.Join(rt.Files.Root, p.Real)
	}
	return s.isNoScript(p)
}

// hides reports whether the request's route hides a file, or the route of its rewritten path does.
func (x *exchange) hides(p files.Place) bool {
	if x.rt.hides(p) {
		return true
	}
	if x.Rewritten == nil {
		return false
	}
	o := x.site().Match(x.Path)
	return o != nil && o.Files.Root == x.rt.Files.Root && o.hides(p)
}

// hidesDirectory is hides for a directory of this machine, or a link to one.
func (x *exchange) hidesDirectory(name string) bool {
	place, found := files.Locate(x.rt.Files.Root, name, x.rt.Files.Links)
	return found && x.hides(place)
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
