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
	isDualStack   bool                     // by "ipv6only=off"
	otherFamily   map[*server]netip.Prefix // the family by which only Rondel lets clients reach a server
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

// hostBits orders a listener on all addresses before one of IPv4, and that before one of IPv6.
func (l *listener) hostBits() int {
	addr, _ := netip.ParseAddr(l.host) // "" has no bits
	return addr.BitLen()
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
	addr, badHost := netip.ParseAddr(host)
	switch {
	case host == "", host == "*", addr.IsUnspecified():
		host, badHost = "", nil
	case strings.EqualFold(host, "localhost"):
		host, badHost = "127.0.0.1", nil
	case badHost == nil:
		host = addr.String()
	}
	number, badPort := strconv.ParseUint(port, 10, 16)
	return host, strconv.FormatUint(number, 10), badHost == nil && badPort == nil && number > 0
}

func (rd *reader) allListeners() (all []*listener) {
	byAddress := map[string]*listener{}
	for _, s := range rd.site.servers {
		lines := s.own["listen"]
		if lines == nil {
			lines = []*directive{{Name: "listen", Args: []string{"80"}, File: s.d.File, Line: s.d.Line, Index: s.d.Index}}
		}
		for _, d := range lines {
			has := func(option string) bool { return slices.Contains(d.Args, option) }
			host, port, ok := parseListen(d.Arg(0))
			if !ok {
				rd.log.Report(d, "the server is not reachable here: Rondel listens only at an IP address and a port")
			}
			if rd.site.proxy.HTTP3 = rd.site.proxy.HTTP3 || has("quic"); !ok || has("quic") {
				continue
			}
			l := byAddress[host+" "+port]
			if l == nil {
				l = &listener{d: d, host: host, port: port}
				byAddress[host+" "+port], all = l, append(all, l)
			}
			l.tls, l.proxyProtocol = l.tls || has("ssl") || s.isOn("ssl"), l.proxyProtocol || has("proxy_protocol")
			l.servers, l.lines = slices.Compact(append(l.servers, s)), append(l.lines, d)
			l.addToFamily(s, d)
		}
	}
	for _, l := range all {
		l.settleFamilies()
	}
	return all
}

// chooseListeners returns the listeners that the proxy takes over, that for HTTP first. The servers of others are
// left out, since they may be meant for other clients.
func (rd *reader) chooseListeners() (chosen []*listener) {
	all, p := rd.allListeners(), &rd.site.proxy
	slices.SortStableFunc(all, func(a, b *listener) int {
		return cmp.Or(strings.Compare(a.scheme(), b.scheme()), cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.hostBits(), b.hostBits()))
	})
	for _, l := range all {
		if n := len(chosen); n == 0 || chosen[n-1].tls != l.tls {
			chosen = append(chosen, l)
			continue
		}
		kept := chosen[len(chosen)-1]
		for _, d := range l.lines {
			rd.log.Report(d, fmt.Sprintf("the server is not reachable here: Rondel has one listener for %s, which is %s: keep nginx for this address if clients need it", strings.ToUpper(l.scheme()), kept.address()))
		}
		if kept.host == "" && kept.port == l.port { // it gets their requests
			kept.denyServers(l.servers)
		}
	}
	rd.isUnderscoreAName = slices.ContainsFunc(chosen, (*listener).hasUnderscoreApart)
	for _, l := range chosen {
		rd.checkFamilies(l)
		for _, s := range l.servers {
			rd.readNames(s, l)
		}
		if p.At = place(l.d); l.tls {
			versions := l.fallback.last("ssl_protocols") // the version is chosen before the client has named a server
			p.HTTPS, p.OnlyTLS13 = l.address(), versions != nil && len(versions.Args) == 1 && strings.EqualFold(versions.Arg(0), "TLSv1.3")
			rd.addCertificates(l)
		} else {
			p.HTTP = l.address()
		}
	}
	rd.addTrusted(chosen)
	return chosen
}
