package listener

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/internal/throttle"
	"github.com/rondel-project/rondel/agent/protocol/http3"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// closeAfter is for how long a removed listener still accepts the clients that have
// connected already.
const closeAfter = 50 * time.Millisecond

// acceptTogether is how many connections are accepted in a row. Each may start a goroutine, behind
// which the event loops would wait.
const acceptTogether = 16

// TLS is a listener whose clients use TLS.
type TLS struct {
	net.Listener
	Config *tls.Config
}

// Handler gets the connections that were accepted.
type Handler interface {
	// ServeSocket serves a connection that begins with a request, or returns false if it
	// accepts no descriptors.
	ServeSocket(fd int, p *Peer) bool
	// Serve serves any connection. With secure set its client uses TLS. Set.Open has to be
	// called before the first request.
	Serve(nc net.Conn, p *Peer, secure *tls.Config)
	// Evict closes an idle connection to make room, and reports whether it has found one.
	Evict() bool
	// EvictClient closes an idle connection of one client, and reports whether it has found one.
	EvictClient(client netip.Addr) bool
}

// Options are the dependencies of a Set.
type Options struct {
	Config  func() *route.Config // in force
	Handler Handler
	Loops   *netloop.Pool // of the Handler; nil: it accepts no descriptors
	Log     hclog.Logger
}

// Set is the listeners from which the proxy accepts connections.
type Set struct {
	opt     Options
	log     hclog.Logger
	limiter *limiter
	http3   atomic.Bool // a listener accepts HTTP/3

	mu    sync.Mutex // guards the rest
	list  []*listener
	start func(*listener) // nil while nothing runs
	ended bool
}

type listener struct {
	net.Listener
	sockets *netloop.Listener // the same, for connections without a net.Conn; nil: all have one
	closed  chan struct{}     // it was removed
	ended   chan struct{}     // Run has stopped accepting from it, and has closed it
}

// New returns a Set without any listener.
func New(opt Options) *Set {
	l, refusals := newLimiter(), new(throttle.Log)
	l.makeRoom = opt.Handler.EvictClient
	l.onRefusal = func(client netip.Addr, limit int) {
		if refusals.Allow() {
			opt.Log.Warn("a client is rejected: it has too many connections or requests at once; if many users share its address, raise proxy.limits.connections_per_client, or name a load balancer in proxy.trusted_proxies",
				"client", client, "limit", limit)
		}
	}
	return &Set{opt: opt, log: opt.Log, limiter: l}
}

// Listen sets the listeners. Those that are missing in the list are closed after they
// have accepted the clients that wait there; their connections stay. While Run runs it
// accepts from new ones at once. Listen returns when the old TCP ports are free.
func (s *Set) Listen(list ...net.Listener) {
	for _, l := range s.replace(list) {
		<-l.ended
	}
}

// replace returns the removed listeners that are still open.
func (s *Set) replace(list []net.Listener) (expiring []*listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		for _, ln := range list {
			ln.Close() // Run has ended
		}
		return nil
	}
	var kept []*listener
	for _, l := range s.list {
		if slices.Contains(list, l.Listener) {
			kept = append(kept, l)
			continue
		}
		close(l.closed)
		if s.start == nil || !l.expire() {
			l.close() // it cannot expire
		} else {
			expiring = append(expiring, l)
		}
	}
	for _, ln := range list {
		if slices.ContainsFunc(s.list, func(l *listener) bool { return l.Listener == ln }) {
			continue
		}
		l := &listener{Listener: ln, closed: make(chan struct{}), ended: make(chan struct{})}
		kept = append(kept, l)
		if s.start != nil {
			s.start(l)
		}
	}
	s.list = kept
	s.http3.Store(slices.ContainsFunc(kept, func(l *listener) bool { _, ok := l.Listener.(*http3.Listener); return ok }))
	return expiring
}

// AcceptsHTTP3 reports whether clients can use HTTP/3.
func (s *Set) AcceptsHTTP3() bool { return s.http3.Load() }

// Run accepts connections from all listeners, also later ones, until ctx ends or a
// listener fails. Then it closes them.
func (s *Set) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var accepting sync.WaitGroup
	s.mu.Lock()
	s.start = func(l *listener) {
		l.listenSockets(s.opt.Loops != nil)
		accepting.Go(func() {
			if err := s.accept(ctx, l); err != nil {
				cancel(err)
			}
			l.close()
			close(l.ended)
		})
	}
	for _, l := range s.list {
		s.start(l)
	}
	s.mu.Unlock()
	<-ctx.Done()
	s.mu.Lock()
	s.start, s.ended = nil, true
	for _, l := range s.list {
		l.close()
	}
	s.list = nil
	s.http3.Store(false)
	s.mu.Unlock()
	accepting.Wait()
	if err := context.Cause(ctx); !errors.Is(err, ctx.Err()) {
		return err
	}
	return nil
}

