package services

import (
	"crypto/tls"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/proxy/route"
)

// configuredSite is how users address a service according to the configuration. Health checks do not learn it from
// requests: a client could then choose a host for which they fail.
type configuredSite struct {
	services *Services
	service  string
}

// Origin implements check.Site. The host is the first of the service's most general route that names one, or else
// the first name for ACME that would reach the service.
func (c configuredSite) Origin() (host string, https bool) {
	cfg := c.services.Config.Get()
	var best *route.Route
	for _, r := range c.services.routes.To(cfg.Routes, c.service) {
		at := slices.IndexFunc(r.Hosts(), func(h string) bool { return h != "" && !strings.HasPrefix(h, "*") })
		if r.Respond.Status == 0 && at >= 0 && (best == nil || len(r.Path) < len(best.Path)) {
			best, host = r, r.Hosts()[at]
		}
	}
	for _, name := range cfg.Proxy.ACME.Hosts {
		if host == "" && c.isReachedAt(name, cfg.Routes) {
			host = name
		}
	}
	return host, cfg.Proxy.HTTPS.IsValid()
}

// isReachedAt reports whether the routes that suit a host best include one to the service.
func (c configuredSite) isReachedAt(host string, routes []route.Route) bool {
	for _, suits := range []func(pattern string) bool{
		func(p string) bool { return p == host },
		func(p string) bool { return strings.HasPrefix(p, "*") && strings.HasSuffix(host, p[1:]) },
		func(p string) bool { return p == "" },
	} {
		suited := false
		for i := range routes {
			r := &routes[i]
			for pattern := range strings.SplitSeq(r.Host, " ") {
				if !suits(pattern) {
					continue
				}
				if suited = true; r.Service == c.service && r.Respond.Status == 0 {
					return true
				}
			}
		}
		if suited {
			return false
		}
	}
	return len(routes) == 0
}

// configuredTLS is how the proxy connects to the instances of a service.
type configuredTLS configuredSite

// Config implements check.TLS.
func (c configuredTLS) Config(addr string) *tls.Config {
	return c.services.Config.Get().Proxy.TLSOf(c.service).Config(c.service, addr)
}

// fixedSite is an origin that does not change.
type fixedSite struct {
	host  string
	https bool
}

// Origin implements check.Site.
func (f fixedSite) Origin() (string, bool) { return f.host, f.https }
