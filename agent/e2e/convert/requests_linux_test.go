package convert

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

const (
	unknownHost = "unknown.test"
	longestBody = 4 << 20
)

// listener is where a server accepts connections.
type listener struct {
	addr          netip.AddrPort
	tls           bool
	proxyProtocol bool
}

// manner is how a client asks for a path. Its zero value is a navigation of an anonymous browser.
type manner struct {
	method   string
	curl     bool
	query    string
	header   string // lines
	password bool
	from     netip.Prefix
	length   int  // of the body
	chunked  bool // it has no Content-Length

	target, hostHeader string // unless empty, they are sent instead of those of the URL
}

type request struct {
	listener
	manner
	host, uri string
}

func (r request) url() *url.URL {
	u := &url.URL{Scheme: "http", Host: net.JoinHostPort(r.host, strconv.Itoa(int(r.addr.Port())))}
	if r.tls {
		u.Scheme = "https"
	}
	if r.target != "" {
		u.Host, u.Path = cmp.Or(r.hostHeader, withoutDefaultPort(u).Host), r.uri
		_, u.RawQuery, _ = strings.Cut(r.target, "?")
		return u
	}
	u.Path, u.RawQuery, _ = strings.Cut(r.uri, "?")
	u.RawQuery = strings.ReplaceAll(cmp.Or(u.RawQuery, r.query), " ", "+")
	return withoutDefaultPort(u)
}

func (r request) String() string {
	parts := []string{cmp.Or(r.method, "GET") + " " + r.url().String()}
	if r.target != "" {
		parts[0] = cmp.Or(r.method, "GET") + " " + r.url().Scheme + "://" + r.url().Host + r.target
	}
	add := func(applies bool, text string) {
		if applies {
			parts = append(parts, text)
		}
	}
	add(r.addr.Addr().Is6(), "over IPv6")
	add(r.curl, "as curl")
	add(r.header != "", strconv.Quote(r.header))
	add(r.length > 0, fmt.Sprint("with ", r.length, " bytes"))
	add(r.chunked, "chunked")
	add(r.password, "with a password")
	add(r.from.IsValid(), "from "+r.from.String())
	return strings.Join(parts, ", ")
}

// requestsOf derives the requests for a configuration. Every path is requested in a few ways, and
// the key paths in all ways, at all listeners and under all names.
func requestsOf(config *node) (list []request) {
	everywhere := listenersOf(config.servers()...)
	for _, server := range config.servers() {
		listeners, hosts, manners := listenersOf(server), hostsOf(server), mannersOf(server)
		if len(listeners) == 0 {
			continue
		}
		insider := insiderOf(server)
		for i, t := range targetsOf(server) {
			ways := []manner{{}, insider, manners[i%len(manners)]}
			if t.key {
				ways = append(ways, manners...)
				for _, l := range everywhere {
					for _, host := range hosts {
						if t.uri == "/" || !hasIPv4Twin(l, everywhere) {
							list = append(list, request{l, manner{}, host, t.uri})
						}
					}
				}
			}
			for _, m := range ways {
				list = append(list, request{listeners[0], m, hosts[0], t.uri})
			}
		}
	}
	return unique(list)
}

// overIPv6 returns a request for each port that the file opens only for IPv4. Bare locations open none.
func overIPv6(config *node) (list []request) {
	all := listenersOf(config.servers()...)
	for _, server := range config.servers() {
		for _, l := range listenersOf(server) {
			isWide := l.addr.Addr() == netip.IPv4Unspecified()
			l.addr = netip.AddrPortFrom(netip.IPv6Unspecified(), l.addr.Port())
			if isWide && server.file != wrapperFile && !slices.Contains(all, l) {
				list = append(list, request{l, manner{}, hostsOf(server)[0], "/"})
			}
		}
	}
	return list
}

func hasIPv4Twin(l listener, all []listener) bool {
	return l.addr.Addr().Is6() && slices.ContainsFunc(all, func(o listener) bool { return o.addr.Addr().Is4() && o.addr.Port() == l.addr.Port() })
}

// listenersOf returns the TCP listeners of servers, those for IPv4 first.
func listenersOf(servers ...*node) (list []listener) {
	for _, server := range servers {
		directives := server.own("listen")
		if len(directives) == 0 {
			directives = []*node{{args: []string{"80"}}}
		}
		for _, d := range directives {
			if addr, ok := listenAddress(d); ok {
				list = append(list, listener{addr, usesOption(server, addr, "ssl") || server.inherited("ssl").arg(0) == "on", usesOption(server, addr, "proxy_protocol")})
			}
		}
	}
	slices.SortStableFunc(list, func(a, b listener) int { return a.addr.Addr().BitLen() - b.addr.Addr().BitLen() })
	return unique(list)
}

// usesOption reports whether any server sets an option for an address, since it then holds for all.
func usesOption(server *node, addr netip.AddrPort, option string) bool {
	return slices.ContainsFunc(server.parent.all("listen"), func(d *node) bool {
		other, _ := listenAddress(d)
		return other == addr && slices.Contains(d.args, option)
	})
}

func listenAddress(d *node) (netip.AddrPort, bool) {
	text := strings.NewReplacer("*", "0.0.0.0", "localhost", "127.0.0.1").Replace(d.arg(0))
	if slices.Contains(d.args, "ipv6only=off") {
		text = strings.Replace(text, "[::]", "0.0.0.0", 1)
	}
	for _, form := range []string{"%s", "0.0.0.0:%s", "%s:80"} {
		if addr, err := netip.ParseAddrPort(fmt.Sprintf(form, text)); err == nil {
			return addr, true
		}
	}
	return netip.AddrPort{}, false
}

