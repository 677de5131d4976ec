package site

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/api/pemfile"
)

// Listener is an address with its servers. Rondel has one for each scheme.
type Listener struct {
	first         *Directive // its first listen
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
				l = &Listener{first: d, host: host, Port: port}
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
		if p.At = Place(l.first); l.TLS {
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

// family is what a listener has for IPv4 or for IPv6. nginx has a separate listener for each, with its own servers.
// Rondel's listener on all addresses has the same servers for both, or it refuses IPv6.
type family struct {
	lines    map[*Server]*Directive
	fallback *Server
}

func (f *family) add(s *Server, d *Directive) {
	if f.lines == nil {
		f.lines, f.fallback = map[*Server]*Directive{}, s
	} else if slices.Contains(d.Args, "default_server") || slices.Contains(d.Args, "default") {
		f.fallback = s
	}
	f.lines[s] = d
}

func (l *Listener) addToFamily(s *Server, d *Directive) {
	if !strings.HasPrefix(d.Arg(0), "[") {
		l.ipv4.add(s, d)
		return
	}
	l.ipv6.add(s, d)
	l.IsDualStack = l.IsDualStack || slices.Contains(d.Args, "ipv6only=off")
}

func (l *Listener) settleFamilies() {
	if l.IsDualStack && l.ipv4.lines == nil { // one line opens the socket for all servers
		l.ipv4 = l.ipv6
	}
	l.Fallback = cmp.Or(l.ipv4.fallback, l.ipv6.fallback)
}

// checkFamilies has a listener refuse IPv6 if nginx's does. Otherwise it reports the servers that nginx has for only one family.
// Needed by: listen [::]:80;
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

// exceptDenied says in a message what Request.FitFamilies adds to the rules, if the server may have any.
func (s *Server) exceptDenied(network netip.Prefix) string {
	if !s.IsGuarded() {
		return ""
	}
	return ", except where a route denies " + network.String()
}

func (rd *reader) addCertificates(l *Listener) {
	p := &rd.site.Proxy
	var unusable [][2]string
	for _, s := range append([]*Server{l.Fallback}, l.Servers...) {
		keys := s.All("ssl_certificate_key")
		for i, d := range s.All("ssl_certificate") {
			pair := [2]string{rd.site.InDir(d.Arg(0)), ""}
			if i < len(keys) {
				pair[1] = rd.site.InDir(keys[i].Arg(0))
			}
			if slices.Contains(p.Certificates, pair) || slices.Contains(unusable, pair) {
				continue
			}
			if err := checkPair(pair); err != nil {
				unusable = append(unusable, pair)
				rd.log.Report(d, "HTTPS lacks this certificate until you add it to proxy: "+err.Error())
			} else {
				p.Certificates = append(p.Certificates, pair)
			}
		}
	}
	if p.Certificates == nil {
		p.Certificates, p.Disabled = unusable, true
		rd.log.Report(l.first, "there is no HTTPS without a certificate, so its options in proxy are comments: convert as a user who can read the certificate, or name it there by hand")
	}
}

func checkPair(pair [2]string) error {
	for _, name := range pair {
		if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() { // reading a pipe might never end
			return fmt.Errorf("%s is not a file", name)
		}
	}
	_, err := pemfile.KeyPair(pair[0], pair[1])
	return err
}
