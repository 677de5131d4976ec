package replicate

import (
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/transfer"
	"github.com/rondel-project/rondel/agent/store/session"
)

// handoffs bring records that were acknowledged without the slot's owner, or without all
// copies, to the owner: hinted hand-off (S6). The owner merges them as writes of its own.
type handoffs struct {
	*base
	writes    *writes
	transfers *transfer.Transfers
}

// callHandoff is the hand-off that a request waits for.
type callHandoff struct {
	id      session.ID
	sentAt  int64
	to      ring.Incarnation
	version session.Version // that the owner has
}

// maxHandoffs bounds the hand-offs of one tick: after a partition, an owner must not be
// overloaded with merges.
const maxHandoffs = 256

// tick goes on with the hints, which are a queue. It hands off a record when it was not sent a moment ago.
// This member's own are done when all copies have them.
func (f *handoffs) tick() {
	for x := range f.DueHints(maxHandoffs, 2*f.Params.Resend) {
		switch h, owner := x.Slot(), f.Table().Slots[x.Slot()].Owner; {
		case f.IsAlone():
		case f.IsOpen(h):
			if f.IsLeased() && f.writes.slots[h][x.ID] == nil && !f.hasMissingCopy(h, x.ID) {
				f.SetHinted(x, false)
			}
		case owner != 0 && owner != f.Self().Num && f.Self().Num != 0 && !f.Table().Stalled(h):
			f.SendBulk(f.Incarnation(owner), &message.Handoff{SlotEpoch: f.At(h), Update: f.StoredUpdate(x)})
		}
	}
}

func (f *handoffs) hasMissingCopy(h ring.Slot, id session.ID) bool {
	for _, x := range f.Table().Slots[h].InSync {
		if x != f.Self() && f.transfers.HasMissed(h, x.Num, id) {
			return true
		}
	}
	return false
}

// comesFirst reports whether a call must wait until the owner has this member's flush of a key's database,
// and then its record of the session. Otherwise the owner would change its older record, and the later stamps
// would replace what this member has acknowledged.
func (f *handoffs) comesFirst(c *call, owner member.Number) bool {
	if f.Records.Hinted() == 0 || f.IsAlone() || f.Table().StandIn(c.slot) != 0 {
		return false
	}
	to := f.Incarnation(owner)
	pastFlush := c.handoff != nil && c.handoff.to == to && c.handoff.id == c.req.ID
	return !pastFlush && f.handOff(c, f.Records.Flush(c.slot, c.req.ID), to) || f.handOff(c, f.Records.Get(c.slot, c.req.ID), to)
}

// handOff sends a hinted record for a call. It reports false if there is none, or the owner has it.
func (f *handoffs) handOff(c *call, e *session.Entry, to ring.Incarnation) bool {
	if e == nil || !e.Hinted {
		return false
	}
	x := c.handoff
	sent := x != nil && x.to == to && x.id == e.ID
	if sent && e.Version().Compare(x.version) <= 0 {
		return false
	}
	if !sent || f.Now().Since(x.sentAt) >= f.Params.Resend {
		c.handoff = &callHandoff{id: e.ID, sentAt: f.Now().Mono, to: to}
		f.Send(to, &message.Handoff{SlotEpoch: f.At(c.slot), Update: f.StoredUpdate(e)})
	}
	return true
}

// accept merges a record from another member, as a write of this owner.
func (f *handoffs) accept(h ring.Slot, from ring.Incarnation, u *session.Update, merged func()) {
	if !f.Serves(h) || from.Num != 0 && !f.IsOpen(h) || u == nil || u.Full == nil {
		return
	}
	f.Clock.See(u.Full.Newest())
	f.writes.accept(&op{slot: h, handoff: u, merged: merged, from: from, deadline: f.Now().Mono + int64(f.Params.OpBudget)})
}

// acceptFetched merges a record that this owner has asked a copy for. If the owner keeps nothing
// of it, no tombstone would ever remove it there, so the copy discards it.
func (f *handoffs) acceptFetched(h ring.Slot, from ring.Incarnation, u *session.Update) {
	f.accept(h, ring.Incarnation{}, u, func() {
		if f.Records.Get(h, u.ID) == nil {
			f.SendBulk(from, &message.Discard{SlotEpoch: f.At(h), Items: []message.Item{{ID: u.ID, Version: u.Version()}}})
		}
	})
}

