package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/agent/datadir"
)

// defaultAddress stands for the address of a listener that has a port alone, until
// the addresses of the agent are known.
var defaultAddress = netip.IPv6Unspecified().WithZone("default")

func withAddress(p netip.AddrPort, addr netip.Addr) netip.AddrPort {
	if p.Addr() == defaultAddress {
		return netip.AddrPortFrom(addr, p.Port())
	}
	return p
}

// completeAddress turns the forms of addresses that operators may write into the
// complete one; other texts stay.
func (l *loader) completeAddress(kind reflect.Type, name, text string) (string, error) {
	switch kind {
	case reflect.TypeFor[netip.Addr]():
		if text == "" && name == "advertise" {
			return "", nil
		}
		addr, err := l.host.parseAddress(text)
		return addr.String(), err
	case reflect.TypeFor[netip.Prefix]():
		parse := parsePrefix
		if name == "virtual_ip" {
			parse = parseVirtualIP
		}
		prefix, err := parse(strings.TrimSpace(text))
		return prefix.String(), err
	case reflect.TypeFor[netip.AddrPort]():
		if strings.HasPrefix(name, "ports.") {
			port, err := listenerPort(text)
			if err != nil {
				return "", err
			}
			text = port
		}
		return parseListener(text)
	}
	return text, nil
}

// parseListener reads "HOST:PORT", or ":PORT" or "PORT" for the default address. An empty
// text means no listener.
func parseListener(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	text = strings.TrimSpace(text)
	if port, err := listenerPort(text); err == nil && port != ":0" { // a bare 0 may be meant as "off"
		text = port
	}
	host, port, ok := splitHostPort(text)
	addr, err := netip.ParseAddr(host)
	switch strings.ToLower(host) {
	case "":
		addr, err = defaultAddress, nil
	case "localhost":
		addr, err = netip.AddrFrom4([4]byte{127, 0, 0, 1}), nil
	}
	if !ok || err != nil {
		return "", errors.New(`must be ":PORT" or "ADDRESS:PORT" with an IP address, as in ":8780" or "[::1]:8780"`)
	}
	return netip.AddrPortFrom(addr.Unmap(), port).String(), nil
}

func splitHostPort(text string) (host string, port uint16, ok bool) {
	host, digits, err := net.SplitHostPort(text)
	n, perr := strconv.ParseUint(digits, 10, 16)
	return host, uint16(n), err == nil && perr == nil
}

// parsePrefix takes a lone address as a network of one, and a v4 network
// written in v6 form as v4, which is how the proxy sees its clients.
func parsePrefix(text string) (netip.Prefix, error) {
	if addr, err := netip.ParseAddr(text); err == nil && addr.Zone() == "" {
		addr = addr.Unmap()
		return netip.PrefixFrom(addr, addr.BitLen()), nil
	}
	prefix, err := netip.ParsePrefix(text)
	if err != nil {
		return netip.Prefix{}, errors.New(`must be an address or a network in CIDR form, as in "10.0.0.0/8" or "2001:db8::/32"`)
	}
	if prefix.Addr().Is4In6() && prefix.Bits() >= 96 {
		prefix = netip.PrefixFrom(prefix.Addr().Unmap(), prefix.Bits()-96)
	}
	return prefix.Masked(), nil
}

func (n *Network) check(l *loader, j Join) {
	for name, addr := range map[string]netip.Addr{"bind": n.Bind, "client": n.Client} {
		if l.isSet(name) && !l.isUnread(name) && !l.host.has(addr) {
			l.fail(name, addr, "is not an address of this machine, which has "+listAddresses(l.host.Addresses))
		}
	}
	switch {
	case !n.Advertise.IsValid():
		if !l.isUnread("advertise") && !l.isUnread("bind") {
			n.chooseAdvertise(l, j)
		}
	case n.Advertise.IsUnspecified():
		l.fail("advertise", n.Advertise, "must be one address: others cannot connect to a wildcard")
	case n.Advertise.IsLoopback() && !n.Bind.IsLoopback():
		l.fail("advertise", n.Advertise, "must not be a loopback address unless bind is one")
	}
	n.HTTP, n.Gossip, n.RPC = withAddress(n.HTTP, n.Client), withAddress(n.Gossip, n.Bind), withAddress(n.RPC, n.Bind)
}

