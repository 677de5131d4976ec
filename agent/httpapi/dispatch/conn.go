package dispatch

import (
	"bytes"
	"errors"
	"net"
	"sync/atomic"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/netloop"
)

// bufferSize is the size of a connection's receive buffer, which grows for larger
// requests.
const bufferSize = 2 << 10

// A connection that has more to do than this in a row goes on in a goroutine, so that
// others in its loop do not wait for it.
const (
	maxSteps   = 128
	maxBacklog = 64 << 10 // bytes received and not handled
)

// States of a connection. Only the goroutine that has made it busy may use it.
const (
	idle     = iota // it waits for a request
	sending         // it waits until the client has read more of a response
	busy            // a goroutine uses it, or a request is under way
	notified        // busy, and the loop has reported something new
)

// Conn is a connection whose requests are operations, one at a time. Most are in an event
// loop: where a response comes later, the goroutine that brings it goes on with the
// connection. One over TLS has a goroutine instead (goroutine.go).
type Conn struct {
	d     *Dispatcher
	loop  *netloop.Loop
	fd    int
	place int32 // in the loop

	nc   net.Conn      // nil in a loop
	wake chan struct{} // the response has come

	state  atomic.Int32
	hangup atomic.Bool  // the client has closed its half, or the connection has failed
	since  atomic.Int64 // Unix time when the present request or wait began
	memory atomic.Int64 // what counts of buf for the limit of memory

	buf         []byte
	r, w        int  // buf[r:w] was received and is not handled yet
	socketEmpty bool // the last read returned less than there was space for

	responded atomic.Bool  // the present request has its response, or needs none any more
	done      atomic.Int32 // how many of two have ended: Operations.Start, and the response
	headOnly  bool         // the request's method is HEAD
	remainder []byte       // of a response that the client reads slowly
	closeNext bool         // the connection ends after the response
}

// Ready implements netloop.Handler.
func (c *Conn) Ready(hangup bool) {
	if hangup {
		c.hangup.Store(true)
	}
	for {
		switch state := c.state.Load(); state {
		case idle, sending:
			if c.state.CompareAndSwap(state, busy) {
				c.socketEmpty = false
				c.run(true)
				return
			}
		case busy:
			if c.state.CompareAndSwap(busy, notified) {
				return
			}
		default:
			return
		}
	}
}

// outcome says what follows a step.
type outcome uint8

const (
	nextStep      outcome = iota
	awaitLoop             // the loop reports when there is more to do
	awaitResponse         // the connection goes on when the response comes
	handToHTTP            // the request is one for net/http
	closeConn
	closed // another goroutine has closed the connection
)

// run goes on with a busy connection until it has to wait. In a loop its work in a row
// is limited.
func (c *Conn) run(limited bool) {
	for steps := 0; ; steps++ {
		if limited && (steps > maxSteps || c.w-c.r > maxBacklog) {
			go func() {
				defer contain.Panic(contain.API, nil)
				c.run(false)
				c.d.o.Operations.Flush()
			}()
			return
		}
		switch c.step() {
		case nextStep:
		case awaitLoop:
			if c.rest() {
				return
			}
		case awaitResponse:
			return
		case handToHTTP:
			c.handOver()
			return
		case closeConn:
			c.close()
			return
		}
	}
}

// resume is run outside a turn of the loop, which flushes at its end.
func (c *Conn) resume() {
	c.run(true)
	c.d.o.Operations.Flush()
}

func (c *Conn) step() (next outcome) {
	defer contain.Panic(contain.API, func() { next = closeConn })
	if len(c.remainder) > 0 {
		return c.send(c.remainder)
	}
	if c.closeNext {
		return closeConn
	}
	if c.w > c.r {
		if next := c.handle(); next != awaitLoop {
			return next
		}
	}
	if !c.socketEmpty || c.hangup.Load() {
		return c.read()
	}
	if c.d.stopping.Load() {
		return closeConn
	}
	if c.r == c.w && len(c.buf) > bufferSize {
		c.buf = nil
		c.d.count(&c.memory, 0)
	}
	return awaitLoop
}

