package restart

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// OnContact is called when a process that no table names stops serving alone (S7). Sessions that were created
// meanwhile cannot have been deleted elsewhere, and a tombstone revives nothing, so both are handed off however
// old they are.
func (r *Restart) OnContact() {
	r.store.RenewHints(func(e *session.Entry) bool { return e.Born >= r.view.Started().Mono || !e.Removed() && e.Dead })
}

// WouldHave reports whether a member outside a slot's set would have a session if it existed. Otherwise an absent
// member may have it.
func (r *Restart) WouldHave(h ring.Slot, id session.ID) bool {
	return r.isNew(h, id) || r.KnowsMissing(h, id.Named()) && (!r.mayHaveMissed(id) || r.hasGivenUp())
}

// mayHaveMissed reports whether an id may have been issued after a crash, by members that went on without this one.
func (r *Restart) mayHaveMissed(id session.ID) bool {
	issued, ok := r.issuedAt(id)
	return ok && r.found.Crashed && issued.Add(time.Second+issueSlack).After(r.ranUntil) // ids carry whole seconds
}

// issuedAt returns the date of an id. It reports false if the application has chosen the id.
func (r *Restart) issuedAt(id session.ID) (time.Time, bool) {
	parts, err := r.view.Keys().ParseAny(string(id))
	return parts.Issued, err == nil && !parts.Named && !parts.Own
}

// KnowsMissing reports whether a restarted member that is alone may say that it lacks a session.
func (r *Restart) KnowsMissing(h ring.Slot, named bool) bool {
	switch {
	case !r.view.IsAlone() || r.view.IsNamed():
		return false
	case r.store.HoldsLoaded(h) == replica.Complete:
		return true
	case r.found.Crashed && named: // a name does not show its age, and new visitors read theirs first
		return true
	}
	return r.hasGivenUp()
}

// hasGivenUp reports whether a leader would have restarted the slots of absent members empty by now (L4).
func (r *Restart) hasGivenUp() bool {
	s, waited := &r.view.Table().Settings, r.view.Now().Since(r.view.Started().Mono)
	return s.StallTimeout > 0 && waited >= s.StallTimeout && (r.found.Crashed || waited >= s.ReapAfter)
}

// issueSlack is by how much the clock of another member that issues ids may be ahead.
const issueSlack = 2 * time.Second

// IssueLead returns how far ahead of its clock this process dates its start and the ids that it issues. A crash
// may have lost the stamps which show that another member's clock is ahead.
func (r *Restart) IssueLead() time.Duration {
	if r.view.IsNamed() || !r.found.Crashed {
		return 0
	}
	return issueSlack
}

// isNew reports whether an id was issued after this process had started and the slot's holders were gone.
func (r *Restart) isNew(h ring.Slot, id session.ID) bool {
	now := r.store.WallTime().Add(r.IssueLead())
	started := now.Add(-r.view.Now().Since(r.view.Started().Mono))
	since := max(started.UnixMilli(), r.RanUntil().UnixMilli()) // ids carry whole seconds, so none from this one counts
	switch {
	case r.view.IsAlone() && r.view.IsNamed():
		return false
	case !r.view.IsAlone():
		// This rule trusts clocks, so it applies only while new sessions have no other slot to go to.
		for other := range ring.Slot(ring.Slots) {
			if r.view.Table().Slots[other].Epoch != 0 && !r.view.Table().Stalled(other) {
				return false
			}
		}
		for _, x := range r.view.Table().Slots[h].InSync {
			if slices.Contains(r.view.Gossip(), x) {
				return false
			}
			since = max(since, r.peers.Peer(x.Num).AliveUntil())
		}
	}
	issued, ok := r.issuedAt(id)
	// An id from the future means that this clock is behind, as it may be after a power failure.
	until := max(now.UnixMilli(), r.RanUntil().UnixMilli()) + issueSlack.Milliseconds()
	return ok && issued.UnixMilli() > since && issued.UnixMilli() <= until
}
