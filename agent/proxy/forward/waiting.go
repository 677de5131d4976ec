package forward

import (
	"net"
	"time"

	"github.com/rondel-project/rondel/agent/internal/endpoint"
)

const (
	// lookEvery is how often a request without a response is looked at, until the instance's machine has all of it.
	lookEvery = time.Second
	// unretriedPatience is how long that machine has to acknowledge a request which cannot be retried. After an outage of 3 s,
	// TCP may not retransmit until the seventh second.
	unretriedPatience = 8 * time.Second
)

// wait is the state of a try whose response has not begun within WatchAfter.
type wait struct {
	lookedAt  time.Time
	heardAt   time.Time // the instance's machine owed no acknowledgement then
	isSettled bool      // there is nothing more to look for
	end       func(answered bool)
}

// nextLook returns the time until the next call of checkWait, up to a limit.
func (w *wait) nextLook(now time.Time, limit time.Duration) time.Duration {
	if w.isSettled {
		return limit
	}
	return min(limit, max(lookEvery-now.Sub(w.lookedAt), time.Millisecond))
}

// checkWait tells the policy of a request that waits, and reports whether its connection still works.
func (x *Exchange) checkWait(now time.Time) (works bool) {
	w := &x.wait
	if w.isSettled || now.Sub(w.lookedAt) < lookEvery {
		return true
	}
	w.lookedAt = now
	delivery, silence := endpoint.DeliveryOf(x.socket())
	if delivery != endpoint.Unacknowledged {
		w.heardAt = now
	}
	if silence = min(silence, now.Sub(w.heardAt)); silence >= x.Route.Timeouts.Connect {
		if isRetried := x.c.Recall.Try(); isRetried || silence >= unretriedPatience {
			x.dropDead()
			return false
		}
	}
	if since, ok := x.waitsSince(); ok && w.end == nil && now.Sub(since) >= lookEvery {
		w.end = x.policy.Waits(since, x.mover())
		endpoint.Watch(x.socket())
	}
	w.isSettled = w.end != nil && delivery == endpoint.Delivered
	return true
}

// waitsSince returns when the instance has got the whole request. It reports false during an upload.
func (x *Exchange) waitsSince() (time.Time, bool) {
	if x.upload == nil || x.upload.finished.Load() == 0 {
		return time.Time{}, false
	}
	if at := time.Unix(0, x.upload.finished.Load()); at.After(x.sentAt) {
		return at, true
	}
	return x.sentAt, true
}

// socket returns the connection to the instance, below TLS and FastCGI.
func (t *try) socket() net.Conn {
	if t.belowFastCGI != nil {
		return t.belowFastCGI
	}
	return t.up.Below()
}

// dropDead gives up a connection on which the instance's machine acknowledges nothing.
func (x *Exchange) dropDead() {
	x.isDead = true
	if tcp, ok := x.socket().(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // or the kernel could deliver the request long after its retry
		_ = tcp.Close()      // ends an upload at once
	}
	x.policy.DropIdle()
}

// mover returns a function that sends the request to another instance, if the route allows a retry. A request
// moves only once, since it may be the one that keeps instances busy.
func (x *Exchange) mover() func() {
	if x.wasMoved {
		return nil
	}
	recall, up := &x.c.Recall, x.up
	return func() {
		if recall.move() {
			up.Abort()
		}
	}
}

// endWait is called when the try has its response, or has ended without one.
func (x *Exchange) endWait() {
	if x.wait.end != nil {
		x.wait.end(x.responded)
		endpoint.Unwatch(x.socket())
	}
}
