package restart

import (
	"maps"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/standing"
)

// This file decides whose saved sessions a member waits for (S10). A new process is in one of three states:
//
//   - It is sure that no absent member has saved sessions which it must wait for.
//   - It is unsure, because it has crashed and knows nothing of the others. It serves.
//   - It is unsure and awaits the others, because it knows that they have stopped with it or later. It serves nothing,
//     except together with a member that is sure.

// AwaitFor is how long the sessions that a member has saved are awaited. It covers the reboot of a machine.
const AwaitFor = time.Minute

// OnFirstTable finds the members that may have stopped with this process's predecessor, or later.
func (r *Restart) OnFirstTable() {
	// What it lacks is worth waiting for, unless all other members had crashed.
	r.awaits = r.found.Behind || r.lacksAny() && !r.found.Sole
	switch {
	case r.view.Refuses(): // nobody has served outside the table's sets
		return
	case r.restored && !r.awaits: // nobody has anything to bring
		return
	}
	for i := range r.view.Table().Members {
		m := &r.view.Table().Members[i]
		if m.ID != r.view.ID && !m.Witness && (m.State != ring.Down || r.holdsAny(m)) {
			r.unsureOf = append(r.unsureOf, m.Num)
		}
	}
}

func (r *Restart) lacksAny() bool {
	for h := range ring.Slot(ring.Slots) {
		if r.found.Lacks.Has(h) && len(r.view.Table().Slots[h].InSync) > 0 {
			return true
		}
	}
	return false
}

func (r *Restart) holdsAny(m *ring.Member) bool {
	for h := range ring.Slot(ring.Slots) {
		if r.view.Table().Slots[h].InSyncHas(m.Incarnation()) {
			return true
		}
	}
	return false
}

// IsUnsure reports whether an absent member may have saved sessions that this process knows nothing of.
func (r *Restart) IsUnsure() bool { return len(r.unsureOf) > 0 }

// IsAwaiting reports whether this process serves nothing, since other members may have saved sessions that it
// lacks, or later changes of its own.
func (r *Restart) IsAwaiting() bool {
	return r.isBehind() && (r.view.Now().Mono >= r.vouchedUntil || r.view.HasEnded(r.voucher))
}

func (r *Restart) isBehind() bool { return r.awaits && r.IsUnsure() }

// OnPeerIsSure takes the answer of a member that serves, and has all that the others have saved or knows which slots
// must wait. If it has hinted records, it would take them along at a stop, so its word counts only while it answers.
func (r *Restart) OnPeerIsSure(x ring.Incarnation, hasHints bool) {
	if hasHints {
		r.voucher, r.vouchedUntil = x, r.view.Now().Mono+int64(r.view.Table().Pace()*standing.LostAfter)
	} else {
		r.unsureOf = nil
	}
}

// OnPeerAwaits has a process that is unsure wait as well. It would otherwise serve that member's outdated records.
func (r *Restart) OnPeerAwaits() { r.awaits = true }

// TickAwait makes this process sure when all members are back, or its time is over.
func (r *Restart) TickAwait() {
	if r.IsUnsure() && (r.view.IsNamed() && len(r.Awaited()) == 0 || r.TimeToAwait() <= 0) {
		if r.awaits {
			r.missed = r.Awaited()
		}
		r.unsureOf = nil
	}
	r.missed = r.notBack(r.missed)
	r.offerCopies()
}

// TimeToAwait returns how much longer this process waits at most.
func (r *Restart) TimeToAwait() time.Duration {
	return AwaitFor - r.view.Now().Since(r.view.Started().Mono)
}

// Awaited returns the members that are not back yet. One is back when the table names its new process: only then
// does an owner ask it for its hinted records. Gossip proves nothing, since it still lists a process that has just ended.
func (r *Restart) Awaited() []member.Number { return r.notBack(r.unsureOf) }

// Missed returns the members without whose saved sessions this process has gone on, until they are back.
func (r *Restart) Missed() []member.Number { return r.missed }

func (r *Restart) notBack(members []member.Number) []member.Number {
	return slices.DeleteFunc(slices.Clone(members), func(num member.Number) bool {
		m := r.view.Table().Member(num)
		if m == nil {
			return true
		}
		_, isStopping := r.stops[m.Incarnation()]
		return m.State != ring.Down && r.peers.Peer(num).WasHeard(m.Boot) && !isStopping && !r.view.HasEnded(m.Incarnation())
	})
}

// OnPeerStops notes that another process is stopping, and saves its sessions.
func (r *Restart) OnPeerStops(x ring.Incarnation) {
	maps.DeleteFunc(r.stops, func(x ring.Incarnation, _ int64) bool { return !r.view.Table().Names(x) })
	r.stops[x] = r.view.Now().Mono
}

// isSole reports whether no other member is known to have saved sessions.
func (r *Restart) isSole() bool {
	return !slices.ContainsFunc(r.view.Table().Members, func(m ring.Member) bool {
		_, hasStopped := r.stops[m.Incarnation()]
		return m.ID != r.view.ID && (hasStopped || r.view.Table().MayHaveSaved(m.Num))
	})
}

// AwaitsKeys reports whether the keys of a slot wait for a member that may have saved them. Served without it, they
// would read as missing.
func (r *Restart) AwaitsKeys(h ring.Slot) bool {
	return r.store.Holds(h) != replica.Complete && slices.ContainsFunc(r.view.Table().Slots[h].InSync, r.isExpected)
}

// isExpected reports whether the sessions of a process may return from a stop at any moment.
func (r *Restart) isExpected(x ring.Incarnation) bool {
	if x.Num == r.view.Sender().Num || !r.view.Table().Names(x) { // its successor has brought all that there was
		return false
	}
	if at, ok := r.stops[x]; ok {
		return r.view.Now().Since(at) < AwaitFor
	}
	// It may have stopped while this member was away.
	return r.awaits && r.TimeToAwait() > 0 && !r.peers.Peer(x.Num).WasHeard(x.Boot)
}

// HasLateHolders reports whether all other holders of a slot seem to have stopped, and are no longer awaited. Keys are then
// not created blind (S9), since they would lose against the older ones that these members bring.
func (r *Restart) HasLateHolders(h ring.Slot) bool {
	table := r.view.Table()
	return !table.Settings.Disk && !slices.ContainsFunc(table.Slots[h].InSync, func(x ring.Incarnation) bool {
		return x.Num != r.view.Sender().Num && !r.isLate(x)
	})
}

func (r *Restart) isLate(x ring.Incarnation) bool {
	if at, ok := r.stops[x]; ok {
		return r.view.Now().Since(at) >= AwaitFor
	}
	peer, hasEnded := r.peers.Peer(x.Num), r.view.HasEnded(x) || r.view.Table().MayHaveSaved(x.Num)
	if peer.WasHeard(x.Boot) {
		return hasEnded && r.view.Now().Since(peer.HeardAt()) >= AwaitFor
	}
	return r.TimeToAwait() <= 0 && (hasEnded || r.awaits)
}