// onReplicate accepts the records that a member without a leader has written while this one owns
// the slot. It acknowledges the write when all are merged, since the sender then names this
// member as a replica.
func (f *handoffs) onReplicate(from ring.Incarnation, m *message.Replicate) {
	kept := &message.Replicate{SlotEpoch: m.SlotEpoch, Write: m.Write} // m ends with this step
	for _, u := range m.Updates {
		if u.Full == nil {
			f.Acknowledge(from, m, true)
			return
		}
		kept.Updates = append(kept.Updates, new(*u))
	}
	left := len(kept.Updates)
	for _, u := range kept.Updates {
		f.accept(m.Slot, from, u, func() {
			if left--; left == 0 {
				f.Acknowledge(from, kept, false)
			}
		})
	}
}

// onAck ends a hand-off when the owner and all copies have the record. It reports true if
// only the owner has it: this member keeps the hint, and the owner can serve the session.
func (f *handoffs) onAck(m *message.HandoffAck) bool {
	if m.Slot >= ring.Slots {
		return false
	}
	e := f.Records.Get(m.Slot, m.ID)
	if e == nil || f.DropIfOld(replica.Hint{Entry: e, Since: f.Now().Mono}) || e.Version().Compare(m.Version) > 0 {
		return false
	}
	if m.Epoch != 0 {
		f.SetHinted(e, false)
		return false
	}
	return true
}

// startMerge begins the write that merges a handed-off record into e's, if that lacks anything. Equal contents
// with a higher version are merged, too: the version of the result is above both, so that all copies store it.
func (ws *writes) startMerge(o *op, e *session.Entry) {
	h, u := o.slot, o.handoff
	var mine *session.Update
	if e != nil && (ws.IsOpen(h) || ws.Counts(e)) {
		mine = ws.StoredUpdate(e)
	}
	// A key that this member has deleted and forgotten must not return (E7).
	deleted := ws.Absence.HasForgotten() && u.Full.Origin != session.Unmarked && !u.Full.Dead && !u.Full.Apart
	if mine == nil && (u.IsExpired() || u.Full.IsVoid() || deleted) || ws.IsOldFlush(u.Full) {
		ws.ackHandoff(o)
		return
	}
	o.result = ws.Merge(mine, u)
	m := o.result.Full
	if mine != nil && session.SameContent(m, e.Record()) && u.Version().Compare(e.Version()) <= 0 {
		if !m.Dead && o.result.Left > mine.Left { // only used
			ws.touches.Extend(e, ws.Now().Mono+int64(o.result.Left))
		}
		ws.ackHandoff(o)
		return
	}
	base := ws.FirstVersion(h)
	if e != nil {
		base = session.Version{Gen: ws.Gen(h, e.Record()), Ver: e.Ver}
	}
	v := session.Version{Gen: ws.Gen(h, m), Ver: max(base.Ver, m.Ver, u.Full.Ver) + 1}
	if base.Gen.Compare(v.Gen) > 0 {
		v.Gen = base.Gen
	}
	ws.launch(h, o, e, &session.Change{Next: m.Restamp(v), Full: true}, nil)
}

// hintReplay marks the records of a repeated operation for hand-off, if a member without a
// leader acknowledges it. The owner may have failed before it committed the operation, so that no other
// member has the result. rotated is the session's new id, if it got one.
func (ws *writes) hintReplay(h ring.Slot, e *session.Entry, rotated session.ID) {
	if ws.IsOpen(h) {
		return
	}
	if rotated != "" {
		if twin := ws.Records.Get(h, rotated); twin != nil {
			ws.AddHint(twin, ws.Now().Mono)
		}
	}
	ws.AddHint(e, ws.Now().Mono) // last, because the response waits for this log record
}

// ackHandoff acknowledges that this owner has the record. While some copies lack it, the slot
// epoch in the message is 0: the sender goes on with the hand-off, since this owner may die.
func (ws *writes) ackHandoff(o *op) { ws.merged = append(ws.merged, o) }

func (ws *writes) sendHandoffAck(o *op) {
	if o.merged != nil {
		o.merged()
	}
	if o.from.Num == 0 {
		return
	}
	at := ws.At(o.slot)
	if e := ws.Records.Get(o.slot, o.handoff.ID); e != nil && e.Hinted {
		at.Epoch = 0
	}
	ws.SendBulk(o.from, &message.HandoffAck{SlotEpoch: at, ID: o.handoff.ID, Version: o.handoff.Version()})
}
