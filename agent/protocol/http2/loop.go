package http2

import (
	"errors"
	"net"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/internal/waiter"
)

// Loop is an event loop that carries a connection. Its methods must not block.
type Loop interface {
	// Later has Server.Flush called after the events that are handled now.
	Later()
	// Wake has Server.Run called soon. Any goroutine may call it.
	Wake()
	// HasTime reports whether the handler of another stream may be called in this turn.
	HasTime() bool
}

// EventLoop is an event loop that can carry connections to instances.
type EventLoop interface {
	// Adopt moves a connection to the loop, and returns its form there, which does not wait, or
	// nil if that is not possible. run has to be called as Server.Run is, and flush as
	// Server.Flush is.
	Adopt(nc net.Conn, run func() error, flush func()) (net.Conn, LoopConn)
	// Netloop returns the loop itself.
	Netloop() *netloop.Loop
}

// LoopConn is a connection in an event loop.
type LoopConn interface {
	Loop
	// Carry lets the loop call the functions. It BLOCKS until run has ended the connection.
	Carry()
}

// maxTurn is how many frames and reads a connection in an event loop handles before others get
// their turn. TLS can return single bytes.
const maxTurn = 64

// loopState is the state of a connection in an event loop. Its net.Conn does not wait.
type loopState struct {
	loop      Loop        // nil: the connection has a goroutine
	turn      int         // frames and reads since beginTurnLocked
	home      EventLoop   // of a connection to an instance
	busy      bool        // what is queued will be sent, and handlers called, without Wake
	rest      []byte      // of a write that was not finished
	restTimer *time.Timer // ends the connection if nothing more of rest is received; nil: there is no rest
	changed   []*pipe     // whose handlers have to be called
}

// runInLoop is run in an event loop.
func (m *mux) runInLoop() (err error) {
	defer contain.Panic(contain.HTTP2, func() { err = contain.ErrPanic; m.abandon() })
	m.locked(m.beginTurnLocked)
	err = m.run()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.endTurnLocked()
	return err
}

// beginTurnLocked begins to handle events, first with the rest of an unfinished write. Until
// endTurnLocked the loop needs no Wake.
func (m *mux) beginTurnLocked() {
	m.busy, m.turn = true, 0
	if m.restTimer == nil {
		return
	}
	n, err := m.writeLocked(m.rest, m.limit.write)
	m.rest = m.rest[n:]
	if errors.Is(err, netloop.ErrAgain) {
		return
	}
	m.restTimer.Stop()
	m.rest, m.restTimer, m.writing = nil, nil, false
	if err != nil {
		m.failLocked(err)
	}
	m.wakeLocked()
}

// takeTurn returns ErrAgain if it is the turn of other connections.
func (m *mux) takeTurn() error {
	if m.turn++; m.loop == nil || m.turn <= maxTurn {
		return nil
	}
	m.loop.Wake()
	return netloop.ErrAgain
}

// endTurnLocked calls the handlers of streams, see Poll, and sends what is queued. Handlers can
// queue more, and a write can make room for more, so it repeats both while the loop has time.
func (m *mux) endTurnLocked() {
	for {
		m.callHandlersLocked()
		m.flushLocked()
		if len(m.changed) == 0 || !m.hasTimeLocked() {
			break
		}
	}
	if m.busy = false; len(m.changed) > 0 {
		m.loop.Wake()
	}
}

// callHandlersLocked calls at least one handler. Those for which the loop has no time stay first in line.
func (m *mux) callHandlersLocked() {
	n := 0
	for all := len(m.changed); n < all && (n == 0 || m.hasTimeLocked()); n++ {
		p := m.changed[n]
		p.changed = false
		if ready, gone := p.ready, p.s != nil && p.s.err != nil; ready != nil {
			m.unlocked(func() { ready(gone) })
		}
	}
	m.changed = slices.Delete(m.changed, 0, n)
}

// hasTimeLocked is Loop.HasTime. A connection that has ended gets no further turn, so it takes its time.
func (m *mux) hasTimeLocked() bool { return m.err != nil || m.loop.HasTime() }

// keepRestLocked records a write that was not finished. The loop continues with it.
func (m *mux) keepRestLocked(rest []byte, within time.Duration) {
	m.rest = append([]byte(nil), rest...)
	m.restTimer = m.afterFunc(within, func() {
		if m.restTimer != nil {
			m.failLocked(errStuck)
		}
	})
}

// wakeLoopLocked has the queue sent and handlers called soon.
func (m *mux) wakeLoopLocked() {
	if !m.busy {
		m.loop.Wake()
	}
}

// Flush sends what is queued. Only the connection's loop calls it.
func (s *Server) Flush() { s.m.flush() }

func (m *mux) flush() {
	defer contain.Panic(contain.HTTP2, m.abandon)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.busy = true
	m.endTurnLocked()
}

// shareLocked has what is written now sent at the end of the loop's round, with that of other
// streams.
func (p *pipe) shareLocked() {
	if m := p.m; p.ready != nil && !m.busy {
		m.busy = true
		m.loop.Later()
	}
}

// Poll lets the in-memory connection be used without waiting: reads and writes return
// netloop.ErrAgain, and ready is called when it is worth another try. gone means that the
// request was reset. ErrAgain with all bytes written asks for an empty write, which continues.
// With nil it waits again.
func (p *pipe) Poll(ready func(gone bool)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ready = ready
	p.rd.Deadline, p.wr.Deadline = time.Time{}, time.Time{}
}

// wakeLocked lets the user of w try again.
func (p *pipe) wakeLocked(w *waiter.Waiter) {
	w.Cond.Broadcast()
	if p.ready == nil || p.changed {
		return
	}
	p.changed = true
	p.m.changed = append(p.m.changed, p)
	p.m.wakeLoopLocked()
}

// waitLocked waits for a call of wakeLocked, or returns ErrAgain instead.
func (p *pipe) waitLocked(w *waiter.Waiter) error {
	if p.ready != nil {
		return netloop.ErrAgain
	}
	return w.Wait()
}
