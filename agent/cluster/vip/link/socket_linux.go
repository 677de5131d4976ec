package link

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// dropSYN is a socket filter. It sees a packet from its TCP header on, whose byte 13 has the flags.
var dropSYN = []unix.SockFilter{
	{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: 13},
	{Code: unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K, K: 0x02, Jf: 1},
	{Code: unix.BPF_RET | unix.BPF_K, K: 0},
	{Code: unix.BPF_RET | unix.BPF_K, K: 1<<32 - 1},
}

// HoldBack makes a TCP listener ignore new clients, or accept them again. Their kernels keep trying, and so
// reach the next holder of a virtual IP. A closed port would reject them.
func HoldBack(listener syscall.Conn, on bool) error {
	return control(listener, func(fd int) error {
		if on {
			return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(dropSYN)), Filter: &dropSYN[0]})
		}
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0); !errors.Is(err, unix.ENOENT) {
			return err
		}
		return nil
	})
}

// KeepSending lets the connections of a TCP listener send from an address that has moved to another machine.
// Otherwise their clients would get neither a response nor a reset, and wait until they time out.
func KeepSending(listener syscall.Conn) error {
	return control(listener, func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_IP, unix.IP_TRANSPARENT, 1) })
}

func control(c syscall.Conn, set func(fd int) error) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	return errors.Join(raw.Control(func(fd uintptr) { failed = set(int(fd)) }), failed)
}
