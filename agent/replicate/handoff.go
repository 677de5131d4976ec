package replicate

import (
	"github.com/rondel-project/rondel/agent/member"
	"github.com/rondel-project/rondel/agent/replicate/message"
	"github.com/rondel-project/rondel/agent/replicate/replica"
	"github.com/rondel-project/rondel/agent/replicate/transfer"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session"
)

// handoffs bring records that were acknowledged without the slot's owner, or without all
// copies, to the owner: hinted hand-off (S6). The owner merges them as writes of its own.
type handoffs struct {
	*replica.State
	writes    *writes
	transfers *transfer.Transfers
	sentAt    int64
}

// callHandoff is the hand-off that a request waits for.
type callHandoff struct {
	sentAt  int64
	to      ring.Incarnation
	version session.Version // that the owner has
}

// maxHandoffs bounds the hand-offs of one tick: after a partition, an owner must not be
// overloaded with merges.
const maxHandoffs = 256

// tick hands off the records that are hinted. This member's own are done when all copies
// have them.
func (f *handoffs) tick() {
	if len(f.Hints) == 0 || f.Now.Since(f.sentAt) < 2*f.Params.Resend {
		return
	}
	f.sentAt = f.Now.Mono
	f.DropOldHints()
	all := f.Hints
	f.Hints = nil
	budget, later := maxHandoffs, []replica.Hint(nil)
	for i, x := range all {
		if budget == 0 {
			f.Hints = append(f.Hints, all[i:]...) // they come first the next time
			break
		}
		h := x.Slot()
		if !x.Hinted || f.Records.Get(h, x.Rec.ID) != x.Entry {
			continue
		}
		later = append(later, x)
		switch owner := f.Table.Slots[h].Owner; {
		case f.IsOpen(h):
			if f.writes.slots[h][x.Rec.ID] == nil && !f.hasMissingCopy(h, x.Rec.ID) {
				f.SetHinted(x.Entry, false)
			}
		case owner != 0 && owner != f.Self.Num:
			budget--
			f.SendBulk(f.Incarnation(owner), &message.Handoff{SlotEpoch: f.At(h), Update: f.StoredUpdate(x.Entry)})
		}
	}
	f.Hints = append(f.Hints, later...)
}

func (f *handoffs) hasMissingCopy(h ring.Slot, id session.ID) bool {
	for _, x := range f.Table.Slots[h].InSync {
		if x != f.Self && f.transfers.HasMissed(h, x.Num, id) {
			return true
		}
	}
	return false
}

// comesFirst reports whether a call must wait until the owner has this member's record of
// the session. Otherwise the owner would change its older record, and the later stamps
// would replace what this member has acknowledged.
func (f *handoffs) comesFirst(c *call, owner member.Number) bool {
	e := f.Records.Get(c.slot, c.req.ID)
	to, x := f.Incarnation(owner), c.handoff
	if e == nil || !e.Hinted || f.Table.StandIn(c.slot) != 0 || x != nil && x.to == to && e.Rec.Version().Compare(x.version) <= 0 {
		return false
	}
	if x == nil || x.to != to || f.Now.Since(x.sentAt) >= f.Params.Resend {
		c.handoff = &callHandoff{sentAt: f.Now.Mono, to: to}
		f.Send(to, &message.Handoff{SlotEpoch: f.At(c.slot), Update: f.StoredUpdate(e)})
	}
	return true
}

// accept merges a record from another member, as a write of this owner.
func (f *handoffs) accept(h ring.Slot, from ring.Incarnation, u *session.Update, merged func()) {
	if !f.IsOpen(h) || u == nil || u.Full == nil {
		return
	}
	f.Clock.See(u.Full.Attrs.List())
	f.writes.accept(&op{slot: h, handoff: u, merged: merged, from: from, deadline: f.Now.Mono + int64(f.Params.OpBudget)})
}

// acceptFetched merges a record that this owner has asked a copy for. If it has expired and the
// owner has none, no tombstone would ever remove it there, so the copy discards it.
func (f *handoffs) acceptFetched(h ring.Slot, from ring.Incarnation, u *session.Update) {
	f.accept(h, ring.Incarnation{}, u, func() {
		if u.IsExpired() && f.Records.Get(h, u.ID) == nil {
			f.SendBulk(from, &message.Discard{SlotEpoch: f.At(h), Items: []message.Item{{ID: u.ID, Version: u.Version()}}})
		}
	})
}

// onReplicate accepts the records that a detached member has written while this one owns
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
	if e == nil || !e.Hinted || e.Rec.Version().Compare(m.Version) > 0 {
		return false
	}
	if m.Epoch != 0 {
		f.SetHinted(e, false)
		return false
	}
	return true
}

// merge returns the change that merges a handed-off record into rec; nil if rec has all
// of it. Equal contents with a higher version are merged, too: the version of the result
// is above both, so that all copies store it.
func (ws *writes) merge(h ring.Slot, rec *session.Record, u *session.Update) *session.Change {
	if rec == nil && u.IsExpired() {
		return nil
	}
	m, conflicts := session.Merge(rec, u.Full)
	if rec != nil && session.SameContent(m, rec) && u.Full.Version().Compare(rec.Version()) <= 0 {
		return nil
	}
	ws.Stats.MergeConflicts += uint64(conflicts)
	v := session.Version{Gen: ws.Gen(h, m), Ver: m.Ver + 1}
	if rec != nil {
		v.Ver = max(rec.Ver, u.Full.Ver) + 1
	}
	return &session.Change{Next: m.Restamp(v), Full: true}
}

// hintReplay marks the records of a repeated operation for hand-off, if a detached member
// acknowledges it. The owner may have failed before it committed the operation, so that no other
// member has the result. rotated is the session's new id, if it got one.
func (ws *writes) hintReplay(h ring.Slot, e *session.Entry, rotated session.ID) {
	if ws.IsOpen(h) {
		return
	}
	if rotated != "" {
		if twin := ws.Records.Get(h, rotated); twin != nil {
			ws.AddHint(twin, ws.Now.Mono)
		}
	}
	ws.AddHint(e, ws.Now.Mono) // last, because the response waits for this log record
}

// ackHandoff acknowledges that this owner has the record. While some copies lack it, the slot
// epoch in the message is 0: the sender goes on with the hand-off, since this owner may die.
func (ws *writes) ackHandoff(o *op) {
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
