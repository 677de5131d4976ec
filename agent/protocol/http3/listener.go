package http3

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/rondel-project/rondel/agent/internal/contain"
)

// Protocol is the name of HTTP/3 in TLS handshakes and in Alt-Svc.
const Protocol = "h3"

// How many bytes a client may send on one stream, and on all streams, before they are read.
const (
	streamWindow = 256 << 10
	allWindow    = 1 << 20
)

const (
	// controlStreams is how many streams without requests a client may open. HTTP/3 needs
	// three, and clients open others to see whether servers ignore them.
	controlStreams = 8
	// unverified is the number of handshakes from which on new clients have to show that their
	// address is their own, which takes them another round trip.
	unverified = 64
	// maxPending is the number of handshakes from which on further ones are refused.
	maxPending = 1024
	// maxPendingPerClient is the same for those of one client, which cannot exclude the others.
	maxPendingPerClient = maxPending / 4
)

var errBusy = errors.New("too many handshakes at a time")

// Settings are limits for new connections.
type Settings struct {
	Streams   int           // simultaneous requests
	Handshake time.Duration // for the handshake
	Idle      time.Duration // without any packet
}

// Options are the options of a Listener.
type Options struct {
	TLS      *tls.Config     // its protocol has to be Protocol
	Settings func() Settings // called for each new connection
	ResetKey [32]byte        // the same after a restart, so that clients learn at once that their connections are gone
}

// Listener accepts HTTP/3 connections at one UDP port.
type Listener struct {
	udp       net.PacketConn
	transport *quic.Transport
	quic      *quic.Listener
	pending   atomic.Int64 // handshakes

	beginning sync.Mutex         // guards clients, also while mu is held: closing waits for begin
	clients   map[netip.Addr]int // pending handshakes of each

	mu     sync.Mutex // guards the rest
	conns  int        // accepted connections that have not ended
	closed bool
}

// Listen accepts connections at udp, which it closes at the end.
func Listen(udp net.PacketConn, opt Options) (*Listener, error) {
	l := &Listener{udp: udp, clients: map[netip.Addr]int{}}
	reset := quic.StatelessResetKey(opt.ResetKey)
	l.transport = &quic.Transport{
		Conn: udp, StatelessResetKey: &reset, ConnContext: l.begin,
		VerifySourceAddress: func(net.Addr) bool { return l.pending.Load() >= unverified },
	}
	config := &quic.Config{GetConfigForClient: func(*quic.ClientInfo) (*quic.Config, error) {
		set := opt.Settings()
		return &quic.Config{
			HandshakeIdleTimeout: set.Handshake, MaxIdleTimeout: set.Idle,
			InitialStreamReceiveWindow: streamWindow, MaxStreamReceiveWindow: streamWindow,
			InitialConnectionReceiveWindow: allWindow, MaxConnectionReceiveWindow: allWindow,
			MaxIncomingStreams: int64(set.Streams), MaxIncomingUniStreams: controlStreams, RequireStreamCreditRelease: true,
		}, nil
	}}
	var err error
	if l.quic, err = l.transport.Listen(contained(opt.TLS), config); err != nil {
		udp.Close()
		return nil, fmt.Errorf("listen for HTTP/3: %w", err)
	}
	return l, nil
}

// contained returns a copy of cfg in which a callback that panics fails only its handshake. With QUIC
// the callbacks run in a goroutine of crypto/tls.
func contained(cfg *tls.Config) *tls.Config {
	if cfg == nil {
		return nil
	}
	cfg = cfg.Clone()
	if get := cfg.GetCertificate; get != nil {
		cfg.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			return contain.Call(contain.HTTP3, func() (*tls.Certificate, error) { return get(hello) })
		}
	}
	if get := cfg.GetConfigForClient; get != nil {
		cfg.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			next, err := contain.Call(contain.HTTP3, func() (*tls.Config, error) { return get(hello) })
			return contained(next), err
		}
	}
	return cfg
}

// handshake is the key under which the context of a connection has the function that ends its
// handshake.
type handshake struct{}

// begin counts a handshake.
func (l *Listener) begin(ctx context.Context, info *quic.ClientInfo) (context.Context, error) {
	client := info.RemoteAddr.(*net.UDPAddr).AddrPort().Addr().Unmap()
	if network, err := client.Prefix(64); err == nil { // IPv6: a client can choose the rest itself
		client = network.Addr()
	}
	l.beginning.Lock()
	defer l.beginning.Unlock()
	if l.pending.Load() >= maxPending || l.clients[client] >= maxPendingPerClient {
		return nil, errBusy
	}
	l.pending.Add(1)
	l.clients[client]++
	end := sync.OnceFunc(func() {
		l.beginning.Lock()
		defer l.beginning.Unlock()
		l.pending.Add(-1)
		if l.clients[client]--; l.clients[client] == 0 {
			delete(l.clients, client)
		}
	})
	context.AfterFunc(ctx, end)
	return context.WithValue(ctx, handshake{}, end), nil
}

// Accept returns the next connection after its handshake. It is a [*Conn].
func (l *Listener) Accept() (net.Conn, error) {
	q, err := l.quic.Accept(context.Background())
	if err != nil {
		return nil, &net.OpError{Op: "accept", Net: "udp", Addr: l.Addr(), Err: errors.Join(net.ErrClosed, err)}
	}
	q.Context().Value(handshake{}).(func())()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns++
	return newConn(l, q), nil
}

// SetDeadline closes the listener at t.
func (l *Listener) SetDeadline(t time.Time) error {
	time.AfterFunc(time.Until(t), func() { l.Close() })
	return nil
}

// Close accepts no more connections. Those that were accepted continue.
func (l *Listener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return net.ErrClosed
	}
	l.closed = true
	err := l.quic.Close()
	if l.conns == 0 {
		l.closePort()
	}
	return err //nolint:wrapcheck // as for a socket
}

// Abort closes the listener with its connections, so that the port is free at once.
func (l *Listener) Abort() {
	_ = l.Close() // it may be closed already
	l.closePort()
}

// forget is called when a connection has ended.
func (l *Listener) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conns--; l.conns == 0 && l.closed {
		l.closePort()
	}
}

// closePort closes the UDP port, and connections that were not accepted.
func (l *Listener) closePort() {
	l.transport.Close()
	l.udp.Close()
}

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr { return l.udp.LocalAddr() }
