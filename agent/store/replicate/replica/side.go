package replica

import (
	"cmp"
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/standing"
	"github.com/rondel-project/rondel/agent/store/session"
)

// IsLeased reports whether this member has a lease.
func (s *State) IsLeased() bool { return s.Standing.State(s.Now.Mono) == standing.Leased }

// IsAlone reports whether this member serves without a leader (S2).
func (s *State) IsAlone() bool { return s.Standing.State(s.Now.Mono) == standing.Alone }

// IsNamed reports whether the table names this process.
func (s *State) IsNamed() bool { return s.Self.Num != 0 && s.Table.Names(s.Self) }

// LeaseOver reports whether this member may neither answer reads nor accept
// writes (N2, R1, W1).
func (s *State) LeaseOver() bool { return s.Table.Settings.NeedLeases() && !s.IsLeased() }

// MayServe reports whether this member may serve its slots without asking the replicas first.
func (s *State) MayServe() bool {
	return s.Standing.State(s.Now.Mono) != standing.Waiting || s.Table.Settings.AlwaysLoad
}

// Sender returns this process as its messages name it. Before a table names it, it has its predecessor's number.
func (s *State) Sender() ring.Incarnation {
	if s.Self.Num == 0 {
		if m := s.Table.ByID(s.ID); m != nil {
			return ring.Incarnation{Num: m.Num, Boot: s.Boot}
		}
	}
	return s.Self
}

// RunOf returns the process of a member that this one works with. On a side without a leader, that may be a
// successor of the one in the table.
func (s *State) RunOf(num member.Number) ring.Incarnation {
	if x, ok := s.onSide(num); ok {
		return x
	}
	return s.Incarnation(num)
}

func (s *State) onSide(num member.Number) (ring.Incarnation, bool) {
	if num == s.Self.Num {
		return s.Self, true
	}
	for _, x := range s.Standing.Side() {
		if x.Num == num {
			return x, true
		}
	}
	return ring.Incarnation{}, false
}

// IsAlive reports whether a process must acknowledge writes. A member that is alone waits only for its side.
func (s *State) IsAlive(x ring.Incarnation) bool {
	return !s.IsAlone() || slices.Contains(s.Standing.Side(), x)
}

// Server returns the member that serves the slot: the owner by the table, or the stand-in of a stalled slot
// (S8). On a side without a leader it is the first member along the ring, holders first (S2). A living
// owner stays, even if the slot's home is another member: that spares sessions a second move.
func (s *State) Server(h ring.Slot) member.Number {
	t := &s.Table.Slots[h]
	if !s.IsAlone() {
		if !s.IsOpen(h) {
			return cmp.Or(s.Table.StandIn(h), t.Owner)
		}
		return t.Owner
	}
	if x, ok := s.onSide(t.Owner); ok && t.InSyncHas(x) {
		return t.Owner
	}
	best, rank := t.Owner, 0
	for _, num := range s.Table.Walk(h) {
		x, ok := s.onSide(num)
		_, wasInSync := t.InSyncBoot(num)
		switch {
		case !ok:
		case t.InSyncHas(x):
			return num
		case wasInSync && rank < 2: // it may have loaded what its predecessor held
			best, rank = num, 2
		case rank < 1:
			best, rank = num, 1
		}
	}
	return best
}

// Serves reports whether this member serves the slot: as its owner, as a stand-in, or alone.
func (s *State) Serves(h ring.Slot) bool {
	return s.Self.Num != 0 && s.Server(h) == s.Self.Num && (s.IsOpen(h) || s.IsAlone() || !s.Owns(h) && s.Table.StandIn(h) != 0)
}

// Holding says what a member's records of a slot are worth, apart from hinted ones.
type Holding uint8

// The holdings.
const (
	Leftovers Holding = iota // They may have been changed or deleted since.
	Partial                  // They are current, but others may be missing.
	Complete
)

// Holds returns what this member's records of a slot are worth.
func (s *State) Holds(h ring.Slot) Holding {
	switch {
	case s.Table.Slots[h].InSyncHas(s.Self):
		return Complete
	case s.Sender().Num != 0 && !s.IsNamed():
		return s.Restored(h)
	}
	return Leftovers
}

// Counts reports whether a record may be served or merged by a member that does not own its slot.
func (s *State) Counts(e *session.Entry) bool { return e.Hinted || s.Holds(e.Slot()) != Leftovers }
