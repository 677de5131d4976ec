package replicate

import (
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// send sends the write to all copies that have not acknowledged it.
func (ws *writes) send(w *write) {
	w.sentAt = ws.Now.Mono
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
		e := ws.entryOf(w)
		updates := []*session.Update{ws.FullUpdate(e, w.next)}
		w.setTimes(updates[0])
		if w.twin != nil {
			updates = append(updates, ws.FullUpdate(e, w.twin))
		}
		w.full = &message.Replicate{SlotEpoch: ws.At(w.slot), Write: w.number, Updates: updates}
	}
	return w.full
}

// setTimes sets the times of a merged or imported session.
func (w *write) setTimes(u *session.Update) {
	if w.left > 0 {
		u.Age, u.Left = max(u.Age, w.age), w.left
	}
}

// onAck takes the acknowledgement of a copy.
func (ws *writes) onAck(from ring.Incarnation, w *write) {
	for i := range w.copies {
		if w.copies[i].member == from && !w.copies[i].acked {
			w.copies[i].acked = true
			ws.Peer(from.Num).Delays.Add(ws.Now.Since(w.began))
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
	if w.op != nil && w.op.req != nil && w.op.req.Acks == 1 && !w.op.answered {
		if acked := w.ackedInSync(&ws.Table.Slots[w.slot]); acked != nil {
			early := *w.resp
			early.Replicas = acked
			ws.finish(w.op, &early)
		}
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

// commit makes the write the session's record, answers it and begins the next one.
func (ws *writes) commit(w *write) {
	ws.end(w)
	before, partial := ws.entryOf(w), ws.skippedCopies(w) || w.unowned
	lived := before != nil && !before.Rec.Dead && !before.IsFlushed()
	ws.mergeOtherSide(w, before)
	e, twin := ws.store(w, partial)
	if partial && !ws.isPrivateEnd(w) {
		ws.Stats.Degraded++
		ws.lender.OnPartialCommit(w.slot)
		ws.AddHint(e, w.began)
		if twin != nil {
			ws.AddHint(twin, w.began)
		}
	}
	ws.answer(w, e, twin)
	if lived {
		ws.announceEnd(w.next, w.op)
	}
	if w.op != nil && w.op.handoff != nil {
		ws.ackHandoff(w.op)
	}
	ws.startAll(w.queue, w.reads)
}

// mergeOtherSide keeps what another member has written here while the write was pending: for a moment, two that
// have no leader can both serve a slot.
func (ws *writes) mergeOtherSide(w *write, e *session.Entry) {
	if e == nil || !e.Hinted || w.base != nil && e.Rec.Sum() == w.base.Sum() {
		return
	}
	mine := ws.inFull(w).Updates[0]
	w.updates[0] = ws.Merge(ws.StoredUpdate(e), mine)
	w.next = w.updates[0].Full
}

// isPrivateEnd reports whether the others must not learn that a session has expired here. A restarted process may
// have missed its renewals, and before member.Protocol4 the tombstone would count as a deletion.
func (ws *writes) isPrivateEnd(w *write) bool {
	return w.op == nil && !ws.IsNamed() && !ws.Table.Speaks(member.Protocol4)
}

// announceEnd reports a key that an op has deleted, or that has expired if there is no op.
func (ws *writes) announceEnd(rec *session.Record, o *op) {
	if rec.Dead && rec.ID.IsKey() && !o.renames() {
		ws.Out.Ended = append(ws.Out.Ended, replica.Ended{ID: rec.ID, Version: rec.Ver, Expired: o == nil})
	}
}

// end must be called when a write is committed or given up.
func (ws *writes) end(w *write) {
	w.done = true
	if !w.isTrace() {
		ws.watches.Void(w.slot, w.next.ID)
	}
	delete(ws.byNumber, w.number)
	for _, id := range w.ids() {
		delete(ws.slots[w.slot], id)
	}
}

// entryOf returns the entry of the session that w changes, or nil if it has none.
func (ws *writes) entryOf(w *write) *session.Entry {
	w.entry = ws.Records.GetAgain(w.entry, w.slot, w.next.ID)
	return w.entry
}

// store stores the records of a committed write. partial says that some copy lacks them.
func (ws *writes) store(w *write, partial bool) (e, twin *session.Entry) {
	age, left, unused := w.op.times()
	if e := ws.entryOf(w); e != nil {
		age = ws.Now.Since(e.Born)
	}
	ofKey := w.op != nil && w.op.left > 0
	switch {
	case !unused, w.next.Dead:
		left = ws.IdleTime(w.next)
	case ofKey:
		left = max(left-ws.Now.Since(w.began), 1) // else a key that is written all the time would live on
	}
	e, twin = ws.storeLogged(w, age, left)
	e.Generation = w.generation
	if twin != nil {
		twin.Generation = w.generation
	}
	toAll := !partial
	switch {
	case w.next.Dead:
		e.CopyDeadline = 0 // the copies know nothing of the next session with this named id
	case w.op != nil && w.op.handoff != nil:
		e.CopyDeadline = min(e.CopyDeadline, e.Deadline)
	case ofKey && toAll:
		e.CopyDeadline = w.began + int64(w.op.left)
	case !unused && toAll && w.next.TTL > 0:
		e.CopyDeadline = max(e.CopyDeadline, w.began+int64(w.next.TTL))
	}
	if !unused || ofKey {
		e.Used = ws.Now.Mono
	}
	return e, twin
}

// skippedCopies reports whether a member that is alone did not wait for all copies. They get the write as
// soon as they can be reached, or the record is handed off to the next owner (S2, S6).
func (ws *writes) skippedCopies(w *write) (skipped bool) {
	if ws.Refuse {
		return false
	}
	check := func(x ring.Incarnation) {
		if x.Num == 0 || x == ws.Self || slices.ContainsFunc(w.copies, func(c writeCopy) bool { return c.member == x }) {
			return
		}
		if skipped = true; ws.Owns(w.slot) {
			for _, id := range w.ids() {
				ws.transfers.AddMissed(w.slot, x, id)
			}
		}
	}
	for _, x := range ws.Table.Slots[w.slot].InSync {
		check(x)
	}
	check(ws.Learners[w.slot])
	return skipped
}

func (ws *writes) answer(w *write, e, twin *session.Entry) {
	if w.resp == nil {
		return
	}
	replicas := w.ackedInSync(&ws.Table.Slots[w.slot])
	w.resp.Owner, w.resp.Replicas = ws.Self.Num, replicas
	if w.op.req.Kind == session.Create {
		w.resp.Record, w.resp.Left = w.next, w.next.TTL
		if age := w.next.MaxAge; age > 0 {
			w.resp.Left = min(w.resp.Left, age)
		}
	}
	w.op.dependOn(e)
	w.op.dependOn(twin)
	if int(w.op.req.Acks) > len(replicas) && !ws.HasBackend() {
		ws.finish(w.op, message.UnknownOutcome())
	} else {
		ws.finish(w.op, w.resp)
	}
	ws.answerJoined(w, e)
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
		if ws.Now.Since(w.sentAt) >= ws.Params.Resend {
			ws.send(w)
		}
		for _, c := range w.copies {
			if !c.acked {
				ws.ReportDelay(c.member, ws.Now.Since(w.began))
			}
		}
		keep = append(keep, w)
	}
	// The commits in this loop have begun other writes, which stand behind.
	ws.pending, ws.doneUpTo = append(keep, ws.pending[began:]...), 0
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
	ws.watches[h], ws.results[h], ws.since[h] = nil, nil, ws.Table.Slots[h].Epoch
	for _, w := range ws.inOrder(h) {
		ws.end(w)
		ws.undoLog(w)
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

// AddCopy has the slot's writes wait for a learner, too.
func (ws *writes) AddCopy(h ring.Slot, x ring.Incarnation) {
	for _, w := range ws.inOrder(h) {
		w.copies = append(w.copies, writeCopy{member: x})
		ws.Send(x, ws.inFull(w))
	}
}

// RemoveCopy ends that.
func (ws *writes) RemoveCopy(h ring.Slot, x ring.Incarnation) {
	for _, w := range ws.inOrder(h) {
		w.copies = slices.DeleteFunc(w.copies, func(c writeCopy) bool { return c.member == x })
		ws.check(w)
	}
}

// WaitFor reports whether some write of the slot waits for a copy.
func (ws *writes) WaitFor(h ring.Slot, x ring.Incarnation) bool {
	for _, w := range ws.slots[h] {
		if slices.ContainsFunc(w.copies, func(c writeCopy) bool { return c.member == x && !c.acked }) {
			return true
		}
	}
	return false
}