// rest lets go of the connection until the loop reports something. It returns false if
// that has happened already.
func (c *Conn) rest() bool {
	state := int32(idle)
	if len(c.remainder) > 0 {
		state = sending
	}
	if c.state.CompareAndSwap(busy, state) {
		// The dispatcher may have passed by before this connection was at rest.
		if c.d.stopping.Load() && c.reserve() || c.d.aborted.Load() && c.interrupt() {
			c.close()
		}
		return true
	}
	c.state.Store(busy)
	c.socketEmpty = false
	return false
}

// read reads once.
func (c *Conn) read() outcome {
	if c.r == c.w {
		c.r, c.w = 0, 0
	}
	if c.w == len(c.buf) && !c.makeSpace() {
		return handToHTTP // a handler refuses the request, or reads it once there is memory
	}
	space := c.buf[c.w:]
	if c.nc != nil {
		return c.readBlocking(space)
	}
	n, err := netloop.Read(c.fd, space)
	if errors.Is(err, netloop.ErrAgain) {
		c.hangup.Store(false) // a real one is reported again
	} else if err != nil {
		if c.w > c.r {
			return handToHTTP // net/http knows how to respond to a part of a request
		}
		return closeConn
	}
	if n > 0 && c.r == c.w {
		c.since.Store(c.d.second.Load())
	}
	c.w += n
	c.socketEmpty = n < len(space)
	return nextStep
}

// makeSpace makes space behind the received bytes. It reports false if there is no memory
// for that.
func (c *Conn) makeSpace() bool {
	switch {
	case c.r > 0:
		c.w = copy(c.buf, c.buf[c.r:c.w])
		c.r = 0
	case len(c.buf) == 0:
		c.buf = make([]byte, bufferSize)
	case !c.d.grow(&c.memory, 2*len(c.buf)):
		return false
	default:
		c.buf = append(c.buf, make([]byte, len(c.buf))...)
	}
	return true
}

// send writes a response or the rest of one.
func (c *Conn) send(response []byte) outcome {
	if c.nc != nil {
		return c.writeBlocking(response)
	}
	n, err := netloop.Write(c.fd, response)
	switch {
	case errors.Is(err, netloop.ErrAgain):
		if c.remainder == nil {
			c.since.Store(c.d.second.Load())
			c.remainder = bytes.Clone(response[n:])
			c.loop.Writable(c.place)
		} else {
			c.remainder = response[n:]
		}
		return awaitLoop
	case err != nil:
		c.closeNext = true
	}
	c.remainder = nil
	return nextStep
}

// reserve implements connection.
func (c *Conn) reserve() bool { return c.state.CompareAndSwap(idle, busy) }

// interrupt is like reserve, but also for a connection whose client reads slowly.
func (c *Conn) interrupt() bool {
	return c.reserve() || c.state.CompareAndSwap(sending, busy)
}

// abandon ends the connection whatever it waits for.
func (c *Conn) abandon() {
	c.Abort()
	if c.interrupt() {
		c.close()
	} else if c.nc != nil {
		c.nc.Close() // ends a write that waits
	}
}

func (c *Conn) isLimited() bool { return true }

func (c *Conn) buffer() *atomic.Int64 { return &c.memory }

// close implements connection.
func (c *Conn) close() {
	if c.nc != nil {
		c.nc.Close()
		c.d.remove(c)
	} else {
		c.leaveLoop()
		netloop.Close(c.fd)
	}
	c.d.conns.Done()
}

// handOver gives the connection to net/http.
func (c *Conn) handOver() {
	c.leaveLoop()
	defer c.d.conns.Done()
	nc, err := netloop.NetConn(c.fd)
	if err != nil {
		c.d.o.Log.Warn("connection closed: it could not be moved from its event loop to net/http", "error", err)
		return
	}
	c.d.handOver(nc, bytes.Clone(c.buf[c.r:c.w]))
}

func (c *Conn) leaveLoop() {
	c.loop.Remove(c.place)
	c.d.remove(c)
}
