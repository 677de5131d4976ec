package endpoint

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/rondel-project/rondel/agent/internal/throttle"
)

// ErrOwn means that an address leads to the agent. Its ports and sockets trust their local clients, so
// a proxy in front of them would give everybody those rights.
var ErrOwn = errors.New("belongs to the agent itself")

// Named is an address that the agent's own configuration gives to an instance, or to its checks.
type Named struct {
	Instance string
	ForCheck bool
	Addr     string
}

// use is the purpose of a connection.
type use struct {
	Named
	elsewhere bool // see Dialer.NamedElsewhere
}

// Own knows where an agent listens. Its methods may be called from any goroutine. Nil has no listeners.
type Own struct {
	// Virtual are addresses that the agent's machine can get at any time. They do not change.
	Virtual []netip.Addr
	// Members returns the addresses of the other members whose API, Redis or cluster port has a number.
	// It may be nil, and does not change.
	Members func(port uint16) []netip.Addr
	// Warn logs a rejected connection, at most once a minute. It may be nil, and does not change.
	Warn func(msg string, pairs ...any)

	warned throttle.Log

	mu      sync.RWMutex // guards the rest
	parts   map[string][]net.Addr
	ports   []netip.AddrPort // of all parts
	sockets []string         // the same, by the names that they were bound to
	named   []Named
}

// Set replaces the addresses of the listeners that one part of the agent has.
func (o *Own) Set(part string, addrs ...net.Addr) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.parts == nil {
		o.parts = map[string][]net.Addr{}
	}
	o.parts[part], o.ports, o.sockets = addrs, nil, nil
	for _, a := range slices.Concat(slices.Collect(maps.Values(o.parts))...) {
		switch a := a.(type) {
		case *net.TCPAddr:
			o.ports = append(o.ports, a.AddrPort())
		case *net.UnixAddr:
			o.sockets = append(o.sockets, a.Name)
		}
	}
}

// SetNamed replaces the addresses that may lead to a port of the agent. None may lead to a socket,
// whose clients need no token.
func (o *Own) SetNamed(all []Named) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.named = all
}

// listenersAt returns the addresses at which the agent or another member has a port, and none if the
// use is allowed.
func (o *Own) listenersAt(port uint16, use use) (at []netip.Addr) {
	if o == nil {
		return nil
	}
	if o.Members != nil && !use.elsewhere {
		at = o.Members(port)
	}
	for i, ip := range at {
		if at[i] = plain(ip); ip.IsLoopback() {
			continue
		}
		if here, err := o.isLocal(ip); here || err != nil { // a member on this machine listens on loopback too
			at = append(at, netip.IPv4Unspecified())
		}
	}
	o.mu.RLock()
	defer o.mu.RUnlock()
	for _, p := range o.ports {
		if p.Port() == port {
			at = append(at, plain(p.Addr()))
		}
	}
	if len(at) > 0 && slices.Contains(o.named, use.Named) {
		return nil
	}
	return at
}

// report logs an ErrOwn, and returns any error as it is. Checks show theirs as their output.
func (d Dialer) report(err error) error {
	if o := d.Own; errors.Is(err, ErrOwn) && !d.ForCheck && o != nil && o.Warn != nil && o.warned.Allow() {
		o.Warn("an instance gets no requests, because its address leads to an agent", "instance", d.Instance, "error", err)
	}
	return err
}

func plain(ip netip.Addr) netip.Addr { return ip.Unmap().WithZone("") }

// checkPort returns ErrOwn if a connection to an IP address would arrive at the agent or another member.
func (o *Own) checkPort(to netip.AddrPort, use use) error {
	orMember := ""
	if o != nil && o.Members != nil {
		orMember = " or to another member"
	}
	for _, at := range o.listenersAt(to.Port(), use) {
		ip := plain(to.Addr())
		own := ip == at || ip.IsUnspecified() && at.IsLoopback() // the kernel takes a wildcard for loopback
		if !own && (at.IsUnspecified() || !at.IsValid()) {
			var err error
			if own, err = o.isLocal(to.Addr().Unmap()); err != nil {
				return err
			}
		}
		if own {
			return fmt.Errorf("port %d %w%s", to.Port(), ErrOwn, orMember)
		}
	}
	return nil
}

// isLocal reports whether an address is this machine's. It asks the kernel for the route, which sends
// nothing: addresses come and go, and reading the list of all takes longer.
func (o *Own) isLocal(ip netip.Addr) (bool, error) {
	if p := plain(ip); p.IsLoopback() || p.IsUnspecified() || slices.Contains(o.Virtual, p) {
		return true, nil
	}
	// IPv6 chooses a local destination as the source. IPv4 may prefer another, but accepts no foreign
	// source for a route, even with ip_nonlocal_bind.
	var from *net.UDPAddr
	if ip.Is4() {
		from = net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 0))
	}
	c, err := net.DialUDP("udp", from, net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 9)))
	switch {
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE), errors.Is(err, syscall.EADDRINUSE), errors.Is(err, syscall.EAGAIN):
		return false, fmt.Errorf("find out whether %s is this machine: %w", ip, err) // no descriptor or port is free
	case err != nil:
		return false, nil
	}
	return plain(c.LocalAddr().(*net.UDPAddr).AddrPort().Addr()) == plain(ip), c.Close()
}

// boundByAgent matches the temporary name to which every agent binds its unix sockets before it
// moves them into place.
var boundByAgent = regexp.MustCompile(`(^|/)\.\d+/s$`)

// checkSocket returns ErrOwn if a connection has arrived at a socket of this agent, or of another one on
// its machine. The kernel reports the name that the peer was bound to, whichever links have led there.
func (o *Own) checkSocket(path, peer string) error {
	own := strings.HasSuffix(peer, "/s") && boundByAgent.MatchString(peer)
	if o != nil && !own {
		o.mu.RLock()
		own = slices.Contains(o.sockets, peer)
		o.mu.RUnlock()
	}
	if own {
		return fmt.Errorf("socket %s %w", path, ErrOwn)
	}
	return nil
}
