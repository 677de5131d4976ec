package expiry

import (
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// sweepEvery is the time between two searches for tombstones of keys. Replicas answer no reads of a slot
// while its checksum differs from the owner's, so tombstones go in batches.
const sweepEvery = 2 * time.Second

// removeTombstone is called when a tombstone's time is over. It returns when to look at it again, if it stays.
func (x *Expiry) removeTombstone(e *session.Entry) (again int64) {
	h := e.Slot()
	switch {
	case x.writes.IsWriting(h, e.ID):
		return x.view.Now().Mono + int64(time.Second)
	case x.store.KeepsForAbsent(e):
		x.records.Extend(e, x.view.Now().Mono+int64(x.view.Params.Tombstone))
		return e.Deadline
	case !x.view.RemovesTombstones(h) && x.view.Now().Mono-e.Deadline <= int64(10*time.Minute): // its owner decides
		return x.view.Now().Mono + int64(time.Minute)
	}
	x.remove(e)
	return 0
}

// remove removes a tombstone, and has the replicas of an open slot do the same.
func (x *Expiry) remove(e *session.Entry) {
	if h := e.Slot(); x.view.IsOpen(h) {
		x.removed[h] = append(x.removed[h], message.ItemOf(e))
		x.changes.Add(h, e.ID)
	}
	x.store.Bury(e)
}

// sweep removes the tombstones of keys that are settled, and the oldest of those that have no room (E7).
func (x *Expiry) sweep() {
	taken, over := x.excess()
	if over <= 0 && x.view.Now().Since(x.sweptAt) < sweepEvery {
		return
	}
	left := MaxExpired
	if x.store.AllPresent() {
		left -= x.removeEach(left, func(e *session.Entry) bool {
			// A tombstone also has the result of the deletion, for an agent that sends it again.
			return x.view.Now().Since(e.Used) >= session.ResultTime && e.Newest() <= x.absence.Settled()
		})
	}
	x.sweptAt = x.view.Now().Mono
	if left == 0 {
		x.sweptAt = 0
		x.step.TickSoon()
	} else if left == MaxExpired && over > 0 {
		x.trim(taken.largest(), over)
	}
}

// removeEach removes at most limit of the oldest tombstones of keys, for as long as these are due. It returns their number.
func (x *Expiry) removeEach(limit int, isDue func(*session.Entry) bool) (n int) {
	if buried := Amounts(x.records.TombstoneMemory()); buried.Sum() == buried[session.OtherSessions] {
		return 0
	}
	for h := ring.Slot(0); h < ring.Slots && n < limit; h++ {
		for p := session.Pool(0); p < session.Databases && x.view.IsOpen(h); p++ {
			x.records.EachTombstone(h, p, func(e *session.Entry) bool {
				if n == limit || !isDue(e) {
					return false
				}
				if !e.Hinted && !x.writes.IsWriting(h, e.ID) {
					x.remove(e)
					n++
				}
				return true
			})
		}
	}
	return n
}

// excess returns the memory of the keys' tombstones, and by how many bytes that exceeds their room.
func (x *Expiry) excess() (taken Amounts, over int64) {
	d := &x.view.Defaults
	if d.TombstoneRoom == 0 || d.MaxMemory == 0 {
		return taken, 0
	}
	taken = x.records.TombstoneMemory()
	taken[session.OtherSessions] = 0 // issued ids keep theirs
	return taken, taken.Sum() - max(0, d.MaxMemory-x.records.Memory()) - d.TombstoneRoom
}

// trim removes the oldest tombstones of a database from each slot in turn, until it has freed this member's
// share of some bytes. Other owners do so for their slots, unless this member is alone. Tombstones with a
// result may take as much room again.
func (x *Expiry) trim(p session.Pool, bytes int64) {
	for left, before := MaxExpired, 0; left != before && left > 0 && bytes > 0; {
		before = left
		for range ring.Slots {
			h := x.trimNext
			x.trimNext = (h + 1) % ring.Slots
			if !x.view.RemovesTombstones(h) {
				continue
			}
			if e := x.oldestTombstone(h, p); e != nil && (bytes > x.view.Defaults.TombstoneRoom || !x.hasResult(e)) {
				left, bytes = left-1, bytes-e.Memory()*x.trimShare(h)
				if x.remove(e); bytes <= 0 {
					return
				}
			}
		}
	}
}

func (x *Expiry) trimShare(h ring.Slot) int64 {
	if !x.view.FollowsTable() {
		return 1
	}
	return copiesOf(x.view, h)
}

func (x *Expiry) oldestTombstone(h ring.Slot, p session.Pool) (oldest *session.Entry) {
	x.records.EachTombstone(h, p, func(e *session.Entry) bool {
		if !x.writes.IsWriting(h, e.ID) {
			oldest = e
		}
		return oldest == nil
	})
	return oldest
}

// hasResult reports whether a record has the result of a write that an agent may send again.
func (x *Expiry) hasResult(e *session.Entry) bool {
	ops := e.Ops()
	return len(ops) > 0 && x.view.Now().Since(ops[len(ops)-1].At) < session.ResultTime
}
