package frontend

import (
	"context"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// fallback is the service that all requests go to where no route is configured.
type fallback struct {
	service   string // "": none
	ambiguous bool   // several services, and no route
}

// chooseFallback gives a lone service the route that matches everything. The service
// keeps it as long as it is registered, or nothing is: a second service does not take
// the first one's clients away, and while the first restarts, clients are asked to try
// again instead of getting 404.
func (f *Frontend) chooseFallback(services []catalog.Service) {
	f.mu.Lock()
	defer f.mu.Unlock()
	cfg := *f.config.Load()
	ambiguous := len(services) > 1 && len(cfg.Routes) == 0 && cfg.Proxy.Listens()
	if ambiguous && !f.fallback.ambiguous {
		f.log.Warn("several services are registered, and no route says which requests go to which: add routes to the configuration and reload it", "services", len(services))
	}
	f.fallback.ambiguous = ambiguous
	next := f.fallback.service
	registered := slices.ContainsFunc(services, func(s catalog.Service) bool { return s.Name == next })
	if len(services) > 0 && !registered {
		next = ""
		if len(services) == 1 {
			next = services[0].Name
		}
	}
	if next == f.fallback.service {
		return
	}
	f.fallback.service = next
	if len(cfg.Routes) > 0 {
		return // it counts once they are removed
	}
	if err := f.proxy.Reload(proxyConfig(cfg, next)); err != nil {
		f.log.Error("the proxy refuses the route of the only service", "service", next, "error", err)
		return
	}
	if next != "" {
		f.log.Info("all requests go to the only service, no route is configured", "service", next)
	}
}

// OnlyService returns the service that all requests go to where no route is configured, ""
// for none.
func (f *Frontend) OnlyService() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.fallback.service
}

// Problem says why no request reaches a service, if that is so.
func (f *Frontend) Problem() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fallback.ambiguous && f.fallback.service == "" {
		return "all requests get 404: several services are registered, and no route is configured"
	}
	return ""
}

// maxOpenDelay is how long the proxy's ports may queue connections while this agent
// joins its cluster.
const maxOpenDelay = 5 * time.Second

// awaitInstances waits until the proxy can serve requests. Until then connections wait in the
// queue of the port: clients are served a little late instead of getting an error.
func (f *Frontend) awaitInstances(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxOpenDelay)
	defer cancel()
	select {
	case <-f.ready:
	case <-ctx.Done():
	}
}

// allServed reports whether each service that requests go to has an instance.
func (f *Frontend) allServed(s *catalog.Snapshot, serving bool) bool {
	names := map[string]bool{}
	routes := f.config.Load().Routes
	for i := range routes {
		if r := &routes[i]; r.NeedsService() || len(s.Instances(r.Service)) > 0 {
			names[r.Service] = true
		}
	}
	if len(routes) == 0 {
		for _, svc := range s.Services() {
			names[svc.Name] = true
		}
	}
	for name := range names {
		if !isServed(s.Instances(name), s.Passing(name), f.self, serving) {
			return false
		}
	}
	return len(names)+len(routes) > 0
}

// isServed reports whether requests can go to one of a service's instances. Those of this agent count only if it is
// serving sessions. A backup counts only once the others have been checked, or the order of the first checks would
// decide whether it gets requests.
func isServed(all, passing []catalog.Instance, self member.ID, serving bool) bool {
	unchecked := slices.ContainsFunc(all, func(i catalog.Instance) bool { return !i.Backup && i.AwaitsCheck() })
	return slices.ContainsFunc(passing, func(i catalog.Instance) bool {
		return (serving || i.Member != self) && (!i.Backup || !unchecked)
	})
}
