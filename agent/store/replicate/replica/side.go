package replica

import (
	"cmp"
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/standing"
)

// IsLeased reports whether this member has a lease.
func (s *View) IsLeased() bool { return s.standing.State(s.now.Mono) == standing.Leased }

// IsAlone reports whether this member serves without a leader (S2).
func (s *View) IsAlone() bool { return s.standing.State(s.now.Mono) == standing.Alone }

// FollowsTable reports whether the table says who serves a slot, and who its replicas are. A member that is alone
// goes by whom it reaches, and others may reach other members.
func (s *View) FollowsTable() bool { return !s.IsAlone() }

// HintsAll reports whether every change and every use that this member learns of has to be handed off, since the
// owner may be out of reach (S5).
func (s *View) HintsAll() bool { return s.IsAlone() }

// MayBeStale reports whether this member's answers must be marked as stale: no other member vouches for them.
func (s *View) MayBeStale() bool { return s.IsAlone() && (len(s.Side()) == 0 || !s.IsNamed()) }

// StandsIn reports whether this member, if it serves a slot, does so because the slot has stalled (S8).
func (s *View) StandsIn(h ring.Slot) bool { return !s.IsOpen(h) && !s.IsAlone() }

// RemovesTombstones reports whether this member decides when a slot's tombstones go. Without a leader each member
// does that for itself.
func (s *View) RemovesTombstones(h ring.Slot) bool { return s.Serves(h) || s.IsAlone() }

// Acknowledgers appends the processes that must acknowledge each write of a slot (W3). learner is the one that is
// catching up, or zero.
func (s *View) Acknowledgers(h ring.Slot, learner ring.Incarnation, all []ring.Incarnation) []ring.Incarnation {
	if s.StandsIn(h) { // the slot has stalled because none of its replicas runs
		return all
	}
	for _, x := range s.table.Slots[h].InSync {
		if s.IsAlone() {
			x = s.RunOf(x.Num)
		}
		if x.Num != s.self.Num && s.IsAlive(x) {
			all = append(all, x)
		}
	}
	if learner.Num != 0 && s.IsAlive(learner) && !slices.Contains(all, learner) {
		all = append(all, learner)
	}
	return all
}

// IsNamed reports whether the table names this process.
func (s *View) IsNamed() bool { return s.self.Num != 0 && s.table.Names(s.self) }

// LeaseOver reports whether this member may neither answer reads nor accept
// writes (N2, R1, W1, S10).
func (s *View) LeaseOver() bool {
	if s.standing.IsAwaiting() || s.hasOtherStore() {
		return true
	}
	return s.table.Settings.NeedLeases() && !s.IsLeased()
}

// MayServe reports whether this member may serve its slots without asking the replicas first.
func (s *View) MayServe() bool {
	return s.standing.State(s.now.Mono) != standing.Waiting || s.table.Settings.AlwaysLoad
}

// Sender returns this process as its messages name it. Before a table names it, it has its predecessor's number.
func (s *View) Sender() ring.Incarnation {
	if s.self.Num == 0 {
		if m := s.table.ByID(s.ID); m != nil {
			return ring.Incarnation{Num: m.Num, Boot: s.Boot}
		}
	}
	return s.self
}

// RunOf returns the process of a member that this one works with. On a side without a leader, that may be a
// successor of the one in the table.
func (s *View) RunOf(num member.Number) ring.Incarnation {
	if x, ok := s.onSide(num); ok {
		return x
	}
	return s.Incarnation(num)
}

func (s *View) onSide(num member.Number) (ring.Incarnation, bool) {
	if num == s.self.Num {
		return s.self, true
	}
	for _, x := range s.standing.Side() {
		if x.Num == num {
			return x, true
		}
	}
	return ring.Incarnation{}, false
}

// IsAlive reports whether a process must acknowledge writes. A member that is alone waits only for its side.
func (s *View) IsAlive(x ring.Incarnation) bool {
	return !s.IsAlone() || slices.Contains(s.standing.Side(), x)
}

// Server returns the member that serves the slot: the owner by the table, or the stand-in of a stalled slot
// (S8). On a side without a leader it is the first member along the ring, holders first (S2). A living
// owner stays, even if the slot's home is another member: that spares sessions a second move.
func (s *View) Server(h ring.Slot) member.Number {
	t := &s.table.Slots[h]
	if !s.IsAlone() {
		if !s.IsOpen(h) {
			return cmp.Or(s.table.StandIn(h), t.Owner)
		}
		return t.Owner
	}
	if x, ok := s.onSide(t.Owner); ok && t.InSyncHas(x) {
		return t.Owner
	}
	best, rank := t.Owner, 0
	for _, num := range s.table.Walk(h) {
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
func (s *View) Serves(h ring.Slot) bool {
	switch {
	case s.self.Num == 0, s.Server(h) != s.self.Num:
		return false
	case s.IsOpen(h), s.IsAlone():
		return true
	case s.Owns(h): // its takeover has not ended (N3)
		return false
	}
	return s.table.StandIn(h) != 0
}

// Side returns the other processes that this one works with while it is alone.
func (s *View) Side() []ring.Incarnation { return s.standing.Side() }

// Gossip returns the processes that gossip sees alive.
func (s *View) Gossip() []ring.Incarnation { return s.standing.Gossip() }

// HasEnded reports whether a process has ended for certain.
func (s *View) HasEnded(x ring.Incarnation) bool { return s.standing.HasEnded(x) }

// LeaseUntil returns when the last lease ends.
func (s *View) LeaseUntil() int64 { return s.standing.LeaseUntil() }
