package proxy

import (
	"path/filepath"
	"slices"

	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// Several routes may have one root. What one of them says about a file can hold for the others' requests.

// shareRoots tells each route with files where clients find those, which are fallbacks, and which are hidden.
func shareRoots(table *route.Table[*routeEntry], routes []*routeEntry) {
	published, fallbacks := map[string]bool{}, map[string][]string{}
	for _, rt := range routes {
		if rt.Files.Root == "" {
			continue
		}
		root := filepath.Clean(rt.Files.Root)
		rt.mappings = rt.Mappings()
		published[root] = published[root] || slices.Contains(rt.mappings, route.Mapping{})
		if name := rt.Files.Fallback; name != "" && !slices.Contains(fallbacks[root], name) {
			fallbacks[root] = append(fallbacks[root], name)
		}
	}
	for _, rt := range routes {
		if rt.Files.Root == "" {
			continue
		}
		root := filepath.Clean(rt.Files.Root)
		rt.fallbacks = fallbacks[root]
		if len(rt.Files.Try) > 0 && published[root] && !slices.Contains(rt.mappings, route.Mapping{}) {
			rt.mappings = append(rt.mappings, route.Mapping{}) // a candidate must not avoid the rules for its own path
		}
		for host, path := range rt.Matches() {
			if o := table.At([]byte(host), nil).Underlying(&rt.Route, path); o != nil && filepath.Clean(o.Files.Root) == root {
				rt.hideToo(o.Files.Hide)
			}
		}
	}
}

func (rt *routeEntry) hideToo(patterns route.Hide) {
	for _, pattern := range patterns {
		if !slices.Contains(rt.Files.Hide, pattern) {
			rt.Files.Hide = append(slices.Clip(rt.Files.Hide), pattern)
		}
	}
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
