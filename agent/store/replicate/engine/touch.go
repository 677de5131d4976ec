package engine

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/touch"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Touch reports that a session was used. It does not wait. Of one session it reports only one
// use in an interval, which the owner adds to the deadline. Uses of sessions that this member
// owns are buffered: with very many sessions, each look-up waits for memory, and a batch of
// them takes hardly longer than one.
func (e *Engine) Touch(id session.ID) {
	if !e.filter.pass(id, time.Now()) {
		return
	}
	if h, ok := id.Slot(); ok && e.View().Owns(h) {
		if buffered, full := e.touches.add(id, h, e.clock); buffered {
			if full {
				e.step(func(replica.Time, *replica.Out) {})
			}
			return
		}
	}
	e.step(func(now replica.Time, out *replica.Out) {
		e.node.Touch(now, id, e.filter.interval, out)
	})
}

// begin begins a step: it gives the buffered uses to the Node, and returns the time.
func (e *Engine) begin() replica.Time {
	b, ok := e.touches.take()
	now := e.clock() // later uses are for the next step
	if !ok {
		return now
	}
	e.out.Reset()
	e.node.TouchAll(now, &b, e.filter.interval, &e.out)
	e.deliver(now)
	e.touches.recycle(b)
	return now
}

// closeTouches empties the buffer. Later uses go to the Node at once.
func (e *Engine) closeTouches() {
	e.touches.close()
	e.step(func(replica.Time, *replica.Out) {})
}

// maxTouches bounds the buffer. The use that fills it starts a step.
const maxTouches = 4096

// touchBuffer holds uses of sessions until the next step. Each step begins with them, so
// that nothing is decided about a session without its last uses.
type touchBuffer struct {
	mu     sync.Mutex // guards the following; taken with the engine's lock held
	closed bool       // there are no ticks any more
	batch  touch.Batch
	spare  touch.Batch // empty, for batch
}

// add reports false if the use must go to the Node at once, and full if the buffer must
// be emptied now.
func (t *touchBuffer) add(id session.ID, h ring.Slot, clock func() replica.Time) (ok, full bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false, false
	}
	b := &t.batch
	if len(b.IDs) == 0 {
		b.Since = clock().Mono
	}
	b.IDs, b.Slots = append(b.IDs, id), append(b.Slots, h)
	return true, len(b.IDs) >= maxTouches
}

// take empties the buffer. The caller gives the batch back with recycle.
func (t *touchBuffer) take() (b touch.Batch, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.batch.IDs) == 0 {
		return b, false
	}
	b = t.batch
	t.batch, t.spare = t.spare, touch.Batch{}
	return b, true
}

func (t *touchBuffer) recycle(b touch.Batch) {
	b.Reset()
	t.mu.Lock()
	t.spare = b
	t.mu.Unlock()
}

func (t *touchBuffer) close() {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
}

// touchFilter passes one use of a session per interval. It is a table of fixed size with
// the last uses by hash. After a collision it may pass a use too early.
type touchFilter struct {
	interval time.Duration
	pairs    [1 << 12][2]atomic.Uint64 // 24 bits of hash, 40 of milliseconds
}

func (f *touchFilter) pass(id session.ID, now time.Time) bool {
	h := xxhash.Sum64String(string(id))
	pair := &f.pairs[h%uint64(len(f.pairs))]
	const low = 1<<40 - 1
	ms := uint64(now.UnixMilli()) & low
	first, second := pair[0].Load(), pair[1].Load()
	cell := &pair[0] // the session's own, otherwise the older one
	switch {
	case first>>40 == h>>40:
	case second>>40 == h>>40, ms-second&low > ms-first&low:
		first, cell = second, &pair[1]
	}
	if first>>40 == h>>40 && ms-first&low < uint64(f.interval.Milliseconds()) {
		return false
	}
	cell.Store(h>>40<<40 | ms)
	return true
}
