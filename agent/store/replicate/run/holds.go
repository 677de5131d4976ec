package run

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/answer"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// holds keeps writes away from the keys that batches depend on (W9).
//
// Most batches become a write in the step in which they arrive. One that has to wait, or that runs outside the steps,
// holds its database's part of the slot: other writes wait, so that it cannot starve. Reads go on.
type holds struct {
	answers *answer.Answers

	batches []*batch
	// readers has the pending writes for the keys that their batches have only read. A later write of such a key
	// must not become visible first.
	readers map[session.ID]*write
}

// batch is a script or transaction on its way to a write.
type batch struct {
	op        *request.Op
	pool      session.Pool
	oneKey    bool // It can use only its op's key.
	unchanged bool // An earlier copy has made no version, so this one must not.

	space   *space // of the last run; nil: it has to run
	effect  keyvalue.Effect
	isLong  bool
	running bool // outside the steps
	asked   int  // reads under way that prepare its keys
	write   *write
	due     bool          // It may be able to go on.
	done    bool          // It holds nothing any more. Its write may be pending.
	waiting []*request.Op // for its hold
}

// covers reports whether the batch holds a key of its slot.
func (x *batch) covers(id session.ID) bool {
	if x.oneKey {
		return id == x.op.Request.ID
	}
	return id.Pool() == x.pool
}

// holder returns the batch that holds a key, or nil.
func (hs *holds) holder(h ring.Slot, id session.ID) *batch {
	for _, x := range hs.batches {
		if x.op.Slot == h && x.covers(id) && !x.done {
			return x
		}
	}
	return nil
}

// keepsAlive reports whether a key must not expire or be evicted now. A brief batch just runs again.
func (hs *holds) keepsAlive(h ring.Slot, id session.ID) bool {
	x := hs.holder(h, id)
	return x != nil && x.isLong && (x.running || x.space != nil) || hs.readers[id] != nil
}

// delays reports whether a write of a key would have to wait for a batch.
func (hs *holds) delays(h ring.Slot, id session.ID) bool {
	return hs.holder(h, id) != nil || hs.readers[id] != nil
}

// delay has an op wait if its key must not be written now, and reports whether it does. A batch itself depends on
// merges and on the reads that prepare its keys, so these pass its hold.
func (hs *holds) delay(o *request.Op) (waits bool) {
	if len(hs.batches)+len(hs.readers) == 0 || o.Origin == request.Handoff {
		return false
	}
	switch x, w := hs.holder(o.Slot, o.Request.ID), hs.readers[o.Request.ID]; {
	case x != nil && x.write == nil && o.Repeats(x.op):
		x.op.Deadline, x.due = max(x.op.Deadline, o.Deadline), true
		hs.answers.AddDuplicate(x.op, o)
	case x != nil && o.Origin != request.Batch:
		o.Loaded = false // the key may leave memory when the hold ends
		hs.answers.Enqueue(&x.waiting, o, "a script or transaction")
	case w != nil:
		hs.answers.Enqueue(&w.reads, o, "a script or transaction")
	default:
		return false
	}
	return true
}

// onEnd must be called when a write has ended.
func (hs *holds) onEnd(w *write) {
	for _, id := range w.read {
		delete(hs.readers, id)
	}
	for _, x := range hs.batches {
		x.due = x.due || x.op.Slot == w.Slot
	}
}
