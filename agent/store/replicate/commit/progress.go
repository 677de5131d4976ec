package commit

import (
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// This file tells other parts what the replicas have, and what they still lack.

// WaitFor reports whether some write of a slot waits for a member.
func (r *Replicas) WaitFor(h ring.Slot, x ring.Incarnation) bool {
	for w := range r.inSlot(h) {
		if slices.Contains(w.awaited, awaited{who: x}) {
			return true
		}
	}
	return false
}

// LastPending returns the number of a slot's last pending write, or zero.
func (r *Replicas) LastPending(h ring.Slot) (last uint64) {
	for w := range r.inSlot(h) {
		last = max(last, w.number)
	}
	return last
}

// FirstPending returns a number below which no write is pending, or will be (R3).
func (r *Replicas) FirstPending() uint64 {
	for ; r.endedUpTo < len(r.all); r.endedUpTo++ {
		if w := r.all[r.endedUpTo]; !w.done {
			return w.firstNumber
		}
	}
	return r.lastNumber + 1
}

// AreMissed reports whether an in-sync replica lacks a committed write of a slot.
func (r *Replicas) AreMissed(h ring.Slot) bool { return r.transfers.AreMissed(h) }

// Holders implements Committer. Only the owner of an open slot knows them.
func (r *Replicas) Holders(h ring.Slot, id session.ID) []member.Number {
	if !r.view.IsOpen(h) {
		return nil
	}
	inSync := r.view.Table().Slots[h].InSync
	all := make([]member.Number, 0, len(inSync))
	for _, x := range inSync {
		if x != r.view.Self() && !r.transfers.HasMissed(h, x.Num, id) {
			all = append(all, x.Num)
		}
	}
	return all
}
