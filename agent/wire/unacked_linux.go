package wire

import (
	"net"

	"golang.org/x/sys/unix"
)

// limitUnacked sets unackedTimeout. Without it, only pings find a broken connection, and later.
func limitUnacked(conn net.Conn) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(unackedTimeout.Milliseconds()))
		})
	}
}

// isAcknowledged reports whether the other machine keeps acknowledging what is sent on a connection.
func isAcknowledged(conn net.Conn) (yes bool) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return false
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // a closed connection acknowledges nothing
			info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
			yes = err == nil && info.Retransmits == 0 && info.Probes == 0
		})
	}
	return yes
}
