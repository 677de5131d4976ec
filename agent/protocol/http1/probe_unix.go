//go:build unix

package http1

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// probe asks the kernel whether an idle connection has something to read: its end, or
// unexpected bytes. Then it cannot carry another request.
type probe struct {
	raw   syscall.RawConn
	ask   func(fd uintptr)
	first [1]byte
	dirty bool
}

func (p *probe) init(nc net.Conn) {
	sc, ok := nc.(syscall.Conn)
	if !ok {
		return
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return
	}
	p.raw = raw
	p.ask = func(fd uintptr) {
		_, _, err := unix.Recvfrom(int(fd), p.first[:], unix.MSG_PEEK|unix.MSG_DONTWAIT) // cheaper than poll
		p.dirty = err != unix.EAGAIN && err != unix.EINTR
	}
}

// readable reports whether a read would return at once.
func (p *probe) readable() bool {
	if p.raw == nil {
		return false
	}
	p.dirty = false
	if err := p.raw.Control(p.ask); err != nil {
		return true
	}
	return p.dirty
}
