package proxy

import (
	"path/filepath"
	"slices"

	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// Several routes may have one root. What one of them says about a file can hold for the others' requests.

// sharedRoot is what the routes with one root say about its files.
type sharedRoot struct {
	published bool       // some route has each file at the path of its name
	fallbacks []string   // of all routes
	hide      route.Hide // of those that are not chosen by a pattern or a condition
}

// shareRoots tells each route with files where clients find those, which are fallbacks, and which are hidden.
func shareRoots(routes []*routeEntry) {
	routes = slices.DeleteFunc(slices.Clone(routes), func(rt *routeEntry) bool { return rt.Files.Root == "" })
	roots := map[string]sharedRoot{}
	for _, rt := range routes {
		root := roots[filepath.Clean(rt.Files.Root)]
		rt.mappings = rt.Mappings()
		root.published = root.published || slices.Contains(rt.mappings, route.Mapping{})
		if rt.Files.Fallback != "" {
			root.fallbacks = union(root.fallbacks, rt.Files.Fallback)
		}
		if !rt.IsConditional() {
			root.hide = union(root.hide, rt.Files.Hide...)
		}
		roots[filepath.Clean(rt.Files.Root)] = root
	}
	for _, rt := range routes {
		root := roots[filepath.Clean(rt.Files.Root)]
		if rt.fallbacks = root.fallbacks; rt.IsConditional() || len(rt.Files.Try) > 0 {
			rt.Files.Hide = union(rt.Files.Hide, root.hide...)
		}
		if len(rt.Files.Try) > 0 && root.published { // a candidate must not avoid the rules for its own path
			rt.mappings = union(rt.mappings, route.Mapping{})
		}
	}
}

// union returns a list with the items that it lacks. It leaves the original as it is.
func union[S ~[]T, T comparable](list S, items ...T) S {
	list = slices.Clip(list)
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}

// fieldsOf returns the header lines for a file, and adds the headers of a route that is for that file.
func (x *exchange) fieldsOf(name string, s search) []byte {
	rt, isForFile := x.routeOf(name, s)
	if rt != x.rt {
		x.Headers = header.NewRules(&x.snap.cfg.Headers, &x.rt.Headers, &rt.Headers)
	}
	if rt.Files.Root == "" {
		rt, isForFile = x.rt, false
	}
	fields := rt.fileFields
	if slices.Contains(x.rt.fallbacks, name) && (!isForFile || fields == nil) { // it names the assets of one release
		fields = []byte("Cache-Control: no-cache\r\n")
	}
	if s.isFallback {
		fields = slices.Concat(fields, []byte("Vary: Accept\r\n"))
	}
	return fields
}

// routeOf returns the route that is for a file by its path or a pattern, such as "/index.html" for "/". Otherwise it
// returns the request's. Like nginx, it does not look again for a candidate that is made of the request's path.
func (x *exchange) routeOf(name string, s search) (rt *routeEntry, isForFile bool) {
	path := x.pathOf(name)
	isFor := func(rt *routeEntry, prefix string) bool {
		return prefix == path || rt.Pattern != "" && rt.Files.Fallback != name
	}
	isNamed := name == string(x.Path) && x.Rewritten == nil
	if isNamed || s.isCandidates && !s.isFixed && files.Directory(name) == name {
		return x.rt, isFor(x.rt, x.prefix)
	}
	m := x.site().Find([]byte(route.EscapePath([]byte(path))))
	if m.Route == nil || m.Route.Respond.Status != 0 || !isFor(m.Route, m.Prefix) {
		return x.rt, false
	}
	return m.Route, true
}
