package ratelimit

import (
	"cmp"
	"net/netip"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

const (
	// generation is how many clients a Limiter remembers at least, and half of how many at most, if there is room.
	generation = 50_000
	clientSize = 64 // bytes
)

// Limiter has a token bucket for each client, stored as the time at which it is full again.
type Limiter struct {
	start    time.Time     // times are durations since then
	interval time.Duration // in which a bucket gains one token
	capacity time.Duration // in which an empty bucket becomes full

	mu          sync.Mutex // guards the rest
	recent, old map[[16]byte]time.Duration
	rotated     time.Duration // when recent was created
	generation  int           // the length at which recent becomes old
}

// New returns a Limiter, or nil if the options set no limit.
func New(o route.RateLimit, now time.Time) *Limiter {
	if o.Requests == 0 {
		return nil
	}
	interval := o.Per / time.Duration(o.Requests)
	return &Limiter{start: now, generation: generation, interval: interval, capacity: interval * time.Duration(cmp.Or(o.Burst, o.Requests))}
}

// ShareMemory says how many limiters there are.
func (l *Limiter) ShareMemory(among int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.generation = min(generation, membudget.RateLimits.Count(2*clientSize*int64(among)))
}

// Take counts a request and returns 0, or returns how long the client has to wait. A rejected
// request does not count.
func (l *Limiter) Take(client netip.Addr, at time.Time) (wait time.Duration) {
	l.update(client, at, func(used time.Duration) time.Duration {
		if wait = l.WaitFor(used); wait > 0 {
			return used
		}
		return used + l.interval
	})
	return wait
}

// WaitFor returns how long a client has to wait whose bucket is full again after used.
func (l *Limiter) WaitFor(used time.Duration) time.Duration {
	return max(0, used+l.interval-l.capacity)
}

// Merge empties a client's bucket at least as far as another agent's copy of it, which is full again
// after used. It returns the same for the result.
func (l *Limiter) Merge(client netip.Addr, used time.Duration, at time.Time) time.Duration {
	return l.update(client, at, func(own time.Duration) time.Duration { return max(own, min(used, l.capacity)) })
}

// update changes the time after which a client's bucket is full again, and returns it.
func (l *Limiter) update(client netip.Addr, at time.Time, change func(used time.Duration) time.Duration) time.Duration {
	key, now := client.As16(), at.Sub(l.start)
	l.mu.Lock()
	defer l.mu.Unlock()
	full, known := l.recent[key]
	if !known {
		full = l.old[key]
		// After capacity, all buckets in old are full, and nothing is lost with them.
		if l.recent == nil || len(l.recent) >= l.generation || now-l.rotated > l.capacity {
			l.recent, l.old, l.rotated = map[[16]byte]time.Duration{}, l.recent, now
		}
	}
	used := change(max(0, full-now))
	l.recent[key] = now + used // a client that keeps trying is not forgotten
	return used
}
