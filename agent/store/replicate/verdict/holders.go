package verdict

import (
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/standing"
	"github.com/rondel-project/rondel/agent/store/session"
)

// This file says how long a member without a replica of a slot waits for those that hold it (S8, S9).

// OnTable notes when a slot stalls.
func (j *Judge) OnTable(old *ring.Table) {
	for h := range ring.Slot(ring.Slots) {
		if !old.Stalled(h) && j.view.Table().Stalled(h) {
			j.stalledAt = j.view.Now().Mono
		}
	}
}

// mayServeBlind reports whether a member without a replica of a slot may serve its keys (S9).
func (j *Judge) mayServeBlind(h ring.Slot) bool { return !j.view.Refuses() && j.hasWaitedFor(h) }

// HasLateHolders implements run.Judge.
func (j *Judge) HasLateHolders(h ring.Slot) bool { return j.restart.HasLateHolders(h) }

// MustStayMissing implements run.Judge. Without a log, nothing here shows which keys the late holders have. An
// application that finds no session deletes none at a logout, so their return would undo that (S9). A member without a
// leader cannot tell late holders from a partition, in which it would delete the keys of those who go on serving.
func (j *Judge) MustStayMissing(h ring.Slot, id session.ID) bool {
	if j.view.IsOpen(h) || j.view.IsAlone() || !id.IsKey() || j.view.Table().Settings.HasLogs() {
		return false
	}
	return j.store.IsAway() && j.store.Holds(h) != replica.Complete && j.HasLateHolders(h)
}

// hasWaitedFor reports whether this member may create sessions without a slot's holders. A stand-in waits for silent
// ones as long as these wait in a small cluster before they serve alone, so that a short outage splits nothing.
func (j *Judge) hasWaitedFor(h ring.Slot) bool {
	mayAnswer := func(x ring.Incarnation) bool { return !j.peers.IsSilent(x.Num, standing.Patience) }
	switch {
	case j.view.IsAlone(): // it has waited before it began (S2)
		return true
	case j.view.Now().Since(j.stalledAt) > standing.Patience:
		return true
	case !slices.ContainsFunc(j.view.Table().Slots[h].InSync, mayAnswer): // they were silent before the slot stalled
		return true
	}
	return !j.hasSilentHolder(h)
}

// hasSilentHolder reports whether another process in a slot's set may be running, as far as this member knows.
func (j *Judge) hasSilentHolder(h ring.Slot) bool {
	return slices.ContainsFunc(j.view.Table().Slots[h].InSync, func(x ring.Incarnation) bool {
		// After a restart the leader guesses that silent members have stopped. One that ran just now may be paused.
		heard := j.peers.Peer(x.Num).HeardAt()
		stopped := j.view.Table().MayHaveSaved(x.Num) && (heard == 0 || j.view.Now().Since(heard) > standing.Patience)
		return x.Num != j.view.Self().Num && !j.view.HasEnded(x) && !stopped
	})
}

// AwaitedSlots counts the slots whose keys wait for an absent member, or are served blind while their holders may be
// serving them on another side.
func (j *Judge) AwaitedSlots() (count int) {
	for h := range ring.Slot(ring.Slots) {
		if j.isAwaited(h) {
			count++
		}
	}
	return count
}

func (j *Judge) isAwaited(h ring.Slot) bool {
	table := j.view.Table()
	switch server := j.view.RunOf(j.view.Server(h)); {
	case !j.view.IsAlone():
		return table.Stalled(h) && (j.restart.AwaitsKeys(h) || !j.mayServeBlind(h))
	case table.Slots[h].InSyncHas(server):
		return false
	case j.restart.AwaitsKeys(h):
		return true
	case j.restart.KnowsMissing(h, false):
		return false
	}
	return j.hasSilentHolder(h)
}
