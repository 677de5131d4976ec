package server

import (
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/tunnel"
)

// tunnel starts the tunnel that follows an upgrade: in the client's event loop, or in goroutines if a connection cannot
// be there. c must not be used any more.
func (c *conn) tunnel(t *tunnel.Tunnel, up *http1.Conn) {
	s, peer, stream := c.s, c.Peer, c.Parent != nil
	s.mu.Lock()
	delete(s.conns, c)
	s.mu.Unlock()
	t.Done = func() {
		if !stream {
			peer.Close()
		}
		s.wg.Done()
	}
	set := s.tunnels
	if _, shared := up.Conn.(loopStream); c.home != nil && (shared || !t.Instance.Target().Tunnel) {
		set = c.home.loop.tunnels
	}
	set.Add(t, c.In, up)
}
