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
	if x.Candidate != nil { // that agent does not know the script's paths
		return nil
	}
	return x.site().Access(func(rt *routeEntry) int {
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

// Decided implements forward.Policy. Access cannot say what a server of forward_auth, a pattern or a condition would.
func (x *exchange) Decided() (paths []string) {
	asked := slices.ContainsFunc(x.logins, func(a alias) bool { return a.Path != "" })
	if !asked && !x.snap.RefinesRules() && (x.Candidate == nil || !x.snap.Restricts()) {
		return nil
	}
	for _, a := range x.logins {
		if a.Path != "" && len(a.Path) <= fastcgi.MaxUndecided && x.Candidate == nil { // many long ones would not fit into a call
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
		for _, a := range x.restrictionsOf(path) {
			if a.Path != "" {
				aliases = append(aliases, a)
			}
			if !x.hasPassed(a.Route) && !slices.Contains(routes, a.Route) {
				routes = append(routes, a.Route)
			}
		}
	}
	v := x.pass(routes, aliases)
	return v == proceed, v == keepAlive
}

// restrictionsOf returns the routes that restrict the call of a script. An exact path or a pattern may also be about
// the script alone, without what follows its name.
func (x *exchange) restrictionsOf(call string) []alias {
	list := x.restrictionsAt(call)
	mount := x.mount()
	if below, ok := strings.CutPrefix(call, mount); ok {
		if name := string(x.rt.ScriptIn([]byte(below))); name != "" && name != below && name != x.rt.FastCGI.Scripts[0] {
			isPlain := func(a alias) bool { return !a.Route.Exact && a.Route.Pattern == "" }
			list = append(list, slices.DeleteFunc(x.restrictionsAt(mount+name), isPlain)...)
		}
	}
	return list
}

// restrictionsAt returns the routes that restrict a path which the agent beside the script has named.
func (x *exchange) restrictionsAt(path string) (list []alias) {
	if x.Candidate == nil {
		return x.site().Restrictions([]byte(path))
	}
	for _, public := range x.rt.pathsOf(path) {
		list = append(list, x.site().Restrictions([]byte(public))...)
	}
	return list
}