// hostsOf returns a host for each name of a server and of its conditions, and then an unknown one.
func hostsOf(server *node) (hosts []string) {
	for _, d := range server.own("server_name") {
		for _, name := range d.args {
			switch {
			case strings.HasPrefix(name, "~"):
				hosts = append(hosts, samples(name[1:])...)
			case strings.HasPrefix(name, "."):
				hosts = append(hosts, name[1:], "any"+name)
			default:
				hosts = append(hosts, strings.ReplaceAll(name, "*", "any"))
			}
		}
	}
	for _, c := range conditionsOf(server) {
		if c.variable == "host" || c.variable == "http_host" {
			hosts = append(hosts, c.values...)
		}
	}
	for i, host := range hosts {
		hosts[i] = strings.ToLower(host) // as browsers do
	}
	isNoHost := func(h string) bool {
		return h == "_" || h == "" || h[0] == '.' || strings.Trim(h, "abcdefghijklmnopqrstuvwxyz0123456789._-") != ""
	}
	return unique(append(slices.DeleteFunc(hosts, isNoHost), unknownHost))
}

// insiderOf returns a manner that passes most of a server's guards.
func insiderOf(server *node) (m manner) {
	m.password = len(server.parent.all("auth_basic", "auth_request")) > 0
	if allowed := networksOf(server.parent, "allow"); len(allowed) > 0 {
		m.from = allowed[0]
	}
	return m
}

// mannersOf returns the methods, queries, headers and clients that may matter to a server.
func mannersOf(server *node) []manner {
	insider := insiderOf(server)
	list := []manner{{curl: true}, {query: "x=1&y=a%2Fb"}, {method: "POST"}, {method: "OPTIONS"}, {method: "TRACE"}}
	for _, d := range server.all("limit_except") {
		for _, method := range append(slices.Clone(d.args), "DELETE") {
			list = append(list, manner{method: strings.ToUpper(method)})
		}
	}
	for _, c := range conditionsOf(server) {
		for _, value := range c.values {
			list = append(list, mannersFor(c.variable, value)...)
		}
	}
	for _, m := range slices.Clone(list) {
		m.password, m.from = insider.password, insider.from
		list = append(list, m)
	}
	list = append(list, manner{password: insider.password})
	for _, limit := range bodyLimitsOf(server.parent) {
		for _, m := range []manner{{method: "POST"}, {method: "POST", chunked: true}, {}} {
			for m.length = limit; m.length <= limit+1; m.length++ {
				m.password, m.from = insider.password, insider.from
				list = append(list, m)
			}
		}
	}
	for _, network := range networksOf(server.parent, "allow", "deny") {
		list = append(list, manner{from: network}, manner{from: network, password: insider.password})
	}
	return unique(list)
}

// bodyLimitsOf returns the values of client_max_body_size, with its default, as far as bodies of that size are quick to send.
func bodyLimitsOf(block *node) []int {
	limits := []int{1 << 20}
	for _, text := range block.firstArgs("client_max_body_size") {
		if n := sizeOf(text); n > 0 && n <= longestBody {
			limits = append(limits, n)
		}
	}
	return unique(limits)
}

// sizeOf returns the bytes of a size such as "4k".
func sizeOf(text string) int {
	digits := strings.TrimRight(text, "kKmMgG")
	n, _ := strconv.Atoi(digits) // nginx has accepted it
	return n << map[string]int{"k": 10, "m": 20, "g": 30}[strings.ToLower(text[len(digits):])]
}

// mannersFor returns manners that give a variable a value.
func mannersFor(variable, value string) []manner {
	switch kind, name, _ := strings.Cut(variable, "_"); {
	case value == "", strings.ContainsFunc(value, unicode.IsControl):
		return nil
	case variable == "request_method" && strings.Trim(value, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "":
		return []manner{{method: value}, {method: "DELETE"}}
	case variable == "args" || variable == "query_string":
		return []manner{{query: value}}
	case variable == "remote_addr":
		if network, ok := parseNetwork(value); ok {
			return []manner{{from: network}}
		}
	case kind == "arg":
		return []manner{{query: name + "=" + url.QueryEscape(value)}}
	case kind == "cookie":
		return []manner{{header: "Cookie: " + name + "=" + value}}
	case kind == "http" && name != "host" && name != "upgrade" && name != "connection":
		line := strings.ReplaceAll(name, "_", "-") + ": " + value
		return []manner{{header: line}, {header: line, method: "OPTIONS"}}
	}
	return nil
}

// networksOf returns the IPv4 networks that directives name.
func networksOf(block *node, names ...string) (list []netip.Prefix) {
	for _, text := range block.firstArgs(names...) {
		if network, ok := parseNetwork(text); ok {
			list = append(list, network)
		}
	}
	return list
}

// parseNetwork returns at most 256 addresses of an IPv4 network.
func parseNetwork(text string) (netip.Prefix, bool) {
	if !strings.Contains(text, "/") {
		text += "/32"
	}
	network, err := netip.ParsePrefix(text)
	if err != nil || !network.Addr().Is4() || network.Addr().IsUnspecified() {
		return netip.Prefix{}, false
	}
	return netip.PrefixFrom(network.Masked().Addr(), max(network.Bits(), 24)), true
}
