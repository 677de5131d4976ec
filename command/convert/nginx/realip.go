package nginx

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/config"
)

// addTrusted translates set_real_ip_from, real_ip_header and the PROXY protocol, which Rondel has for all servers together.
func (rd *reader) addTrusted(listeners []*listener) {
	p, counts := &rd.site.proxy, map[*scope]int{} // how many networks each block trusts
	for _, l := range listeners {
		p.ProxyProtocol = p.ProxyProtocol || l.proxyProtocol
	}
	for _, s := range rd.site.servers {
		holder := s.holder("set_real_ip_from")
		if _, known := counts[holder]; known {
			continue
		}
		var networks []netip.Prefix
		for _, d := range s.all("set_real_ip_from") {
			if n, ok := parseNetwork(d.Arg(0)); ok {
				networks = append(networks, n)
			} else if d.Arg(0) != "unix:" {
				rd.loseRealIP(d, "this is no address or network")
			}
		}
		p.Trusted, counts[holder] = append(p.Trusted, texts(networks)...), len(unique(texts(networks)))
	}
	p.Trusted = unique(p.Trusted)
	for _, s := range rd.site.servers {
		s.trustsFewer = counts[s.holder("set_real_ip_from")] < len(p.Trusted)
		rd.checkRealIP(s)
	}
	for _, l := range listeners {
		if p.ProxyProtocol && (p.Trusted == nil || !l.proxyProtocol) {
			p.ProxyProtocol = false
			rd.loseRealIP(l.d, "proxy_protocol holds for both listeners, and needs the addresses of the load balancers")
		}
	}
	if rd.site.lostRealIP != nil {
		p.Trusted, p.ClientHeader, p.ProxyProtocol = nil, "", false
	}
}

const trustsFewer = "trusted_proxies holds for all servers, and this one trusts fewer: move set_real_ip_from to the block http"

// reportWiderTrust reports the servers whose applications or rules see another client than in nginx.
func (c *converter) reportWiderTrust() {
	for _, s := range c.site.servers {
		if c.site.lostRealIP == nil && s.trustsFewer && (c.conv.findingsOf(s).hasUpstream || s.isGuarded() || s.readsClient()) {
			c.conv.log.Report(s.d, "the load balancers of other servers can name the client here too, because "+trustsFewer)
		}
	}
}

// readsClient reports whether a server has a rate limit, or a line with the client's address.
func (s *server) readsClient() bool {
	var reads func(d *directive) bool
	reads = func(d *directive) bool {
		return d.Name == "limit_req" || slices.ContainsFunc(d.Args, namesClient.MatchString) || slices.ContainsFunc(d.Block, reads)
	}
	return reads(s.d) || slices.ContainsFunc(slices.Concat(s.all("limit_req"), s.all("add_header")), reads)
}

// namesClient finds the variables, and their marks, that have the client's address.
var namesClient = regexp.MustCompile(`(?i)remote_addr|proxy_add_x_forwarded_for`)

// whyOtherClient says why the proxy may take another address for the client than a server does, or else returns "".
func (all *Site) whyOtherClient(s *server) string {
	switch {
	case all.lostRealIP != nil:
		return fmt.Sprintf("clients have other addresses because of line %d", all.lostRealIP.Line)
	case s.trustsFewer:
		return trustsFewer
	}
	return ""
}

// overridesBalancer reports whether a line sets a forwarding header to which Rondel would let a trusted proxy contribute.
// The name is in lower case.
func (all *Site) overridesBalancer(name, value string) bool {
	isOwn := name == "x-forwarded-for" && value == "$remote_addr" || name == "x-forwarded-proto" && value == "$scheme"
	return isOwn && all.proxy.ClientHeader != ""
}

// knowsClient reports whether the proxy has the text of $remote_addr for a request. On a listener for both families, nginx writes "::ffff:10.0.0.1".
func knowsClient(r request) bool {
	return r.site.whyOtherClient(r.server) == "" && !r.listener.isDualStack
}

// checkRealIP reports where a server finds the client in another way than the proxy.
func (rd *reader) checkRealIP(s *server) {
	lines := s.all("set_real_ip_from")
	for _, l := range slices.Concat(s.locations, s.regexes) {
		if own := slices.Concat(l.own["set_real_ip_from"], l.own["real_ip_header"], l.own["real_ip_recursive"]); len(own) > 0 {
			rd.loseRealIP(own[0], "trusted_proxies and client_ip_header hold for all routes")
		}
	}
	switch {
	case lines != nil && rd.site.proxy.ClientHeader != "" && rd.site.proxy.Recursive != s.isOn("real_ip_recursive"):
		rd.loseRealIP(lines[0], "client_ip_recursive holds for all servers")
	case lines != nil:
		rd.site.proxy.Recursive = s.isOn("real_ip_recursive")
		rd.useRealIPHeader(cmp.Or(s.last("real_ip_header"), lines[0]), cmp.Or(s.last("real_ip_header").Arg(0), "X-Real-IP"))
	}
}

// useRealIPHeader has the trusted addresses name the client in a header, or by "proxy_protocol".
func (rd *reader) useRealIPHeader(d *directive, name string) {
	p := &rd.site.proxy
	switch {
	case p.ProxyProtocol != strings.EqualFold(name, "proxy_protocol"):
		rd.loseRealIP(d, "the PROXY protocol names the client exactly where the listeners have it")
	case p.ProxyProtocol:
	case p.ClientHeader != "" && !strings.EqualFold(p.ClientHeader, name):
		rd.loseRealIP(d, "client_ip_header holds for all servers")
	default:
		var options config.Proxy
		p.ClientHeader, options.ClientIPHeader = name, name
		options.CheckClientIPHeader(func(_ string, _ any, rule string) { rd.loseRealIP(d, "client_ip_header "+rule) })
	}
}

func (rd *reader) loseRealIP(d *directive, reason string) {
	rd.site.lostRealIP = d
	rd.log.Report(d, "clients have the address that connects, until you set trusted_proxies by hand: "+reason)
}
