package dispatch

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// handOver has net/http serve a connection, of which some bytes were read already.
func (d *Dispatcher) handOver(nc net.Conn, received []byte) {
	c := &httpConn{Conn: nc, d: d, received: received}
	if !d.add(c) {
		nc.Close()
		return
	}
	d.count(&c.memory, len(received))
	select {
	case d.queue.conns <- c:
	case <-d.queue.closed:
		c.Close()
	}
}

// queue is the listener from which net/http accepts connections.
type queue struct {
	conns  chan *httpConn
	once   sync.Once
	closed chan struct{}
}

// Accept implements net.Listener.
func (q *queue) Accept() (net.Conn, error) {
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (q *queue) Close() error {
	q.once.Do(func() { close(q.closed) })
	return nil
}

// Addr implements net.Listener.
func (q *queue) Addr() net.Addr { return &net.TCPAddr{} }

// httpConn is a connection that net/http serves.
type httpConn struct {
	net.Conn
	d        *Dispatcher
	received []byte       // to be read first
	memory   atomic.Int64 // what counts of received for the limit of memory
	body     atomic.Int64 // what counts of the handler's buffer

	idle       atomic.Bool // no request is under way
	responding atomic.Bool // what is written is a handler's response
}

// Read implements net.Conn.
func (c *httpConn) Read(b []byte) (int, error) {
	if len(c.received) > 0 {
		n := copy(b, c.received)
		if c.received = c.received[n:]; len(c.received) == 0 {
			c.received = nil
			c.d.count(&c.memory, 0)
		}
		return n, nil
	}
	return c.Conn.Read(b)
}

// Write implements net.Conn.
func (c *httpConn) Write(b []byte) (int, error) {
	if !c.responding.Load() {
		if refusal := toJSON(b); refusal != nil {
			if _, err := c.Conn.Write(refusal); err != nil {
				return 0, err
			}
			return len(b), nil
		}
	}
	return c.Conn.Write(b)
}

// CloseWrite is what net/http calls before it closes a connection whose client
// may still be sending.
func (c *httpConn) CloseWrite() error {
	if c, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return c.CloseWrite()
	}
	return nil
}

// Close implements net.Conn.
func (c *httpConn) Close() error {
	c.d.remove(c)
	return c.Conn.Close()
}

func (c *httpConn) reserve() bool { return c.idle.CompareAndSwap(true, false) }

func (c *httpConn) close() { c.Close() }

func (c *httpConn) isLimited() bool { return !fromSocket(c.Conn) }

func (c *httpConn) buffer() *atomic.Int64 { return &c.memory }

type connKey struct{}

func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// Close closes the connection of the request that has this context. That ends the context, and reads
// and writes that wait.
func Close(ctx context.Context) {
	if c, ok := ctx.Value(connKey{}).(*httpConn); ok {
		c.close()
	}
}

// CloseIfSilent has the connection of a request closed once the client's machine has not answered for about so long.
func CloseIfSilent(ctx context.Context, limit time.Duration) {
	c, ok := ctx.Value(connKey{}).(*httpConn)
	if !ok {
		return
	}
	nc := c.Conn
	for outer, ok := nc.(wrapper); ok; outer, ok = nc.(wrapper) {
		nc = outer.NetConn()
	}
	if tcp, ok := nc.(*net.TCPConn); ok {
		// It fails only if the connection is closed.
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: int(limit / time.Second)})
	}
}

// wrapper is a connection that runs over another one, as TLS does.
type wrapper interface{ NetConn() net.Conn }

// markResponses marks what is written from a handler's call on as its response. The handler's
// buffer counts until it returns.
func markResponses(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c, ok := r.Context().Value(connKey{}).(*httpConn); ok {
			c.responding.Store(true)
			defer c.d.count(&c.body, 0)
		}
		h.ServeHTTP(w, r)
	})
}

// onState is called before a connection's next request is read.
func onState(nc net.Conn, state http.ConnState) {
	if c, ok := nc.(*httpConn); ok {
		c.idle.Store(state == http.StateIdle || state == http.StateNew && len(c.received) == 0)
		if state == http.StateIdle {
			c.responding.Store(false)
		}
	}
}
