package netloop

import (
	"encoding/binary"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Connect returns a connection to the path of a unix socket, or to an IPv4 address and port of this
// machine. It returns false if that fails, or would have to wait.
func Connect(addr string) (fd int, ok bool) {
	if len(addr) > 0 && addr[0] == '/' {
		to := unix.RawSockaddrUnix{Family: unix.AF_UNIX}
		if copy((*[len(to.Path)]byte)(unsafe.Pointer(&to.Path))[:], addr) == len(to.Path) {
			return -1, false
		}
		return connect(unix.AF_UNIX, unsafe.Pointer(&to), unix.SizeofSockaddrUnix)
	}
	at, err := netip.ParseAddrPort(addr)
	if err != nil || !at.Addr().Is4() {
		return -1, false
	}
	to := unix.RawSockaddrInet4{Family: unix.AF_INET, Addr: at.Addr().As4()}
	binary.BigEndian.PutUint16((*[2]byte)(unsafe.Pointer(&to.Port))[:], at.Port())
	return connect(unix.AF_INET, unsafe.Pointer(&to), unix.SizeofSockaddrInet4)
}

func connect(family uintptr, to unsafe.Pointer, size uintptr) (int, bool) {
	fd, _, errno := unix.RawSyscall(unix.SYS_SOCKET, family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if errno != 0 {
		return -1, false
	}
	if _, _, errno = unix.RawSyscall(unix.SYS_CONNECT, fd, uintptr(to), size); errno == unix.EINPROGRESS {
		_, _, errno = unix.RawSyscall(unix.SYS_CONNECT, fd, uintptr(to), size) // on loopback the handshake is over already
	}
	if errno != 0 {
		Close(int(fd))
		return -1, false
	}
	return int(fd), true
}

// PeerPath returns the path that the peer of a unix socket was bound to.
func PeerPath(fd int) (path string, ok bool) {
	peer, _ := unix.Getpeername(fd) // nil after an error
	if at, ok := peer.(*unix.SockaddrUnix); ok {
		return at.Name, true
	}
	return "", false
}
