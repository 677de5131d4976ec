package server

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/proxy/tunnel"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// After the listeners have closed, connections have up to firstRequestWait for their first request:
// clients do not repeat one that fails on a new connection.
const (
	firstRequestWait = 250 * time.Millisecond
	firstRequestPoll = 25 * time.Millisecond
)

// retire has each response close its connection, so that busy clients do not run into the close of an
// idle one. It waits for the requests that are on their way.
func (s *Server) retire() {
	s.Retiring.Store(true)
	for waited := time.Duration(0); waited < firstRequestWait && s.Listeners.Connections().Open > 0 && !s.Stopping.Load(); waited += firstRequestPoll {
		time.Sleep(firstRequestPoll)
		if !s.has(
			func(c *loopClient) bool { return !c.served && c.parent == nil },
			func(c *conn) bool { return c.idle && !c.served && c.streams == nil },
		) {
			return
		}
	}
}

// has reports whether a client in an event loop, or one with a goroutine, satisfies its condition.
func (s *Server) has(inLoop func(*loopClient) bool, other func(*conn) bool) (yes bool) {
	s.loops.each(func(l *loop) { yes = yes || slices.ContainsFunc(l.clients, inLoop) })
	s.eachConn(func(c *conn) { yes = yes || other(c) })
	return yes
}

// eachConn calls f, with the connection's lock held, for those that have a goroutine.
func (s *Server) eachConn(f func(*conn)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		c.mu.Lock()
		f(c)
		c.mu.Unlock()
	}
}

// HasRequestBefore reports whether an instance has a request that began before t. Tunnels and event
// streams do not count.
func (s *Server) HasRequestBefore(t time.Time) bool {
	old := func(c *conn) bool { return c.at != nil && c.began.Before(t) && !c.Events.IsOpen() }
	return s.has(func(c *loopClient) bool { return c.state > gathering && old(c.conn) }, old)
}

// IsWithinFrame reports whether a WebSocket could not get a close frame at once.
func (s *Server) IsWithinFrame() (yes bool) {
	s.loops.eachTunnels(func(l *tunnel.Set) { yes = yes || l.IsWithinFrame() })
	return yes
}

// EndStreams ends the tunnels and event streams of some instances, see tunnel.Set.GoAway.
func (s *Server) EndStreams(of func(*upstream.Target) bool, grace time.Duration) {
	s.loops.eachTunnels(func(l *tunnel.Set) { l.GoAway(of, grace) })
	s.loops.each(func(l *loop) {
		for i := len(l.clients) - 1; i >= 0; i-- { // the last one takes the place of one that goes
			if c := l.clients[i]; c.state > awaiting && of(c.conn.x.Instance().Target()) && c.conn.Events.End() {
				c.endEvents()
			}
		}
	})
	s.eachConn(func(c *conn) {
		if c.at != nil && of(c.at) && c.Events.End() {
			c.In.LimitWrite(grace)
			c.up.Abort()
		}
	})
}

func (c *loopClient) endEvents() {
	defer contain.Panic(contain.Proxy, c.abandon)
	c.conn.x.OnInstanceError(net.ErrClosed)
	c.finished()
}

// handshakeWait is how long Vacate waits for the first request of a connection. Browsers open some in advance.
const handshakeWait = time.Second

// SetRetiring says whether each response closes its connection. During a stop it always does.
func (s *Server) SetRetiring(on bool) { s.Retiring.Store(on || s.Stopping.Load()) }

// Vacate closes the idle connections to an address, and reports whether no request to it is left.
func (s *Server) Vacate(ip netip.Addr, since time.Duration) bool {
	if since < firstRequestWait && s.Listeners.Connections().Open > 0 { // as in retire
		return false
	}
	s.loops.each(func(l *loop) {
		for _, c := range slices.Backward(l.clients) { // the last one takes the place of one that goes
			if c.isIdle() && c.peer.MayHaveDialled(ip) {
				c.end()
			}
		}
	})
	s.mu.Lock()
	for c := range s.conns {
		c.vacate(ip)
	}
	s.mu.Unlock()
	early := since < handshakeWait
	return !s.has(
		func(c *loopClient) bool {
			return c.peer.MayHaveDialled(ip) && (c.conn != nil && !c.conn.Events.IsOpen() || early && !c.served && c.parent == nil)
		},
		func(c *conn) bool {
			return c.Peer.MayHaveDialled(ip) && c.streams == nil && (!c.idle && !c.Events.IsOpen() || early && !c.served)
		},
	)
}

// vacate ends a connection to an address: at once if it waits for a further request, or after the last of its streams.
func (c *conn) vacate(ip netip.Addr) {
	c.mu.Lock()
	moves, streams := c.Peer.MayHaveDialled(ip), c.streams
	if moves && streams != nil {
		streams.Shutdown()
	}
	c.mu.Unlock()
	if moves && streams == nil {
		c.evict()
	}
}
