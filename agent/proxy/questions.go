package proxy

import (
	"errors"
	"iter"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

var errSilent = errors.New("the member does not reply in time")

// questions are the calls to other members for which clients wait. A member that has stopped replying
// delays them once, and not each for its own timeout.
type questions struct {
	mu   sync.Mutex // guards open
	open map[member.ID]backlog
}

// backlog is the calls to a member that have not ended.
type backlog struct {
	calls int
	since time.Time // of the first one, or of the last end of one
}

// begin counts a call, unless the member has been silent for longer than patience.
func (q *questions) begin(m member.ID, patience time.Duration) (ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	b, now := q.open[m], time.Now()
	if b.calls == 0 {
		b.since = now
	}
	if now.Sub(b.since) >= patience {
		return false
	}
	if q.open == nil {
		q.open = map[member.ID]backlog{}
	}
	q.open[m] = backlog{b.calls + 1, b.since}
	return true
}

func (q *questions) end(m member.ID) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if calls := q.open[m].calls - 1; calls > 0 {
		q.open[m] = backlog{calls, time.Now()}
	} else {
		delete(q.open, m)
	}
}

// response is the result of a call to a member.
type response[T any] struct {
	from  member.ID
	value T
	err   error
}

// askAll calls members at once, and yields the responses as they come. The last one is errSilent if some
// take longer than patience. Those calls continue, so they must not use the request's memory.
func askAll[T any](q *questions, members []member.ID, patience time.Duration, call func(member.ID) (T, error)) iter.Seq[response[T]] {
	return func(yield func(response[T]) bool) {
		responses, asked := make(chan response[T], len(members)), 0
		for _, m := range members {
			if !q.begin(m, patience) {
				continue
			}
			asked++
			go func() {
				value, err := contain.Call(contain.Proxy, func() (T, error) { return call(m) })
				q.end(m)
				responses <- response[T]{m, value, err}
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
				yield(response[T]{err: errSilent})
				return
			}
		}
		if asked < len(members) {
			yield(response[T]{err: errSilent})
		}
	}
}
