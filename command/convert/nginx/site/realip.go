package site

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
func (rd *reader) addTrusted(listeners []*Listener) {
	p, counts := &rd.site.Proxy, map[*Scope]int{} // how many networks each block trusts
	p.ProxyProtocol = slices.ContainsFunc(listeners, func(l *Listener) bool { return l.proxyProtocol })
	for _, s := range rd.site.Servers {
		holder := s.Holder("set_real_ip_from")
		if _, known := counts[holder]; known {
			continue
		}
		var networks []netip.Prefix
		for _, d := range s.All("set_real_ip_from") {
			if n, ok := ParseNetwork(d.Arg(0)); ok {
				networks = append(networks, n)
			} else if d.Arg(0) != "unix:" {
				rd.loseRealIP(d, "this is no address or network")
			}
		}
		p.Trusted, counts[holder] = append(p.Trusted, Texts(networks)...), len(Unique(Texts(networks)))
	}
	p.Trusted = Unique(p.Trusted)
	for _, s := range rd.site.Servers {
		s.TrustsFewer = counts[s.Holder("set_real_ip_from")] < len(p.Trusted)
		rd.checkRealIP(s)
	}
	for _, l := range listeners {
		if p.ProxyProtocol && (p.Trusted == nil || !l.proxyProtocol) {
			p.ProxyProtocol = false
			rd.loseRealIP(l.first, "proxy_protocol holds for both listeners, and needs the addresses of the load balancers")
		}
	}
	if rd.site.LostRealIP != nil {
		p.Trusted, p.ClientHeader, p.ProxyProtocol = nil, "", false
	}
}

// Needed by: location /a/ { set_real_ip_from 10.0.0.1; }
func (rd *reader) checkRealIP(s *Server) {
	lines := s.All("set_real_ip_from")
	for _, l := range slices.Concat(s.Locations, s.Regexes) {
		if own := slices.Concat(l.Own["set_real_ip_from"], l.Own["real_ip_header"], l.Own["real_ip_recursive"]); len(own) > 0 {
			rd.loseRealIP(own[0], "trusted_proxies and client_ip_header hold for all routes")
		}
	}
	switch {
	case lines != nil && rd.site.Proxy.ClientHeader != "" && rd.site.Proxy.Recursive != s.IsOn("real_ip_recursive"):
		rd.loseRealIP(lines[0], "client_ip_recursive holds for all servers")
	case lines != nil:
		rd.site.Proxy.Recursive = s.IsOn("real_ip_recursive")
		rd.useRealIPHeader(cmp.Or(s.Last("real_ip_header"), lines[0]), cmp.Or(s.Last("real_ip_header").Arg(0), "X-Real-IP"))
	}
}

// useRealIPHeader has the trusted addresses name the client in a header, or by "proxy_protocol".
func (rd *reader) useRealIPHeader(d *Directive, name string) {
	p := &rd.site.Proxy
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

func (rd *reader) loseRealIP(d *Directive, reason string) {
	rd.site.LostRealIP = d
	rd.log.Report(d, "clients have the address that connects, until you set trusted_proxies by hand: "+reason)
}

const TrustsFewer = "trusted_proxies holds for all servers, and this one trusts fewer: move set_real_ip_from to the block http"

// ReadsClient reports whether a server has a rate limit, or a line with the client's address.
func (s *Server) ReadsClient() bool {
	var reads func(d *Directive) bool
	reads = func(d *Directive) bool {
		return d.Name == "limit_req" || slices.ContainsFunc(d.Args, NamesClient.MatchString) || slices.ContainsFunc(d.Block, reads)
	}
	return reads(s.Directive) || slices.ContainsFunc(slices.Concat(s.All("limit_req"), s.All("add_header")), reads)
}

// NamesClient finds the variables, and their marks, that have the client's address.
var NamesClient = regexp.MustCompile(`(?i)remote_addr|proxy_add_x_forwarded_for`)

// WhyOtherClient says why the proxy may take another address for the client than a server does, or else returns "".
func (si *Site) WhyOtherClient(s *Server) string {
	switch {
	case si.LostRealIP != nil:
		return fmt.Sprintf("clients have other addresses because of line %d", si.LostRealIP.Line)
	case s.TrustsFewer:
		return TrustsFewer
	}
	return ""
}

// OverridesBalancer reports whether a line sets a forwarding header to which Rondel would let a trusted proxy contribute.
// The name is in lower case.
// Needed by: set_real_ip_from 10.0.0.1; location / { proxy_set_header X-Forwarded-For $remote_addr; proxy_pass http://app; }
func (si *Site) OverridesBalancer(name, value string) bool {
	isOwn := name == "x-forwarded-for" && value == "$remote_addr" || name == "x-forwarded-proto" && value == "$scheme"
	return isOwn && si.Proxy.ClientHeader != ""
}
