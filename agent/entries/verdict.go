package entries

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/catalog/load"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/api"
)

// verdict is what one member says of entries that are not in force yet.
type verdict struct {
	Problems []string // why they are refused: requests that succeed now would fail
	Warnings []string
	Changes  []change // of this member's configuration
	Checks   map[string]check.Trial
}

// change is an option that gets another value; "" stands for none.
type change struct{ Option, Before, After string }

// hidden returns the change without secrets.
func (c change) hidden() change {
	return change{c.Option, config.Hide(c.Option, c.Before), config.Hide(c.Option, c.After)}
}

// preview checks what this member would do with these entries instead of the present ones.
func (e *Entries) preview(ctx context.Context, list []config.Entry) (v verdict) {
	e.mu.Lock()
	files, known := e.files, e.problems
	e.mu.Unlock()
	now, next := e.Config.Get(), &config.Runtime{}
	var problems config.Problems
	*next, problems = files.With(list)
	for _, p := range problems.Without(known) {
		v.Problems = append(v.Problems, p.Error())
	}
	v.addExposed(now, next)
	if warning := newMemoryWarning(now, next); warning != "" {
		v.Warnings = append(v.Warnings, warning)
	}
	v.Changes = changes(now, next)
	if len(v.Problems) > 0 {
		return v
	}
	if now.Proxy.Listens() {
		e.compareRoutes(&v, now, next)
	}
	for _, name := range slices.Sorted(maps.Keys(next.ServiceDefaults)) {
		if ttl := heartBeats(next.ServiceDefaults[name]); ttl > 0 && heartBeats(now.ServiceDefaults[name]) == 0 {
			v.Warnings = append(v.Warnings, fmt.Sprintf("service %s: instances that send no heart-beat within %s get no more requests", name, ttl))
		}
	}
	v.Checks = e.Services.TryChecks(ctx, next)
	return v
}

// addExposed adds the routes that would name something private, unless they do already.
func (v *verdict) addExposed(now, next *config.Runtime) {
	known := slices.Concat(now.Exposed())
	add := func(list *[]string, found config.Problems) {
		for _, p := range found.Without(known) {
			*list = append(*list, p.Error())
		}
	}
	problems, warnings := next.Exposed()
	add(&v.Problems, problems)
	add(&v.Warnings, warnings)
}

// newMemoryWarning returns the warning of a session.max_memory that changes to one that does not fit here, or "".
func newMemoryWarning(now, next *config.Runtime) string {
	if next.Session.MaxMemory == now.Session.MaxMemory {
		return ""
	}
	return next.MemoryWarning(load.Memory())
}

// heartBeats returns the time within which instances have to send a heart-beat, or 0.
func heartBeats(r api.ServiceRegistration) api.Duration {
	for _, c := range r.Checks {
		if c.TTL > 0 {
			return c.TTL
		}
	}
	return 0
}

// changes lists the options that differ. The defaults of blocks that come or go are left
// out.
func changes(now, next *config.Runtime) (list []change) {
	before, all := map[string]config.Effective{}, next.EffectiveWithSecrets()
	for _, o := range now.EffectiveWithSecrets() {
		before[o.Option] = o
	}
	for _, o := range all {
		was, existed := before[o.Option]
		delete(before, o.Option)
		if was.Value != o.Value && (existed || !o.IsDefault()) {
			list = append(list, change{o.Option, was.Value, o.Value})
		}
	}
	for _, o := range before {
		if !o.IsDefault() {
			list = append(list, change{o.Option, o.Value, ""})
		}
	}
	for i, c := range list {
		list[i] = c.hidden()
	}
	slices.SortFunc(list, func(a, b change) int { return cmp.Compare(a.Option, b.Option) })
	return list
}

// compareRoutes compares where requests go now with where they would go, with one example for each
// route. It is a problem if requests would fail that succeed now, except if that is obviously wanted
// because their route is deleted.
//
// A route to a service without instances is only a warning if no requests are lost, so that routes can
// be written before the applications start. That is also the case if the route names a host, and its
// requests go to a route for all hosts now.
func (e *Entries) compareRoutes(v *verdict, now, next *config.Runtime) {
	catalog := e.Catalog.Snapshot()
	exists := func(r *route.Route) bool {
		return r != nil && (!r.NeedsService() || len(catalog.Instances(r.Service)) > 0)
	}
	old, implicit := now.Routes, len(now.Routes) == 0
	if service := e.Proxy.OnlyService(); implicit && service != "" {
		old = []route.Route{route.DefaultRoute(service)}
	}
	if len(old) == 1 && !implicit {
		_, written := now.Origins["route."+old[0].Name]
		implicit = !written
	}
	before, after := route.NewTable(old, nil), route.NewTable(next.Routes, nil)
	seen := map[string]bool{}
	add := func(list *[]string, format string, args ...any) {
		if text := fmt.Sprintf(format, args...); !seen[text] {
			seen[text] = true
			*list = append(*list, text)
		}
	}
	for _, r := range oneForEachMatch(slices.Concat(old, next.Routes)) {
		host, path := example(&r)
		was, is := before.Match(host, path), after.Match(host, path)
		switch {
		case is == nil && len(next.Routes) == 0, is == nil && !exists(was), is != nil && exists(is):
		case is == nil && implicit && !slices.ContainsFunc(next.Routes, func(x route.Route) bool { return x.Service == was.Service && slices.Contains(x.Paths(), "/") }):
			add(&v.Problems, "all requests go to service %[1]s now, because no route is configured, and would get 404: add a route to it, as in route %[1]q {}, in the same file", was.Service)
		case is == nil:
			add(&v.Warnings, "requests for %s get 404: no route matches them any more", requestsOf(&r))
		case exists(was) && len(catalog.Instances(was.Service)) > 0 && (was.Host != "" || r.Host == ""):
			add(&v.Problems, "route %s: no instance of service %s is registered, and requests for %s, which go to service %s now, would get 503: register an instance first, or correct the name", is.Name, is.Service, requestsOf(&r), was.Service)
		case was == nil || was.Name != is.Name || was.Service != is.Service:
			add(&v.Warnings, "route %s: no instance of service %s is registered yet; until then its requests get 503", is.Name, is.Service)
		}
	}
}

// oneForEachMatch returns a copy of each route for each of its hosts and paths.
func oneForEachMatch(routes []route.Route) (out []route.Route) {
	for _, r := range routes {
		one := r
		for one.Host, one.Path = range r.Matches() {
			out = append(out, one)
		}
	}
	return out
}

// example returns host and path of a request for a route. The host is one that no other
// route names.
func example(r *route.Route) (host, path []byte) {
	const label = "any-host-without-a-route"
	switch {
	case r.Host == "":
		return []byte(label), []byte(r.Path)
	case strings.HasPrefix(r.Host, "*."):
		return []byte(label + r.Host[1:]), []byte(r.Path)
	}
	return []byte(r.Host), []byte(r.Path)
}

// requestsOf describes the requests of a route.
func requestsOf(r *route.Route) string {
	return cmp.Or(r.Host, "other hosts") + strings.TrimSuffix(r.Path, "/")
}
