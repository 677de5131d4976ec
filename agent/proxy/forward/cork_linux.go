package forward

import (
	"net"
	"syscall"
)

// cork makes the kernel send only full packets, until the result is called. A failure costs no
// more than a few small packets, or means that the connection is closed.
func cork(tcp *net.TCPConn) (uncork func()) {
	set := func(value int) {
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_CORK, value) })
		}
	}
	set(1)
	return func() { set(0) }
}