// listenSockets accepts descriptors beside the listener, if that is possible.
func (l *listener) listenSockets(wanted bool) {
	tcp, ok := l.Listener.(*net.TCPListener)
	if !ok || !wanted {
		return
	}
	if sockets, err := netloop.Listen(tcp); err == nil { // accept returns the error if the listener has failed
		l.sockets = sockets
	}
}

// close closes the listener, which may have failed already.
func (l *listener) close() {
	l.Close()
	if l.sockets != nil {
		l.sockets.Close()
	}
}

// expire lets accepting end soon, if the listener supports that.
func (l *listener) expire() bool {
	ln := l.Listener
	if t, ok := ln.(*TLS); ok {
		ln = t.Listener
	}
	at := time.Now().Add(closeAfter)
	d, ok := ln.(interface{ SetDeadline(time.Time) error })
	return ok && d.SetDeadline(at) == nil && (l.sockets == nil || l.sockets.SetDeadline(at) == nil)
}

// removed reports whether the listener was removed.
func (l *listener) removed() bool {
	select {
	case <-l.closed:
		return true
	default:
		return false
	}
}

func (s *Set) accept(ctx context.Context, l *listener) error {
	pause := time.Duration(0)
	var full throttle.Log
	onStuck := func() {
		if most, _ := s.limiter.limits(&s.opt.Config().Limits); full.Allow() {
			s.log.Warn("new connections wait: the limit proxy.limits.connections is reached", "addr", l.Addr(), "limit", most)
		}
	}
	pacer := s.opt.Loops.NewPacer()
	for n := 1; ; n++ {
		if n%acceptTogether == 0 {
			pacer.Wait()
			membudget.CollectIfFull()
		}
		s.limiter.wait(ctx, l.closed, s.opt.Config, s.opt.Handler.Evict, onStuck)
		err := s.acceptOne(l)
		if err == nil {
			pause = 0
			continue
		}
		var ne net.Error
		switch {
		case ctx.Err() != nil || l.removed():
			return nil
		case !errors.As(err, &ne) || errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept on %s: %w", l.Addr(), err)
		case pause == 0: // normally because there are no descriptors left; some will be freed
			s.log.Warn("cannot accept connections", "addr", l.Addr(), "error", err)
		}
		pause = min(max(2*pause, 5*time.Millisecond), time.Second)
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// acceptOne accepts one connection and gives it to the handler, as a descriptor if that is
// possible.
func (s *Set) acceptOne(l *listener) error {
	if l.sockets == nil || s.opt.Config().ProxyProtocol != route.ProxyProtocolOff {
		nc, err := l.Accept()
		if err == nil {
			s.admit(nc, l)
		}
		return err //nolint:wrapcheck // the caller adds the context
	}
	fd, remote, local, err := l.sockets.Accept()
	if err == nil {
		s.admitSocket(fd, NewPeer(remote, local))
	}
	return err //nolint:wrapcheck // the caller adds the context
}

func (s *Set) admit(nc net.Conn, l *listener) {
	p := newPeer(nc)
	if !s.enter(p) {
		nc.Close()
		return
	}
	var secure *tls.Config
	if t, ok := l.Listener.(*TLS); ok {
		secure = t.Config
	}
	s.opt.Handler.Serve(nc, p, secure)
}

func (s *Set) admitSocket(fd int, p *Peer) {
	if !s.enter(p) {
		netloop.Close(fd)
		return
	}
	// ProxyProtocol may have changed since acceptOne was called.
	if s.opt.Config().ProxyProtocol == route.ProxyProtocolOff && s.opt.Handler.ServeSocket(fd, p) {
		return
	}
	nc, err := netloop.NetConn(fd)
	if err != nil {
		s.log.Warn("a connection could not be served", "addr", p.Addr, "error", err)
		p.Close()
		return
	}
	s.opt.Handler.Serve(nc, p, nil)
}

// enter counts a connection. It returns false if the connection has to be closed.
func (s *Set) enter(p *Peer) bool {
	if s.limiter.enter(p, s.opt.Config()) {
		return true
	}
	s.log.Debug("connection closed: its client has reached proxy.limits.connections_per_client", "addr", p.Addr)
	p.Close()
	return false
}
