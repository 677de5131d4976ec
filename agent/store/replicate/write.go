package replicate

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/keystate"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/once"
	"github.com/rondel-project/rondel/agent/store/replicate/readlease"
	"github.com/rondel-project/rondel/agent/store/replicate/touch"
	"github.com/rondel-project/rondel/agent/store/replicate/transfer"
	"github.com/rondel-project/rondel/agent/store/session"
)

// writes are the changes that copies have not acknowledged yet: at most one for each
// session, with the requests that wait for it (W2).
//
// A write waits for all copies (W5). If a copy dies, the leader removes it from those in
// sync, and sendAgain goes on with the others (N4); a member that is alone does so by
// itself (S2). If the owner loses the slot, close ends the write, and the agent that got the request
// sends it to the next owner (N1).
type writes struct {
	*answers
	changes   *changes
	transfers *transfer.Transfers
	touches   *touch.Replicator
	stored    *stored
	lender    *readlease.Loans
	room      room
	batches   *batches
	learners  [ring.Slots]ring.Incarnation
	events    []event
	// extend moves the deadline of a session unless the time is zero, and answers the op.
	extend     func(*op, *session.Entry, time.Duration, *session.Response)
	slots      [ring.Slots]map[session.ID]*write
	watches    keystate.Watches
	results    once.Results
	since      [ring.Slots]uint64 // the slot epoch before which another member may have owned the slot
	byNumber   map[uint64]*write
	pending    []*write // in the order in which they began; some may be done
	doneUpTo   int      // in pending
	lastNumber uint64
}

type room interface {
	OnWrite(rec, next *session.Record)
	MustWait(rec, next *session.Record) bool
	Lacks(rec, next *session.Record) bool
	FreeMemory() int
}

// LearnerOf implements touch.Learners.
func (ws *writes) LearnerOf(h ring.Slot) ring.Incarnation { return ws.learners[h] }

// accept begins the op's write, or has it wait for the one before it.
func (ws *writes) accept(o *op) {
	w := ws.slots[o.slot][o.sessionID()]
	if w == nil {
		ws.startAll([]*op{o}, nil)
		return
	}
	if !ws.joinDuplicate(w, o) {
		ws.appendTo(w, o)
	}
}

func (ws *writes) appendTo(w *write, o *op) {
	if len(w.queue) >= ws.Params.MaxQueue {
		ws.finish(o, message.Unavailable("overloaded", "too many writes wait for this session; try again"))
		return
	}
	w.queue = append(w.queue, o)
}

// joinDuplicate gives an operation that was sent again the outcome of the first one, which
// is under way or in the queue.
func (ws *writes) joinDuplicate(w *write, o *op) bool {
	for x := range w.ops {
		if o.repeats(x) {
			ws.addDuplicate(x, o)
			return true
		}
	}
	i := slices.IndexFunc(w.queue, o.repeats)
	if i >= 0 {
		ws.addDuplicate(w.queue[i], o)
	}
	return i >= 0
}

// startAll begins what waited for a write, in order. The first write of each session
// begins, and the others wait for it. (After a rotation there may be two sessions.)
func (ws *writes) startAll(queue, reads []*op) {
	for len(queue) > 0 {
		o := queue[0]
		queue = queue[1:]
		if w := ws.slots[o.slot][o.sessionID()]; w != nil {
			if !ws.joinDuplicate(w, o) {
				w.queue = append(w.queue, o)
			}
			continue
		}
		if ws.batches.delay(o) {
			continue
		}
		if o.handoff == nil && (o.deadline <= ws.Now().Mono || ws.LeaseOver() || !ws.Serves(o.slot)) {
			ws.finish(o, message.Retry())
			continue
		}
		ws.start(o, &queue)
	}
	for _, o := range reads {
		ws.serve(o)
	}
}

// renames reports whether the op deletes a key because it has got another name.
func (o *op) renames() bool {
	return o != nil && o.req != nil && o.req.Kind == session.Run && o.req.NewID != ""
}

func (o *op) sessionID() session.ID {
	if o.handoff != nil {
		return o.handoff.ID
	}
	return o.req.ID
}

