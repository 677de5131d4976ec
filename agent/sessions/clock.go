package sessions

import (
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/store/replicate/replica"
)

// clock returns the time for the session engine. Mono never goes back, and includes the
// time that the machine was suspended, where the system knows that: a member that was
// suspended must notice that its lease has expired.
type clock struct {
	start        time.Time
	bootOffset   atomic.Int64 // the clock since boot, which includes suspended time, minus the time since start
	lastMeasured atomic.Int64 // when bootOffset was measured last, in time since start; 0: never
	wallOffset   atomic.Int64 // the wall clock minus the time since start, at that moment
}

// Measuring bootOffset takes a system call. While the machine is suspended, the wall clock
// moves against the time since start, which otherwise happens only when it is set. So
// bootOffset is measured when the two differ by more than tolerance, and after each resync.
const (
	resync    = int64(100 * time.Millisecond)
	tolerance = int64(time.Millisecond)
)

func newClock() *clock { return &clock{start: time.Now().Add(-time.Hour)} }

func (c *clock) now() replica.Time {
	now := time.Now()
	own := int64(now.Sub(c.start))
	offset := now.UnixNano() - own
	moved := offset - c.wallOffset.Load()
	if last := c.lastMeasured.Load(); last == 0 || own-last >= resync || moved > tolerance || moved < -tolerance {
		c.measure(own)
		c.wallOffset.Store(offset)
	}
	return replica.Time{Mono: own + c.bootOffset.Load(), Wall: now.UnixMilli()}
}

// measure updates bootOffset. It never decreases, also if goroutines call this at the same time.
func (c *clock) measure(own int64) {
	sleepless, ok := sinceBoot()
	if !ok {
		return
	}
	offset := sleepless - int64(time.Since(c.start))
	for old := c.bootOffset.Load(); offset > old; old = c.bootOffset.Load() {
		if c.bootOffset.CompareAndSwap(old, offset) {
			break
		}
	}
	c.lastMeasured.Store(own)
}
