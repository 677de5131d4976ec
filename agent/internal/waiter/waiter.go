package waiter

import (
	"os"
	"sync"
	"time"
)

// Waiter lets the user of one direction of an in-memory connection wait until a deadline.
// The lock of its condition guards it.
type Waiter struct {
	Cond     sync.Cond
	Deadline time.Time   // zero: none
	timer    *time.Timer // wakes the user at the deadline
	firesAt  time.Time   // zero: the timer is not set
}

// IsExpired reports whether the deadline has passed.
func (w *Waiter) IsExpired() bool { return !w.Deadline.IsZero() && !time.Now().Before(w.Deadline) }

// Wait releases the lock until something has changed. It returns an error after the
// deadline. Only Wait sets the timer, since deadlines change much more often than somebody
// waits.
func (w *Waiter) Wait() error {
	if !w.Deadline.IsZero() {
		left := time.Until(w.Deadline)
		if left <= 0 {
			return os.ErrDeadlineExceeded
		}
		if w.firesAt.IsZero() || w.firesAt.After(w.Deadline) {
			w.firesAt = w.Deadline
			if w.timer == nil {
				w.timer = time.AfterFunc(left, w.fire)
			} else {
				w.timer.Reset(left)
			}
		}
	}
	w.Cond.Wait()
	return nil
}

func (w *Waiter) fire() {
	w.Cond.L.Lock()
	w.firesAt = time.Time{}
	w.Cond.Broadcast()
	w.Cond.L.Unlock()
}

// SetDeadline changes the deadline, also for a goroutine that waits already.
func (w *Waiter) SetDeadline(t time.Time) {
	w.Cond.L.Lock()
	w.Deadline = t
	w.Cond.Broadcast()
	w.Cond.L.Unlock()
}

// Stop stops the timer.
func (w *Waiter) Stop() {
	if w.timer != nil {
		w.timer.Stop()
	}
	w.Cond.Broadcast()
}
