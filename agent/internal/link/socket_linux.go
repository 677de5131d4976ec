package link

import (
	"encoding/binary"
	"errors"
	"math"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// HoldBack makes a TCP listener ignore new clients of some addresses, and accept all others. Their kernels keep
// trying, and so reach the next holder of a virtual IP. A closed port would reject them.
func HoldBack(listener syscall.Conn, addresses []netip.Addr) error {
	return control(listener, func(fd int) error {
		if len(addresses) > 0 {
			filter := dropSYN(addresses)
			return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})
		}
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0); !errors.Is(err, unix.ENOENT) {
			return err
		}
		return nil
	})
}

// dropSYN returns a socket filter that drops the first packet of connections to some addresses.
func dropSYN(addresses []netip.Addr) []unix.SockFilter {
	const (
		loadByte, loadWord = unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		ifEqual, ifSet     = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K

		tcpFlags, syn = 13, 0x02      // offsets count from the TCP header
		ipHeader      = 1<<32 - 1<<20 // SKF_NET_OFF
	)
	drop, pass := unix.SockFilter{Code: unix.BPF_RET}, unix.SockFilter{Code: unix.BPF_RET, K: math.MaxUint32}
	filter := []unix.SockFilter{{Code: loadByte, K: tcpFlags}, {Code: ifSet, K: syn, Jt: 1}, pass}
	for _, ip := range addresses {
		version, destination := uint32(6), uint32(ipHeader+24)
		if ip.Is4() {
			version, destination = 4, ipHeader+16
		}
		// Each comparison that fails jumps to the next address.
		rest := ip.AsSlice()
		filter = append(filter, unix.SockFilter{Code: loadByte, K: ipHeader}, unix.SockFilter{Code: unix.BPF_ALU | unix.BPF_RSH | unix.BPF_K, K: 4},
			unix.SockFilter{Code: ifEqual, K: version, Jf: uint8(len(rest)/2 + 1)})
		for ; len(rest) > 0; rest, destination = rest[4:], destination+4 {
			filter = append(filter, unix.SockFilter{Code: loadWord, K: destination},
				unix.SockFilter{Code: ifEqual, K: binary.BigEndian.Uint32(rest), Jf: uint8(len(rest)/2 - 1)})
		}
		filter = append(filter, drop)
	}
	return append(filter, pass)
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
