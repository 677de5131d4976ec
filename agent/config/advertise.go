package config

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/internal/option"
)

const (
	resolveTimeout = 2 * time.Second
	maxResolved    = 3 // names, so that a DNS server that is down delays a start only briefly
)

// evidence is what speaks for an address of this machine.
type evidence int

const (
	noEvidence  evidence = iota
	wasFormer            // the cluster knows this member at it
	byGateway            // a route to the agents to join begins at it
	sameNetwork          // the same, and they are in its network
	isListed             // it is among the addresses to join
)

// addressToward returns the one of some own addresses that is among the join addresses, or else the one that
// the route to the first of them begins at, or else the former one. The route counts more than the former
// address, so that an address that was wrong once does not stay.
func (h Host) addressToward(own []HostAddress, joins []string, former netip.Addr) (netip.Addr, evidence) {
	isOwn := func(addr netip.Addr) bool { return hasAddress(own, addr) }
	targets := h.addressesOf(joins)
	if i := slices.IndexFunc(targets, isOwn); i >= 0 {
		return targets[i], isListed
	}
	for i := 0; i < len(targets) && h.Source != nil; i++ {
		from := h.Source(targets[i])
		switch {
		case !isOwn(from):
		case slices.ContainsFunc(h.Networks, func(p netip.Prefix) bool { return p.Contains(from) && p.Contains(targets[i]) }):
			return from, sameNetwork
		default:
			return from, byGateway
		}
	}
	if isOwn(former) {
		return former, wasFormer
	}
	return netip.Addr{}, noEvidence
}

func hasAddress(all []HostAddress, addr netip.Addr) bool {
	return slices.ContainsFunc(all, func(a HostAddress) bool { return a.Addr == addr })
}

// usable returns the addresses that an agent could advertise.
func (h Host) usable(onlyIPv4 bool) []HostAddress {
	return slices.DeleteFunc(slices.Clone(h.Addresses), func(a HostAddress) bool {
		return !a.Addr.IsGlobalUnicast() || onlyIPv4 && !a.Addr.Is4()
	})
}

// addressesOf returns the addresses in a list to join, in its order. A name yields those of one IP version, IPv4 if it can.
func (h Host) addressesOf(joins []string) (all []netip.Addr) {
	names := 0
	for text := range strings.SplitSeq(strings.Join(joins, ","), ",") {
		host := strings.TrimSpace(text)
		if withoutPort, _, ok := splitHostPort(host); ok {
			host = withoutPort
		}
		if addr, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
			all = append(all, addr.Unmap())
			continue
		}
		if names++; host == "" || h.Resolve == nil || names > maxResolved {
			continue
		}
		found := h.Resolve(host)
		if slices.ContainsFunc(found, netip.Addr.Is4) {
			found = slices.DeleteFunc(found, netip.Addr.Is6)
		}
		all = append(all, found...)
	}
	return all
}

// resolve is Host.Resolve on this machine. Joining reports the names that cannot be resolved.
func resolve(name string) []netip.Addr {
	ctx, cancel := context.WithTimeout(context.Background(), resolveTimeout)
	defer cancel()
	if option.IsSRV(name) {
		_, records, _ := net.DefaultResolver.LookupSRV(ctx, "", "", name)
		if len(records) == 0 {
			return nil
		}
		name = records[0].Target
	}
	found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	for i := range found {
		found[i] = found[i].Unmap()
	}
	return found
}

// source is Host.Source on this machine. Connecting a UDP socket asks the routing table, and sends nothing.
func source(to netip.Addr) netip.Addr {
	const anyPort = 9
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, anyPort)))
	if err != nil {
		return netip.Addr{}
	}
	from := conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
	_ = conn.Close() // nothing was sent
	return from
}
