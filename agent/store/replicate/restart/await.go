package restart

import (
	"maps"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
)

// This file decides whose saved sessions a member waits for (S10).

// AwaitFor is how long the sessions that a member has saved are awaited. It covers the reboot of a machine.
const AwaitFor = time.Minute

// OnFirstTable finds the members that this process waits for: those that may have stopped with its predecessor, or later.
func (r *Restart) OnFirstTable() {
	switch {
	case r.Refuses(): // nobody has served outside the table's sets
		return
	case !r.found.Behind && !r.lacksAny(): // it has the last state of all sessions, or it has crashed
		return
	}
	for i := range r.Table().Members {
		m := &r.Table().Members[i]
		if m.ID != r.ID && !m.Witness && (m.State != ring.Down || r.holdsAny(m)) {
			r.awaited = append(r.awaited, m.Num)
		}
	}
}

func (r *Restart) lacksAny() bool {
	for h := range ring.Slot(ring.Slots) {
		if r.found.Lacks.Has(h) && len(r.Table().Slots[h].InSync) > 0 {
			return true
		}
	}
	return false
}

func (r *Restart) holdsAny(m *ring.Member) bool {
	for h := range ring.Slot(ring.Slots) {
		if r.Table().Slots[h].InSyncHas(m.Incarnation()) {
			return true
		}
	}
	return false
}

// OnPeerStops notes that another process is stopping, and saves its sessions.
func (r *Restart) OnPeerStops(x ring.Incarnation) {
	maps.DeleteFunc(r.stops, func(_ ring.Incarnation, at int64) bool { return r.Now().Since(at) >= AwaitFor })
	r.stops[x] = r.Now().Mono
}

// OnPeerServes ends the wait of this process. A member that serves has all that the others have saved, or
// knows which slots must wait.
func (r *Restart) OnPeerServes() { r.awaited = nil }

// TickAwait ends the wait of this process when all members are back, or its time is over.
func (r *Restart) TickAwait() {
	if r.IsAwaiting() && (r.IsNamed() && len(r.Awaited()) == 0 || r.TimeToAwait() <= 0) {
		r.awaited = nil
	}
}

// IsAwaiting reports whether this process serves nothing, since other members may have saved sessions that it
// lacks, or later changes of its own.
func (r *Restart) IsAwaiting() bool { return len(r.awaited) > 0 }

// TimeToAwait returns how much longer this process waits at most.
func (r *Restart) TimeToAwait() time.Duration { return AwaitFor - r.Now().Since(r.Started().Mono) }

// Awaited returns the members that this process waits for. One is back when the table names its new process: only
// then does an owner ask it for its hinted records.
func (r *Restart) Awaited() []member.Number {
	return slices.DeleteFunc(slices.Clone(r.awaited), func(num member.Number) bool {
		m := r.Table().Member(num)
		return m == nil || m.State != ring.Down && slices.Contains(r.Gossip(), m.Incarnation())
	})
}

// AwaitsKeys reports whether the keys of a slot wait for a member that may have saved them. Served without it, they
// would read as missing.
func (r *Restart) AwaitsKeys(h ring.Slot) bool {
	return r.Holds(h) != replica.Complete && slices.ContainsFunc(r.Table().Slots[h].InSync, r.isExpected)
}

// isExpected reports whether the sessions of a process may return from a stop at any moment.
func (r *Restart) isExpected(x ring.Incarnation) bool {
	if x.Num == r.Sender().Num || !r.Table().Names(x) { // its successor has brought all that there was
		return false
	}
	if at, ok := r.stops[x]; ok {
		return r.Now().Since(at) < AwaitFor
	}
	// It may have stopped while this member was away.
	return r.restored && r.TimeToAwait() > 0 && !r.Peer(x.Num).WasHeard(x.Boot)
}
