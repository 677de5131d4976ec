package fanout

import (
	"errors"
	"iter"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// ErrSilent means that a member has not replied in time.
var ErrSilent = errors.New("the member does not reply in time")

// Calls are the calls to other members for which clients wait. A member that has stopped replying
// delays them once, and not each for its own timeout.
type Calls struct {
	mu   sync.Mutex // guards open
	open map[member.ID]backlog
}

// backlog is the calls to a member that have not ended.
type backlog struct {
	calls int
	since time.Time // of the first one, or of the last end of one
}

// begin counts a call, unless the member has been silent for longer than patience.
func (c *Calls) begin(m member.ID, patience time.Duration) (ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b, now := c.open[m], time.Now()
	if b.calls == 0 {
		b.since = now
	}
	if now.Sub(b.since) >= patience {
		return false
	}
	if c.open == nil {
		c.open = map[member.ID]backlog{}
	}
	c.open[m] = backlog{b.calls + 1, b.since}
	return true
}

func (c *Calls) end(m member.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if calls := c.open[m].calls - 1; calls > 0 {
		c.open[m] = backlog{calls, time.Now()}
	} else {
		delete(c.open, m)
	}
}

// Response is the result of a call to a member.
type Response[T any] struct {
	From  member.ID
	Value T
	Err   error
}

// Ask calls members at once, and yields the responses as they come. The last one is ErrSilent, from nobody, if some
// take longer than patience. Those calls continue, so they must not use the request's memory.
func Ask[T any](c *Calls, members []member.ID, patience time.Duration, call func(member.ID) (T, error)) iter.Seq[Response[T]] {
	return func(yield func(Response[T]) bool) {
		responses, asked := make(chan Response[T], len(members)), 0
		for _, m := range members {
			if !c.begin(m, patience) {
				continue
			}
			asked++
			go func() {
				value, err := contain.Call(contain.Proxy, func() (T, error) { return call(m) })
				c.end(m)
				responses <- Response[T]{m, value, err}
			}()
		}
		limit := time.NewTimer(patience)
		defer limit.Stop()
		for range asked {
			select {
			case r := <-responses:
				if !yield(r) {
					return
				}
			case <-limit.C:
				yield(Response[T]{Err: ErrSilent})
				return
			}
		}
		if asked < len(members) {
			yield(Response[T]{Err: ErrSilent})
		}
	}
}