// start begins a write, or answers the op if it changes nothing. It takes the ops that join the write from a queue.
func (ws *writes) start(o *op, queue *[]*op) {
	h := o.slot
	if refusal := ws.checkCopies(h, o.req); refusal != nil {
		ws.finish(o, refusal)
		return
	}
	e := ws.Records.GetAgain(o.entry, h, o.sessionID())
	if o.handoff != nil {
		ws.startMerge(o, e)
		return
	}
	if e != nil && e.IsExpired(ws.Now().Mono) && (ws.IsOpen(h) || ws.Counts(e)) { // while the op was in a queue
		ws.serve(o)
		return
	}
	switch earlier, late := ws.earlierResult(o, e); {
	case late:
		ws.finish(o, message.Retry())
	case earlier == nil && e != nil && o.req.AutoOp && e.IsFullFor(o.req.Op, ws.Now().Mono):
		ws.finish(o, message.Unavailable("overloaded", "too many results of this session's writes are awaited; try again"))
	case earlier == nil || earlier.Lost:
		ws.run(o, e, earlier != nil, queue)
	case earlier.Renewed && e != nil && !e.Dead:
		ws.extend(o, e, 0, &earlier.Response)
	default:
		ws.answerUnchanged(o, e, &earlier.Response)
	}
}

// earlierResult returns the result of an earlier copy of an op that has made no version, or nil. It reports true if
// the op must be dropped.
func (ws *writes) earlierResult(o *op, e *session.Entry) (earlier *once.Result, late bool) {
	// Its agent may have had another owner's response.
	late = o.epoch < ws.since[o.slot] || o.req.AutoOp && ws.hasPassed(o, e)
	if o.mayBeCopy() && !late {
		return ws.results.Find(o.slot, o.req.Op, ws.Now().Mono)
	}
	return nil, late
}

// hasPassed reports whether the records show that the op's agent has stopped waiting for it.
func (ws *writes) hasPassed(o *op, e *session.Entry) bool {
	if ws.Table().Settings.AlwaysLoad { // without a cache nothing fences the owners of a store
		return e != nil && e.Record().HasPassed(o.req.Op)
	}
	return ws.Records.HasPassed(o.slot, o.req.Op)
}

// run does a client's write. unchanged says that an earlier copy of it has made no version, so this one must not.
func (ws *writes) run(o *op, e *session.Entry, unchanged bool, queue *[]*op) {
	h, rec := o.slot, ws.recordOf(e)
	if o.req.Reach == session.SeveralKeys {
		ws.batches.begin(o, unchanged)
		return
	}
	c, resp := apply(rec, o.req, ws.env(o, e, rec))
	switch {
	case resp.Code == session.CodeYield && o.req.Reach == session.AnyKey:
		ws.batches.begin(o, unchanged)
		return
	case resp.IsTransient(): // the key is claimed, so a copy of the op may succeed
		ws.finish(o, resp)
		return
	case c == nil || c.Next == nil:
	case unchanged:
		ws.finish(o, message.Retry())
		return
	case ws.room.MustWait(rec, c.Next):
		ws.finish(o, evictionIsBehind())
		return
	default:
		if refusal := ws.checkRoom(rec, c.Next); refusal != nil {
			c, resp = nil, refusal
		}
	}
	if resp.Wrote {
		ws.watches.Void(h, o.req.ID)
	}
	if e != nil && o.req.Kind == session.Run {
		e.Referenced = true
	}
	if (c == nil || c.Next == nil) && o.mayBeCopy() && !unchanged && !resp.Replay {
		ws.results.Add(h, o.req.Op, resp, c != nil)
	}
	switch {
	case c == nil:
		ws.answerUnchanged(o, e, resp)
	case c.Next == nil:
		ws.extend(o, e, c.Left, resp)
	case c.Twin != nil && ws.slots[h][c.Twin.ID] != nil:
		ws.appendTo(ws.slots[h][c.Twin.ID], o)
	default:
		if c.Twin != nil {
			ws.mergeTwin(h, c)
		}
		ws.join(o, e, c, queue)
		ws.room.OnWrite(rec, c.Next)
		o.left = c.Left
		ws.launch(h, o, e, c, resp)
	}
}

func evictionIsBehind() *session.Response {
	return message.Unavailable("overloaded", "writes need more room than eviction can make so quickly; try again")
}

