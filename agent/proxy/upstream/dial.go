package upstream

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/rondel-project/rondel/agent/internal/descriptors"
	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/internal/tlsconn"
	"github.com/rondel-project/rondel/agent/protocol/http2"
	"github.com/rondel-project/rondel/agent/protocol/proxyproto"
)

var (
	errProtocol  = errors.New("the instance speaks TLS, but not HTTP/2")
	errHandshake = errors.New("TLS handshake")
)

// UsesTLS reports whether the instance does.
func (k *Key) UsesTLS() bool { return k.Protocol == HTTPS || k.Protocol == H2 }

// Dialer returns what connects to the instance, unless it needs a tunnel.
func (t *Target) Dialer() endpoint.Dialer {
	name, _, _ := net.SplitHostPort(t.Addr) // a socket has none
	return endpoint.Dialer{Own: t.opt.Own, Instance: t.ID, NamedElsewhere: t.settings.Load().NamedElsewhere, Name: name, IP: t.IP}
}

// dial creates a connection to the instance: TCP, then the PROXY protocol header if it
// gets one, then TLS. It BLOCKS for up to Settings.Connect.
func (t *Target) dial(home http2.EventLoop, c *Client, protocol string) (net.Conn, error) {
	s := t.settings.Load()
	end := time.Now().Add(s.Connect)
	nc, err := t.connect(home, end)
	if err != nil {
		return nil, err
	}
	nc.SetDeadline(end) // fails only if the connection is closed, and then the next write fails, too
	if t.SendProxy != "" {
		err = t.sendHeader(nc, c)
	}
	if err == nil && t.UsesTLS() {
		if nc, err = t.handshake(nc, s, protocol); err != nil {
			err = fmt.Errorf("%w: %w", errHandshake, err)
		}
	}
	if err != nil {
		nc.Close()
		return nil, err
	}
	nc.SetDeadline(time.Time{})
	return nc, nil
}

func (t *Target) connect(home http2.EventLoop, end time.Time) (net.Conn, error) {
	ctx, cancel := context.WithDeadline(t.alive, end)
	defer cancel()
	if !t.Tunnel {
		return t.Dialer().Dial(ctx, t.Addr) //nolint:wrapcheck // the error names the address
	}
	var loop *netloop.Loop
	if home != nil {
		loop = home.Netloop()
	}
	nc, err := t.opt.Tunnel(ctx, t.Member, t.ID, loop)
	if err != nil {
		return nil, err
	}
	return descriptors.Keep(nc)
}

// sendHeader sends the PROXY protocol header.
func (t *Target) sendHeader(nc net.Conn, c *Client) error {
	version := proxyproto.V1
	if t.SendProxy == "v2" {
		version = proxyproto.V2
	}
	h := proxyproto.Header{Source: c.Addr, Destination: c.Local}
	if _, err := nc.Write(version.Append(nil, h)); err != nil {
		return fmt.Errorf("send the PROXY protocol header: %w", err)
	}
	return nil
}

// handshake does the TLS handshake on nc. It returns a connection also with an error.
func (t *Target) handshake(nc net.Conn, s *Settings, protocol string) (net.Conn, error) {
	config := s.TLS.Config(t.Service, t.Addr)
	config.NextProtos = []string{protocol}
	c := tlsconn.Client(nc, config)
	if err := c.HandshakeContext(t.alive); err != nil {
		return nc, err //nolint:wrapcheck // the error is clear without context
	}
	if protocol == "h2" && c.ConnectionState().NegotiatedProtocol != protocol {
		return nc, errProtocol
	}
	return c, nil
}
