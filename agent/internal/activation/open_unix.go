//go:build unix

package activation

import (
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
)

func open(fd int, addr netip.AddrPort) net.Listener {
	l, _ := inherit(fd, is(addr), net.FileListener, net.Listener.Addr)
	return l
}

func openPacket(fd int, addr netip.AddrPort) net.PacketConn {
	c, _ := inherit(fd, is(addr), net.FilePacketConn, net.PacketConn.LocalAddr)
	return c
}

func openUnix(fd int, path string) net.Listener {
	l, _ := inherit(fd, func(at net.Addr) bool {
		passed, err := os.Stat(at.String())
		wanted, other := os.Stat(path)
		return at.Network() == "unix" && err == nil && other == nil && os.SameFile(passed, wanted)
	}, net.FileListener, net.Listener.Addr)
	return l
}

// listensAt returns the address of a listener, or "" for another descriptor.
func listensAt(fd int) (addr string) {
	inherit(fd, func(at net.Addr) bool { addr = at.String(); return false }, net.FileListener, net.Listener.Addr)
	return addr
}

// is returns a test for an address. All wildcards are equal.
func is(addr netip.AddrPort) func(net.Addr) bool {
	return func(a net.Addr) bool {
		at, ok := a.(interface{ AddrPort() netip.AddrPort }) // not a unix socket
		if !ok || at.AddrPort().Port() != addr.Port() {
			return false
		}
		ip := at.AddrPort().Addr().Unmap()
		return ip == addr.Addr().Unmap() || ip.IsUnspecified() && addr.Addr().IsUnspecified()
	}
}

// inherit returns the socket of a descriptor, or false if it is of another kind or at another
// address.
func inherit[T io.Closer](fd int, wanted func(net.Addr) bool, from func(*os.File) (T, error), where func(T) net.Addr) (none T, ok bool) {
	syscall.CloseOnExec(fd)
	own, err := syscall.Dup(fd) // a later call must find the socket again
	if err != nil {
		return none, false
	}
	f := os.NewFile(uintptr(own), "socket")
	defer f.Close()
	s, err := from(f)
	if err != nil {
		return none, false
	}
	if wanted(where(s)) {
		taken.Store(fd, true)
		return s, true
	}
	s.Close()
	return none, false
}
