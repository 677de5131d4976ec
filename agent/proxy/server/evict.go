package server

import (
	"math/rand/v2"
	"net/netip"
)

// maxClientLooks bounds the search for an idle connection of one client, in each event loop and
// among the goroutines. A client at its limit causes a search with every connection.
const maxClientLooks = 4096

// EvictClient implements listener.Handler.
func (s *Server) EvictClient(client netip.Addr) (done bool) {
	s.loops.each(func(l *loop) { done = done || l.evictClient(client) })
	if done {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	looks := 0
	for c := range s.conns {
		if looks++; looks > maxClientLooks {
			break
		}
		if c.hasServed(client) && c.evict() {
			return true
		}
	}
	return false
}

// hasServed reports whether the connection is the client's, and is past its first request or
// speaks HTTP/2 or HTTP/3. Until then its Peer may change.
func (c *conn) hasServed(client netip.Addr) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return (c.served || c.streams != nil) && c.Peer.CountsFor(client)
}

// evictClient closes the client's connection that has been idle for longest.
func (l *loop) evictClient(client netip.Addr) bool {
	var oldest *loopClient
	start := rand.N(len(l.clients) + 1)
	for i := range min(len(l.clients), maxClientLooks) {
		c := l.clients[(start+i)%len(l.clients)]
		if c.isIdle() && c.peer.CountsFor(client) && (oldest == nil || c.since.Before(oldest.since)) {
			oldest = c
		}
	}
	if oldest != nil {
		oldest.end()
	}
	return oldest != nil
}

// isIdle reports whether it is a connection that waits for a further request.
func (c *loopClient) isIdle() bool {
	return c.state == reading && c.conn == nil && c.served && c.parent == nil
}
