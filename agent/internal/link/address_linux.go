package link

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

const (
	lifetimeSeconds = int(Lifetime / time.Second)
	// lastMetric lets any other route to the address's network win.
	lastMetric = 1 << 30
)

// Address is one virtual IP at a network interface.
type Address struct {
	prefix netip.Prefix
	device string
	routed bool // the interface has another address in the same network
}

// Open checks that this process can hold an address. If device is empty, it takes the interface
// whose network contains the address.
func Open(prefix netip.Prefix, device string) (*Address, error) {
	if err := checkCapabilities(); err != nil {
		return nil, err
	}
	all, err := addresses()
	if err != nil {
		return nil, fmt.Errorf("list this machine's addresses: %w", err)
	}
	a, ip := &Address{prefix: prefix, device: device}, net.IP(prefix.Addr().AsSlice())
	for _, own := range all {
		if isHeld(own) || !own.Contains(ip) {
			continue
		}
		at, err := net.InterfaceByIndex(own.LinkIndex)
		switch {
		case err != nil:
			return nil, err
		case own.IP.Equal(ip):
			return nil, fmt.Errorf("the address is in use: %s has it already; choose a free one, or stop the program that added it", at.Name)
		case a.device == "" || a.device == at.Name:
			a.device, a.routed = at.Name, true
		}
	}
	if a.device == "" {
		return nil, errors.New("no interface of this machine is in that network; correct the address, or set virtual_ip_interface")
	}
	at, err := net.InterfaceByName(a.device)
	if err != nil {
		return nil, fmt.Errorf("find %s: %w", a.device, err)
	}
	if len(at.HardwareAddr) != 6 {
		return nil, fmt.Errorf("%s is not an Ethernet interface, so the address cannot be announced there", a.device)
	}
	return a, a.Remove() // a killed agent may have left it
}

func checkCapabilities() error {
	var sets [2]unix.CapUserData
	if err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]); err != nil {
		return fmt.Errorf("read the agent's capabilities: %w", err)
	}
	const needed = 1<<unix.CAP_NET_ADMIN | 1<<unix.CAP_NET_RAW
	if sets[0].Effective&needed != needed {
		return errors.New("the agent needs the capabilities CAP_NET_ADMIN and CAP_NET_RAW; grant them with AmbientCapabilities in its systemd unit, or with setcap")
	}
	return nil
}

// Held returns the virtual IPs that an agent holds on this machine, or none if it cannot tell.
func Held() (out []netip.Addr) {
	all, _ := addresses()
	for _, own := range all {
		if ip, ok := netip.AddrFromSlice(own.IP); ok && isHeld(own) {
			out = append(out, ip.Unmap())
		}
	}
	return out
}

// isHeld recognises a virtual IP by what Renew sets.
func isHeld(a netlink.Addr) bool {
	return a.Flags&unix.IFA_F_DEPRECATED != 0 && uint32(a.ValidLft) <= uint32(lifetimeSeconds)
}

func addresses() (all []netlink.Addr, err error) {
	for range 5 {
		if all, err = netlink.AddrList(nil, netlink.FAMILY_ALL); !errors.Is(err, netlink.ErrDumpInterrupted) {
			break
		}
	}
	return all, err
}

// Renew adds the address, or keeps it for another Lifetime. It returns the interface's MAC address.
func (a *Address) Renew() (hardware string, err error) {
	at, err := a.running()
	if err != nil {
		return "", err
	}
	return at.HardwareAddr.String(), a.add(at)
}

func (a *Address) add(at *net.Interface) error {
	if a.routed {
		if err := a.checkRouted(at); err != nil {
			return err
		}
	}
	held := a.on(at)
	if err := netlink.AddrReplace(nil, held); err != nil || a.routed || a.prefix.Addr().Is6() || a.prefix.IsSingleIP() {
		return err
	}
	// The kernel removes this route with the address that is its source.
	network := &net.IPNet{IP: a.prefix.Masked().Addr().AsSlice(), Mask: net.CIDRMask(a.prefix.Bits(), 32)}
	return netlink.RouteReplace(&netlink.Route{LinkIndex: at.Index, Dst: network, Src: held.IP, Scope: netlink.SCOPE_LINK, Priority: lastMetric})
}

// checkRouted fails while the interface lacks its own address in the network, as between two DHCP leases.
// The machine would answer for the virtual IP, but could send no response.
func (a *Address) checkRouted(at *net.Interface) error {
	all, err := addresses()
	if err == nil && !slices.ContainsFunc(all, func(own netlink.Addr) bool {
		return own.LinkIndex == at.Index && !isHeld(own) && own.Contains(a.prefix.Addr().AsSlice())
	}) {
		return fmt.Errorf("%s has no address of its own in that network", a.device)
	}
	return err
}

// Remove removes the address if the interface has it.
func (a *Address) Remove() error {
	at, err := net.InterfaceByName(a.device)
	if err != nil {
		return err
	}
	if err := netlink.AddrDel(nil, a.on(at)); !errors.Is(err, unix.EADDRNOTAVAIL) {
		return err
	}
	return nil
}

// running looks the interface up at each use, since bonds and VLANs can be created anew.
func (a *Address) running() (*net.Interface, error) {
	at, err := net.InterfaceByName(a.device)
	if err != nil {
		return nil, fmt.Errorf("find %s: %w", a.device, err)
	}
	if at.Flags&net.FlagRunning == 0 {
		return nil, fmt.Errorf("%s is down", a.device)
	}
	return at, nil
}

// on returns the address as the interface has it. IPv4 gets no network: of several addresses in one network,
// Linux removes the later ones with the first, and only the first has a route.
func (a *Address) on(at *net.Interface) *netlink.Addr {
	ip := a.prefix.Addr()
	out := &netlink.Addr{
		IPNet:     &net.IPNet{IP: ip.AsSlice(), Mask: net.CIDRMask(ip.BitLen(), ip.BitLen())},
		LinkIndex: at.Index,
		ValidLft:  lifetimeSeconds,
		// Outgoing connections must not use the address: they would break when it moves.
		PreferedLft: 0,
	}
	if a.routed {
		out.Flags |= unix.IFA_F_NOPREFIXROUTE
	}
	if ip.Is6() {
		out.Mask = net.CIDRMask(a.prefix.Bits(), ip.BitLen())
		out.Flags |= unix.IFA_F_NODAD // Probe has done that in less time
	}
	return out
}
