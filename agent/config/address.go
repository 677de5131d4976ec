package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/link"
)

// Host is what configuration depends on of the machine.
type Host struct {
	Name      string
	Home      string // the user's home directory; empty: unknown
	Addresses []HostAddress
	Networks  []netip.Prefix // those of the addresses
	Memory    int64          // bytes that this process may use; 0: unknown
	// Resolve returns the addresses of a host name or an SRV name, and Source the address from which this machine
	// would reach another. Both return nothing if they do not know, and may be nil.
	Resolve func(name string) []netip.Addr
	Source  func(to netip.Addr) netip.Addr
	// Advertised is the address that a running agent has chosen at its start. It stays while the machine has it.
	Advertised netip.Addr
}

// HostAddress is one address of one interface that is up.
type HostAddress struct {
	Interface string
	Addr      netip.Addr
}

// ThisHost asks the operating system.
func ThisHost() (Host, error) {
	name, err := os.Hostname()
	if err != nil {
		return Host{}, fmt.Errorf("read the host name: %w", err)
	}
	h := Host{Name: name, Resolve: resolve, Source: source}
	h.Home, _ = os.UserHomeDir() // a service may have none
	virtual := link.Held()       // they are the cluster's addresses, not the machine's
	interfaces, err := net.Interfaces()
	if err != nil {
		return Host{}, fmt.Errorf("list network interfaces: %w", err)
	}
	for _, i := range interfaces {
		if i.Flags&net.FlagUp == 0 {
			continue
		}
		addrs, err := i.Addrs()
		if err != nil {
			return Host{}, fmt.Errorf("list addresses of %s: %w", i.Name, err)
		}
		for _, a := range addrs {
			if ipnet, ok := a.(*net.IPNet); ok {
				if addr, ok := netip.AddrFromSlice(ipnet.IP); ok && !slices.Contains(virtual, addr.Unmap()) {
					h.Addresses = append(h.Addresses, HostAddress{Interface: i.Name, Addr: addr.Unmap()})
					ones, bits := ipnet.Mask.Size()
					h.Networks = append(h.Networks, netip.PrefixFrom(addr.Unmap(), addr.Unmap().BitLen()-(bits-ones)))
				}
			}
		}
	}
	return h, nil
}

// reachable returns the addresses by which other machines may reach this one: the
// private ones, else the global ones. Loopback and link-local addresses never are.
func reachable(addresses []HostAddress) []HostAddress {
	var private, global []HostAddress
	for _, a := range addresses {
		switch {
		case !a.Addr.IsGlobalUnicast():
		case a.Addr.IsPrivate():
			private = append(private, a)
		default:
			global = append(global, a)
		}
	}
	if len(private) > 0 {
		return private
	}
	return global
}

func listAddresses(addresses []HostAddress) string {
	var parts []string
	for _, a := range addresses {
		parts = append(parts, fmt.Sprintf("%s (%s)", a.Addr, a.Interface))
	}
	return strings.Join(parts, ", ")
}

// parseAddress reads an IP address, in brackets or not, localhost, or the name of an
// interface that has exactly one usable address.
func (h Host) parseAddress(text string) (addr netip.Addr, err error) {
	text = strings.TrimSpace(text)
	if strings.EqualFold(text, "localhost") {
		text = "127.0.0.1"
	}
	bare := text
	if inner, ok := strings.CutPrefix(text, "["); ok {
		bare, ok = strings.CutSuffix(inner, "]")
		if !ok {
			return addr, errors.New("must be an IP address without a port")
		}
	}
	if addr, err := netip.ParseAddr(bare); err == nil {
		if addr.Zone() != "" {
			return netip.Addr{}, errors.New("must not be a link-local address with a scope: it means nothing to other machines")
		}
		return addr.Unmap(), nil
	}
	var found []HostAddress
	for _, a := range h.Addresses {
		if a.Interface == text && !a.Addr.IsLinkLocalUnicast() {
			found = append(found, a)
		}
	}
	switch len(found) {
	case 0:
		return netip.Addr{}, errors.New("must be an IP address without a port, or the name of an interface of this machine")
	case 1:
		return found[0].Addr, nil
	}
	return netip.Addr{}, errors.New("names an interface with several addresses, take one of them: " + listAddresses(found))
}

func (h Host) has(addr netip.Addr) bool {
	if addr.IsLoopback() || addr.IsUnspecified() {
		return true
	}
	for _, a := range h.Addresses {
		if a.Addr.WithZone("") == addr {
			return true
		}
	}
	return false
}
