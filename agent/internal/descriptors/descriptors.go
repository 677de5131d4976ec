package descriptors

import (
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
)

// most is the highest number that is counted: above a million connections, memory is the
// limit.
const most = 1 << 20

// Limit returns how many descriptors this process may have; 0 if the system has no limit.
func Limit() int { return limit() }

// Clients returns how many connections the proxy accepts from clients; 0 if the system has
// no limit. Each needs a second descriptor for its instance.
func Clients() int {
	borrowed := max(0, int(redisClients.Load())-firstLimit()/16)
	return max(0, firstLimit()*3/4-borrowed) / 2
}

// firstLimit saves a system call for each connection.
var firstLimit = sync.OnceValue(limit)

// API is the same for clients of the API.
func API() int { return limit() / 8 }

// Redis is the same for Redis clients, while nothing else needs the descriptors: see AdmitsRedis.
func Redis() int { return limit() / 2 }

var redisClients atomic.Int64

// CountRedis adds to the number of Redis clients.
func CountRedis(n int) { redisClients.Add(int64(n)) }

// AdmitsRedis reports whether a new Redis client may keep its descriptor. These clients own a sixteenth of all.
// They borrow further ones from the proxy while half are free.
func AdmitsRedis(nc net.Conn) bool {
	return limit() == 0 || int(redisClients.Load()) < limit()/16 || lowestFree(numberOf(nc)) < Redis()
}

// numberOf returns a connection's descriptor, or 0 if it has none.
func numberOf(nc net.Conn) (number int) {
	if secure, ok := nc.(interface{ NetConn() net.Conn }); ok {
		nc = secure.NetConn()
	}
	if socket, ok := nc.(syscall.Conn); ok {
		if c, err := socket.SyscallConn(); err == nil { // otherwise it is closed, which its user will notice
			_ = c.Control(func(fd uintptr) { number = int(fd) })
		}
	}
	return number
}

// AreUsedUp reports whether this process cannot open another file or connection.
func AreUsedUp() bool {
	f, err := os.Open(os.DevNull)
	if err == nil {
		_ = f.Close() // nothing was written
	}
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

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
	if IsReserved(numberOf(nc)) {
		nc.Close()
		return nil, ErrScarce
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
