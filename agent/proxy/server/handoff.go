package server

import (
	"net"

	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/internal/tlsconn"
	"github.com/rondel-project/rondel/agent/proxy/forward"
)

// handoff is what a goroutine does first when it gets a connection from an event loop. At
// most one of the first three is set.
type handoff struct {
	resume  forward.Continuation // of a request
	refused error                // the error of the request's head
	linger  bool                 // all requests were answered

	unusual bool // a loop cannot carry the request; similar ones tend to follow
}

// leave moves the client connection to a goroutine, with that to the instance if there is one.
func (c *loopClient) leave(h handoff) {
	r, s, u := c.conn, c.loop.s, c.up
	c.loop.Remove(c.At)
	c.remove()
	if r == nil {
		r = c.loop.conn(c)
	}
	c.conn, c.up = nil, nil
	if u != nil {
		if err := u.leave(); err != nil {
			s.Log.Warn("a connection to an instance could not leave its event loop", "error", err)
		}
	}
	r.In.Replace(c.netConn(), forward.ClientBuffer)
	r.idle, r.aborted, r.served, r.since = false, false, false, c.since
	s.mu.Lock()
	s.conns[r] = struct{}{}
	if s.loops.aborted.Load() {
		r.abort()
	}
	s.mu.Unlock()
	go s.carry(r, h)
}

// netConn returns the connection as one of package net. c cannot use it any more.
func (c *loopClient) netConn() net.Conn {
	via := c.via
	c.via = nil
	if s, ok := via.(polled); ok {
		s.Poll(nil)
		return s
	}
	nc, err := netloop.NetConn(c.FD)
	if err != nil {
		c.loop.s.Log.Warn("a connection could not leave its event loop", "error", err)
	}
	if t, ok := via.(*tlsconn.Conn); ok {
		t.Use(nc)
		return t
	}
	return nc
}

// returnToLoop moves the connection back to its loop. It returns false if that is not
// possible. Otherwise the caller must not use c any more.
func (c *conn) returnToLoop() bool {
	s, home := c.s, c.home
	if s.Stopping.Load() || !c.unregister() {
		return false
	}
	home.loop.mu.Lock()
	defer home.loop.mu.Unlock()
	if !home.attach(c.In.Conn) {
		c.In.Close()
		c.Peer.Close()
		s.wg.Done()
		return true
	}
	c.In.Conn = home
	home.conn = c
	home.served = home.served || c.served
	home.join()
	return true
}

// unregister takes the connection off the list of those with a goroutine, unless it was aborted or evicted.
func (c *conn) unregister() bool {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.aborted || c.evicted.Load() {
		return false
	}
	delete(c.s.conns, c)
	return true
}

// attach is the reverse of netConn. It returns false if the connection cannot be in a loop.
func (c *loopClient) attach(nc net.Conn) (ok bool) {
	c.Socket = netloop.Socket{At: -1}
	switch t := nc.(type) {
	case polled:
		c.via = t
		t.Poll(c.Ready)
		return true
	case *tlsconn.Conn:
		if c.FD, ok = netloop.Detach(t.NetConn()); ok {
			c.via = t
			t.Use(&c.Socket)
		}
		return ok
	}
	c.FD, ok = netloop.Detach(nc)
	return ok
}

// loopStream is a stream of HTTP/2 or of the relay: see the methods there.
type loopStream interface {
	net.Conn
	Poll(ready func(gone bool))
	Quiet() bool
}

// polled is a stream of HTTP/2.
type polled interface {
	loopStream
	CloseFor(err error) error
}
