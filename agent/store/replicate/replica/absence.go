package replica

import (
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// presentFor is how long the leader's word that all members are present counts. A member that loses contact
// serves alone only later.
const presentFor = 2 * time.Second

// Absence is what a member knows about those that may serve sessions without it (E7).
type Absence struct {
	presentUntil int64
	departure    int64  // when a member was last found to be away
	settled      uint64 // All replicas have all deletions up to this stamp.
	forgotten    uint64 // the latest deletion whose tombstone went before it was settled
}

// OnGrant takes what the leader knows.
func (a *Absence) OnGrant(g *ring.Grant, now int64) {
	a.settled, a.forgotten = max(a.settled, g.Settled), max(a.forgotten, g.Forgotten)
	if a.forgotten <= a.settled {
		a.forgotten = 0
	}
	if g.Present {
		a.presentUntil = g.Sent + int64(presentFor)
	} else if now < a.presentUntil {
		a.OnDeparture(now)
	}
}

// OnDeparture notes that a member may have gone with the sessions that exist now.
func (a *Absence) OnDeparture(now int64) { a.presentUntil, a.departure = 0, now }

// Settled returns the stamp up to which all replicas have all deletions.
func (a *Absence) Settled() uint64 { return a.settled }

// HasForgotten reports whether a member has dropped a deletion that an absent one may lack.
func (a *Absence) HasForgotten() bool { return a.forgotten != 0 }

// AllPresent reports whether no member is away or has hinted records.
func (s *Store) AllPresent() bool { return s.view.now.Mono < s.Absence.presentUntil }

// MarksKeys reports whether keys get session.Marks. A store outside of the members never merges.
func (s *Store) MarksKeys() bool { return !s.view.HasBackend() }

// IsAway reports whether writes must allow for a merge with a member that is away.
func (s *Store) IsAway() bool { return !s.view.Refuses() && !s.AllPresent() && s.MarksKeys() }

// Sides returns what a write needs to know about other sides. e is the session's entry, or nil.
func (s *Store) Sides(h ring.Slot, e *session.Entry) session.Sides {
	a := &s.Absence
	sides := session.Sides{Marks: s.MarksKeys(), Away: s.IsAway(), Settled: a.settled}
	if sides.Away {
		sides.Alone, sides.Blind, sides.Forgotten = s.view.IsAlone(), s.Holds(h) != Complete, a.forgotten
		sides.Private = e != nil && e.Born > max(a.departure, a.presentUntil, s.view.started.Mono) && e.Created > s.DateOf(s.view.started.Mono)
	}
	return sides
}

// Bury removes a tombstone, or any record that its owner has discarded.
func (s *Store) Bury(e *session.Entry) {
	s.Remove(e)
	rec := &e.Header
	// A replica may still have it when the id is used again, and would ignore a lower version.
	mayBeUsedAgain := rec.ID.Named() || (!rec.IsDeletion() || rec.ID.IsOwn()) && rec.Dead && s.view.now.Mono < e.Deadline
	if floor := s.floors[e.Slot()].of(rec.ID); mayBeUsedAgain && rec.Version().Compare(*floor) > 0 {
		*floor = rec.Version()
	}
	if a := &s.Absence; rec.Dead && rec.Origin == session.Deletion && rec.Deleted > a.settled && s.IsAway() {
		a.forgotten = max(a.forgotten, rec.Deleted)
	}
}

// IsOldFlush reports whether a record is a flush that comes too late. Keys that were created after it may
// no longer show that they have seen it.
func (s *Store) IsOldFlush(rec *session.Record) bool {
	return rec.IsFlush() && (rec.Deleted <= s.Absence.settled || s.WallTime().Sub(session.TimeOf(rec.Deleted)) >= s.view.Params.Tombstone)
}

// floors are the highest versions of a slot's removed tombstones whose ids may be used again.
type floors struct{ named, others session.Version }

func (f *floors) of(id session.ID) *session.Version {
	if id.Named() {
		return &f.named
	}
	return &f.others
}

// FirstVersion returns the version that a new session has to exceed.
func (s *Store) FirstVersion(h ring.Slot, id session.ID) session.Version {
	floor := *s.floors[h].of(id)
	if g := s.Gen(h, nil); g.Compare(floor.Gen) > 0 {
		return session.Version{Gen: g}
	}
	return floor
}

// Merge merges the full records of two updates; a may be nil.
func (s *Store) Merge(a, b *session.Update) *session.Update {
	m, conflicts := session.MergeUpdates(a, b, s.Absence.settled, s.WallTime())
	s.conflicts += uint64(conflicts)
	return m
}

// MergeConflicts counts the attributes that both sides of a partition had changed.
func (s *Store) MergeConflicts() uint64 { return s.conflicts }
