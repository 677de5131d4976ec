package listener

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/tlsconn"
	"github.com/rondel-project/rondel/agent/protocol/proxyproto"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// protocolChallenge is the protocol of a TLS-ALPN-01 challenge (RFC 8737). The
// certificate authority needs only the handshake.
const protocolChallenge = "acme-tls/1"

var (
	errNotListed = errors.New("its address is not among those that may send a PROXY protocol header")
	errTooMany   = errors.New("its client has as many connections as proxy.limits.connections_per_client allows")
	errChallenge = errors.New("it was a challenge of a certificate authority, which needs only the handshake")
)

// Open reads the PROXY protocol header and does the TLS handshake, if the connection
// begins with them. It returns the connection for requests and its peer, or false if it
// has to be closed. It BLOCKS: the caller sets a deadline.
func (s *Set) Open(nc net.Conn, p *Peer, secure *tls.Config) (net.Conn, *Peer, bool) {
	p, err := s.readHeader(nc, p)
	if err != nil {
		s.logRefusal(p, err)
		return nc, p, false
	}
	if secure == nil {
		return nc, p, true
	}
	t := tlsconn.Server(nc, secure)
	if err := handshake(t.Conn); err != nil {
		s.log.Debug("TLS handshake failed", "addr", p.Addr, "error", err)
		return nc, p, false
	}
	p.HTTPS = true
	return t, p, true
}

// readHeader returns the client that the PROXY protocol header names.
func (s *Set) readHeader(nc net.Conn, p *Peer) (*Peer, error) {
	cfg := s.opt.Config()
	if cfg.ProxyProtocol == route.ProxyProtocolOff {
		return p, nil
	}
	if !p.Addr.IsValid() || !Within(p.Addr.Addr(), cfg.ProxyProtocolFrom) {
		if cfg.ProxyProtocol == route.ProxyProtocolRequired {
			return p, errNotListed
		}
		return p, nil
	}
	h, err := proxyproto.Read(nc)
	if err != nil || !h.Source.IsValid() {
		return p, err //nolint:wrapcheck // it says what is wrong with the header
	}
	client := NewPeer(h.Source, h.Destination)
	client.balancer, client.slot = p, p.slot
	if !s.limiter.count(client, cfg) {
		return client, errTooMany
	}
	return client, nil
}

// logRefusal logs why a connection was refused, unless the client has just closed it,
// as the health check of a balancer does.
func (s *Set) logRefusal(p *Peer, err error) {
	switch {
	case errors.Is(err, proxyproto.ErrMalformed):
		s.log.Warn("connection refused: it has no PROXY protocol header; let this balancer send one, or remove it from proxy_protocol_from",
			"addr", p.Addr, "error", err)
	case !errors.Is(err, io.EOF):
		s.log.Debug("connection refused", "addr", p.Addr, "error", err)
	}
}

// handshake does the TLS handshake. A client that uses plain HTTP gets a response that
// says so.
func handshake(t *tls.Conn) (err error) {
	defer contain.Panic(contain.Proxy, func() { err = contain.ErrPanic })
	err = t.Handshake()
	var plain tls.RecordHeaderError
	if errors.As(err, &plain) && plain.Conn != nil && text(plain.RecordHeader[:]) {
		const why = "this port speaks HTTPS\n"
		fmt.Fprintf(plain.Conn, "HTTP/1.0 %d %s\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s",
			http.StatusBadRequest, http.StatusText(http.StatusBadRequest), len(why), why)
	}
	if err == nil && t.ConnectionState().NegotiatedProtocol == protocolChallenge {
		err = errChallenge
	}
	return err
}

// text reports whether a request may begin with these bytes, as "GET /" does.
func text(b []byte) bool {
	for _, c := range b {
		if (c < 'A' || c > 'Z') && c != ' ' && c != '/' {
			return false
		}
	}
	return true
}
