package server

import (
	"github.com/rondel-project/rondel/agent/proxy/tunnel"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// Fail is Recall for an instance whose member has failed. It also ends tunnels, whose clients connect again,
// and connections that are being created.
func (s *Server) Fail(t *upstream.Target) {
	t.Fail()
	s.Recall(t)
	s.loops.eachTunnels(func(l *tunnel.Set) { l.Fail(t) })
}

// Recall closes an instance's idle connections, and those whose request can be retried.
func (s *Server) Recall(t *upstream.Target) {
	t.CloseIdle()
	s.CloseIdle(t)
	s.disconnect(t, func(c *loopClient) bool { return c.state == awaiting }, func(c *conn) bool { return c.Recall.Try() })
}

// Abort ends the requests that Fail has left. A machine that froze or lost power closes no connection itself.
func (s *Server) Abort(t *upstream.Target) {
	t.Abort()
	s.disconnect(t, func(*loopClient) bool { return true }, func(*conn) bool { return true })
}

// disconnect ends some exchanges with an instance. Those that await a response in an event loop get a
// goroutine first, so both functions have to choose them.
func (s *Server) disconnect(t *upstream.Target, inLoop func(*loopClient) bool, inGoroutine func(*conn) bool) {
	s.loops.each(func(l *loop) {
		for i := len(l.clients) - 1; i >= 0; i-- { // the last one takes the place of one that goes
			if c := l.clients[i]; c.up != nil && c.conn.x.Instance().Target() == t && inLoop(c) {
				c.failInstance()
			}
		}
	})
	s.eachConn(func(c *conn) {
		if c.up != nil && c.at == t && inGoroutine(c) {
			c.up.Abort()
		}
	})
}
