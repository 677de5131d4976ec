package tunnel

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// bufferSize is the size of the buffer for a piece of data.
const bufferSize = 32 << 10

// Set has the tunnels of one event loop, or those with goroutines. Its methods may be called
// from any goroutine.
type Set struct {
	loop    *netloop.Loop // nil: goroutines
	aborted atomic.Bool

	mu    sync.Mutex // guards all below, and the tunnels
	list  []*Tunnel
	space []byte // for the event loop
}

// NewSet returns a Set without any tunnel. Its tunnels have goroutines if there is no event loop.
func NewSet(l *netloop.Loop) *Set { return &Set{loop: l, space: make([]byte, bufferSize)} }

// Add adds a tunnel, which owns both connections from then on. In an event loop they must be
// TCP connections, with or without TLS, streams of the relay, or HTTP/2 streams of this loop.
func (s *Set) Add(t *Tunnel, client, instance *http1.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t.set, t.index = s, len(s.list)
	s.list = append(s.list, t)
	t.ends[0] = end{t: t, other: &t.ends[1], fault: accesslog.EndClient}
	t.ends[1] = end{t: t, other: &t.ends[0], fault: accesslog.EndInstance}
	conns := [...]*http1.Conn{client, instance}
	var err error
	for i, c := range conns {
		if s.loop == nil {
			c.SetDeadline(time.Time{}) // fails on a closed connection, as reads do
			t.ends[i].conn = waiting{c, &s.mu}
		} else {
			err = cmp.Or(err, t.ends[i].join(c))
		}
	}
	switch {
	case s.aborted.Load():
		t.end(accesslog.EndStopped)
	case t.Instance.Target().Failed():
		t.end(accesslog.EndInstance)
	case err != nil:
		t.end(accesslog.EndStopped)
	}
	if s.loop == nil {
		go t.carry()
		return
	}
	defer contain.Panic(contain.Proxy, t.abandon)
	for i, c := range conns {
		if !t.over {
			t.ends[i].pass(c.Peek())
		}
		t.ends[i].advance() // TLS or HTTP/2 may have read more
	}
}

// remove removes a tunnel from the list.
func (s *Set) remove(t *Tunnel) {
	last := len(s.list) - 1
	s.list[t.index] = s.list[last]
	s.list[t.index].index = t.index
	s.list[last] = nil
	s.list = s.list[:last]
}

// each calls f for all tunnels, which may end meanwhile.
func (s *Set) each(f func(*Tunnel)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := len(s.list) - 1; i >= 0; i-- { // the last one takes the place of one that ends
		f(s.list[i])
	}
}

// Abort ends all tunnels, and later ones at once.
func (s *Set) Abort() {
	s.aborted.Store(true)
	s.each(func(t *Tunnel) {
		t.cause = accesslog.EndStopped // whatever came first
		t.end(accesslog.EndStopped)
	})
}

// AbortStuck calls mustGo for each tunnel with bytes that an end does not receive, and ends it if that returns true.
func (s *Set) AbortStuck(mustGo func(since time.Time) bool) {
	now := time.Now()
	s.each(func(t *Tunnel) {
		for i := range t.ends {
			if e := &t.ends[i]; !t.over && e.unsent != nil && mustGo(cmp.Or(e.since, now)) {
				t.end(e.fault)
			}
		}
	})
}

// Fail ends the tunnels to an instance whose member has failed.
func (s *Set) Fail(at *upstream.Target) {
	s.each(func(t *Tunnel) {
		if t.Instance.Target() == at {
			t.end(accesslog.EndInstance)
		}
	})
}

// Sweep ends tunnels in which nothing has passed for long, or of which one end receives
// nothing.
func (s *Set) Sweep() {
	now := time.Now()
	s.each(func(t *Tunnel) { t.sweep(now) })
}

// Unsent returns the bytes that client and instance of each tunnel do not receive.
func (s *Set) Unsent() (all [][2]int) {
	s.each(func(t *Tunnel) { all = append(all, [2]int{t.ends[0].kept(), t.ends[1].kept()}) })
	return all
}
