package replicate

import (
	"cmp"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// send sends the write to all copies that have not acknowledged it.
func (ws *writes) send(w *write) {
	w.sentAt = ws.Now().Mono
	if ws.HasBackend() {
		ws.stored.save(w)
		return
	}
	msg := &w.room.message
	if msg.Updates != nil { // it was sent before, and may not have left yet
		msg = &message.Replicate{}
	}
	msg.SlotEpoch, msg.Write, msg.Updates = ws.At(w.slot), w.number, w.updates
	for i := range w.copies {
		if !w.copies[i].acked {
			ws.Send(w.copies[i].member, msg)
		}
	}
}

// inFull returns the write with full records, for a copy that lacks the record before.
func (ws *writes) inFull(w *write) *message.Replicate {
	if w.full == nil || w.full.Write != w.number {
		w.full = &message.Replicate{SlotEpoch: ws.At(w.slot), Write: w.number}
		for x := range w.changes {
			w.full.Updates = append(w.full.Updates, ws.fullUpdate(w, x))
		}
	}
	return w.full
}

func (ws *writes) fullUpdate(w *write, x *change) *session.Update {
	u := x.withTimes(ws.FullUpdate(ws.entryOf(w, x), x.next))
	u.Latest = max(x.latest, ws.LatestAfter(x.entry, &x.next.Header, u.Left, false)) // it may have been touched meanwhile
	return u
}

// withTimes gives an update the change's times.
func (x *change) withTimes(u *session.Update) *session.Update {
	if u.Age = max(u.Age, x.age); x.left > 0 && !x.next.Dead && x.next.TTL > 0 {
		u.Left = x.left
	}
	return u
}

// onAck takes the acknowledgement of a copy.
func (ws *writes) onAck(from ring.Incarnation, w *write) {
	for i := range w.copies {
		if w.copies[i].member == from && !w.copies[i].acked {
			w.copies[i].acked = true
			ws.Peer(from.Num).OnAck(ws.Now().Since(w.began))
			ws.OnWait(ws.Now().Since(w.began))
			ws.check(w)
			return
		}
	}
}

// check commits the write if every copy has acknowledged it (W5).
func (ws *writes) check(w *write) {
	if w.done {
		return
	}
	if !slices.ContainsFunc(w.copies, func(c writeCopy) bool { return !c.acked }) {
		if ws.lender.MayCommit(w.slot) && ws.checkCopies(w.slot, nil) == nil {
			ws.commit(w)
		}
		return
	}
	if w.op != nil && w.op.req != nil && w.op.req.Acks == 1 && !w.firstAcked {
		if acked := w.ackedInSync(&ws.Table().Slots[w.slot]); acked != nil {
			w.firstAcked = true
			ws.events = append(ws.events, event{w, func() {
				early := *w.resp
				early.Replicas = w.replicas
				ws.finish(w.op, &early)
			}})
			w.replicas = acked
		}
	}
}

// event is what has happened to a write, with what follows from it.
type event struct {
	w    *write
	then func()
}

// collect goes on with the writes that have ended, and with the batches whose reads are answered.
func (ws *writes) collect() {
	for i := 0; i < len(ws.events); i++ {
		ws.events[i].then()
	}
	ws.events = nil
	for _, o := range takeAll(&ws.probed) {
		o.then(o.resp)
	}
}

// ackedInSync returns the members in sync that have acknowledged the write.
func (w *write) ackedInSync(s *ring.SlotState) (out []member.Number) {
	for _, c := range w.copies {
		if c.acked && s.InSyncHas(c.member) {
			out = append(out, c.member.Num)
		}
	}
	return out
}

// commit makes the write's records those of their sessions, answers it and begins the next one.
func (ws *writes) commit(w *write) {
	ws.end(w)
	partial, logged := ws.skippedCopies(w) || w.unowned, ws.isLoggedLast(w)
	if partial {
		ws.stats.Degraded++
		ws.lender.StopNotices()
	}
	i := 0
	for x := range w.changes {
		before := ws.entryOf(w, x)
		x.lived = before != nil && !before.Dead && !before.IsFlushed()
		delta := ws.mergeOtherSide(w, x, w.updates[i])
		ws.store(w, x, delta, logged, partial)
		if partial {
			ws.AddHint(x.entry, w.began)
		}
		i++
	}
	w.replicas = w.ackedInSync(&ws.Table().Slots[w.slot])
	ws.events = append(ws.events, event{w, func() { ws.onCommitted(w) }})
}

func (ws *writes) onCommitted(w *write) {
	ws.free(w)
	for x := range w.changes {
		if w.op.dependOn(x.entry); x.lived && !x.renamed {
			ws.announceEnd(x.next, w.op)
		}
	}
	ws.answer(w)
	if w.op != nil && w.op.handoff != nil {
		ws.ackHandoff(w.op)
	}
	ws.startAll(w.queue, w.reads)
}

// mergeOtherSide keeps what another member has written here while the write was pending: for a moment, two that
// have no leader can both serve a slot. It returns the update that leads to x.next, which is u unless it has merged.
func (ws *writes) mergeOtherSide(w *write, x *change, u *session.Update) *session.Update {
	if e := x.entry; e != nil && e.Hinted && e.Sum() != x.base {
		u = ws.Merge(ws.StoredUpdate(e), ws.fullUpdate(w, x))
		x.next = u.Full
	}
	return u
}

// announceEnd reports a key that an op has deleted, or that has expired if there is no op.
func (ws *writes) announceEnd(rec *session.Record, o *op) {
	if rec.Dead && rec.ID.IsKey() && !o.renames() {
		ws.ReportEnded(replica.Ended{ID: rec.ID, Version: rec.Ver, Expired: o == nil})
	}
}

// end must be called when a write is committed or given up.
func (ws *writes) end(w *write) {
	w.done = true
	delete(ws.byNumber, w.number)
}

// free lets the next writes of an ended one's sessions begin.
func (ws *writes) free(w *write) {
	w.collected = true
	ws.batches.onEnd(w)
	for x := range w.changes {
		if !x.isTrace {
			ws.watches.Void(w.slot, x.next.ID)
		}
		delete(ws.slots[w.slot], x.next.ID)
	}
}

// entryOf returns the entry of a change's session, or nil if it has none.
func (ws *writes) entryOf(w *write, x *change) *session.Entry {
	x.entry = ws.Records.GetAgain(x.entry, w.slot, x.next.ID)
	return x.entry
}

// store stores a change of a committed write in x.entry. logged says that the log has it, and partial that some
// copy lacks it.
func (ws *writes) store(w *write, x *change, delta *session.Update, logged, partial bool) {
	t, took := session.Times{Age: x.age, Left: x.left}, ws.Now().Since(w.began)
	if x.entry != nil {
		t.Age = ws.Now().Since(x.entry.Born)
	}
	if !x.given || x.next.Dead {
		t.Left = ws.IdleTime(x.next)
	}
	sent := t.Left
	if x.ofKey && !x.next.Dead {
		t.Left = max(t.Left-took, 1) // else a key that is written all the time would live on
	}
	if x.latest > 0 {
		t.Latest = max(x.latest-took, t.Left)
	}
	switch {
	case logged:
		x.entry = ws.PutLogged(x.entry, w.slot, x.next, t)
		x.entry.Logged = max(x.entry.Logged, w.logged)
	case w.logged != 0: // the log has another base
		x.entry = ws.Put(x.entry, w.slot, x.next, t, nil)
	default:
		x.entry = ws.Put(x.entry, w.slot, x.next, t, delta)
	}
	e := x.entry
	e.Generation = w.generation
	if x.isUse() && !partial && !e.Dead && e.TTL > 0 {
		ws.Agree(e, ws.EndOfMargin(e, w.began, sent, x.latest))
	}
	if x.isUse() {
		e.Used = ws.Now().Mono
	}
}

// skippedCopies reports whether a member that is alone did not wait for all copies. They get the write as
// soon as they can be reached, or the record is handed off to the next owner (S2, S6).
func (ws *writes) skippedCopies(w *write) (skipped bool) {
	if ws.Refuses() {
		return false
	}
	check := func(x ring.Incarnation) {
		if x.Num == 0 || x == ws.Self() || slices.ContainsFunc(w.copies, func(c writeCopy) bool { return c.member == x }) {
			return
		}
		if skipped = true; ws.Owns(w.slot) {
			for c := range w.changes {
				ws.transfers.AddMissed(w.slot, x, c.next.ID)
			}
		}
	}
	for _, x := range ws.Table().Slots[w.slot].InSync {
		check(x)
	}
	check(ws.LearnerOf(w.slot))
	return skipped
}

func (ws *writes) answer(w *write) {
	if w.resp == nil {
		return
	}
	replicas := w.replicas
	w.resp.Owner, w.resp.Replicas = ws.Self().Num, replicas
	if w.op.req.Kind == session.Create {
		w.resp.Record, w.resp.Left = w.next, w.next.TTL
		if age := w.next.MaxAge; age > 0 {
			w.resp.Left = min(w.resp.Left, age)
		}
	}
	if int(w.op.req.Acks) > len(replicas) && !ws.HasBackend() {
		ws.finish(w.op, message.UnknownOutcome())
	} else {
		ws.finish(w.op, w.resp)
	}
	ws.answerJoined(w)
}

// tick sends unacknowledged writes again and reports the copies that delay them.
func (ws *writes) tick() {
	began := len(ws.pending)
	keep := ws.pending[:0]
	for _, w := range ws.pending[:began] {
		if w.done {
			continue
		}
		if ws.HasBackend() {
			keep = append(keep, w) // the store answers in any case
			continue
		}
		if ws.check(w); w.done { // it has waited for a read lease to end
			continue
		}
		allowance := ws.transferTime(w)
		if ws.Now().Since(w.sentAt) >= ws.Params.Resend+allowance {
			ws.send(w)
		}
		for _, c := range w.copies {
			if !c.acked {
				ws.ReportDelay(c.member, ws.Now().Since(w.began)-allowance)
			}
		}
		keep = append(keep, w)
	}
	// The commits in this loop have begun other writes, which stand behind.
	ws.pending, ws.doneUpTo = append(keep, ws.pending[began:]...), 0
}

// transferTime returns how long a large write may take to reach a copy.
func (ws *writes) transferTime(w *write) time.Duration {
	return ws.Params.TransferTime(message.Size(cmp.Or(w.full, &w.room.message)))
}

// dropUnreachable has the slot's writes go on without the copies that are not on this member's side (S2).
func (ws *writes) dropUnreachable(h ring.Slot) {
	if len(ws.slots[h]) == 0 {
		return
	}
	for _, w := range ws.inOrder(h) {
		w.copies = slices.DeleteFunc(w.copies, func(c writeCopy) bool { return !c.acked && !ws.IsAlive(c.member) })
		ws.check(w)
	}
}

// close ends the writes of a slot that this member does not serve any more: those that
// were sent may or may not happen, those in the queue do not (N1).
func (ws *writes) close(h ring.Slot) {
	ws.watches.Forget(h)
	ws.results[h], ws.since[h] = nil, ws.Table().Slots[h].Epoch
	ws.batches.close(h)
	for _, w := range ws.inOrder(h) {
		ws.end(w)
		ws.undoLog(w)
		ws.events = append(ws.events, event{w, func() { ws.onAbandoned(w) }})
	}
}

func (ws *writes) onAbandoned(w *write) {
	ws.free(w)
	if w.op == nil {
		ws.announceEnd(w.next, nil) // a next owner that has the tombstone announces nothing
	}
	for o := range w.ops {
		ws.finish(o, message.OwnerLost())
	}
	for _, o := range slices.Concat(w.queue, w.reads) {
		ws.finish(o, message.Retry())
	}
}

// sendAgain asks all copies for acknowledgements in a new slot epoch (N4).
func (ws *writes) sendAgain(h ring.Slot) {
	if ws.HasBackend() {
		return
	}
	for _, w := range ws.inOrder(h) {
		w.copies = ws.copiesOf(h, nil)
		delete(ws.byNumber, w.number) // earlier acknowledgements do not count
		ws.number(w)
		ws.send(w)
		ws.check(w)
	}
}

// AddLearner has the slot's writes wait for a learner, too.
func (ws *writes) AddLearner(h ring.Slot, x ring.Incarnation) {
	ws.learners[h] = x
	for _, w := range ws.inOrder(h) {
		w.copies = append(w.copies, writeCopy{member: x})
		ws.Send(x, ws.inFull(w))
	}
}

// RemoveLearner ends that.
func (ws *writes) RemoveLearner(h ring.Slot) {
	x := ws.learners[h]
	ws.learners[h] = ring.Incarnation{}
	if ws.Table().Slots[h].InSyncHas(x) {
		return
	}
	for _, w := range ws.inOrder(h) {
		w.copies = slices.DeleteFunc(w.copies, func(c writeCopy) bool { return c.member == x })
		ws.check(w)
	}
}

// WaitFor reports whether some write of the slot waits for a copy.
func (ws *writes) WaitFor(h ring.Slot, x ring.Incarnation) bool {
	for _, w := range ws.slots[h] {
		if !w.done && slices.ContainsFunc(w.copies, func(c writeCopy) bool { return c.member == x && !c.acked }) {
			return true
		}
	}
	return false
}
