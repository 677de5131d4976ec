package handoff

import (
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/answer"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Handoffs offers this member's hinted records to their owners, and takes those of other members.
type Handoffs struct {
	view      *replica.View
	records   records
	store     store
	clock     clock
	peers     peers
	runner    Runner
	transfers Transfers

	merged *request.List[*request.Op]
}

// New returns the hand-offs of a member.
func New(b replica.Base, answers *answer.Answers, runner Runner, transfers Transfers) *Handoffs {
	return &Handoffs{
		view: b.View, records: b.Store.Records, store: b.Store, clock: &b.Store.Clock, peers: b.Peers,
		runner: runner, transfers: transfers, merged: answers.Finished(request.Handoff),
	}
}

// maxOffers bounds the hand-offs of one tick: after a partition, an owner must not be overloaded with merges.
const maxOffers = 256

// Tick offers the next hinted records that were not offered a moment ago.
func (f *Handoffs) Tick() {
	table, self := f.view.Table(), f.view.Self().Num
	for e := range f.store.DueHints(maxOffers, 2*f.view.Params.Resend) {
		switch h, owner := e.Slot(), table.Slots[e.Slot()].Owner; {
		case f.view.IsAlone(): // the owner is out of reach
		case f.view.IsOpen(h):
			if f.isReplicated(e) {
				f.store.SetHinted(e, false)
			}
		case self == 0: // the owner listens only to processes that the table names
		case owner == 0, owner == self, table.Stalled(h): // nobody has the slot open
		default:
			f.peers.SendBulk(f.view.Incarnation(owner), &message.Handoff{SlotEpoch: f.view.At(h), Update: f.store.StoredUpdate(e)})
		}
	}
}

// isReplicated reports whether all replicas have a record of this owner.
func (f *Handoffs) isReplicated(e *session.Entry) bool {
	h := e.Slot()
	hasMissed := func(x ring.Incarnation) bool { return x != f.view.Self() && f.transfers.HasMissed(h, x.Num, e.ID) }
	return f.view.IsLeased() && !f.runner.IsWriting(h, e.ID) && !slices.ContainsFunc(f.view.Table().Slots[h].InSync, hasMissed)
}

// OnAck ends a hand-off when the owner and all replicas have the record. It reports true if only the owner has it:
// this member keeps the hint, and the owner can serve the session.
func (f *Handoffs) OnAck(m *message.HandoffAck) (onlyOwner bool) {
	if m.Slot >= ring.Slots {
		return false
	}
	e := f.records.Get(m.Slot, m.ID)
	if e == nil {
		return false
	}
	switch isDone := f.store.DropIfOld(replica.Hint{Entry: e, Since: f.view.Now().Mono}); {
	case isDone:
	case e.Version().Compare(m.Version) > 0: // it has changed since
	case m.Epoch == 0:
		return true
	default:
		f.store.SetHinted(e, false)
	}
	return false
}

// OnHandoff merges a record that another member offers.
func (f *Handoffs) OnHandoff(from ring.Incarnation, m *message.Handoff) {
	f.merge(m.Slot, from, m.Update, nil)
}

// OnRecords merges the records that this member has asked another one for. If it keeps nothing of one, no tombstone
// would ever remove it there, so it has that member discard it.
func (f *Handoffs) OnRecords(from ring.Incarnation, m *message.Records) {
	h := m.Slot
	for _, u := range m.Updates {
		f.merge(h, ring.Incarnation{}, u, func() {
			if f.records.Get(h, u.ID) == nil {
				f.peers.SendBulk(from, &message.Discard{SlotEpoch: f.view.At(h), Items: []message.Item{{ID: u.ID, Version: u.Version()}}})
			}
		})
	}
}

// OnReplicate merges the records that a member without a leader has written while this one owns the slot. It
// acknowledges the write when all are merged, since the sender then names this member as a replica.
func (f *Handoffs) OnReplicate(from ring.Incarnation, m *message.Replicate) {
	kept := &message.Replicate{SlotEpoch: m.SlotEpoch, Write: m.Write} // m ends with this step
	for _, u := range m.Updates {
		if u.Full == nil {
			f.peers.Acknowledge(from, m, true)
			return
		}
		kept.Updates = append(kept.Updates, new(*u))
	}
	left := len(kept.Updates)
	for _, u := range kept.Updates {
		f.merge(m.Slot, from, u, func() {
			left--
			if left == 0 {
				f.peers.Acknowledge(from, kept, false)
			}
		})
	}
}

// merge has a record merged. from is the member that waits for an acknowledgement, or zero.
// then, if set, is called when this member holds the record.
func (f *Handoffs) merge(h ring.Slot, from ring.Incarnation, u *session.Update, then func()) {
	switch {
	case u == nil || u.Full == nil, !f.view.Serves(h):
		return
	case from.Num != 0 && !f.view.IsOpen(h): // the sender clears its hint only on the word of an owner
		return
	}
	f.clock.See(u.Full.Newest())
	f.runner.Merge(&request.Op{Record: u, Slot: h, Origin: request.Handoff, From: from, Asker: then})
}

// Collect acknowledges the records that were merged in this step.
func (f *Handoffs) Collect() {
	for o := range f.merged.Drain {
		if then := o.Asker.(func()); then != nil {
			then()
		}
		if o.From.Num == 0 {
			continue
		}
		ack := &message.HandoffAck{SlotEpoch: f.view.At(o.Slot), ID: o.Record.ID, Version: o.Record.Version()}
		if e := f.records.Get(o.Slot, ack.ID); e != nil && e.Hinted {
			ack.Epoch = 0 // Some replica lacks it. The sender keeps it, since this owner may fail.
		}
		f.peers.SendBulk(o.From, ack)
	}
}
