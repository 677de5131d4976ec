package server

import (
	"errors"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/proxy/forward"
)

// errFailed ends a response whose instance's member has failed.
var errFailed = errors.New("the instance's member has failed")

// maxTurn is how many pieces of a body a connection forwards before others get their turn.
const maxTurn = 4

// respond is called when bytes have arrived from the instance.
func (c *loopClient) respond() {
	l, r := c.loop, c.conn
	switch c.state {
	case relaying, silent:
		c.relay(forward.Moved)
		return
	case blocked: // first the client has to receive what it has not
		return
	}
	c.up.addBuffer()
	r.Out = l.out
	p, rest := r.x.Receive()
	l.out, r.Out = r.Out[:0], nil
	switch {
	case rest != nil:
		c.leave(handoff{resume: rest})
	case p == forward.Starved:
		c.up.dropBuffer()
	default:
		c.onProgress()
		c.relay(p)
	}
}

// relay continues after a step with result p. It forwards the body until the client receives no more, no
// more has arrived, or it is another connection's turn.
func (c *loopClient) relay(p forward.Progress) {
	l, r := c.loop, c.conn
	r.Out = l.out
	for turn := 0; p == forward.Moved; turn++ {
		p = c.step(turn)
	}
	l.out, r.Out = r.Out[:0], nil
	switch p {
	case forward.Blocked:
		if rest := forward.BufferRest(&r.x); rest != nil {
			c.leave(handoff{resume: rest})
			return
		}
		c.state, c.since, c.slowReader = blocked, time.Now(), true
		c.up.dropBuffer()
		if c.parent == nil {
			l.Writable(c.At)
		}
	case forward.Ended:
		c.finished()
	default:
		c.up.dropBuffer()
		if c.state == relaying && !c.timed {
			l.startTimer(c, time.Now())
		}
	}
}

// step is Exchange.Step, if something can have arrived and it is this connection's turn.
func (c *loopClient) step(turn int) forward.Progress {
	x, u := &c.conn.x, c.up
	if !x.HasReadResponse() {
		switch {
		case u.hc.Buffered() == 0 && u.Drained && !u.Hup:
			return forward.Starved
		case turn >= maxTurn && u.yield():
			return forward.Starved
		}
		u.addBuffer()
	}
	p := x.Step(nil)
	if p != forward.Starved {
		c.onProgress()
	}
	return p
}

// onProgress is called when a part of the response was forwarded: a new wait begins.
func (c *loopClient) onProgress() {
	c.loop.stopTimer(c)
	if c.state > relaying { // for long, perhaps
		c.since = time.Now()
	}
	c.state = relaying
}

// flush writes what the client has not received.
func (c *loopClient) flush() {
	if p := c.conn.x.Flush(); p != forward.Blocked {
		c.up.Drained = false // bytes may have arrived since
		c.onProgress()
		c.relay(p)
	}
}

// onSilence is called when the instance has been silent for a while.
func (c *loopClient) onSilence() {
	defer contain.Panic(contain.Proxy, c.abandon)
	switch {
	case c.state == gathering:
		c.leaveEarly()
	case c.state == awaiting && c.awaitsScript():
		c.loop.startTimer(c, time.Now())
	case c.state == awaiting:
		c.leave(handoff{resume: c.conn.x.Await})
	case c.Hup:
		c.failClient(nil)
	default:
		c.state = silent
	}
}

// failClient ends the exchange with a client that has gone, or is too slow.
func (c *loopClient) failClient(err error) {
	c.conn.x.OnClientError(err)
	c.finished()
}

// failInstance ends the exchange with an instance that cannot be reached, or gives it to a goroutine
// if no response has begun. A response that has arrived as a whole still goes to the client.
func (c *loopClient) failInstance() {
	defer contain.Panic(contain.Proxy, c.abandon)
	switch {
	case c.state == awaiting:
		c.leave(handoff{resume: c.conn.x.Await}) // see Server.disconnect
	case !c.conn.x.HasReadResponse():
		c.conn.x.OnInstanceError(errFailed)
		c.finished()
	}
}

// finished ends the exchange, and starts the next one if there may be one.
func (c *loopClient) finished() {
	l, r := c.loop, c.conn
	keep := r.x.Finish()
	l.stopTimer(c)
	c.up, c.state = nil, reading // and since is at most forward.WatchAfter ago
	if !keep || l.s.Stopping.Load() {
		if c.parent == nil && (r.In.Buffered() > 0 || !c.Drained) {
			c.leave(handoff{linger: true})
		} else {
			c.end()
		}
		return
	}
	if r.In.Buffered() > 0 || c.mayRead() {
		c.read()
		return
	}
	l.release(r)
	c.conn = nil
}
