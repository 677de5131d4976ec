package config

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
)

// AddressChoice describes an advertised address that the agent has chosen itself. An address that comes late cannot
// be told from one that never comes, so the agent starts with what the machine has, and BetterAddress corrects that.
type AddressChoice struct {
	// Provisional means that a better address may appear.
	Provisional bool
	// Warning says why the address may be wrong. It counts until the agent has contact with another one.
	Warning string

	missing  netip.Addr // the member's former address, if the machine lacked it at the start
	onlyIPv4 bool       // bind is 0.0.0.0
}

// AddressAdvice says what to do about AddressChoice.Warning.
const AddressAdvice = "bring up the address that the other agents can reach, and the agent changes to it; or set advertise"

// of completes the choice of an address.
func (c AddressChoice) of(addr netip.Addr, found evidence, joins []string, former netip.Addr) AddressChoice {
	if addr == c.missing {
		c.missing = netip.Addr{}
	}
	c.Provisional, c.Warning = found != isListed && (len(joins) > 0 || c.missing.IsValid()), ""
	switch {
	case !c.Provisional, found == wasFormer, found == sameNetwork, addr == former:
	case c.missing.IsValid():
		c.Warning = fmt.Sprintf("this agent advertises %s, because the machine does not have its former address %s", addr, c.missing)
	default:
		c.Warning = fmt.Sprintf("this agent advertises %s, which is a guess: the machine has no address that retry_join lists, and none in the network of those", addr)
	}
	return c
}

// awaitedNetwork says which virtual IP cannot be set up while the machine's address seems to be missing; "" for none.
func (r *Runtime) awaitedNetwork(h Host) string {
	if r.Address.Warning == "" {
		return ""
	}
	for _, ip := range r.VirtualIP.Addresses {
		ready := slices.ContainsFunc(h.Networks, func(p netip.Prefix) bool { return p.Contains(ip.Addr()) })
		if device := r.VirtualIP.Interface; device != "" {
			_, err := net.InterfaceByName(device)
			ready = err == nil
		}
		if !ready {
			return fmt.Sprintf("this machine has no interface for virtual_ip %s; it has only %s", ip, listAddresses(h.usable(false)))
		}
	}
	return ""
}

// BetterAddress repeats the choice, and returns an address that the agent should advertise instead, or false.
func (r *Runtime) BetterAddress(h Host) (netip.Addr, AddressChoice, bool) {
	c, joins := r.Address, slices.Concat(r.Join.Retry, r.Join.Once)
	if !c.Provisional {
		return netip.Addr{}, c, false
	}
	// Being the only private address is not enough here, since docker0 may come late too.
	addr, found := h.addressToward(h.usable(c.onlyIPv4), joins, c.missing)
	if found == noEvidence || addr == r.Network.Advertise {
		return netip.Addr{}, c, false
	}
	return addr, c.of(addr, found, joins, netip.Addr{}), true
}