// checkRoom rejects a change for which there is no room. rec is nil if there was no session.
func (ws *writes) checkRoom(rec, next *session.Record) *session.Response {
	switch {
	case ws.room.Lacks(rec, next):
		ws.stats.OutOfMemory++
		return message.Unavailable(session.CodeOutOfMemory, `session.max_memory or session.max_count is reached, and session.eviction is "noeviction"`)
	case (rec == nil || rec.Dead) && !next.Dead && next.ID.In(ws.Table().Settings.Unsharded) != next.ID:
		return session.Fail(session.Conflict, "resharded", "redis.unsharded has just changed for this database; try again")
	}
	return nil
}

// answerUnchanged answers a write that is refused, was done before, or has no effect.
func (ws *writes) answerUnchanged(o *op, e *session.Entry, resp *session.Response) {
	if resp.Status == session.OK {
		resp.Replicas = ws.replicas(o.slot, o.req.ID)
	}
	if resp.Status == session.OK && resp.Replay {
		ws.hintReplay(o.slot, e, resp.NewID)
		resp.SetTimes(e, ws.Now().Mono)
		if e.Ver == resp.Version.Ver {
			ws.announceEnd(e.Record(), o) // the owner that did it may have lost the slot first
		}
	}
	o.dependOn(e)
	ws.finish(o, resp)
}

// apply runs a client's write. session.Apply computes the change without touching the record, so a
// panic in it leaves the replicated state whole, and fails only this request.
func apply(rec *session.Record, req *session.Request, env session.Env) (c *session.Change, resp *session.Response) {
	defer contain.Panic(contain.Sessions, func() {
		resp = session.Fail(session.Invalid, "internal", "internal error, nothing was changed; the log of the session's owner says more")
	})
	return session.Apply(rec, req, env)
}

// checkCopies refuses a write if too few copies are in sync (W1, ?acks=).
func (ws *writes) checkCopies(h ring.Slot, req *session.Request) *session.Response {
	s := &ws.Table().Slots[h]
	if ws.Refuses() && len(s.InSync) < int(ws.Table().Settings.MinCopies) {
		return message.Unavailable("too_few_copies", "too few copies of the session are in sync to accept a write; try again")
	}
	if req != nil && req.Acks > 0 && !ws.HasBackend() && len(s.InSync)-1 < int(req.Acks) {
		return message.Unavailable("too_few_copies", "fewer copies are in sync than ?acks= asks for")
	}
	return nil
}

// mergeTwin merges the session that a rotation creates with one that has its id
// already: both sides of a partition may have done the same rotation.
func (ws *writes) mergeTwin(h ring.Slot, c *session.Change) {
	if e := ws.Records.Get(h, c.Twin.ID); e != nil {
		m := ws.Merge(ws.StoredUpdate(e), ws.FullUpdate(e, c.Twin)).Full
		c.Twin = m.Restamp(session.Version{Gen: ws.Gen(h, m), Ver: max(e.Ver, c.Twin.Ver) + 1})
	}
}

// recordOf returns the record that a write is based on. Of a leftover only the version counts.
func (ws *writes) recordOf(e *session.Entry) *session.Record {
	switch {
	case e == nil:
		return nil
	case ws.IsOpen(e.Slot()) || ws.Counts(e):
		return e.Record()
	}
	return &session.Record{Header: session.Header{ID: e.ID, Dead: true, Gen: e.Gen, Ver: e.Ver}}
}

// env returns what session.Apply needs for an op besides the request and the record, which is e's.
func (ws *writes) env(o *op, e *session.Entry, rec *session.Record) session.Env {
	h, d := o.slot, &ws.Defaults
	env := session.Env{
		Gen: ws.Gen(h, rec), Stamp: ws.stampOf(o, rec), Now: ws.Now().Mono, Wall: ws.Now().Wall,
		MaxSize: d.MaxSize, TTL: d.TTL, MaxAge: d.MaxAge, Run: ws.Run, Sides: ws.Sides(h, e),
		KeepRemoved: ws.Table().KeepsRemovals(), KeepRemovedFor: ws.Params.Tombstone,
		FreeMemory:   ws.room.FreeMemory(),
		External:     ws.HasBackend(),
		LargeKeys:    d.LargeKeys && ws.Table().CommitsTogether(),
		KeepsResults: ws.stored.isInDoubt(o),
		Written:      o.req.Watch && !ws.watches.IsValid(h, o.req.ID, o.req.Value),
	}
	env.Sides.Flushed = ws.Records.Flushed(h, o.req.ID)
	if e != nil {
		env.Read, env.Left = e.Read, ws.TimeLeft(e)
	} else if env.MayCreate = ws.MayCreate(h, o.req.ID); o.req.ID.Named() {
		first := ws.FirstVersion(h)
		env.Gen, env.After = first.Gen, first.Ver
	}
	return env
}

