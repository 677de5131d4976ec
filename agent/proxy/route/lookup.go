package route

import "sync"

// ByService returns the routes that lead to each service, in their order.
func ByService(routes []Route) map[string][]*Route {
	all := map[string][]*Route{}
	for i := range routes {
		all[routes[i].Service] = append(all[routes[i].Service], &routes[i])
	}
	return all
}

// Lookup keeps the result of ByService while it is asked about the same list of routes, which must not
// change. The zero value is ready, and any goroutine may use it.
type Lookup struct {
	mu        sync.Mutex // guards the rest
	routes    []Route
	byService map[string][]*Route
}

// To returns those of the routes that lead to a service. Callers must not change the list.
func (l *Lookup) To(routes []Route, service string) []*Route {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(routes) != len(l.routes) || len(routes) > 0 && &routes[0] != &l.routes[0] {
		l.routes, l.byService = routes, ByService(routes)
	}
	return l.byService[service]
}
