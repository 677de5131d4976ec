package activation

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
)

// firstFD is the first of the descriptors that the service manager passes.
const firstFD = 3

// Listen listens on an address of the network "tcp" or "tcp4". If the service manager has opened it,
// Listen returns that listener.
func Listen(network string, addr netip.AddrPort) (net.Listener, error) {
	for fd := range descriptors {
		if l := open(fd, addr); l != nil {
			return checkFamily(network, l, l.Addr())
		}
	}
	var plain net.ListenConfig
	plain.SetMultipathTCP(false) // Go's default, whose sockets take no filter
	return plain.Listen(context.Background(), network, addr.String())
}

// ListenPacket is Listen for "udp" or "udp4".
func ListenPacket(network string, addr netip.AddrPort) (net.PacketConn, error) {
	for fd := range descriptors {
		if c := openPacket(fd, addr); c != nil {
			return checkFamily(network, c, c.LocalAddr())
		}
	}
	return net.ListenPacket(network, addr.String())
}

// ErrIPv6 says that the service manager's socket accepts IPv6, although the network is only for IPv4.
var ErrIPv6 = errors.New("the service manager has opened it for IPv6")

// checkFamily returns a socket that the service manager has opened, or closes it if it accepts more clients than the network has.
func checkFamily[T io.Closer](network string, socket T, at net.Addr) (none T, err error) {
	if strings.HasSuffix(network, "4") && netip.MustParseAddrPort(at.String()).Addr().Is6() {
		return none, errors.Join(ErrIPv6, socket.Close())
	}
	return socket, nil
}

// IsPassed reports whether the service manager has opened a TCP address.
func IsPassed(addr netip.AddrPort) bool {
	for fd := range descriptors {
		if l := open(fd, addr); l != nil {
			_ = l.Close() // a duplicate
			return true
		}
	}
	return false
}

// Unix returns the unix socket that the service manager has opened at a path, or nil.
func Unix(path string) net.Listener {
	for fd := range descriptors {
		if l := openUnix(fd, path); l != nil {
			return l
		}
	}
	return nil
}

// taken has the descriptors that were asked for. Like them, it belongs to the process.
var taken sync.Map

// Unused returns the addresses of the passed listeners that nothing has asked for.
func Unused() (addrs []string) {
	for fd := range descriptors {
		if _, ok := taken.Load(fd); !ok {
			if addr := listensAt(fd); addr != "" {
				addrs = append(addrs, addr)
			}
		}
	}
	return addrs
}

// descriptors yields those that the service manager has passed.
func descriptors(yield func(fd int) bool) {
	if pid, err := strconv.Atoi(os.Getenv("LISTEN_PID")); err != nil || pid != os.Getpid() {
		return
	}
	count, _ := strconv.Atoi(os.Getenv("LISTEN_FDS")) // 0 if it is not a number
	for fd := firstFD; fd < firstFD+count && yield(fd); fd++ {
	}
}
