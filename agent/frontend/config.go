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
	p.InstanceTLS = upstream.TLS{
		Roots: cfg.Proxy.InstanceCA.Pool(), Name: cfg.Proxy.InstanceServerName, SkipVerify: cfg.Proxy.InstanceSkipVerify,
		Sessions: tls.NewLRUClientSessionCache(instanceSessions),
	}
	if len(p.Routes) == 0 && fallback != "" {
		p.Routes = []route.Route{route.DefaultRoute(fallback)}
	}
	return p
}
