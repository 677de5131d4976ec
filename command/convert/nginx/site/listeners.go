package site

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Listener is an address with its servers. Rondel has one for each scheme.
type Listener struct {
	d             *Directive
	host, Port    string
	TLS           bool
	proxyProtocol bool
	Servers       []*Server
	Fallback      *Server // takes unknown hosts
	Lines         []*Directive
	ipv4, ipv6    family
	IsDualStack   bool                     // by "ipv6only=off"
	OtherFamily   map[*Server]netip.Prefix // the family by which only Rondel lets clients reach a server
	LostNames     []LostName
}

func (l *Listener) address() string { return net.JoinHostPort(l.host, l.Port) }

func (l *Listener) Scheme() string {
	if l.TLS {
		return "https"
	}
	return "http"
}

var UsualPort = map[string]string{"http": "80", "https": "443"}

// rank is lowest for the listener that the public most likely uses.
func (l *Listener) rank() int {
	rank := 0
	if l.Port != UsualPort[l.Scheme()] {
		rank++
	}
	if addr, err := netip.ParseAddr(l.host); err == nil && addr.IsLoopback() {
		rank += 2
	}
	return rank
}

// hostBits orders a listener on all addresses before one of IPv4, and that before one of IPv6.
func (l *Listener) hostBits() int {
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

func (rd *reader) allListeners() (all []*Listener) {
	byAddress := map[string]*Listener{}
	for _, s := range rd.site.Servers {
		lines := s.Own["listen"]
		if lines == nil {
			lines = []*Directive{{Name: "listen", Args: []string{"80"}, File: s.Directive.File, Line: s.Directive.Line, Index: s.Directive.Index}}
		}
		for _, d := range lines {
			has := func(option string) bool { return slices.Contains(d.Args, option) }
			host, port, ok := parseListen(d.Arg(0))
			if !ok {
				rd.log.Report(d, "the server is not reachable here: Rondel listens only at an IP address and a port")
			}
			if rd.site.Proxy.HTTP3 = rd.site.Proxy.HTTP3 || has("quic"); !ok || has("quic") {
				continue
			}
			l := byAddress[host+" "+port]
			if l == nil {
				l = &Listener{d: d, host: host, Port: port}
				byAddress[host+" "+port], all = l, append(all, l)
			}
			l.TLS, l.proxyProtocol = l.TLS || has("ssl") || s.IsOn("ssl"), l.proxyProtocol || has("proxy_protocol")
			l.Servers, l.Lines = slices.Compact(append(l.Servers, s)), append(l.Lines, d)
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
func (rd *reader) chooseListeners() (chosen []*Listener) {
	all, p := rd.allListeners(), &rd.site.Proxy
	slices.SortStableFunc(all, func(a, b *Listener) int {
		return cmp.Or(strings.Compare(a.Scheme(), b.Scheme()), cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.hostBits(), b.hostBits()))
	})
	for _, l := range all {
		if n := len(chosen); n == 0 || chosen[n-1].TLS != l.TLS {
			chosen = append(chosen, l)
			continue
		}
		kept := chosen[len(chosen)-1]
		for _, d := range l.Lines {
			rd.log.Report(d, fmt.Sprintf("the server is not reachable here: Rondel has one listener for %s, which is %s: keep nginx for this address if clients need it", strings.ToUpper(l.Scheme()), kept.address()))
		}
		if kept.host == "" && kept.Port == l.Port { // it gets their requests
			kept.denyServers(l.Servers)
		}
	}
	rd.isUnderscoreAName = slices.ContainsFunc(chosen, (*Listener).hasUnderscoreApart)
	for _, l := range chosen {
		rd.checkFamilies(l)
		for _, s := range l.Servers {
			rd.readNames(s, l)
		}
		if p.At = Place(l.d); l.TLS {
			versions := l.Fallback.Last("ssl_protocols") // the version is chosen before the client has named a server
			p.HTTPS, p.OnlyTLS13 = l.address(), versions != nil && len(versions.Args) == 1 && strings.EqualFold(versions.Arg(0), "TLSv1.3")
			rd.addCertificates(l)
		} else {
			p.HTTP = l.address()
		}
	}
	rd.addTrusted(chosen)
	return chosen
}

// nginx has separate listeners for IPv4 and IPv6, each with its own servers. Rondel's listener on all addresses has
// the same servers for both, or it refuses IPv6.

// family is what a listener has for IPv4 or for IPv6.
type family struct {
	lines    map[*Server]*Directive
	fallback *Server
}

func (f *family) add(s *Server, d *Directive) {
	if f.lines == nil || slices.Contains(d.Args, "default_server") || slices.Contains(d.Args, "default") {
		f.fallback = s
	}
	if f.lines == nil {
		f.lines = map[*Server]*Directive{}
	}
	f.lines[s] = d
}

// addToFamily adds a server's listen to the family of its address.
func (l *Listener) addToFamily(s *Server, d *Directive) {
	if !strings.HasPrefix(d.Arg(0), "[") {
		l.ipv4.add(s, d)
		return
	}
	l.ipv6.add(s, d)
	l.IsDualStack = l.IsDualStack || slices.Contains(d.Args, "ipv6only=off")
}

// settleFamilies is called once all servers have been added.
func (l *Listener) settleFamilies() {
	if l.IsDualStack && l.ipv4.lines == nil { // one line opens the socket for all servers
		l.ipv4 = l.ipv6
	}
	l.Fallback = cmp.Or(l.ipv4.fallback, l.ipv6.fallback)
}

// checkFamilies has a listener refuse IPv6 if nginx's does. Otherwise it reports the servers that nginx has for only one family.
func (rd *reader) checkFamilies(l *Listener) {
	if l.host != "" || rd.site.IsBare { // bare locations do not say where their server listens
		return
	}
	if l.ipv6.lines == nil {
		rd.site.Proxy.IPv4Only = append(rd.site.Proxy.IPv4Only, l.Scheme())
		return
	}
	l.OtherFamily = map[*Server]netip.Prefix{}
	for _, s := range l.Servers {
		if l.ipv4.lines[s] == nil {
			l.OtherFamily[s] = AllIPv4
			rd.log.Report(l.ipv6.lines[s], "the server is also reachable over IPv4"+s.exceptDenied(AllIPv4)+": add allow to its routes if it must not be")
		} else if l.ipv6.lines[s] == nil {
			l.OtherFamily[s] = allIPv6
			rd.log.Report(l.ipv4.lines[s], "the server is also reachable over IPv6"+s.exceptDenied(allIPv6)+": add "+l.Scheme()+" to ipv4_only in proxy if no server needs IPv6 there, or add listen [::] here and convert again")
		}
	}
	if s := l.ipv6.fallback; s != l.Fallback && l.ipv4.lines[s] != nil && l.ipv6.lines[l.Fallback] != nil {
		rd.log.Report(l.ipv6.lines[s], "unknown hosts get the default server of IPv4 also over IPv6: put default_server on both listen lines of one server")
	}
}

// exceptDenied says in a message what FitFamilies adds to the rules, if the server may have any.
func (s *Server) exceptDenied(network netip.Prefix) string {
	if !s.IsGuarded() {
		return ""
	}
	return ", except where a route denies " + network.String()
}

var (
	AllIPv4    = netip.MustParsePrefix("0.0.0.0/0")
	allIPv6    = netip.MustParsePrefix("::/0")
	MappedIPv4 = netip.MustParsePrefix("::ffff:0:0/96")
)
