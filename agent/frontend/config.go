package frontend

import (
	"crypto/tls"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// instanceSessions is how many TLS sessions with instances are kept, to make later
// handshakes cheaper.
const instanceSessions = 256

// proxyConfig returns what the proxy needs of the configuration. Where no route is
// configured, fallback is the service that all requests go to, "" for none.
func proxyConfig(cfg config.Runtime, fallback string) route.Config {
	p := route.Default()
	p.Options, p.Routes, p.HTTPSPort, p.SessionTTL = cfg.Proxy.Options, cfg.Routes, cfg.Proxy.HTTPS.Port(), cfg.Session.TTL
	p.HTTPPort, p.Private = cfg.Proxy.HTTP.Port(), cfg.PrivateFiles()
	p.InstanceTLS, p.ServiceTLS = withSessions(cfg.Proxy.TLSOf("")), map[string]upstream.TLS{}
	for _, own := range cfg.Proxy.InstanceTLS {
		p.ServiceTLS[own.Service] = withSessions(cfg.Proxy.TLSOf(own.Service))
	}
	if len(p.Routes) == 0 && fallback != "" {
		p.Routes = []route.Route{route.DefaultRoute(fallback)}
	}
	return p
}

// withSessions gives settings a cache of their own, since a resumed session keeps the client's certificate.
func withSessions(t upstream.TLS) upstream.TLS {
	t.Sessions = tls.NewLRUClientSessionCache(instanceSessions)
	return t
}
