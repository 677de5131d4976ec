package replicate

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/replicate/message"
	"github.com/rondel-project/rondel/agent/replicate/touch"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session"
)

// server answers requests for the slots that this member serves: as the owner by the
// table or, without a leader in serve mode, as the first living copy (S2).
type server struct {
	*answers
	writes    *writes
	touches   *touch.Replicator
	touchAcks *touchAcks
	guard     *staleGuard
	rejoins   *rejoins
	detached  *detached
	stored    *stored
	waiting   [ring.Slots][]*op // for the slot to open
}

// serve answers a request, or has it wait for what it depends on.
func (s *server) serve(o *op) {
	if s.HasBackend() {
		switch {
		case s.Owns(o.slot) && !s.IsOpen(o.slot):
			s.enqueue(&s.waiting[o.slot], o, "this slot to open")
		case !s.Serves(o.slot), s.LeaseOver():
			s.finish(o, message.Retry())
		case !s.stored.loadFirst(o):
			s.perform(o)
		}
		return
	}
	switch h := o.slot; {
	case s.Owns(h):
		if !s.IsOpen(h) && s.Detached.On {
			s.serveDetached(o) // the takeover may wait for members that never return
			return
		}
		if !s.IsOpen(h) {
			s.enqueue(&s.waiting[h], o, "this slot to open")
			return
		}
		if s.LeaseOver() {
			s.finish(o, message.Retry()) // R1, W1
			return
		}
		if !s.Refuse && s.Suspect {
			s.guard.wait(o)
			return
		}
		if s.rejoins.fetchFirst(o) {
			return
		}
		s.perform(o)
	case s.Server(h) == s.Self.Num:
		s.serveDetached(o)
	default:
		s.finish(o, message.Retry())
	}
}

func (s *server) serveDetached(o *op) {
	if s.Suspect {
		s.guard.wait(o)
		return
	}
	if s.detached.fetchFirst(o) {
		s.perform(o)
	}
}

// serveWaiting serves the requests that waited for the slot to open.
func (s *server) serveWaiting(h ring.Slot) {
	for _, o := range takeAll(&s.waiting[h]) {
		s.serve(o)
	}
}

// dismissWaiting has them sent to the next owner.
func (s *server) dismissWaiting(h ring.Slot) {
	for _, o := range takeAll(&s.waiting[h]) {
		s.finish(o, message.Retry())
	}
}

// perform does the operation on this member's own record.
func (s *server) perform(o *op) {
	if o.deadline <= s.Now.Mono {
		s.finish(o, message.Retry())
		return
	}
	h, id := o.slot, o.req.ID
	e := s.Records.GetAgain(o.entry, h, id)
	if e != nil && !e.Rec.Dead && s.isEnding(h, e) {
		if s.waitForEnd(e, o) {
			return
		}
		e = s.Records.GetAgain(e, h, id)
	}
	if o.entry = e; s.waitForReplicas(o, e) {
		return
	}
	if o.req.Kind.Mutates() {
		s.writes.accept(o)
		return
	}
	s.Stats.Reads++
	o.dependOn(e)
	r := s.read(h, e, o.req)
	if o.req.Watch {
		r.Value = s.writes.watches.Ticket(h, id, s.Rand)
	}
	if r.Status == session.OK && (o.req.Kind == session.Touch || o.req.Touch) {
		s.finishUse(e, o, r)
		return
	}
	s.finish(o, r)
}

// finishUse answers an op that has extended a deadline, when the copies know that.
func (s *server) finishUse(e *session.Entry, o *op, r *session.Response) {
	if !s.touchAcks.wait(e, o, r) {
		s.permit(o)
		s.finish(o, r)
	}
}

// isExpired reports whether the session's time is over.
func (s *server) isExpired(e *session.Entry) bool {
	at, ok := e.Ends()
	return ok && at <= s.Now.Mono && s.Now.Mono >= s.GraceUntil
}

// waitForEnd has a request wait until the tombstone of an expired session is
// committed (E1). It reports false if that has happened already.
func (s *server) waitForEnd(e *session.Entry, o *op) bool {
	w := s.writes.slots[o.slot][e.Rec.ID]
	if w == nil {
		w = s.writes.expire(o.slot, e)
	}
	switch {
	case w == nil:
		s.finish(o, message.Unavailable("too_few_copies", "not enough copies are in sync to end the session; try again"))
	case w.done:
		return false
	default:
		s.enqueue(&w.reads, o, "this session to end")
	}
	return true
}

// read answers Get, GetAttr, Head and Touch from the committed record (R1).
func (s *server) read(h ring.Slot, e *session.Entry, req *session.Request) *session.Response {
	if e == nil || e.Rec.Dead {
		return session.Show(e, req, s.Now.Mono)
	}
	e.Read, e.Referenced = true, e.Rec.ID.IsKey()
	if req.Kind == session.Touch && len(req.IfMatch) > 0 && !slices.Contains(req.IfMatch, e.Rec.Version()) {
		f := session.Fail(session.VersionMismatch, "version_mismatch", "the session has changed since the version in If-Match; read it again")
		f.ID, f.Version = e.Rec.ID, e.Rec.Version()
		return f
	}
	switch {
	case req.Kind == session.Touch:
		s.touches.Touch(e, s.Now.Mono, req.TTL) // in which the caller reports no other use
	case req.Touch:
		s.touches.Touch(e, s.Now.Mono, 0)
	}
	r := session.Show(e, req, s.Now.Mono)
	if r.Status != session.OK {
		return r
	}
	r.Owner, r.Stale = s.Self.Num, s.Isolated
	if req.Kind != session.Head {
		r.Replicas = s.writes.replicas(h, e.Rec.ID)
	}
	return r
}

// lookUp does what Node.Read does for one session.
func (s *server) lookUp(x *session.Lookup) {
	if s.HasBackend() || !s.isReady(x.Slot) || s.writes.overdue(x.Slot, x.ID) != nil {
		return
	}
	e := s.Records.Get(x.Slot, x.ID)
	if e != nil && !e.Rec.Dead {
		if s.isEnding(x.Slot, e) || x.Timed && s.writes.lender.IsLent(e) {
			return
		}
		e.Read, e.Referenced = true, true
	}
	x.Set(e, s.Now.Mono)
	s.Stats.Reads++
}

// extend does an op that only extends the deadline of a key.
func (s *server) extend(o *op, e *session.Entry, left time.Duration, r *session.Response) {
	s.touches.Touch(e, s.Now.Mono-int64(e.Rec.TTL-left), 0)
	o.dependOn(e)
	r.Replicas = s.writes.replicas(o.slot, e.Rec.ID)
	s.finishUse(e, o, r)
}

// isReady reports whether this member can answer for the slot's sessions without waiting.
func (s *server) isReady(h ring.Slot) bool {
	return s.IsOpen(h) && !s.LeaseOver() && (s.Refuse || !s.Suspect) && !s.rejoins.expects(h)
}

// isEnding reports whether the time of a session is over, or its end is not committed yet.
func (s *server) isEnding(h ring.Slot, e *session.Entry) bool {
	return s.isExpired(e) || s.writes.isEnding(h, e.Rec.ID)
}

// touch extends the deadline of a session if this member could answer a Touch at once. It
// reports whether it did. The idle time starts at from.
func (s *server) touch(h ring.Slot, e *session.Entry, from int64, interval time.Duration) bool {
	if e == nil || e.Rec.Dead || s.isEnding(h, e) || !s.isReady(h) {
		return false
	}
	s.Stats.Reads++
	e.Read = true
	s.touches.Touch(e, from, interval)
	return true
}
