package replicate

import (
	"cmp"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// write is one commit. Replicas, the log and the next owner have all of its changes or none.
type write struct {
	number                uint64 // another one in each slot epoch
	slot                  ring.Slot
	done                  bool
	collected, firstAcked bool
	replicas              []member.Number
	unowned               bool // begun without an open slot

	op   *op // nil: the session expires or is evicted
	resp *session.Response

	change                     // of the op's session
	others  []*change          // of a rotation's new id, or of a batch's further keys
	updates []*session.Update  // one for each change
	full    *message.Replicate // with full records, for copies that need them
	copies  []writeCopy
	read    []session.ID // see batches.readers

	firstNumber uint64
	began       int64
	sentAt      int64

	queue []*op // the next writes
	reads []*op // that must see the result

	logged uint64 // the last log record that has it; 0: none

	generation uint64 // in a store outside of the members

	room struct { // for what most writes need: one allocation
		updates [1]*session.Update
		update  session.Update
		message message.Replicate
		copies  [2]writeCopy
	}
}

// change is what a write does to one session.
type change struct {
	entry *session.Entry  // as it was found last
	base  uint64          // the checksum of the record that the session had when the write began; 0: none
	next  *session.Record // that it has once the write is committed
	times
	latest  time.Duration // session.Update.Latest, from when the write began
	isTrace bool          // Clients see no difference: it is for a merge, or keeps a result.
	renamed bool          // see keyvalue.Change.Renamed
	lived   bool
}

// times says how old a session is, and how long it lives on.
type times struct {
	age, left time.Duration
	given     bool // by a merge, an import or a key's command; otherwise the write counts as a use
	ofKey     bool
}

// isUse reports whether a client's request has set the time left, and not a merge or an import.
func (t times) isUse() bool { return !t.given || t.ofKey }

// changes yields all changes, the op's own first.
func (w *write) changes(yield func(*change) bool) {
	if yield(&w.change) {
		slices.Values(w.others)(yield)
	}
}

// writeCopy is a copy whose acknowledgement the write needs.
type writeCopy struct {
	member ring.Incarnation
	acked  bool
}

// launch sends a change to the copies.
func (ws *writes) launch(h ring.Slot, o *op, e *session.Entry, c *session.Change, resp *session.Response) *write {
	w := ws.newWrite(h, o, e, c, resp)
	if c.Twin != nil {
		twin := &change{entry: ws.Records.Get(h, c.Twin.ID), times: times{age: ws.Now().Since(e.Born)}}
		w.others = append(w.others, twin)
		ws.add(w, twin, &session.Change{Next: c.Twin, Full: true}, nil)
	}
	ws.begin(w)
	return w
}

// newWrite returns a write with its first change.
func (ws *writes) newWrite(h ring.Slot, o *op, e *session.Entry, c *session.Change, resp *session.Response) *write {
	w := &write{slot: h, op: o, resp: resp, began: ws.Now().Mono, unowned: !ws.IsOpen(h)}
	w.change, w.updates = change{entry: e, times: o.times(), isTrace: o.leavesOnlyTrace(resp)}, w.room.updates[:0]
	ws.add(w, &w.change, c, &w.room.update)
	return w
}

// add completes one of a write's changes, and has the session's requests wait for the write.
func (ws *writes) add(w *write, x *change, c *session.Change, room *session.Update) {
	if x.next = c.Next; x.entry != nil {
		x.base = x.entry.Sum()
	}
	u := x.withTimes(ws.Update(x.entry, c, room))
	x.latest = ws.LatestAfter(x.entry, &x.next.Header, u.Left, x.isUse())
	u.Latest, w.updates = x.latest, append(w.updates, u)
	if ws.slots[w.slot] == nil {
		ws.slots[w.slot] = make(map[session.ID]*write)
	}
	ws.slots[w.slot][x.next.ID] = w
	ws.changes.Add(w.slot, x.next.ID)
}

// begin logs a write and sends it.
func (ws *writes) begin(w *write) {
	ws.stats.Writes++
	ws.number(w)
	w.copies = ws.copiesOf(w.slot, w.room.copies[:0])
	ws.log(w)
	ws.pending = append(ws.pending, w)
	ws.send(w)
	ws.check(w)
	if o := w.op; o != nil && o.req != nil && o.req.Acks == session.AcksNone && w.resp != nil {
		early := *w.resp
		early.Owner = ws.Self().Num
		ws.finish(o, &early)
	}
}

// number gives the write the number that the copies acknowledge.
func (ws *writes) number(w *write) {
	if w.number = ws.lastNumber + 1; !ws.HasBackend() {
		w.number = ws.NextSeq()
	}
	w.firstNumber, ws.lastNumber = cmp.Or(w.firstNumber, w.number), w.number
	ws.byNumber[w.number] = w
}

// copiesOf appends the members that must acknowledge each write to the slot: those in
// sync and the learner that is catching up (W3).
func (ws *writes) copiesOf(h ring.Slot, out []writeCopy) []writeCopy {
	if ws.HasBackend() {
		return append(out, writeCopy{}) // the store
	}
	if !ws.IsOpen(h) && !ws.IsAlone() { // a stand-in
		return out
	}
	for _, x := range ws.Table().Slots[h].InSync {
		if ws.IsAlone() {
			x = ws.RunOf(x.Num)
		}
		if x.Num != ws.Self().Num && ws.IsAlive(x) {
			out = append(out, writeCopy{member: x})
		}
	}
	if l := ws.LearnerOf(h); l.Num != 0 && ws.IsAlive(l) && !slices.Contains(out, writeCopy{member: l}) {
		out = append(out, writeCopy{member: l})
	}
	return out
}

// leavesOnlyTrace reports whether the op's commands, and those that have joined it, change nothing that clients see.
func (o *op) leavesOnlyTrace(resp *session.Response) bool {
	return resp != nil && o.req.Kind == session.Run && !resp.Wrote && !slices.ContainsFunc(o.joined, func(j joinedOp) bool { return j.resp.Wrote })
}
