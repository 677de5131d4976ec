package server

import (
	"crypto/tls"
	"errors"
	"net"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/protocol/http2"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

const (
	protocolHTTP2 = "h2" // as ALPN names it
	// prefaceHead is the part of HTTP/2's preface that looks like a request's
	// head to HTTP/1.1: its method is PRI, its target "*".
	prefaceHead = "PRI * HTTP/2.0\r\n\r\n"
)

// hasNegotiated reports whether TLS has agreed on a protocol of this name.
func (c *conn) hasNegotiated(protocol string) bool {
	t, ok := c.In.Conn.(interface{ ConnectionState() tls.ConnectionState })
	return ok && t.ConnectionState().NegotiatedProtocol == protocol
}

// isPreface reports whether what could not be read as a request is the beginning
// of an HTTP/2 connection without TLS (RFC 9113, section 3.3), where that is wanted.
func (c *conn) isPreface(err error, cfg *route.Config) bool {
	return cfg.H2C && !c.Peer.HTTPS && c.Parent == nil && errors.Is(err, http1.ErrPreface)
}

// useStreams records that the requests of c are on streams from now on.
func (c *conn) useStreams(streams multiplexed, version byte) {
	c.mu.Lock()
	c.streams, c.shared.Version = streams, version
	c.mu.Unlock()
	if c.s.Stopping.Load() { // endIfIdle may have been called a moment before
		streams.Shutdown()
	}
}

// admitStream reports whether the client may have one more stream, and counts it.
func (c *conn) admitStream() bool { return c.Peer.AddStream(&c.s.config().Limits) }

// startHTTP2 makes c an HTTP/2 connection, of which begun was read already. Each stream
// becomes a conn with HTTP/1.1 requests.
func (c *conn) startHTTP2(begun string) {
	s, cfg := c.s, c.s.config()
	c.mux = s.loops.multiplex(c)
	nc := c.In.Conn
	if begun += string(c.In.Peek()); begun != "" {
		nc = http2.Unread(nc, begun)
	}
	opt := http2.ServerOptions{
		Head: int(cfg.Limits.RequestHead), Streams: c.Peer.Streams(&cfg.Limits),
		Admit: c.admitStream, Release: c.Peer.RemoveStream,
		Header: cfg.Timeouts.Header, Idle: cfg.Timeouts.Idle, Write: cfg.Timeouts.Body,
		Serve:    func(stream net.Conn) { s.start(c.newStream(stream, c.Peer)) },
		TooLarge: func(size int) { c.logTooLarge(cfg, size) },
	}
	if c.mux != nil {
		opt.Loop, opt.Serve = c.mux, c.mux.serve
	}
	c.In.TakeBuffer() // all of it was copied
	c.In.Resume()
	srv := http2.NewServer(nc, opt)
	if c.mux != nil {
		c.mux.run, c.mux.flush = srv.Run, srv.Flush
	}
	c.useStreams(srv, 2)
}

// serveHTTP2 serves requests until the connection ends, or returns false if an event loop does.
func (c *conn) serveHTTP2() (ended bool) {
	if c.mux != nil {
		c.mux.start()
		return false
	}
	err := http2.ErrIdle
	for errors.Is(err, http2.ErrIdle) {
		err = c.streams.(*http2.Server).Run()
	}
	c.logHTTP2End(err)
	return true
}

func (c *conn) logHTTP2End(err error) {
	if err != nil {
		c.s.Log.Debug("HTTP/2 connection ended", "addr", c.Peer.Addr, "error", err)
	}
}

// logTooLarge logs a request whose header section was refused.
func (c *conn) logTooLarge(cfg *route.Config, size int) {
	c.s.Log.Info("request refused", "addr", c.Peer.Addr, "status", 431, "limit", cfg.Limits.RequestHead, "received", size, "error", http1.ErrHeadSize)
}