// stampOf returns a write's stamp: the one from when it entered the cluster, but above all that it replaces (W8).
func (ws *writes) stampOf(o *op, rec *session.Record) session.Stamp {
	stamp := o.stamp
	if stamp == 0 {
		stamp = ws.Stamp().HLC
	}
	if stamp = max(stamp, ws.Absence.Settled()+1, ws.Records.Flushed(o.slot, o.req.ID)+1); rec != nil {
		stamp = max(stamp, rec.Newest()+1)
	}
	ws.Clock.See(stamp)
	return session.Stamp{HLC: stamp, Num: ws.Self().Num}
}

// merges reports whether the write, or one that waits for it, merges another member's record.
func (w *write) merges() bool {
	isMerge := func(o *op) bool { return o != nil && o.handoff != nil }
	return isMerge(w.op) || slices.ContainsFunc(w.queue, isMerge)
}

// bury begins to write the tombstone of a session that has expired or is evicted. It returns nil if too few
// copies are in sync.
func (ws *writes) bury(e *session.Entry, expired bool) *write {
	h := e.Slot()
	if ws.checkCopies(h, nil) != nil {
		return nil
	}
	rec := e.Record()
	return ws.launch(h, nil, e, session.End(rec, expired, ws.env(&op{slot: h, req: &session.Request{ID: e.ID}}, e, rec)), nil)
}

// Expire implements expiry.Writes.
func (ws *writes) Expire(e *session.Entry) bool {
	return !ws.batches.blocks(e.Slot(), e.ID) && ws.bury(e, true) != nil
}

// Evict implements expiry.Writes.
func (ws *writes) Evict(e *session.Entry) bool {
	return !ws.batches.blocks(e.Slot(), e.ID) && !e.IsClaimed(ws.Now().Mono) && ws.bury(e, false) != nil
}

// IsWriting implements expiry.Writes.
func (ws *writes) IsWriting(h ring.Slot, id session.ID) bool { return ws.slots[h][id] != nil }

// IsInUse implements expiry.Holds.
func (ws *writes) IsInUse(h ring.Slot, id session.ID) bool {
	return ws.slots[h][id] != nil || ws.batches.delays(h, id)
}

// EachEnding implements expiry.Writes.
func (ws *writes) EachEnding(h ring.Slot, f func(session.ID)) {
	for id, w := range ws.slots[h] {
		if w.op == nil {
			f(id)
		}
	}
}

// isEnding reports whether the session is about to expire or to be evicted. A use
// cannot save it any more: some copies may have the tombstone.
func (ws *writes) isEnding(h ring.Slot, id session.ID) bool {
	w := ws.slots[h][id]
	return w != nil && w.op == nil && w.next.Dead
}

// isPending reports whether the call's write is on its way to the copies.
func (ws *writes) isPending(c *call) bool {
	w := ws.slots[c.slot][c.req.ID]
	if w == nil {
		return false
	}
	ofCall := func(o *op) bool { return o.call == c }
	for o := range w.ops {
		if ofCall(o) || slices.ContainsFunc(o.duplicates, ofCall) {
			return true
		}
	}
	return false
}

// inOrder returns the slot's writes in the order in which they began.
func (ws *writes) inOrder(h ring.Slot) []*write {
	list := make([]*write, 0, len(ws.slots[h]))
	for id, w := range ws.slots[h] {
		if id == w.next.ID && !w.done {
			list = append(list, w)
		}
	}
	slices.SortFunc(list, func(a, b *write) int { return int(a.firstNumber) - int(b.firstNumber) })
	return list
}

// replicas returns the other members that have the session's present record. Only the
// owner of an open slot knows.
func (ws *writes) replicas(h ring.Slot, id session.ID) []member.Number {
	if !ws.IsOpen(h) || ws.HasBackend() {
		return nil
	}
	in := ws.Table().Slots[h].InSync
	out := make([]member.Number, 0, len(in))
	for _, x := range in {
		if x != ws.Self() && !ws.transfers.HasMissed(h, x.Num, id) {
			out = append(out, x.Num)
		}
	}
	return out
}
