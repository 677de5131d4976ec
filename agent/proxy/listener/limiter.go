package listener

import (
	"cmp"
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/internal/descriptors"
	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// connectionMemory is how much of the machine's memory there has to be for each connection. An idle one with TLS takes a fifth of it.
const connectionMemory = 32 << 10

// stuckTime is how long the listeners may find no room before the proxy counts as full.
const stuckTime = time.Second

// limiter counts the connections of clients and enforces the limits.
type limiter struct {
	open     atomic.Int64
	accepted atomic.Uint64
	refused  atomic.Uint64 // because their client had too many
	freed    chan struct{} // a connection has ended while the listener waited

	waits      atomic.Uint64             // how often the listeners had to wait, since no connection was idle
	stuckSince atomic.Pointer[time.Time] // nil: there was room for the last connection
	paused     atomic.Bool               // see Set.Pause

	// makeRoom is called for a client at its limit, and reports whether one of its connections is closing.
	makeRoom func(client netip.Addr) bool
	// onRefusal is called for each connection or stream that is beyond the limit.
	onRefusal func(client netip.Addr, limit int)

	waiting atomic.Int32
	mu      sync.Mutex // guards clients
	clients map[netip.Addr]usage
}

// usage counts what one client has. Each connection and each further HTTP/2 stream may
// need a connection to an instance. The first stream counts with its connection.
type usage struct{ connections, streams int }

func newLimiter() *limiter {
	return &limiter{
		makeRoom: func(netip.Addr) bool { return false }, onRefusal: func(netip.Addr, int) {},
		freed: make(chan struct{}, 1), clients: map[netip.Addr]usage{},
	}
}

// limits returns the limits for all connections and for those of one client.
// By default one client may have a quarter of all, so that a few clients cannot exclude
// the others. On most systems that is more than the 64,000 connections that one address
// can have, as a balancer that is missing in trusted_proxies would.
func (l *limiter) limits(set *route.Limits) (all, perClient int) {
	all = cmp.Or(set.Connections, membudget.Connections(descriptors.Clients(), connectionMemory))
	return all, cmp.Or(set.ConnectionsPerClient, (all+3)/4)
}

// share returns the limit for the connections and further HTTP/2 streams of one client
// together: a quarter of all, or the limit for connections if that is higher.
func (l *limiter) share(set *route.Limits) int {
	all, perClient := l.limits(set)
	return max(perClient, (all+3)/4)
}

// full reports whether the limit for all connections is reached.
func (l *limiter) full(set *route.Limits) bool {
	all, _ := l.limits(set)
	return l.open.Load() >= int64(all)
}

// slot is the place of one connection in the counts, until its peer is closed.
type slot struct {
	limiter *limiter
	addr    netip.Addr // of the client that it counts for; not valid: for none
	freed   bool
}

// wait waits while the limit for all connections is reached, and closes idle ones. It calls onStuck if
// it finds none. It BLOCKS the listener.
func (l *limiter) wait(ctx context.Context, stop <-chan struct{}, cfg func() *route.Config, evict func() bool, onStuck func()) {
	if !l.full(&cfg().Limits) && !l.paused.Load() {
		l.stuckSince.Store(nil)
		return
	}
	l.waiting.Add(1)
	defer l.waiting.Add(-1)
	tick := time.NewTicker(50 * time.Millisecond) // the limit may change, and other connections become idle
	defer tick.Stop()
	for l.full(&cfg().Limits) || l.paused.Load() {
		switch {
		case l.paused.Load():
		case evict():
			l.stuckSince.Store(nil)
		case l.stuckSince.CompareAndSwap(nil, new(time.Now())):
			l.waits.Add(1)
			onStuck()
		}
		select {
		case <-ctx.Done():
			return
		case <-stop:
			return
		case <-l.freed:
		case <-tick.C:
		}
	}
	l.stuckSince.Store(nil)
}

// enter counts a connection for its peer. It returns false if its client has too many;
// the peer has to be closed then, too.
func (l *limiter) enter(p *Peer, cfg *route.Config) bool {
	l.open.Add(1)
	l.accepted.Add(1)
	p.slot.limiter = l
	if cfg.ProxyProtocol != route.ProxyProtocolOff && p.Addr.IsValid() && Within(p.Addr.Addr(), cfg.ProxyProtocolFrom) {
		return true // it counts for the client that its header will name
	}
	return l.count(p, cfg)
}

// count counts the connection for its peer's address.
func (l *limiter) count(p *Peer, cfg *route.Config) bool {
	_, most := l.limits(&cfg.Limits)
	if !p.Addr.IsValid() || Within(p.Addr.Addr(), cfg.TrustedProxies) {
		return true
	}
	a, share := Network(p.Addr.Addr()), l.share(&cfg.Limits)
	if l.add(a, most, share) || l.makeRoom(a) && l.add(a, most+maxClosing, share+maxClosing) {
		p.slot.addr = a
		return true
	}
	l.refused.Add(1)
	l.onRefusal(a, most)
	return false
}

// maxClosing is how many connections of a client may still count while new ones have their places.
const maxClosing = 64

// add counts a connection of a client that is below both limits.
func (l *limiter) add(a netip.Addr, most, share int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	u := l.clients[a]
	if u.connections >= most || u.connections+u.streams >= share {
		return false
	}
	u.connections++
	l.clients[a] = u
	return true
}

// CountsFor reports whether the connection counts for the limit of this client.
func (p *Peer) CountsFor(client netip.Addr) bool { return p.slot.addr == client }

// Streams returns how many requests at a time the client may send on one HTTP/2
// connection.
func (p *Peer) Streams(set *route.Limits) int {
	if l := p.slot.limiter; p.slot.addr.IsValid() {
		return min(set.Streams, l.share(set))
	}
	return set.Streams
}

// AddStream counts a further stream of HTTP/2 or HTTP/3, and returns false if its client has too many.
func (p *Peer) AddStream(set *route.Limits) bool {
	l, a := p.slot.limiter, p.slot.addr
	if !a.IsValid() {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	u := l.clients[a]
	if most := l.share(set); u.connections+u.streams >= most {
		l.onRefusal(a, most)
		return false
	}
	u.streams++
	l.clients[a] = u
	return true
}

// RemoveStream undoes AddStream.
func (p *Peer) RemoveStream() {
	if p.slot.addr.IsValid() {
		p.slot.limiter.release(p.slot.addr, usage{streams: 1})
	}
}

// release subtracts from the counts of an address.
func (l *limiter) release(a netip.Addr, of usage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	u := l.clients[a]
	u.connections -= of.connections
	u.streams -= of.streams
	if l.clients[a] = u; u == (usage{}) {
		delete(l.clients, a)
	}
}

// release frees the slot. Streams that end later still find their counts.
func (s *slot) release() {
	l := s.limiter
	if l == nil || s.freed {
		return
	}
	s.freed = true
	if s.addr.IsValid() {
		l.release(s.addr, usage{connections: 1})
	}
	l.open.Add(-1)
	if l.waiting.Load() > 0 {
		select {
		case l.freed <- struct{}{}:
		default:
		}
	}
}

// Connections has the counts of client connections.
type Connections struct {
	Open     int64
	Accepted uint64
	Refused  uint64 // because their client had too many
	Waits    uint64 // how often new ones began to wait, since the limit for all was reached and none was idle
	IsFull   bool   // they have waited for a while
}

// Connections returns the present counts.
func (s *Set) Connections() Connections {
	l := s.limiter
	since := l.stuckSince.Load()
	return Connections{
		Open: l.open.Load(), Accepted: l.accepted.Load(), Refused: l.refused.Load(), Waits: l.waits.Load(),
		IsFull: since != nil && time.Since(*since) >= stuckTime && l.full(&s.opt.Config().Limits),
	}
}

// Pause says whether new connections wait in the ports' queues.
func (s *Set) Pause(on bool) { s.limiter.paused.Store(on) }
