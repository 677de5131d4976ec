package eval

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/store/session"
)

// maxPause bounds the pause after a commit that was slow, as during a failover.
const maxPause = 100 * time.Millisecond

// turns lets one request at a time work on a snapshot of a key, so that only agents conflict with
// each other, however many clients they have.
type turns struct {
	mu   sync.Mutex // guards keys, and their users
	keys map[session.ID]*turn
}

type turn struct {
	taken chan struct{}
	users int // that have the turn or wait for it
}

// take waits for a key's turn; it returns nil if ctx ends first. release is told how long the
// request's commit took. The next turn begins after a random pause in proportion to that: else the
// agent nearest to the owner would win every conflict.
func (ts *turns) take(ctx context.Context, id session.ID) (release func(commit time.Duration)) {
	t := ts.use(id, +1)
	select {
	case t.taken <- struct{}{}:
	case <-ctx.Done():
		ts.use(id, -1)
		return nil
	}
	return func(commit time.Duration) {
		time.AfterFunc(rand.N(min(4*commit, maxPause)+1), func() {
			<-t.taken
			ts.use(id, -1)
		})
	}
}

// use changes the number of a key's users.
func (ts *turns) use(id session.ID, by int) *turn {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if ts.keys == nil {
		ts.keys = map[session.ID]*turn{}
	}
	t := ts.keys[id]
	if t == nil {
		t = &turn{taken: make(chan struct{}, 1)}
		ts.keys[id] = t
	}
	if t.users += by; t.users == 0 {
		delete(ts.keys, id)
	}
	return t
}
