package tunnel

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// Instance is the one at the end of a tunnel.
type Instance interface {
	Target() *upstream.Target
	// Leave is called when the tunnel has ended.
	Leave()
}

// Observer counts the bytes that have passed.
type Observer interface {
	Passed(in, out int64)
}

// Tunnel forwards bytes between a client and an instance until both have ended.
type Tunnel struct {
	Instance  Instance
	Observer  Observer
	Idle      time.Duration    // after which it ends
	Stuck     time.Duration    // for which a side may receive nothing while there are bytes for it
	In, Out   int64            // bytes from and to the client, at first those before the tunnel
	Entry     *accesslog.Entry // nil: it is not logged
	Access    *accesslog.Log
	Done      func() // called at its end
	WebSocket bool   // its client can get a close frame

	set   *Set          // whose lock guards all below
	index int           // in Set.list
	ends  [2]end        // the client and the instance
	cause accesslog.End // the first that has ended a part of it
	over  bool
	since time.Time // the first sweep after something has passed; zero: there was none

	frames  frames    // of a WebSocket
	leaveBy time.Time // see Set.GoAway; zero: it stays
}

// end is one of its connections.
type end struct {
	conn
	t      *Tunnel
	other  *end
	fault  accesslog.End // how the tunnel ends if this end closes it
	ended  bool          // its end was read and forwarded
	unsent []byte        // what it has not received; until it has, nothing is read from the other end
	since  time.Time     // the first sweep that found it; zero: there was none
	sent   int64

	socket socket // conn, in an event loop
}

// conn does not wait in an event loop, but returns netloop.ErrAgain. In a goroutine it waits, and
// unlocks the Set meanwhile.
type conn interface {
	io.ReadWriteCloser
	CloseWrite() error
}

// mayForward reports whether the other end could receive something from e.
func (e *end) mayForward() bool { return !e.t.over && !e.ended && e.other.unsent == nil }

// forward reads once from e, and writes to the other end what has arrived. It returns the number
// of bytes, or an error if there are none.
func (e *end) forward(space []byte) (int, error) {
	if e.sendClose() {
		return 0, nil
	}
	n, err := e.Read(space)
	switch {
	case e.t.over: // since it began to wait
	case n > 0:
		e.pass(space[:n])
		return n, nil
	case !errors.Is(err, netloop.ErrAgain) && !errors.Is(err, os.ErrDeadlineExceeded):
		e.finish(err)
	}
	return 0, err
}

// write writes to e. What an event loop cannot write now becomes unsent.
func (e *end) write(p []byte) {
	e.unsent = p
	n, err := e.Write(p)
	e.sent += int64(n)
	if n > 0 {
		e.t.since = time.Time{}
	}
	switch {
	case err == nil:
		e.unsent, e.since = nil, time.Time{}
		if e.ended && e.other.ended && e.other.unsent == nil {
			e.t.end(e.fault)
		}
	case errors.Is(err, netloop.ErrAgain):
		e.unsent = append([]byte{}, p[n:]...) // if that is nothing, an empty write continues
	default:
		e.t.end(e.fault)
	}
}

// finish forwards the end of e. Any error but io.EOF ends the tunnel.
func (e *end) finish(err error) {
	e.t.endBy(e.fault)
	e.ended = errors.Is(err, io.EOF) && e.other.CloseWrite() == nil
	if e.ended {
		e.other.write([]byte{}) // sends what an event loop has left of the end
	} else {
		e.t.end(e.fault)
	}
}

// sweep ends the tunnel if nothing has passed for long, or if one end receives nothing.
func (t *Tunnel) sweep(now time.Time) {
	defer contain.Panic(contain.Proxy, t.abandon)
	for i := range t.ends {
		switch e := &t.ends[i]; {
		case e.unsent == nil:
		case e.since.IsZero():
			e.since = now
		case now.Sub(e.since) > t.Stuck:
			t.end(e.fault)
		}
	}
	switch {
	case t.since.IsZero():
		t.since = now
	case now.Sub(t.since) > t.Idle:
		t.end(accesslog.EndIdle)
	}
}

// endBy records what ends a part of the tunnel. The first call counts.
func (t *Tunnel) endBy(cause accesslog.End) {
	if t.cause == accesslog.EndDone {
		t.cause = cause
	}
}

// end ends both directions.
func (t *Tunnel) end(cause accesslog.End) {
	if t.over {
		return
	}
	t.endBy(cause)
	t.over = true
	t.set.remove(t)
	if t.set.loop != nil {
		t.close()
		return
	}
	for i := range t.ends { // carry calls close when its goroutines have returned
		t.ends[i].conn.(waiting).SetDeadline(time.Unix(1, 0))
	}
}

// abandon ends the tunnel after a panic.
func (t *Tunnel) abandon() { t.end(accesslog.EndPanic) }

// close closes both connections, and reports the end of the tunnel.
func (t *Tunnel) close() {
	defer t.Done()
	defer contain.Panic(contain.Proxy, nil)
	t.ends[1].Close()
	t.ends[0].Close()
	t.Instance.Leave()
	t.In, t.Out = t.In+t.ends[1].sent, t.Out+t.ends[0].sent
	t.Observer.Passed(t.In, t.Out)
	if e := t.Entry; e != nil {
		e.In, e.Out, e.Body = t.In, t.Out, e.Body+t.Out
		e.Total = time.Since(e.Time)
		e.End = t.cause.String()
		t.Access.Write(e)
	}
}
