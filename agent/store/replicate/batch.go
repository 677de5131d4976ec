package replicate

import (
	"context"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// batches runs the scripts and transactions that use several keys of a slot, or take long (W9).
//
// A batch runs on committed records, and its changes become one write if nothing that it has seen has changed or is
// being written. Most do so in the step in which they arrive. One that has to wait, or that runs outside the steps,
// holds its database's part of the slot: other writes wait, so that it cannot starve. Reads go on.
//
// With an external store a batch uses and holds only its op's key, which is loaded before the batch begins and stays
// in memory while it is held. If the save fails, the op begins again like any other write.
type batches struct {
	*answers
	writes *writes
	server *server
	holds  []*batch
	// readers has the pending writes for the keys that their batches have only read. A later write of such a key
	// must not become visible first.
	readers map[session.ID]*write
}

// batch is an op on its way to a write.
type batch struct {
	op        *op
	pool      session.Pool
	oneKey    bool // it can use only its op's key
	unchanged bool // an earlier copy has made no version, so this one must not

	space   *space // of the last run; nil: it has to run
	effect  keyvalue.Effect
	isLong  bool
	running bool // outside the steps
	asked   int  // reads under way that prepare its keys
	write   *write
	due     bool  // it may be able to go on
	done    bool  // It holds nothing any more. Its write may be pending.
	waiting []*op // for its hold
}

// ids returns the keys on which the last run's outcome depends.
func (x *batch) ids() []session.ID {
	ids := append(make([]session.ID, 0, 1+len(x.space.seen)), x.op.req.ID)
	for _, seen := range x.space.seen {
		ids = append(ids, seen.id)
	}
	for _, w := range x.op.req.Watched {
		if x.op.req.ID.SharesSlot(w.ID) {
			ids = append(ids, w.ID)
		}
	}
	return ids
}

// covers reports whether the batch holds a key of its slot.
func (x *batch) covers(id session.ID) bool {
	if x.oneKey {
		return id == x.op.req.ID
	}
	return id.Pool() == x.pool
}

// maxAsked bounds the keys that a batch prepares at a time.
const maxAsked = 256

// retryGap is how long a long batch keeps its effect after its deadline. By then its client has sent it again.
const retryGap = 300 * time.Millisecond

// begin begins an op as a batch.
func (b *batches) begin(o *op, unchanged bool) {
	x := &batch{op: o, pool: o.req.ID.Pool(), oneKey: !b.Table().CommitsTogether(), unchanged: unchanged}
	if x.oneKey && o.req.NamesOtherKeys() { // a transaction cannot leave out their commands
		b.finish(o, session.Fail(session.Invalid, "several_keys", "the store of sessions cannot commit several keys at once; nothing was written"))
		return
	}
	if b.advance(x); !x.done {
		b.holds = append(b.holds, x)
	}
}

// holder returns the batch that holds a key, or nil.
func (b *batches) holder(h ring.Slot, id session.ID) *batch {
	for _, x := range b.holds {
		if x.op.slot == h && x.covers(id) && !x.done {
			return x
		}
	}
	return nil
}

// blocks reports whether a key must not expire or be evicted now. A brief batch just runs again.
func (b *batches) blocks(h ring.Slot, id session.ID) bool {
	x := b.holder(h, id)
	return x != nil && x.isLong && (x.running || x.space != nil) || b.readers[id] != nil
}

// delays reports whether a write of a key would have to wait for a batch.
func (b *batches) delays(h ring.Slot, id session.ID) bool {
	return b.holder(h, id) != nil || b.readers[id] != nil
}

// delay has an op wait if its key must not be written now, and reports whether it does. A batch itself depends on
// merges and on the reads that prepare its keys, so these pass its hold.
func (b *batches) delay(o *op) bool {
	if len(b.holds)+len(b.readers) == 0 || o.handoff != nil {
		return false
	}
	switch x, w := b.holder(o.slot, o.req.ID), b.readers[o.req.ID]; {
	case x != nil && x.write == nil && o.repeats(x.op):
		x.op.deadline, x.due = max(x.op.deadline, o.deadline), true
		b.addDuplicate(x.op, o)
	case x != nil && o.then == nil:
		o.loaded = false // the key may leave memory when the hold ends
		b.enqueue(&x.waiting, o, "a script or transaction")
	case w != nil:
		b.enqueue(&w.reads, o, "a script or transaction")
	default:
		return false
	}
	return true
}

// advance takes a batch as far as it gets without waiting.
func (b *batches) advance(x *batch) {
	o := x.op
	for !x.done && !x.running && x.asked == 0 {
		switch refusal := b.refusal(x); {
		case x.write != nil:
			x.done = x.write.collected
			return
		case x.isLong && x.space != nil && o.deadline <= b.Now().Mono && b.Now().Since(o.deadline) < retryGap:
			return
		case refusal != nil:
			b.end(x, refusal)
		case x.space == nil && x.isLong && b.isWriting(x):
			return
		case x.space == nil:
			b.run(x)
		case x.space.hasChanged():
			x.space = nil
		case b.hasToWait(x):
			return
		default:
			b.commit(x)
		}
	}
}

// refusal returns the response for a batch that cannot go on, or nil.
func (b *batches) refusal(x *batch) *session.Response {
	o := x.op
	if o.deadline <= b.Now().Mono || b.LeaseOver() || !b.Serves(o.slot) {
		return message.Retry()
	}
	// Another side may have done it, and handed off the result.
	e := b.Records.Get(o.slot, o.req.ID)
	if r := session.Replay(b.writes.recordOf(e), o.req); r != nil {
		return r
	}
	if o.req.AutoOp && b.writes.hasPassed(o, e) {
		return message.Retry()
	}
	return b.writes.checkCopies(o.slot, o.req)
}

// end answers a batch that writes nothing.
func (b *batches) end(x *batch, r *session.Response) {
	if x.done = true; r.Replay {
		b.writes.answerUnchanged(x.op, b.Records.Get(x.op.slot, x.op.req.ID), r)
	} else {
		b.finish(x.op, r)
	}
}

// isWriting reports whether a key that the batch holds has a pending write.
func (b *batches) isWriting(x *batch) bool {
	for id := range b.writes.slots[x.op.slot] {
		if x.covers(id) {
			return true
		}
	}
	return false
}

// run runs a batch's commands, or has them run outside the steps.
func (b *batches) run(x *batch) {
	p := &space{s: b.Store, batch: x, at: b.Now(), away: b.IsAway(), read: func(f func()) { f() }}
	job := keyvalue.Batch{Commands: x.op.req.Commands, Space: p, Now: time.UnixMilli(b.Now().Wall), Brief: !x.isLong}
	if job.Brief {
		if x.effect = runBatch(context.Background(), b.RunBatch, job); x.effect.Yield {
			x.isLong = true
		} else {
			x.space = p
		}
		return
	}
	job.Commands = x.op.req.Clone().Commands // the op may be answered meanwhile
	runner, effect := b.RunBatch, keyvalue.Effect{}
	x.running = true
	b.StartJob(replica.Job{
		Run: func(ctx context.Context, read func(func())) {
			p.read = read
			effect = runBatch(ctx, runner, job)
		},
		Then: func() { x.space, x.effect, x.running, x.due = p, effect, false, true },
	})
}

// runBatch contains a panic, after which nothing has changed.
func runBatch(ctx context.Context, run keyvalue.BatchRunner, job keyvalue.Batch) (effect keyvalue.Effect) {
	defer contain.Panic(contain.Sessions, nil)
	return run(ctx, job)
}

// hasToWait reports whether a key of the batch is being written, or needs what a read of it would wait for. Then it
// begins such reads.
func (b *batches) hasToWait(x *batch) bool {
	o, ids := x.op, x.ids()
	isBusy := func(id session.ID) bool { return b.writes.slots[o.slot][id] != nil || b.readers[id] != nil }
	if slices.ContainsFunc(ids, isBusy) || x.space.scanned && b.isWriting(x) {
		return true
	}
	ids = slices.DeleteFunc(ids, func(id session.ID) bool { return b.server.isPrepared(o.slot, id, x.space.at.Mono) })
	x.asked = min(len(ids), maxAsked)
	for _, id := range ids[:x.asked] {
		b.serve(&op{slot: o.slot, req: &session.Request{Kind: session.Head, ID: id, Timed: true}, deadline: o.deadline, then: func(r *session.Response) {
			if x.asked, x.due = x.asked-1, true; r.Status != session.OK && r.Status != session.NotFound && !x.done {
				b.end(x, new(*r))
			}
		}})
	}
	return len(ids) > 0
}

// commit begins the write of a batch's effect, or answers the batch if there is nothing to write.
func (b *batches) commit(x *batch) {
	ws, o := b.writes, x.op
	for _, seen := range x.space.seen {
		if e := b.Records.Get(o.slot, seen.id); e != nil {
			e.Referenced = true
		}
	}
	own, others, resp := b.changesOf(x)
	own.entry = b.Records.Get(o.slot, o.req.ID)
	if own.change == nil && len(others) == 0 && !b.keepsResult(x, resp) {
		if o.mayBeCopy() && !x.unchanged && !resp.IsTransient() {
			ws.results.Add(o.slot, o.req.Op, resp, false)
		}
		b.end(x, resp)
		return
	}
	if x.unchanged {
		b.end(x, message.Retry())
		return
	}
	rec := ws.recordOf(own.entry)
	if refusal := session.CheckClaim(rec, o.req, b.Now().Mono); refusal != nil { // the result would end the claim
		b.end(x, refusal)
		return
	}
	c := session.KeepResult(own.change, rec, o.req, resp, ws.env(&op{slot: o.slot, req: &session.Request{ID: o.req.ID}, stamp: o.stamp}, own.entry, rec))
	o.left, resp.Wrote = c.Left, own.wrote
	w := ws.newWrite(o.slot, o, own.entry, c, resp)
	w.renamed = own.renamed
	for _, k := range others {
		w.others = append(w.others, &change{entry: k.entry, times: keyTimes(k.change.Left), isTrace: !k.wrote, renamed: k.renamed})
		ws.add(w, w.others[len(w.others)-1], k.change, new(session.Update))
	}
	for _, id := range x.ids() {
		if ws.slots[o.slot][id] != w {
			b.readers[id], w.read = w, append(w.read, id)
		}
	}
	x.write, x.done = w, !x.space.scanned // a scan has also read the keys that do not exist
	ws.begin(w)
}

// keepsResult reports whether a batch that changes nothing makes a version all the same: see session.Env.KeepsResults.
func (b *batches) keepsResult(x *batch, resp *session.Response) bool {
	hasRun := resp.Status == session.OK || resp.Code == session.CodeYield
	return hasRun && !x.unchanged && x.op.req.Op != (session.OpID{}) && b.writes.stored.isInDoubt(x.op)
}

// keyChange is a batch's change of one key.
type keyChange struct {
	entry   *session.Entry
	change  *session.Change
	wrote   bool // see session.Response.Wrote
	renamed bool
}

// changesOf returns what a batch changes of its op's key and of others. If it fails, there are no changes.
func (b *batches) changesOf(x *batch) (own keyChange, others []keyChange, resp *session.Response) {
	ws, o, h := b.writes, x.op, x.op.slot
	if resp = b.failure(x); resp != nil {
		return keyChange{}, nil, resp
	}
	for _, k := range x.effect.Changes {
		id := o.req.ID.Sibling(k.Name)
		e := b.Records.Get(h, id)
		rec := ws.recordOf(e)
		c, r := session.ApplyChange(rec, id, k.Change, ws.env(&op{slot: h, req: &session.Request{ID: id}, stamp: o.stamp}, e, rec))
		if r.Status != session.OK {
			return keyChange{}, nil, r
		}
		if r.Wrote {
			ws.watches.Void(h, id)
		}
		if c == nil {
			continue
		}
		if ws.room.MustWait(rec, c.Next) {
			return keyChange{}, nil, evictionIsBehind()
		}
		if refusal := ws.checkRoom(rec, c.Next); refusal != nil {
			return keyChange{}, nil, refusal
		}
		if ws.room.OnWrite(rec, c.Next); id == o.req.ID {
			own.change, own.wrote, own.renamed = c, r.Wrote, k.Renamed
		} else {
			others = append(others, keyChange{e, c, r.Wrote, k.Renamed})
		}
	}
	return own, others, &session.Response{Status: session.OK, ID: o.req.ID, Value: x.effect.Replies, Replicas: ws.replicas(h, o.req.ID)}
}

// failure returns the response to a batch whose effect does not count, or nil.
func (b *batches) failure(x *batch) *session.Response {
	req, effect := x.op.req, &x.effect
	isWritten := func(w session.Watched) bool { return !b.writes.watches.IsValid(x.op.slot, w.ID, w.Ticket) }
	switch {
	case req.Watch && isWritten(session.Watched{ID: req.ID, Ticket: req.Value}), slices.ContainsFunc(req.Watched, isWritten), b.isOutdated(x.op):
		return session.Fail(session.VersionMismatch, "version_mismatch", "a key was written since WATCH")
	case effect.Elsewhere:
		return session.Fail(session.Conflict, session.CodeYield, "the script uses a key of another slot")
	case effect.TooLarge != "":
		return session.Fail(session.TooLarge, "session_too_large", effect.TooLarge)
	case len(effect.Replies) == 0:
		return session.Fail(session.Invalid, "internal", "internal error, nothing was changed; the log of the key's owner says more")
	}
	return nil
}

// isOutdated reports whether an external store has another version of a key than the op asks for. Tickets do not
// show what other members have saved there.
func (b *batches) isOutdated(o *op) bool {
	if !b.HasBackend() || len(o.req.IfMatch) == 0 {
		return false
	}
	var now session.Version
	if e := b.Records.Get(o.slot, o.req.ID); e != nil && !e.Dead {
		now = e.Version()
	}
	return !slices.Contains(o.req.IfMatch, now)
}

// onEnd must be called when a write is committed or given up.
func (b *batches) onEnd(w *write) {
	for _, id := range w.read {
		delete(b.readers, id)
	}
	for _, x := range b.holds {
		x.due = x.due || x.op.slot == w.slot
	}
}

// tick has the batches notice that their time is over.
func (b *batches) tick() {
	for _, x := range b.holds {
		x.due = true
	}
}

// resume goes on with a batch that is due, and releases the ops that have waited if it is done. It reports false if
// there is none.
func (b *batches) resume() bool {
	i := slices.IndexFunc(b.holds, func(x *batch) bool { return x.due || x.done })
	if i < 0 {
		return false
	}
	x := b.holds[i]
	x.due = false
	if b.advance(x); x.done {
		b.holds = slices.DeleteFunc(b.holds, func(y *batch) bool { return y == x })
		for _, o := range x.waiting {
			b.serve(o)
		}
	}
	return true
}

// close ends the batches of a slot that this member does not serve any more (N1).
func (b *batches) close(h ring.Slot) {
	for _, x := range b.holds {
		if x.op.slot != h {
			continue
		}
		if x.write == nil {
			b.end(x, message.Retry())
		}
		for _, o := range takeAll(&x.waiting) {
			b.finish(o, message.Retry())
		}
	}
}
