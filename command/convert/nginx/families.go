package nginx

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// nginx has separate listeners for IPv4 and IPv6, each with its own servers. Rondel's listener on all addresses has
// the same servers for both, or it refuses IPv6.

// family is what a listener has for IPv4 or for IPv6.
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

// addToFamily adds a server's listen to the family of its address.
func (l *listener) addToFamily(s *server, d *directive) {
	if !strings.HasPrefix(d.Arg(0), "[") {
		l.ipv4.add(s, d)
		return
	}
	l.ipv6.add(s, d)
	l.isDualStack = l.isDualStack || slices.Contains(d.Args, "ipv6only=off")
}

// settleFamilies is called once all servers have been added.
func (l *listener) settleFamilies() {
	if l.isDualStack && l.ipv4.lines == nil { // one line opens the socket for all servers
		l.ipv4 = l.ipv6
	}
	l.fallback = cmp.Or(l.ipv4.fallback, l.ipv6.fallback)
}

// checkFamilies has a listener refuse IPv6 if nginx's does. Otherwise it reports the servers that nginx has for only one family.
func (rd *reader) checkFamilies(l *listener) {
	if l.host != "" || rd.site.isBare { // bare locations do not say where their server listens
		return
	}
	if l.ipv6.lines == nil {
		rd.site.proxy.IPv4Only = append(rd.site.proxy.IPv4Only, l.scheme())
		return
	}
	l.otherFamily = map[*server]netip.Prefix{}
	for _, s := range l.servers {
		if l.ipv4.lines[s] == nil {
			l.otherFamily[s] = allIPv4
			rd.log.Report(l.ipv6.lines[s], "the server is also reachable over IPv4"+s.exceptDenied(allIPv4)+": add allow to its routes if it must not be")
		} else if l.ipv6.lines[s] == nil {
			l.otherFamily[s] = allIPv6
			rd.log.Report(l.ipv4.lines[s], "the server is also reachable over IPv6"+s.exceptDenied(allIPv6)+": add "+l.scheme()+" to ipv4_only in proxy if no server needs IPv6 there, or add listen [::] here and convert again")
		}
	}
	if s := l.ipv6.fallback; s != l.fallback && l.ipv4.lines[s] != nil && l.ipv6.lines[l.fallback] != nil {
		rd.log.Report(l.ipv6.lines[s], "unknown hosts get the default server of IPv4 also over IPv6: put default_server on both listen lines of one server")
	}
}

// exceptDenied says in a message what fitFamilies adds to the rules, if the server may have any.
func (s *server) exceptDenied(network netip.Prefix) string {
	if !s.isGuarded() {
		return ""
	}
	return ", except where a route denies " + network.String()
}

var (
	allIPv4    = netip.MustParsePrefix("0.0.0.0/0")
	allIPv6    = netip.MustParsePrefix("::/0")
	mappedIPv4 = netip.MustParsePrefix("::ffff:0:0/96")
)

// fitFamilies returns address rules that hold for the clients of Rondel's listener as the original ones do for nginx's.
func (r request) fitFamilies(rules addressRules) addressRules {
	// A list of banned networks need not name a family that cannot connect. A load balancer may still report such clients.
	if otherFamily, ok := r.listener.otherFamily[r.server]; ok && len(rules.deny) > 0 && !rules.closed && r.scope.last("set_real_ip_from") == nil {
		rules.deny = append(rules.deny, subtract(otherFamily, rules.allow)...)
	}
	// At a socket for both families, nginx gives IPv4 clients the rules for IPv6 if there are no others.
	hasIPv4 := rules.open || rules.closed || slices.ContainsFunc(slices.Concat(rules.allow, rules.deny), allIPv4.Overlaps)
	if r.listener.isDualStack && !hasIPv4 && slices.ContainsFunc(rules.deny, mappedIPv4.Overlaps) {
		rules.deny = append(rules.deny, allIPv4)
	}
	return rules
}
