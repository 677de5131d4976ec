package config

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/proxy/route"
)

// checkTrusted warns if the networks that may name a client's address let clients bypass the rules for addresses.
func checkTrusted(l *loader, routes []route.Route, name string, trusted []netip.Prefix) {
	if families := coveredFamilies(trusted); families != "" {
		l.warn(name, nil, "covers every address of "+families+", so any client can claim another address, and bypass allow, deny, skip_from, "+
			"rate_limit and the limits per client: list only the addresses of the load balancer or CDN")
		return
	}
	// A rule for a part of a trusted network cannot distinguish it from the rest.
	check := func(rule string, networks []netip.Prefix) {
		for _, n := range networks {
			if i := slices.IndexFunc(trusted, func(t netip.Prefix) bool { return t != n && includes(t, n) }); i >= 0 {
				l.warn(rule, n, fmt.Sprintf("lies within %s of %s, where any client can claim another address: list only the load balancer or CDN there", trusted[i], name))
			}
		}
	}
	for _, r := range routes {
		check("route."+r.Name+".allow", r.Allow)
		check("route."+r.Name+".deny", r.Deny)
	}
}

// checkSkippedLogins warns of a skip_from that may let everybody in.
func checkSkippedLogins(l *loader, routes []route.Route, proxy *route.Options) {
	trusted, header := proxy.TrustedProxies, cmp.Or(proxy.ClientIPHeader, "X-Forwarded-For")
	check := func(name string, networks []netip.Prefix) {
		if families := coveredFamilies(networks); families != "" {
			l.warn(name, nil, "covers every address of "+families+", so nobody there needs a login")
			return
		}
		for _, n := range networks {
			if i := slices.IndexFunc(trusted, n.Overlaps); i >= 0 {
				l.warn(name, n, fmt.Sprintf("overlaps %s of proxy.trusted_proxies: what a proxy there forwards without %s needs no login", trusted[i], header))
			}
		}
	}
	for _, r := range routes {
		check("route."+r.Name+".basic_auth.skip_from", r.BasicAuth.SkipFrom)
		check("route."+r.Name+".forward_auth.skip_from", r.ForwardAuth.SkipFrom)
	}
}

// coveredFamilies names the versions of IP in which the networks cover the whole internet, or returns "".
func coveredFamilies(networks []netip.Prefix) string {
	var names []string
	if coverAll(networks, netip.MustParsePrefix("0.0.0.0/0")) {
		names = append(names, "IPv4")
	}
	if coverAll(networks, netip.MustParsePrefix("2000::/3")) { // all public addresses are assigned from it
		names = append(names, "IPv6")
	}
	return strings.Join(names, " and ")
}

// coverAll reports whether the networks together contain every address of another one.
func coverAll(networks []netip.Prefix, whole netip.Prefix) bool {
	switch {
	case !slices.ContainsFunc(networks, whole.Overlaps):
		return false
	case slices.ContainsFunc(networks, func(n netip.Prefix) bool { return includes(n, whole) }):
		return true
	}
	bits, raw := whole.Bits(), whole.Addr().AsSlice()
	raw[bits/8] |= 0x80 >> (bits % 8)
	upperHalf, _ := netip.AddrFromSlice(raw)
	return coverAll(networks, netip.PrefixFrom(whole.Addr(), bits+1)) && coverAll(networks, netip.PrefixFrom(upperHalf, bits+1))
}

// includes reports whether a network contains every address of another one.
func includes(outer, inner netip.Prefix) bool {
	return outer.Bits() <= inner.Bits() && outer.Contains(inner.Addr())
}
