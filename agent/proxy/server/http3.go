package server

import (
	"net"

	"github.com/rondel-project/rondel/agent/protocol/http3"
	"github.com/rondel-project/rondel/agent/proxy/listener"
)

// maxMoves is how often the address of a client may change. Then it needs another connection.
const maxMoves = 16

// serveHTTP3 serves an HTTP/3 connection. Each request becomes a conn, as with HTTP/2.
func (c *conn) serveHTTP3(q *http3.Conn) {
	s, cfg := c.s, c.s.config()
	c.In.TakeBuffer()
	c.useStreams(q, 3)
	peers := []*listener.Peer{c.Peer} // one for each address that the client has had
	err := q.Serve(http3.ServerOptions{
		Head: int(cfg.Limits.RequestHead), Header: cfg.Timeouts.Header, Idle: cfg.Timeouts.Idle,
		Admit: c.admitStream, Release: c.Peer.RemoveStream,
		Serve: func(stream net.Conn) {
			peer := peers[len(peers)-1]
			if now := peer.Moved(stream.RemoteAddr()); now != nil {
				s.Log.Debug("the address of a client has changed", "addr", now.Addr, "before", peer.Addr)
				peer = now
				if peers = append(peers, now); len(peers) > maxMoves {
					q.Shutdown()
				}
			}
			s.start(c.newStream(stream, peer))
		},
		TooLarge: func(size int) { c.logTooLarge(cfg, size) },
	})
	if err != nil {
		s.Log.Debug("HTTP/3 connection ended", "addr", c.Peer.Addr, "error", err)
	}
	for _, p := range peers[1:] {
		p.Client.Close()
	}
}
