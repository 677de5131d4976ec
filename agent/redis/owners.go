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

// How many requests of all clients may be under way at one owner, of those that can keep it busy or fill its
// queue to this agent. An owner that has failed delays only its own keys.
const (
	maxScripts     = 32 // each runs for up to a millisecond
	maxSlotScripts = 16 // of them in one slot, where all wait while one is long
	maxLoopScripts = 8  // of them that an event loop runs for its own clients, since this member is the owner
	maxSlowScripts = 2  // while the owner needs slowScript to give one up
	maxUnsureReads = 12 // by connections whose last reply was large, or that have had none
	maxHugeReads   = 2  // those of them that read a key many times, and all while huge values arrive
)

const slowScript = 25 * time.Millisecond

// Sizes of replies.
const (
	largeValue = 32 << 10
	hugeValue  = 256 << 10
)

// ownerQueues has the requests that wait for one owner.
type ownerQueues struct {
	scripts, inLoop, slow, unsure, huge fair.Queue
	slowLately                          atomic.Int32 // positive: one of the last scripts was slow
	hugeLately                          atomic.Int32 // positive: one of the last replies was huge
}

// queuesFor returns the queues for the owner of a key.
func (s *Server) queuesFor(id session.ID) *ownerQueues {
	slot, _ := id.Slot()
	owner := s.o.Sessions.View().Table.Slots[slot].Owner
	q, ok := s.owners.Load(owner)
	if !ok {
		q, _ = s.owners.LoadOrStore(owner, &ownerQueues{
			scripts: fair.Queue{Turns: maxScripts}, inLoop: fair.Queue{Turns: maxLoopScripts}, slow: fair.Queue{Turns: maxSlowScripts},
			unsure: fair.Queue{Turns: maxUnsureReads}, huge: fair.Queue{Turns: maxHugeReads},
		})
	}
	return q.(*ownerQueues)
}

// admitScript waits until the owner of a key may get another script. It returns nil if ctx ends first.
func (s *Server) admitScript(ctx context.Context, id session.ID) (end func(yielded bool)) {
	slot, _ := id.Slot()
	t := &scriptTurns{queues: s.queuesFor(id)}
	take := func(from *fair.Queue) bool { return t.add(from.Take(ctx, time.Millisecond)) }
	return t.beginIf(take(&s.slotScripts[slot]) && take(&t.queues.scripts) && (t.queues.slowLately.Load() <= 0 || take(&t.queues.slow)))
}

// admitDirect is admitScript for an event loop. It returns nil unless all turns are free, and no script was slow lately.
func (s *Server) admitDirect(id session.ID) (end func(yielded bool)) {
	slot, _ := id.Slot()
	t, view := &scriptTurns{queues: s.queuesFor(id)}, s.o.Sessions.View()
	runsHere := view.Table.Slots[slot].Owner == view.Self.Num
	return t.beginIf(t.queues.slowLately.Load() <= 0 && t.add(s.slotScripts[slot].Try()) && t.add(t.queues.scripts.Try()) &&
		(!runsHere || t.add(t.queues.inLoop.Try())))
}

// scriptTurns are the turns that one script has.
type scriptTurns struct {
	queues *ownerQueues
	ends   [3]func()
	count  int
	began  time.Time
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
	if slow := &t.queues.slowLately; yielded && time.Since(t.began) > slowScript {
		slow.Store(maxScripts)
	} else if slow.Load() > 0 {
		slow.Add(-1)
	}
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

// inTurn is a part that has turns at its owner until the first response.
type inTurn struct {
	*part
	isReleased       atomic.Bool
	queues           *ownerQueues
	endTurn, endHuge func() // nil: it has none
}

// needsTurn returns the part as one that needs turns, or nil.
func (c *Conn) needsTurn(p *part) *inTurn {
	if c.lastReply < largeValue || p.values() == 0 {
		return nil
	}
	return &inTurn{part: p, queues: c.s.queuesFor(p.req.ID)}
}

func (t *inTurn) isHuge() bool { return t.values() > 2 || t.queues.hugeLately.Load() > 0 }

// try takes the turns that are free, and reports whether the part may start.
func (t *inTurn) try() bool {
	if t.endTurn = t.queues.unsure.Try(); t.endTurn == nil || !t.isHuge() {
		return t.endTurn != nil
	}
	t.endHuge = t.queues.huge.Try()
	return t.endHuge != nil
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

// await waits for the turns that are missing. It returns a response if the part is not to start.
func (t *inTurn) await(ctx context.Context, c *Conn, expected time.Duration) *session.Response {
	ctx, cancel := context.WithDeadline(ctx, t.until)
	defer cancel()
	isUseless := func() bool { return c.isEvicted() && !slices.ContainsFunc(t.req.Commands, writes) }
	if t.endTurn == nil && !isUseless() {
		t.endTurn = t.queues.unsure.Take(ctx, expected)
	}
	if t.endTurn != nil && t.isHuge() && !isUseless() {
		t.endHuge = t.queues.huge.Take(ctx, expected)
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
	if lately := &t.queues.hugeLately; responseSize(r) >= hugeValue {
		lately.Store(maxUnsureReads)
	} else if (r.Status == session.OK || r.Status == session.NotFound) && lately.Load() > 0 {
		lately.Add(-1)
	}
	t.release()
	t.part.Collect(r)
}

// abort closes the connection after a panic, which must not cost the other clients a turn.
func (t *inTurn) abort() {
	t.release()
	t.part.abort()
}

// release ends the turns, once.
func (t *inTurn) release() {
	if !t.isReleased.Swap(true) {
		for _, end := range []func(){t.endHuge, t.endTurn} {
			if end != nil {
				end()
			}
		}
	}
}

// values returns how many times the response may be as large as the key.
func (p *part) values() int {
	if p.req.Kind == session.Get {
		return 1
	}
	return valuesOf(p.req.Commands)
}
