package proxy

import (
	"slices"

	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/resolve"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// fieldsOf returns the header lines for a target's file, and adds the headers of a route that is for that file.
func (x *exchange) fieldsOf(t *resolve.Target) []byte {
	rt, isForFile := x.routeOf(t)
	if rt != x.rt {
		x.Headers = header.NewRules(&x.Config.Headers, &x.rt.Headers, &rt.Headers)
	}
	if rt.Files.Root == "" {
		rt, isForFile = x.rt, false
	}
	fields := rt.fileFields
	if slices.Contains(x.resolver.Route.Fallbacks, t.Name) && (!isForFile || fields == nil) { // it names the assets of one release
		fields = []byte("Cache-Control: no-cache\r\n")
	}
	if t.IsFallback {
		fields = slices.Concat(fields, []byte("Vary: Accept\r\n"))
	}
	return fields
}

// routeOf returns the route that is for a file by its path or a pattern, such as "/index.html" for "/". Otherwise it
// returns the request's. Like nginx, it does not look again for a candidate that is made of the request's path.
func (x *exchange) routeOf(t *resolve.Target) (rt *routeEntry, isForFile bool) {
	own := x.resolver.Route
	path := own.MappingOf(own.Prefix, t.Name).PathOf(t.Name)
	isFor := func(e *route.Entry) bool { return e.Prefix == path || e.Pattern != "" && e.Files.Fallback != t.Name }
	if t.IsMadeOfPath {
		return x.rt, isFor(own.Entry)
	}
	m := x.site.Find([]byte(route.EscapePath([]byte(path))))
	if m.Entry == nil || m.Respond.Status != 0 || !isFor(m.Entry) {
		return x.rt, false
	}
	return x.routing.routes[m.Index], true
}
