package tunnel

import (
	"errors"
	"net"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/internal/tlsconn"
	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// maxTurn is how many pieces a connection forwards before others get their turn.
const maxTurn = 4

// stream is one of HTTP/2 or of the relay in an event loop, see Poll there.
type stream interface {
	net.Conn
	conn
	Poll(ready func(gone bool))
}

// socket is a TCP connection in an event loop.
type socket struct {
	netloop.Socket
	loop *netloop.Loop
}

// join moves a connection to the event loop, as that of e.
func (e *end) join(c *http1.Conn) (err error) {
	nc := c.Conn
	if polled, ok := nc.(stream); ok {
		e.conn = polled
		polled.Poll(e.Ready)
		return nil
	}
	e.socket.loop, e.conn = e.t.set.loop, &e.socket
	if secure, ok := nc.(*tlsconn.Conn); ok {
		nc, e.conn = secure.NetConn(), secure
		secure.Use(&e.socket)
	}
	fd, ok := netloop.Detach(nc)
	if !ok { // it was closed, or there are no more descriptors
		nc.Close()
		fd = -1
	}
	e.socket.FD = fd
	e.socket.At, err = e.socket.loop.Add(fd, e)
	return err //nolint:wrapcheck // any error has the same effect
}

// Write implements net.Conn.
func (s *socket) Write(p []byte) (int, error) {
	n, err := s.Socket.Write(p)
	if errors.Is(err, netloop.ErrAgain) {
		s.loop.Writable(s.At)
	}
	return n, err
}

// Close implements net.Conn.
func (s *socket) Close() error {
	s.loop.CloseSocket(s.At, s.FD)
	return nil
}

// Ready implements netloop.Handler.
func (e *end) Ready(hup bool) {
	e.t.set.mu.Lock()
	defer e.t.set.mu.Unlock()
	defer contain.Panic(contain.Proxy, e.t.abandon)
	if e.t.over {
		return
	}
	e.socket.Notice(hup)
	if e.unsent != nil {
		e.write(e.unsent)
		e.other.advance()
	}
	e.advance()
}

// advance forwards what has arrived from e, until it is another connection's turn.
func (e *end) advance() {
	for turn := 0; e.mayForward(); turn++ {
		if turn == maxTurn && e.socket.loop != nil { // little can be left of a stream
			e.socket.loop.Wake(e.socket.At)
			return
		}
		if _, err := e.forward(e.t.set.space); err != nil {
			return
		}
	}
}

// kept returns how many bytes e has not received.
func (e *end) kept() int {
	if secure, ok := e.conn.(*tlsconn.Conn); ok {
		return secure.Unsent()
	}
	return len(e.unsent)
}
