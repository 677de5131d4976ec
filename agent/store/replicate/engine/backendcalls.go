package engine

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/internal/throttle"
	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// storeTimeout bounds a call of the store. Requests wait a little longer (Params.OpBudget), so that
// their response says what has failed.
const storeTimeout = 1750 * time.Millisecond

// idleCallers is how many goroutines wait for the next call of the store. Their stacks have grown
// already, which takes longer than starting them.
const idleCallers = 64

// backendCalls makes a Node's calls of the store outside of the members. Each has a goroutine of its
// own meanwhile.
type backendCalls struct {
	store  backend.Store // nil: there is none
	ctx    context.Context
	cancel context.CancelFunc
	log    hclog.Logger

	next    chan func()  // to idle goroutines
	waiting atomic.Int32 // how many these are

	mu      sync.Mutex // guards closed and failure, and the start of each call
	closed  bool
	failure time.Time // of the first call that failed since one succeeded; zero: none
	running sync.WaitGroup
	errors  throttle.Kinds
}

func newBackendCalls(s backend.Store, log hclog.Logger) *backendCalls {
	c := &backendCalls{store: s, log: log, next: make(chan func())}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// start makes a call. done gets the result, in another goroutine.
func (c *backendCalls) start(call *replica.BackendCall, done func(*backend.Session, error)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	work := func() {
		found, err := c.make(call)
		if err != nil && !errors.Is(err, backend.ErrConflict) && c.ctx.Err() == nil {
			c.errors.Log(c.log, hclog.Error, err.Error(), "the store of sessions has failed", "error", err) // a new reason at once
		}
		done(found, err)
	}
	select {
	case c.next <- work:
	default:
		c.running.Go(func() { c.run(work) })
	}
}

// run makes a call, and those that follow while it is one of the idle goroutines.
func (c *backendCalls) run(work func()) {
	for {
		work()
		if c.waiting.Add(1) > idleCallers {
			c.waiting.Add(-1)
			return
		}
		select {
		case work = <-c.next:
			c.waiting.Add(-1)
		case <-c.ctx.Done():
			return
		}
	}
}

func (c *backendCalls) make(call *replica.BackendCall) (found *backend.Session, err error) {
	if c.store == nil {
		return nil, backend.ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(c.ctx, storeTimeout)
	defer cancel()
	switch {
	case call.Save != nil:
		err = c.store.Save(ctx, call.Save...)
	case call.Extend != nil:
		err = c.store.Extend(ctx, call.Extend)
	default:
		found, err = c.store.Load(ctx, call.Load)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil || errors.Is(err, backend.ErrConflict):
		if !c.failure.IsZero() {
			c.errors.Log(c.log, hclog.Info, "", "the store of sessions responds again", "failed_since", c.failure.UTC().Format(time.RFC3339))
		}
		c.failure = time.Time{}
	case c.failure.IsZero():
		c.failure = time.Now()
	}
	return found, err
}

// nobody is an id that no session has.
var nobody = session.ID(strings.Repeat("0", session.IDLen))

// BackendFailure asks the store outside of the members whether it accepts changes. It returns
// since when the store has failed; zero if it has not, or if there is none.
func (e *Engine) BackendFailure() time.Time {
	c := e.backend
	if c.store == nil {
		return time.Time{}
	}
	_, _ = c.make(&replica.BackendCall{Extend: []backend.Deadline{{ID: nobody, At: time.Now()}}}) // failure has the result
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failure
}

// close ends all calls. Later ones are not made.
func (c *backendCalls) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.cancel()
	c.running.Wait()
}
