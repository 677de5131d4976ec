package wire

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// LimitUnacked ends a TCP connection when the other machine has not acknowledged its data for some time. It also
// ends one to a process that reads nothing for so long while its buffers are full.
func LimitUnacked(conn net.Conn, limit time.Duration) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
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
