package proxy

import (
	"net/http"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/proxy/fastcgi"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// Only the agent beside a FastCGI instance knows which script a request runs. It gets the rules with the request.

// Access implements forward.Policy. The statuses are only 403 and 404, because they come back like
// an instance's: a 503 would count as its failure.
func (x *exchange) Access() route.Access {
	return x.snap.AccessAt(x.Request.Host, func(rt *routeEntry) int {
		switch {
		case !x.hasPassed(rt) && (x.needsPassword(rt) || x.needsServer(rt)):
			return http.StatusForbidden
		case !rt.rejects(x.Origin.Client):
			return 0
		case rt.Respond.Status == http.StatusForbidden, !rt.allows(x.Origin.Client):
			return http.StatusForbidden
		}
		return http.StatusNotFound
	})
}

// Decided implements forward.Policy.
func (x *exchange) Decided() (paths []string) {
	if !slices.ContainsFunc(x.logins, func(a alias) bool { return a.Path != "" }) {
		return nil
	}
	for _, a := range x.logins {
		if a.Path != "" && len(a.Path) <= fastcgi.MaxUndecided { // many long ones would not fit into a call
			paths = append(paths, a.Path)
		}
	}
	sent := x.mount() + string(route.CleanPath(x.Path))
	if x.isForEntry() && strings.HasSuffix(sent, "/") {
		for _, index := range fastcgi.Indexes {
			paths = append(paths, sent+index)
		}
	}
	return append(append(paths, sent), x.scriptPaths...)
}

// Decide implements forward.Policy.
func (x *exchange) Decide(paths []string) (passed, keep bool) {
	x.mayWait = true
	if len(x.scriptPaths) >= maxLogins { // links keep changing
		return false, x.rejectNames() == keepAlive
	}
	var routes []*routeEntry
	var aliases []alias
	for _, escaped := range paths {
		path := string(route.CleanPath([]byte(escaped)))
		x.scriptPaths = append(x.scriptPaths, path)
		rt := x.snap.Match(x.Request.Host, []byte(escaped))
		if rt == nil || rt.ForwardAuth.URL == "" {
			continue
		}
		if aliases = append(aliases, alias{Route: rt, Path: path}); !x.hasPassed(rt) && !slices.Contains(routes, rt) {
			routes = append(routes, rt)
		}
	}
	v := x.pass(routes, aliases)
	return v == proceed, v == keepAlive
}
