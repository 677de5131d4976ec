package forward

import "sync/atomic"

// Recall lets another goroutine take a request from its instance, as long as the route allows a retry.
type Recall struct{ state atomic.Int32 }

const (
	bound int32 = iota // only this instance can complete the request
	repeatable
	recalled
	moved // recalled, and not for the same instance
)

// Try reports whether the request can be retried. The caller then closes the connection to its instance.
func (r *Recall) Try() bool { return r.state.CompareAndSwap(repeatable, recalled) }

// begin is called for each try.
func (r *Recall) begin(x *Exchange) {
	state := bound
	if x.mayRepeat() && !x.truncated {
		state = repeatable
	}
	r.state.Store(state)
}

func (r *Recall) forbid() { r.state.CompareAndSwap(repeatable, bound) }

func (r *Recall) move() bool { return r.state.CompareAndSwap(repeatable, moved) }

func (r *Recall) happened() bool { return r.state.Load() >= recalled }

func (r *Recall) hasMoved() bool { return r.state.Load() == moved }
