package route

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Neighbours collects values of routes, and finds those of all routes with which one may share a host, without
// comparing each route with all others. The zero value is empty.
type Neighbours[T comparable] struct {
	groups map[string][]T // by a single host, everyHost or anyRoute
	added  map[hostValue[T]]bool
}

type hostValue[T comparable] struct {
	host  string
	value T
}

// The groups of Neighbours that are no hosts.
const (
	everyHost = "*" // values of routes without a host, or with a wildcard
	anyRoute  = ""  // all values
)

// singleHosts returns the route's hosts in lower case, or nil if it matches more than it names.
func (r *Route) singleHosts() []string {
	hosts := strings.Split(strings.ToLower(r.Host), " ")
	if slices.ContainsFunc(hosts, func(host string) bool { return host == "" || host[0] == '*' }) {
		return nil
	}
	return hosts
}

// Add adds values at the hosts of a route.
func (n *Neighbours[T]) Add(r *Route, values ...T) { n.add(r.singleHosts(), values) }

// add adds values at some hosts, or without those at all.
func (n *Neighbours[T]) add(hosts []string, values []T) {
	if n.groups == nil {
		n.groups, n.added = map[string][]T{}, map[hostValue[T]]bool{}
	}
	if hosts == nil {
		hosts = []string{everyHost}
	}
	for _, host := range append(hosts, anyRoute) {
		for _, v := range values {
			if key := (hostValue[T]{host, v}); !n.added[key] {
				n.groups[host], n.added[key] = append(n.groups[host], v), true
			}
		}
	}
}

// Of returns the values of the routes that may share a host with r, each once. Callers must not change the list.
func (n *Neighbours[T]) Of(r *Route) []T {
	hosts := r.singleHosts()
	if hosts == nil {
		return n.groups[anyRoute]
	}
	list, seen := slices.Clip(n.groups[everyHost]), map[T]bool{}
	for _, host := range hosts {
		for _, v := range n.groups[host] {
			if !seen[v] && !n.added[hostValue[T]{everyHost, v}] {
				list, seen[v] = append(list, v), true
			}
		}
	}
	return list
}

// Cookies returns the names of the proxy's own cookies, by the routes to which a browser may send them.
func (c *Config) Cookies() *Neighbours[string] {
	var all Neighbours[string]
	for i := range c.Routes {
		r := &c.Routes[i]
		names := slices.DeleteFunc([]string{r.Sticky.Cookie, r.Sticky.Marker()}, func(name string) bool { return name == "" })
		if r.Sticky.Domain != "" {
			all.add(nil, names)
		} else {
			all.Add(r, names...)
		}
	}
	return &all
}

// ConnectTimeouts returns how long an instance may take to accept, for each service that a route leads to.
func (c *Config) ConnectTimeouts() map[string]time.Duration {
	longest := map[string]time.Duration{}
	for i := range c.Routes {
		r := &c.Routes[i]
		longest[r.Service] = max(longest[r.Service], cmp.Or(r.Timeouts.Connect, c.Timeouts.Connect))
	}
	return longest
}
