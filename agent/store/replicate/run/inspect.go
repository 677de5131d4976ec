package run

import (
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// This file tells other parts what is running.

// IsWriting reports whether a session has a pending write.
func (r *Runner) IsWriting(h ring.Slot, id session.ID) bool { return r.writes.pending[h][id] != nil }

// IsInUse reports whether a session has a pending write, or a batch holds it. If it left memory, the batch would
// take it for missing.
func (r *Runner) IsInUse(h ring.Slot, id session.ID) bool {
	return r.IsWriting(h, id) || r.holds.delays(h, id)
}

// EachWriting calls f for the sessions of a slot that have a pending write, in no particular order.
func (r *Runner) EachWriting(h ring.Slot, f func(session.ID)) {
	for id := range r.writes.pending[h] {
		f(id)
	}
}

// EachEnding is EachWriting for the tombstones that Expire and Evict have begun.
func (r *Runner) EachEnding(h ring.Slot, f func(session.ID)) {
	for id, w := range r.writes.pending[h] {
		if w.op == nil {
			f(id)
		}
	}
}

// IsPending reports whether an op's write has begun, so that it may take effect.
func (r *Runner) IsPending(o *request.Op) bool {
	w := r.writes.pending[o.Slot][o.Request.ID]
	if w == nil {
		return false
	}
	for x := range w.ops {
		if x == o || slices.Contains(x.Duplicates, o) {
			return true
		}
	}
	return false
}

// Holds returns the number of batches that hold keys.
func (r *Runner) Holds() int { return len(r.holds.batches) }

// AddStats adds what was counted here.
func (r *Runner) AddStats(s *replica.Stats) {
	s.Reads += r.reads
	s.Joined, s.OutOfMemory, s.TombstonesFull = r.joined, r.writes.outOfMemory, r.writes.tombstonesFull
}

// Longest returns the lengths of the longest queues: of ops that wait for a write or a batch, of a session's next
// writes, and of an op's duplicates.
func (r *Runner) Longest() (waiting, queued, duplicates int) {
	for _, x := range r.holds.batches {
		waiting, duplicates = max(waiting, len(x.waiting)), max(duplicates, len(x.op.Duplicates))
	}
	for _, slot := range r.writes.pending {
		for _, w := range slot {
			waiting, queued = max(waiting, len(w.reads)), max(queued, len(w.queue))
			for _, o := range slices.AppendSeq(slices.Clone(w.queue), w.ops) {
				duplicates = max(duplicates, len(o.Duplicates))
			}
		}
	}
	return waiting, queued, duplicates
}
