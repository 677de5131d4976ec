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
	// Turns is how many may have a turn at the same time. Zero stands for half of the CPUs.
	Turns int

	length atomic.Int32 // of waiting

	mu      sync.Mutex // guards the following
	running int
	crowd   int               // the most clients that have waited at a time since none did
	clock   time.Duration     // the time that each waiting client was entitled to until now
	waiting []*waiter         // ordered by due
	last    map[int64]*waiter // of each client that waits
}

type waiter struct {
	client  int64
	due     time.Duration // the clock when its client has earned the time for it
	granted chan struct{}
}

// Take waits for a turn for work that takes about the expected time. It returns the function that ends the
// turn, or nil if ctx ends first.
func (q *Queue) Take(ctx context.Context, expected time.Duration) (end func()) {
	if w := q.enter(ctx, expected); w != nil {
		select {
		case <-w.granted:
		case <-ctx.Done():
			if q.leave(w) {
				return nil
			}
		}
	}
	return func() { q.pass(expected) }
}

// Try is Take if a turn is free. Otherwise it returns nil.
func (q *Queue) Try() (end func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.takeFree() {
		return nil
	}
	return func() { q.pass(0) }
}

func (q *Queue) takeFree() bool {
	if q.running > 0 && q.running >= cmp.Or(q.Turns, runtime.GOMAXPROCS(0)/2) {
		return false
	}
	q.running++
	return true
}

// Waiting returns how many wait for a turn.
func (q *Queue) Waiting() int { return int(q.length.Load()) }

// enter takes a free turn and returns nil, or returns a place in the queue.
func (q *Queue) enter(ctx context.Context, expected time.Duration) *waiter {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.takeFree() {
		return nil
	}
	w := &waiter{due: q.clock + expected, granted: make(chan struct{})}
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
	return w
}

// leave gives up a place. It reports false if the turn was granted already.
func (q *Queue) leave(w *waiter) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	at := slices.Index(q.waiting, w)
	if at >= 0 {
		q.remove(at)
	}
	return at >= 0
}

// pass gives a turn that has ended to the next one.
func (q *Queue) pass(expected time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		q.running, q.crowd = q.running-1, 0
		return
	}
	q.clock += expected / time.Duration(q.crowd+1)
	close(q.waiting[0].granted)
	q.remove(0)
}

func (q *Queue) remove(at int) {
	if w := q.waiting[at]; q.last[w.client] == w {
		delete(q.last, w.client)
	}
	q.waiting = slices.Delete(q.waiting, at, at+1)
	q.length.Add(-1)
}
