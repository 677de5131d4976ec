package nginx

import (
	"net/netip"
	"slices"
)

// addressRules are allow and deny without their order, in which the first that matches decides.
type addressRules struct {
	allow, deny  []netip.Prefix // deny lacks what an earlier line allows
	open, closed bool           // by "allow all" or "deny all"
}

func parseNetwork(text string) (netip.Prefix, bool) {
	if addr, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(addr, addr.BitLen()), addr.Zone() == ""
	}
	n, err := netip.ParsePrefix(text)
	return n.Masked(), err == nil
}

// maxAddressWork limits the pairs of a denied network and an earlier allowed one.
const maxAddressWork = 1_000_000

// readAddresses also returns the first line that cannot be read.
func readAddresses(lines []*directive) (rules addressRules, bad *directive) {
	work := 0
	for _, d := range lines {
		n, ok := parseNetwork(d.Arg(0))
		switch {
		case d.Arg(0) == "all":
			rules.open, rules.closed = d.Name == "allow", d.Name == "deny"
			return rules, nil
		case d.Arg(0) == "unix:":
		case !ok, n.Addr().Is4In6(), work > maxAddressWork: // for nginx, no client over IPv4 is in a network such as ::ffff:10.0.0.0/104
			return rules, d
		case d.Name == "allow":
			rules.allow = append(rules.allow, n)
		default:
			parts := subtract(n, rules.allow)
			rules.deny, work = append(rules.deny, parts...), work+len(parts)*len(rules.allow)
		}
	}
	return rules, nil
}

// lists returns the options allow and deny of a route.
func (r addressRules) lists() (allow, deny []string) {
	if !r.closed {
		return nil, texts(r.deny)
	}
	return texts(r.allow), texts(slices.DeleteFunc(slices.Clone(r.deny), func(n netip.Prefix) bool { return !slices.ContainsFunc(r.allow, n.Overlaps) }))
}

// allowed returns the networks for which an allow decides.
func (r addressRules) allowed() (list []netip.Prefix) {
	allow := r.allow
	if r.open {
		allow = []netip.Prefix{allIPv4, allIPv6}
	}
	for _, n := range allow {
		list = append(list, subtract(n, r.deny)...)
	}
	return list
}

// subtract returns the parts of a network that are in none of the others.
func subtract(n netip.Prefix, others []netip.Prefix) []netip.Prefix {
	var inside []netip.Prefix
	for _, o := range others {
		if o.Overlaps(n) && o.Bits() <= n.Bits() {
			return nil
		} else if o.Overlaps(n) {
			inside = append(inside, o)
		}
	}
	if inside == nil {
		return []netip.Prefix{n}
	}
	bytes := n.Addr().AsSlice()
	bytes[n.Bits()/8] |= 0x80 >> (n.Bits() % 8)
	upper, _ := netip.AddrFromSlice(bytes)
	return append(subtract(netip.PrefixFrom(n.Addr(), n.Bits()+1), inside), subtract(netip.PrefixFrom(upper, n.Bits()+1), inside)...)
}

func texts(networks []netip.Prefix) (list []string) {
	for _, n := range networks {
		if n.IsSingleIP() {
			list = append(list, n.Addr().String())
		} else {
			list = append(list, n.String())
		}
	}
	return list
}
