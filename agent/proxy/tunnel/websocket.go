package tunnel

import (
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// goingAway is a close frame with status 1001 (RFC 6455, section 7.4.1).
const goingAway = "\x88\x02\x03\xe9"

// frames follows the frames that an instance sends on a WebSocket (RFC 6455, section 5.2). It keeps
// none of their bytes, and accepts any length.
type frames struct {
	left   uint64 // bytes of the payload, or its length so far
	length uint8  // bytes of the length that are still to come
	begun  bool   // only the first byte of a frame has passed
	closed bool   // a close frame has begun
}

func (f *frames) atBoundary() bool { return !f.begun && f.length == 0 && f.left == 0 }

// skip passes over p, or with toBoundary only to the end of the present frame. It returns that part.
func (f *frames) skip(p []byte, toBoundary bool) []byte {
	const opcodeClose, length16, length64 = 8, 126, 127
	i := 0
	for i < len(p) && (!toBoundary || !f.atBoundary()) {
		n := uint64(1)
		switch b := p[i]; {
		case f.begun && b == length16:
			f.begun, f.length = false, 2
		case f.begun && b == length64:
			f.begun, f.length = false, 8
		case f.begun: // servers do not mask
			f.begun, f.left = false, uint64(b)
		case f.length > 0:
			f.length, f.left = f.length-1, f.left<<8|uint64(b)
		case f.left > 0:
			n = min(f.left, uint64(len(p)-i))
			f.left -= n
		default:
			f.begun, f.closed = true, f.closed || b&0x0f == opcodeClose
		}
		i += int(n)
	}
	return p[:i]
}

// pass forwards what has arrived from e. The client of a WebSocket that is going away gets only the rest
// of the present frame.
func (e *end) pass(p []byte) {
	if t := e.t; t.WebSocket && e == &t.ends[1] {
		p = t.frames.skip(p, !t.leaveBy.IsZero())
	}
	e.other.write(p)
}

// sendClose sends the client a close frame if one is due, and reports whether it has. The client's own
// close frame then tells the instance.
func (e *end) sendClose() bool {
	t := e.t
	if t.leaveBy.IsZero() || e != &t.ends[1] || t.frames.closed || !t.frames.atBoundary() {
		return false
	}
	t.frames.closed = true
	e.other.write([]byte(goingAway))
	return true
}

// GoAway ends the tunnels to some instances. WebSockets get a close frame, and a call after the grace
// period ends those that are still open.
func (s *Set) GoAway(to func(*upstream.Target) bool, grace time.Duration) {
	now := time.Now()
	s.each(func(t *Tunnel) {
		defer contain.Panic(contain.Proxy, t.abandon)
		if !to(t.Instance.Target()) {
			return
		}
		if t.endBy(accesslog.EndStopped); t.leaveBy.IsZero() {
			t.leaveBy = now.Add(grace)
		}
		switch from := &t.ends[1]; {
		case !t.WebSocket, now.After(t.leaveBy):
			t.end(accesslog.EndStopped)
		case s.loop != nil:
			from.advance()
		default:
			from.conn.(waiting).Interrupt()
		}
	})
}

// IsWithinFrame reports whether a WebSocket could not get a close frame at once.
func (s *Set) IsWithinFrame() (yes bool) {
	s.each(func(t *Tunnel) { yes = yes || !t.frames.atBoundary() })
	return yes
}
