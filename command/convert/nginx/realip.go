package nginx

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// addTrusted translates set_real_ip_from and the PROXY protocol, which Rondel has for all servers together.
func (c *converter) addTrusted(listeners []*listener) {
	p := &c.out.Proxy
	for _, l := range listeners {
		p.ProxyProtocol = p.ProxyProtocol || l.proxyProtocol
	}
	var first []*directive
	for i, s := range c.servers {
		lines, header := s.all("set_real_ip_from"), s.last("real_ip_header")
		if i == 0 {
			first = lines
		}
		c.checkRealIP(s, first, header)
		for _, d := range lines {
			if n, ok := parseNetwork(d.Arg(0)); !ok {
				c.loseRealIP(d, "this is no address or network")
			} else if !slices.Contains(p.Trusted, texts([]netip.Prefix{n})[0]) {
				p.Trusted = append(p.Trusted, texts([]netip.Prefix{n})...)
			}
		}
	}
	for _, l := range listeners {
		if p.ProxyProtocol && (p.Trusted == nil || !l.proxyProtocol) {
			p.ProxyProtocol = false
			c.loseRealIP(l.d, "proxy_protocol holds for both listeners, and needs the addresses of the load balancers")
		}
	}
	if c.lostRealIP != nil {
		p.Trusted, p.ProxyProtocol = nil, false
	}
}

func (c *converter) checkRealIP(s *server, first []*directive, header *directive) {
	lines, name := s.all("set_real_ip_from"), strings.ToLower(header.Arg(0))
	for _, l := range slices.Concat(s.locations, s.regexes) {
		if own := l.own["set_real_ip_from"]; own != nil {
			c.loseRealIP(own[0], "trusted_proxies holds for all routes")
		}
	}
	switch {
	case lines == nil && first == nil:
	case !slices.EqualFunc(lines, first, func(a, b *directive) bool { return a.Arg(0) == b.Arg(0) }) && (mayReject(s.d.Block) || mayReject(c.servers[0].d.Block)):
		c.loseRealIP(slices.Concat(lines, first)[0], "trusted_proxies holds for all servers")
	case lines == nil:
	case c.out.Proxy.ProxyProtocol != (name == "proxy_protocol"), !slices.Contains([]string{"", "x-forwarded-for", "x-real-ip", "proxy_protocol"}, name):
		c.loseRealIP(cmp.Or(header, lines[0]), "trusted_proxies reads only X-Forwarded-For and X-Real-IP")
	}
}

func (c *converter) loseRealIP(d *directive, reason string) {
	c.lostRealIP = d
	c.report(d, "clients have the address that connects: "+reason)
}
