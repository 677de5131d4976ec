package server

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/internal/tlsconn"
	"github.com/rondel-project/rondel/agent/protocol/http2"
)

// loopMux is an HTTP/2 connection, which stays in an event loop until it ends. Its streams are loopClients
// there, or loopInstances. As a net.Conn, for TLS or HTTP/2 above it, it does not wait.
type loopMux struct {
	netloop.Socket
	loop  *loop
	c     *conn        // nil: it leads to an instance
	run   func() error // see http2.Server.Run
	flush func()       // see http2.Server.Flush
	done  func(error)  // called at the end, with its reason
	ended bool

	mu       sync.Mutex // guards all below, and the descriptor: streams with a goroutine write, too
	closed   bool
	deadline time.Time   // for reads
	timer    *time.Timer // calls Wake at the deadline
}

// multiplex moves the connection of c to a loop, if that is possible. start has to follow.
func (ls *loops) multiplex(c *conn) *loopMux {
	l := ls.next(c.In.Conn)
	if l == nil {
		return nil
	}
	c.mu.Lock() // abort may close it at the same time
	defer c.mu.Unlock()
	nc, m := l.mux(c.In.Conn)
	if m == nil {
		return nil
	}
	c.In.Conn, m.c = nc, c
	m.done = func(err error) {
		c.logHTTP2End(err)
		c.s.remove(c)
	}
	return m
}

// mux moves a connection to the loop. It returns the connection to use from now on, which is the loopMux or TLS
// over it, or nil if that is not possible.
func (l *loop) mux(nc net.Conn) (net.Conn, *loopMux) {
	below := nc
	secure, _ := nc.(*tlsconn.Conn)
	if secure != nil {
		below = secure.NetConn()
	}
	fd, ok := netloop.Detach(below)
	if !ok {
		return nil, nil
	}
	m := &loopMux{Socket: netloop.Socket{FD: fd, At: -1}, loop: l}
	if secure != nil {
		secure.Use(m)
		return secure, m
	}
	return m, m
}

// Netloop implements http2.EventLoop.
func (l *loop) Netloop() *netloop.Loop { return l.Loop }

// Adopt implements http2.EventLoop.
func (l *loop) Adopt(nc net.Conn, run func() error, flush func()) (net.Conn, http2.LoopConn) {
	if relayed, m := l.adoptRelayed(nc, run, flush); relayed != nil {
		return relayed, m
	}
	nc, m := l.mux(nc)
	if m != nil {
		m.run, m.flush = run, flush
	}
	return nc, m
}

// Carry implements http2.LoopConn.
func (m *loopMux) Carry() {
	ended := make(chan struct{})
	m.done = func(error) { close(ended) } // the requests get the error
	m.start()
	<-ended
}

// start lets the loop call Ready.
func (m *loopMux) start() {
	m.mu.Lock()
	var err error
	if m.At, err = m.loop.Add(m.FD, m); err == nil {
		m.loop.Writable(m.At) // TLS may have read something already
	}
	m.mu.Unlock()
	if err != nil { // the loop has ended
		m.Close()
		m.end(m.run())
	}
}

// Ready implements netloop.Handler.
func (m *loopMux) Ready(hup bool) {
	if m.ended {
		return
	}
	m.Notice(hup)
	err := m.run()
	if errors.Is(err, netloop.ErrAgain) || errors.Is(err, http2.ErrIdle) {
		return
	}
	m.end(err)
}

// end closes the connection with its descriptor.
func (m *loopMux) end(err error) {
	m.ended = true
	m.mu.Lock()
	m.closed = true
	m.loop.Remove(m.At)
	netloop.Close(m.FD)
	if m.timer != nil {
		m.timer.Stop()
	}
	m.mu.Unlock()
	m.done(err)
}

// Later implements http2.Loop.
func (m *loopMux) Later() { m.loop.Later(m.flush) }

// HasTime implements http2.Loop.
func (m *loopMux) HasTime() bool { return m.loop.HasTime() }

// Wake implements http2.Loop.
func (m *loopMux) Wake() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.closed && m.At >= 0 {
		m.loop.Wake(m.At)
	}
}

// WithSocket calls f with the descriptor, unless that is closed.
func (m *loopMux) WithSocket(f func(fd int)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.closed {
		f(m.FD)
	}
}

// serve carries a stream in the loop.
func (m *loopMux) serve(stream net.Conn) {
	c := &loopClient{loop: m.loop, peer: m.c.Peer, parent: &m.c.shared}
	c.attach(stream)
	m.loop.serve(c)
}

// Read implements net.Conn.
func (m *loopMux) Read(p []byte) (int, error) {
	if n, err := m.Socket.Read(p); !errors.Is(err, netloop.ErrAgain) {
		return n, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.deadline.IsZero() && !time.Now().Before(m.deadline) {
		return 0, os.ErrDeadlineExceeded
	}
	return 0, netloop.ErrAgain
}

// Write implements net.Conn.
func (m *loopMux) Write(p []byte) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return 0, net.ErrClosed
	}
	n, err := m.Socket.Write(p)
	if errors.Is(err, netloop.ErrAgain) && m.At >= 0 {
		m.loop.Writable(m.At)
	}
	return n, err
}

// Close implements net.Conn. The loop then finds the end of the connection, and calls end.
func (m *loopMux) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.closed {
		netloop.Shutdown(m.FD)
	}
	return nil
}

// SetReadDeadline implements net.Conn.
func (m *loopMux) SetReadDeadline(t time.Time) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.deadline = t
	switch left := time.Until(t); {
	case t.IsZero() || m.closed:
	case m.timer == nil:
		m.timer = time.AfterFunc(left, m.Wake)
	default:
		m.timer.Reset(left)
	}
	return nil
}

// SetDeadline implements net.Conn.
func (m *loopMux) SetDeadline(t time.Time) error { return m.SetReadDeadline(t) }
