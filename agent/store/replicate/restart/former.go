package restart

import (
	"github.com/rondel-project/rondel/agent/ring"
)

// With durability = "async", a member that was away keeps its former copies until it has caught up. If a slot has no
// holder left, it restarts from one of them, and in serve mode the others are merged into that (S11).

// formerCopy is a copy of a slot that was in sync.
type formerCopy struct {
	epoch    uint64 // of the slot, then
	isLoaded bool
	until    int64 // when that ended, unless it was loaded
}

// FollowCopies is called for each table, before the records follow it.
func (r *Restart) FollowCopies(old *ring.Table) {
	table := r.view.Table()
	if old.Epoch == 0 {
		old = table
	}
	was, me := old.ByID(r.view.ID), table.ByID(r.view.ID)
	if was != nil && table.Settings.Async {
		r.noteCopies(old, was)
	}
	if !table.Settings.Async || me == nil {
		clear(r.former)
	}
	for h := ring.Slot(0); h < ring.Slots && r.view.IsNamed() && len(r.former) > 0; h++ {
		if x, ok := r.former[h]; ok && !r.keeps(h, x, me, was) {
			delete(r.former, h)
		}
	}
	r.offerCopies()
}

// noteCopies finds the slots in which a table had this process, or the one whose log it has loaded.
func (r *Restart) noteCopies(t *ring.Table, was *ring.Member) {
	x := formerCopy{isLoaded: was.Boot != r.view.Boot}
	if x.until, _ = r.store.ActiveAt(); x.isLoaded && r.store.LoadedCheckpoint() == 0 {
		return
	}
	for h := range ring.Slot(ring.Slots) {
		if t.Slots[h].InSyncHas(was.Incarnation()) && !r.view.Table().Slots[h].InSyncHas(ring.Incarnation{Num: was.Num, Boot: r.view.Boot}) {
			x.epoch = t.Slots[h].Epoch
			r.former[h] = x
		}
	}
}

// keeps hands a copy off if its slot has restarted from another one. It reports whether the copy may be needed later.
func (r *Restart) keeps(h ring.Slot, x formerCopy, me, was *ring.Member) bool {
	table := r.view.Table()
	switch {
	case table.Slots[h].InSyncHas(r.view.Self()):
		return false
	case table.Slots[h].Reset > x.epoch:
		if x.isLoaded {
			x.until = r.store.LoadedAt()
		}
		if !x.isLoaded || !me.OldDisk {
			r.store.HintSlot(h, x.until)
		}
		return false
	case was != nil && me.Discards > was.Discards: // the others may have dropped tombstones since (E2)
		return false
	}
	// Deletions settle only while all members are up (E7). From then on, a merge could undo them.
	return me.MayBeAway() || table.Stalled(h)
}

func (r *Restart) offerCopies() {
	var slots ring.SlotSet
	for h := range r.former {
		slots.Add(h)
	}
	r.lease.SetFormer(slots, r.awaits && r.TimeToAwait() > 0)
}

// HasFormerCopy reports whether a slot may restart from this member's records.
func (r *Restart) HasFormerCopy(h ring.Slot) bool {
	_, ok := r.former[h]
	return ok
}

// MayHandOff reports whether a newer table may have this member hand off a copy.
func (r *Restart) MayHandOff() bool {
	return len(r.former) > 0 || r.view.Table().Settings.Async && !r.view.IsLeased()
}
