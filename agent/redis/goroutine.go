package redis

import (
	"errors"
	"os"
	"time"
)

// firstRead is the size of the buffer in which a connection with a goroutine waits.
const firstRead = 512

// loginTime is how long a client may take until it has given a password.
const loginTime = 10 * time.Second

// serve serves a connection that cannot be in an event loop, because of TLS or of the system. The
// steps are the same, but reads and writes wait.
func (c *Conn) serve() {
	for !c.removed {
		more := c.work()
		c.s.o.Sessions.Flush()
		switch {
		case more, c.removed:
		case c.closed, len(c.calls) > 0:
			<-c.woken
		default:
			c.await()
		}
	}
}

// await waits for the client.
func (c *Conn) await() {
	if c.in == nil {
		c.in = make([]byte, firstRead)
	}
	if !c.makeSpace() {
		return
	}
	limit := time.Time{}
	if !c.isAuthenticated() {
		limit = c.loginBy
	}
	c.nc.SetDeadline(limit) // fails on a closed connection, as Read does
	select {
	case <-c.woken: // its deadline was replaced
		return
	default:
	}
	n, err := c.nc.Read(c.in[c.w:])
	c.w += n
	wasWoken := errors.Is(err, os.ErrDeadlineExceeded) && (limit.IsZero() || time.Now().Before(limit))
	c.eof = err != nil && !wasWoken
}
