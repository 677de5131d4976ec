package fair

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

type clientKey struct{}

// ForClient returns a context whose work counts for a client. Work without one counts for client 0.
func ForClient(ctx context.Context, id int64) context.Context {
	return context.WithValue(ctx, clientKey{}, id)
}

// Queue gives turns. The zero value may be used from any goroutine.
type Queue struct {
	// Turns is how many turns there are at the same time. Zero stands for half of the CPUs.
	Turns int

	length atomic.Int32 // of waiting

	mu      sync.Mutex        // guards the following
	running int               // turns that are taken
	crowd   int               // the most clients that have waited at a time since none did
	clock   time.Duration     // the time that each waiting client was entitled to until now
	waiting []*waiter         // ordered by due
	last    map[int64]*waiter // of each client that waits
}

type waiter struct {
	client  int64
	class   *Class
	weight  int           // the turns that it was granted
	due     time.Duration // the clock when its client has earned the time for it
	granted chan struct{}
}

// Take waits for a turn for work that takes about the expected time. It returns the function that ends the
// turn, or nil if ctx ends first.
func (q *Queue) Take(ctx context.Context, expected time.Duration) (end func()) {
	return q.TakeFor(ctx, nil, expected)
}

// TakeFor is Take for work of a class.
func (q *Queue) TakeFor(ctx context.Context, c *Class, expected time.Duration) (end func()) {
	if weight := q.takeFree(c); weight > 0 {
		return func() { q.pass(c, weight, expected) }
	}
	w := q.enter(ctx, c, expected)
	select {
	case <-w.granted:
	case <-ctx.Done():
		if q.leave(w) {
			return nil
		}
	}
	return func() { q.pass(c, w.weight, expected) }
}

// Try is Take if a turn is free. Otherwise it returns nil.
func (q *Queue) Try() (end func()) { return q.TryFor(nil) }

// TryFor is Try for work of a class.
func (q *Queue) TryFor(c *Class) (end func()) {
	if weight := q.takeFree(c); weight > 0 {
		return func() { q.pass(c, weight, 0) }
	}
	return nil
}

// takeFree takes turns if they are free and nobody waits. It returns how many.
func (q *Queue) takeFree(c *Class) (weight int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if weight = c.weight(); len(q.waiting) > 0 || !c.allows(weight) || !q.allows(weight) {
		return 0
	}
	q.count(c, weight)
	return weight
}

func (q *Queue) allows(weight int) bool {
	return q.running == 0 || q.running+weight <= cmp.Or(q.Turns, runtime.GOMAXPROCS(0)/2)
}

func (q *Queue) count(c *Class, turns int) {
	if q.running += turns; c != nil {
		c.taken += turns
	}
}

// Waiting returns how many wait for a turn.
func (q *Queue) Waiting() int { return int(q.length.Load()) }

// enter returns a place in the queue.
func (q *Queue) enter(ctx context.Context, c *Class, expected time.Duration) *waiter {
	q.mu.Lock()
	defer q.mu.Unlock()
	w := &waiter{class: c, due: q.clock + expected, granted: make(chan struct{})}
	w.client, _ = ctx.Value(clientKey{}).(int64)
	if before := q.last[w.client]; before != nil {
		w.due = max(w.due, before.due+expected)
	}
	if q.last == nil {
		q.last = map[int64]*waiter{}
	}
	q.last[w.client] = w
	q.crowd = max(q.crowd, len(q.last))
	at, _ := slices.BinarySearchFunc(q.waiting, w.due+1, func(o *waiter, due time.Duration) int { return cmp.Compare(o.due, due) })
	q.waiting = slices.Insert(q.waiting, at, w)
	q.length.Add(1)
	q.grant()
	return w
}

// leave gives up a place. It reports false if the turn was granted already.
func (q *Queue) leave(w *waiter) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	at := slices.Index(q.waiting, w)
	if at >= 0 {
		q.remove(at)
		q.grant() // lighter ones may have waited behind it
	}
	return at >= 0
}

// pass gives turns that have ended to the next ones.
func (q *Queue) pass(c *Class, weight int, expected time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.count(c, -weight); len(q.waiting) == 0 {
		q.crowd = 0
		return
	}
	q.clock += expected / time.Duration(q.crowd+1)
	q.grant()
}

// grant gives the free turns to those that wait, in their order. Only a class that is at its limit is overtaken.
func (q *Queue) grant() {
	var full *Class
	for at := 0; at < len(q.waiting); {
		w := q.waiting[at]
		switch w.weight = w.class.weight(); {
		case full != nil && w.class == full, !w.class.allows(w.weight):
			full = w.class
			at++
		case !q.allows(w.weight):
			return
		default:
			q.count(w.class, w.weight)
			close(w.granted)
			q.remove(at)
		}
	}
}

func (q *Queue) remove(at int) {
	if w := q.waiting[at]; q.last[w.client] == w {
		delete(q.last, w.client)
	}
	q.waiting = slices.Delete(q.waiting, at, at+1)
	q.length.Add(-1)
}
