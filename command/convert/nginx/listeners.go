package nginx

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// listener is an address with its servers. Rondel has one for each scheme.
type listener struct {
	d             *directive
	host, port    string
	tls           bool
	proxyProtocol bool
	servers       []*server
	fallback      *server // takes unknown hosts
	lines         []*directive
	ipv4, ipv6    family
	lostNames     []lostName
}

func (l *listener) address() string { return net.JoinHostPort(l.host, l.port) }

func (l *listener) scheme() string {
	if l.tls {
		return "https"
	}
	return "http"
}

var usualPort = map[string]string{"http": "80", "https": "443"}

// rank is lowest for the listener that the public most likely uses.
func (l *listener) rank() int {
	rank := 0
	if l.port != usualPort[l.scheme()] {
		rank++
	}
	if addr, err := netip.ParseAddr(l.host); err == nil && addr.IsLoopback() {
		rank += 2
	}
	return rank
}

// parseListen returns the address of a listen, or false if Rondel cannot listen there.
func parseListen(text string) (host, port string, ok bool) {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		host, port = strings.Trim(text, "[]"), "80"
		if _, err := strconv.Atoi(text); err == nil {
			host, port = "", text
		}
	}
	switch host {
	case "*", "0.0.0.0", "::":
		host = ""
	case "localhost", "::1":
		host = "127.0.0.1"
	}
	_, badHost := netip.ParseAddr(host)
	number, badPort := strconv.ParseUint(port, 10, 16)
	return host, strconv.FormatUint(number, 10), (host == "" || badHost == nil) && badPort == nil && number > 0
}

func (c *converter) allListeners() (all []*listener) {
	byAddress := map[string]*listener{}
	for _, s := range c.servers {
		lines := s.own["listen"]
		if lines == nil {
			lines = []*directive{{Name: "listen", Args: []string{"80"}, File: s.d.File, Line: s.d.Line, Index: s.d.Index}}
		}
		for _, d := range lines {
			has := func(option string) bool { return slices.Contains(d.Args, option) }
			host, port, ok := parseListen(d.Arg(0))
			if !ok {
				c.report(d, "the server is not reachable here: Rondel listens only at an IP address and a port")
			}
			if c.out.Proxy.HTTP3 = c.out.Proxy.HTTP3 || has("quic"); !ok || has("quic") {
				continue
			}
			l := byAddress[host+" "+port]
			if l == nil {
				l = &listener{d: d, host: host, port: port}
				byAddress[host+" "+port], all = l, append(all, l)
			}
			l.tls, l.proxyProtocol = l.tls || has("ssl") || s.isOn("ssl"), l.proxyProtocol || has("proxy_protocol")
			l.servers, l.lines = slices.Compact(append(l.servers, s)), append(l.lines, d)
			if isIPv6 := strings.HasPrefix(d.Arg(0), "[") && !has("ipv6only=off"); isIPv6 {
				l.ipv6.add(s, d)
			} else {
				l.ipv4.add(s, d)
			}
			l.fallback = cmp.Or(l.ipv4.fallback, l.ipv6.fallback)
		}
	}
	return all
}

// family is what a listener has for IPv4 or for IPv6. Rondel's listener is the same for both.
type family struct {
	lines    map[*server]*directive
	fallback *server
}

func (f *family) add(s *server, d *directive) {
	if f.lines == nil || slices.Contains(d.Args, "default_server") || slices.Contains(d.Args, "default") {
		f.fallback = s
	}
	if f.lines == nil {
		f.lines = map[*server]*directive{}
	}
	f.lines[s] = d
}

// checkFamilies reports the servers that nginx has only for IPv6, and notes those that it has only for IPv4 beside others.
func (c *converter) checkFamilies(l *listener) {
	if isOneAddress := strings.Contains(l.host, ":"); isOneAddress || l.ipv6.lines == nil {
		return
	}
	for _, s := range l.servers {
		if l.ipv4.lines[s] == nil {
			c.report(l.ipv6.lines[s], "the server is also reachable over IPv4: add allow to its routes if it must not be")
		} else if l.ipv6.lines[s] == nil {
			c.out.Notes = append(c.out.Notes, remark(l.ipv4.lines[s], "the server is also reachable over IPv6"))
		}
	}
	if s := l.ipv6.fallback; s != l.fallback && l.ipv4.lines[s] != nil && l.ipv6.lines[l.fallback] != nil {
		c.report(l.ipv6.lines[s], "unknown hosts get the default server of IPv4 also over IPv6")
	}
}

// chooseListeners returns the listeners that the proxy takes over, that for HTTP first. The servers of others are
// left out, since they may be meant for other clients.
func (c *converter) chooseListeners() (chosen []*listener) {
	all, p := c.allListeners(), &c.out.Proxy
	slices.SortStableFunc(all, func(a, b *listener) int {
		return cmp.Or(strings.Compare(a.scheme(), b.scheme()), cmp.Compare(a.rank(), b.rank()), cmp.Compare(min(len(a.host), 1), min(len(b.host), 1)))
	})
	for _, l := range all {
		if n := len(chosen); n == 0 || chosen[n-1].tls != l.tls {
			chosen = append(chosen, l)
			continue
		}
		kept := chosen[len(chosen)-1]
		for _, d := range l.lines {
			c.report(d, fmt.Sprintf("the server is not reachable here: Rondel has one listener for %s, which is %s", strings.ToUpper(l.scheme()), kept.address()))
		}
		if kept.host == "" && kept.port == l.port { // it gets their requests
			kept.denyServers(l.servers)
		}
	}
	for _, l := range chosen {
		c.checkFamilies(l)
		for _, s := range l.servers {
			c.readNames(s, l)
		}
		if p.At = place(l.d); l.tls {
			versions := l.fallback.last("ssl_protocols") // the version is chosen before the client has named a server
			p.HTTPS, p.OnlyTLS13 = l.address(), versions != nil && len(versions.Args) == 1 && strings.EqualFold(versions.Arg(0), "TLSv1.3")
			c.addCertificates(l)
		} else {
			p.HTTP = l.address()
		}
	}
	c.addTrusted(chosen)
	return chosen
}
