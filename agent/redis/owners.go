package redis

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/redis/fair"
	"github.com/rondel-project/rondel/agent/store/session"
)

// How many scripts of all clients may be under way, besides what a budget allows.
const (
	maxSlotScripts = 16 // in one slot, where all wait while one is long
	maxLoopScripts = 8  // that event loops run for their own clients, since this member is the owner
)

// largeValue is the size of a reply after which a connection's reads count against budgets.
const largeValue = 32 << 10

// admitScript waits until the owner of a key may get another script. It returns nil if ctx ends first.
func (s *Server) admitScript(ctx context.Context, id session.ID) (end func(yielded bool)) {
	slot, _ := id.Slot()
	b := s.budgetFor(id)
	t := &scriptTurns{class: &b.scripts}
	return t.beginIf(t.add(s.slotScripts[slot].Take(ctx, time.Millisecond)) && t.add(b.TakeFor(ctx, t.class, time.Millisecond)))
}

// admitDirect is admitScript for an event loop. It returns nil unless all turns are free.
func (s *Server) admitDirect(id session.ID) (end func(yielded bool)) {
	slot, _ := id.Slot()
	b, view := s.budgetFor(id), s.o.Sessions.View()
	t, runsHere := &scriptTurns{class: &b.scripts}, view.Table.Slots[slot].Owner == view.Self.Num
	return t.beginIf(t.add(s.slotScripts[slot].Try()) && t.add(b.TryFor(t.class)) && (!runsHere || t.add(s.loopScripts.Try())))
}

// scriptTurns are the turns that one script has.
type scriptTurns struct {
	class *fair.Class
	ends  [3]func()
	count int
	began time.Time
}

// add adds a turn. It reports false for nil.
func (t *scriptTurns) add(end func()) bool {
	if end != nil {
		t.ends[t.count], t.count = end, t.count+1
	}
	return end != nil
}

// beginIf returns the function that ends the turns. If the script lacks one, it ends them itself and returns nil.
func (t *scriptTurns) beginIf(hasAll bool) (end func(yielded bool)) {
	if !hasAll {
		t.release()
		return nil
	}
	t.began = time.Now()
	return t.end
}

func (t *scriptTurns) end(yielded bool) {
	cost := t.class.Least
	if yielded && time.Since(t.began) > slowScript {
		cost = t.class.Most
	}
	t.class.Observe(cost)
	t.release()
}

func (t *scriptTurns) release() {
	for _, end := range t.ends[:t.count] {
		end()
	}
}

// startAlone starts an operation. If this member owns the key, a script runs at once with the lock of all
// sessions. So goroutines start scripts one by one, and the event loop waits for at most one of them.
func (s *Server) startAlone(o *operation) {
	if o.req.MayYield {
		s.scriptStart.Lock()
		defer s.scriptStart.Unlock()
	}
	o.start()
}

// readHere ends the parts of a reading call whose keys this member has, so that they need no turn.
func (s *Server) readHere(x *call) {
	found, view, holds := make([]session.Lookup, len(x.parts)), s.o.Sessions.View(), false
	for i := range x.parts {
		req := &x.parts[i].req
		slot, _ := req.ID.Slot()
		found[i], holds = session.Lookup{ID: req.ID, Slot: slot, Timed: req.Timed}, holds || view.Holds(slot)
	}
	if holds {
		s.o.Sessions.Read(found)
	}
	for i, f := range found {
		if f.Known {
			x.parts[i].Collect(&session.Response{Status: session.OK, Record: f.Record, Left: f.Left})
		}
	}
}

// inTurn is a part that counts against its owner's budget until the first response.
type inTurn struct {
	*part
	isReleased atomic.Bool
	budget     *budget
	class      *fair.Class
	endTurn    func() // nil: it has none
}

// needsTurn returns the part as one that needs a turn, or nil.
func (c *Conn) needsTurn(p *part) *inTurn {
	if c.lastReply < largeValue || p.values() == 0 {
		return nil
	}
	b := c.s.budgetFor(p.req.ID)
	if p.values() > 2 {
		return &inTurn{part: p, budget: b, class: &b.repeatedReads}
	}
	return &inTurn{part: p, budget: b, class: &b.reads}
}

// try takes a turn if one is free, and reports whether the part may start.
func (t *inTurn) try() bool {
	t.endTurn = t.budget.TryFor(t.class)
	return t.endTurn != nil
}

// startLate starts parts in their order as they get turns. No further call begins meanwhile.
func (c *Conn) startLate(all []*inTurn) {
	ctx, size := c.commandContext(), c.lastReply
	c.lateParts.Add(1)
	go func() {
		defer contain.Panic(contain.Redis, c.abort)
		defer c.lateParts.Add(-1)
		c.s.o.Sessions.Flush()
		for i, t := range all {
			all[i] = nil // else its response would stay, uncounted, until the last one has a turn
			t.startInTurn(ctx, c, time.Duration(size*t.values()))
		}
	}()
}

func (t *inTurn) startInTurn(ctx context.Context, c *Conn, expected time.Duration) {
	defer contain.Panic(contain.Redis, t.abort)
	if r := t.await(ctx, c, expected); r != nil {
		t.Answered(r)
	} else {
		c.s.o.Sessions.Start(&t.req, t)
	}
	c.s.o.Sessions.Flush()
}

// await waits for a turn. It returns a response if the part is not to start.
func (t *inTurn) await(ctx context.Context, c *Conn, expected time.Duration) *session.Response {
	ctx, cancel := context.WithDeadline(ctx, t.until)
	defer cancel()
	isUseless := func() bool { return c.isEvicted() && !slices.ContainsFunc(t.req.Commands, writes) }
	if !isUseless() {
		t.endTurn = t.budget.TakeFor(ctx, t.class, expected)
	}
	switch {
	case isUseless():
		return dropped()
	case ctx.Err() != nil:
		return session.Fail(session.Unavailable, "", "the key's owner cannot be reached, or is busy with large replies")
	}
	return nil
}

// Answered implements session.Waiter.
func (t *inTurn) Answered(r *session.Response) {
	t.Collect(r)
	t.Resume()
}

// Collect implements session.Collector.
func (t *inTurn) Collect(r *session.Response) {
	if r.Status == session.OK || r.Status == session.NotFound {
		t.budget.reads.Observe(responseSize(r))
	}
	t.release()
	t.part.Collect(r)
}

// abort closes the connection after a panic, which must not cost the other clients a turn.
func (t *inTurn) abort() {
	t.release()
	t.part.abort()
}

// release ends the turn, once.
func (t *inTurn) release() {
	if !t.isReleased.Swap(true) && t.endTurn != nil {
		t.endTurn()
	}
}

// values returns how many times the response may be as large as the key.
func (p *part) values() int {
	if p.req.Kind == session.Get {
		return 1
	}
	return valuesOf(p.req.Commands)
}