// chooseAdvertise chooses the address for other agents: the one on the way to them, or else the former one, or else
// the only one. BetterAddress corrects the choice if an address comes late.
func (n *Network) chooseAdvertise(l *loader, j Join) {
	if !n.Bind.IsUnspecified() {
		n.Advertise = n.Bind
		return
	}
	onlyIPv4, joins := l.isSet("bind") && n.Bind.Is4(), slices.Concat(j.Retry, j.Once)
	usable, former := l.host.usable(onlyIPv4), datadir.FormerAddress(l.file.Node.DataDir)
	candidates, found := reachable(usable), noEvidence
	var addr netip.Addr
	switch {
	case hasAddress(usable, l.host.Advertised): // a reload does not depend on DNS
		addr, found = l.host.Advertised, wasFormer
	case len(usable) == 1 && usable[0].Addr == former: // nor does the usual restart
		addr, found = former, wasFormer
	case len(usable) > 0:
		addr, found = l.host.addressToward(usable, joins, former)
	}
	if found != noEvidence {
		candidates = []HostAddress{{Addr: addr}}
	} else if len(joins) > 0 && len(usable) > 1 && len(candidates) == 1 {
		l.warn("advertise", candidates[0].Addr, "is a guess, since no address to join has a route or a name that resolves; set it if the others cannot reach that")
	}
	choice := AddressChoice{onlyIPv4: onlyIPv4}
	if former.IsGlobalUnicast() && !hasAddress(usable, former) {
		choice.missing = former
	}
	// With -join, the agent does not start unless another one responds at once.
	l.awaitsAddress = len(j.Once) == 0 && (len(candidates) == 0 || len(j.Retry) > 0 || choice.missing.IsValid())
	switch {
	case len(candidates) == 1:
		n.Advertise = candidates[0].Addr
	case len(candidates) > 1:
		l.fail("advertise", "", fmt.Sprintf("this machine has several addresses: %s; choose the one that other agents can reach, as in -advertise=%[2]s or, in a file, advertise = \"%[2]s\"",
			listAddresses(candidates), candidates[0].Addr))
		return
	case j.isAlone():
		// A single agent without a network needs no address for others.
		n.Advertise = netip.AddrFrom4([4]byte{127, 0, 0, 1})
		l.warn("advertise", n.Advertise, "is the default because this machine has no other address; only agents on this machine can join")
	default:
		l.fail("advertise", "", "this machine has no address that others can reach; for several agents on this machine, start each with a loopback address of its own, as in -bind=127.0.0.11")
		return
	}
	if !l.file.Dev { // a restart would lose its sessions
		l.file.Address = choice.of(n.Advertise, found, joins, former)
	}
	if n.Advertise.Is6() && !l.isSet("bind") {
		n.Bind = netip.IPv6Unspecified()
	}
}

// listener is a TCP listener and the option behind it.
type listener struct {
	option string
	at     netip.AddrPort
}

// Listeners returns the TCP addresses at which the agent listens.
func (r *Runtime) Listeners() (all []netip.AddrPort) {
	for _, l := range r.listeners() {
		if l.at.IsValid() {
			all = append(all, l.at)
		}
	}
	return all
}

func (r *Runtime) listeners() []listener {
	return []listener{
		{"ports.http", r.Network.HTTP}, {"ports.gossip", r.Network.Gossip}, {"ports.rpc", r.Network.RPC},
		{"redis.address", r.Redis.Address}, {"proxy.http", r.Proxy.HTTP}, {"proxy.https", r.Proxy.HTTPS},
		{"telemetry.address", r.Telemetry.Address},
	}
}

// portFlags are the flags that set the ports of listeners.
var portFlags = map[string]string{
	"ports.http": "-http-port", "ports.gossip": "-gossip-port", "ports.rpc": "-rpc-port", "redis.address": "-redis-port", "proxy.http": "-proxy-port",
}

// PortAdvice says where the port of a listener's option comes from, so that an operator can choose another.
func (r *Runtime) PortAdvice(option string) string {
	at, set := r.Origins[option]
	switch {
	case set && at.Line > 0:
		return fmt.Sprintf("choose another port with %s in %s", option, at)
	case set:
		return fmt.Sprintf("choose another port with the %s", strings.Replace(at.Source, "environment", "variable", 1))
	case portFlags[option] != "":
		return fmt.Sprintf("choose another port with %s or %s", option, portFlags[option])
	}
	return "choose another port with " + option
}

// checkListeners reports every pair that cannot listen at the same time.
func checkListeners(l *loader, r Runtime) {
	all := r.listeners()
	for i, later := range all {
		for _, earlier := range all[:i] {
			if collide(earlier.at, later.at) {
				// The problem is reported at an option that is written somewhere.
				named, other := later, earlier
				if _, written := l.origins[named.option]; !written {
					named, other = earlier, later
				}
				l.fail(named.option, named.at, fmt.Sprintf("collides with %s, which listens on %s (%s)", other.option, other.at, l.origins.of(other.option)))
			}
		}
	}
}

func collide(a, b netip.AddrPort) bool {
	if !a.IsValid() || !b.IsValid() || a.Port() != b.Port() || a.Port() == 0 {
		return false
	}
	if a.Addr() == b.Addr() {
		return true
	}
	return covers(a.Addr(), b.Addr()) || covers(b.Addr(), a.Addr())
}

// covers reports whether listening on wild takes the port on addr, too: the v6
// wildcard listens on v4 as well.
func covers(wild, addr netip.Addr) bool {
	return wild.IsUnspecified() && (wild.Is6() || addr.Is4())
}
