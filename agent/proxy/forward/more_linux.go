package forward

import (
	"net"
	"syscall"
)

// writeMore writes what it can of p without waiting, and lets the kernel put it into one packet
// with the next write. An error shows again in that write.
func writeMore(tcp *net.TCPConn, p []byte) (n int) {
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			n, _ = syscall.SendmsgN(int(fd), p, nil, nil, syscall.MSG_MORE|syscall.MSG_NOSIGNAL)
		})
	}
	return n
}
