package descriptors

import (
	"errors"
	"net"
	"syscall"
)

// most is the highest number that is counted: above a million connections, memory is the
// limit.
const most = 1 << 20

// Limit returns how many descriptors this process may have; 0 if the system has no limit.
func Limit() int { return limit() }

// Clients returns how many connections the proxy accepts from clients; 0 if the system has
// no limit.
func Clients() int { return limit() * 3 / 8 }

// API is the same for clients of the API.
func API() int { return limit() / 8 }

// Redis is the same for Redis clients.
func Redis() int { return limit() / 16 }

// ErrScarce means that the remaining descriptors are reserved for other purposes.
var ErrScarce = errors.New("three quarters of the file descriptors are in use; raise the limit (ulimit -n, LimitNOFILE) or lower proxy.limits.connections")

// Reserve is the Control function of a net.Dialer that connects for a client of the proxy.
// It returns ErrScarce, and does not connect, if three quarters of the descriptors are in
// use.
func Reserve(_, _ string, c syscall.RawConn) error {
	if scarce(c, limit()) {
		return ErrScarce
	}
	return nil
}

// Keep does the same for connections that were made without Reserve, like streams to other
// agents. If three quarters of the descriptors are in use, it closes the connection and
// returns ErrScarce.
func Keep(nc net.Conn) (net.Conn, error) {
	inner := nc
	if secure, ok := nc.(interface{ NetConn() net.Conn }); ok {
		inner = secure.NetConn()
	}
	if tcp, ok := inner.(*net.TCPConn); ok {
		if c, err := tcp.SyscallConn(); err == nil && Reserve("", "", c) != nil { // otherwise it is closed, which its user will notice
			nc.Close()
			return nil, ErrScarce
		}
	}
	return nc, nil
}

// IsReserved reports whether Reserve would reject a new descriptor.
func IsReserved(fd int) bool { return isAbove(fd, limit()) }

func isAbove(fd, limit int) bool { return limit > 0 && fd >= limit*3/4 }

// scarce reports whether three quarters of the descriptors were in use when this one was
// created: the system always uses the lowest free number.
func scarce(c syscall.RawConn, limit int) bool {
	var number int
	err := c.Control(func(fd uintptr) { number = int(fd) })
	return err == nil && isAbove(number, limit)
}
