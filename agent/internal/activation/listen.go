package activation

import (
	"context"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
)

// firstFD is the first of the descriptors that the service manager passes.
const firstFD = 3

// Listen listens on a TCP address. If the service manager has opened it, Listen returns that
// listener.
func Listen(addr netip.AddrPort) (net.Listener, error) {
	for fd := range descriptors {
		if l := open(fd, addr); l != nil {
			return l, nil
		}
	}
	var plain net.ListenConfig
	plain.SetMultipathTCP(false) // Go's default, whose sockets take no filter
	return plain.Listen(context.Background(), "tcp", addr.String())
}

// ListenPacket is Listen for UDP.
func ListenPacket(addr netip.AddrPort) (net.PacketConn, error) {
	for fd := range descriptors {
		if c := openPacket(fd, addr); c != nil {
			return c, nil
		}
	}
	return net.ListenPacket("udp", addr.String())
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
