package commit

import (
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// This file changes whom the pending writes of Replicas wait for, and tells other parts what the replicas have.

// SendAgain asks all replicas for acknowledgements in a new slot epoch (N4).
func (r *Replicas) SendAgain(h ring.Slot) {
	for w := range r.inSlot(h) {
		delete(r.byNumber, w.number) // earlier acknowledgements do not count
		r.address(w, nil)
		r.send(w)
		r.check(w)
	}
}

// DropUnreachable has a slot's writes go on without the replicas that are not on this member's side (S2).
func (r *Replicas) DropUnreachable(h ring.Slot) {
	r.stopAwaiting(h, func(a awaited) bool { return !a.acked && !r.view.IsAlive(a.who) })
}

func (r *Replicas) stopAwaiting(h ring.Slot, which func(awaited) bool) {
	for w := range r.inSlot(h) {
		w.awaited = slices.DeleteFunc(w.awaited, which)
		r.check(w)
	}
}

// AddLearner has a slot's pending and future writes wait for a learner, too (N9).
func (r *Replicas) AddLearner(h ring.Slot, x ring.Incarnation) {
	r.learners[h] = x
	for w := range r.inSlot(h) {
		w.awaited = append(w.awaited, awaited{who: x})
		r.peers.Send(x, r.inFull(w))
	}
}

// RemoveLearner ends that, unless the learner is in sync by now.
func (r *Replicas) RemoveLearner(h ring.Slot) {
	x := r.learners[h]
	r.learners[h] = ring.Incarnation{}
	if !r.view.Table().Slots[h].InSyncHas(x) {
		r.stopAwaiting(h, func(a awaited) bool { return a.who == x })
	}
}

// LearnerOf returns the learner that gets a slot's writes, or zero.
func (r *Replicas) LearnerOf(h ring.Slot) ring.Incarnation { return r.learners[h] }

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

// Refusal implements Committer. It rejects a write if too few replicas are in sync (W1).
func (r *Replicas) Refusal(h ring.Slot, acks int8) *session.Response {
	table := r.view.Table()
	switch inSync := len(table.Slots[h].InSync); {
	case r.view.Refuses() && inSync < int(table.Settings.MinCopies):
		return message.Unavailable("too_few_copies", "too few copies of the session are in sync to accept a write; try again")
	case acks > 0 && inSync-1 < int(acks):
		return message.Unavailable("too_few_copies", "fewer copies are in sync than ?acks= asks for")
	}
	return nil
}

// IsInDoubt implements Committer. It reports false, since replicas reject what an earlier owner sends (W4).
func (r *Replicas) IsInDoubt(ring.Slot, uint64) bool { return false }

// Abilities implements Committer.
func (r *Replicas) Abilities() Abilities {
	return Abilities{HasAll: true, SeesAllWrites: true, SeveralKeys: true, LargeRecords: true}
}

// AddStats adds what was counted here.
func (r *Replicas) AddStats(s *replica.Stats) { s.Writes, s.Degraded = r.begun, r.degraded }
