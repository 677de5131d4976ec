package replica

import (
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Holding says what a member's records of a slot are worth, apart from hinted ones.
type Holding uint8

// The holdings.
const (
	Leftovers Holding = iota // They may have been changed or deleted since.
	Partial                  // They may lack later changes, and others may be missing.
	Complete
)

// Loaded describes the records that this process has taken over from the one before.
type Loaded struct {
	Lacks    ring.SlotSet  // Of these slots it has at most the hinted records.
	Crashed  bool          // The process before has ended without saving.
	Outdated bool          // That process has found the records too old already.
	Age      time.Duration // since it has ended
}

// SetLoaded says what this process has loaded.
func (s *Store) SetLoaded(l Loaded) { s.loaded = l }

// IsOutdated reports whether the loaded records are older than tombstones are kept. Without a leader they are not
// served then: a write would revive a session that others have deleted (E2).
func (s *Store) IsOutdated() bool {
	return s.loaded.Outdated || s.loaded.Age >= s.view.Params.Tombstone
}

// Holds returns what this member's records of a slot are worth.
func (s *Store) Holds(h ring.Slot) Holding {
	switch {
	case s.view.table.Slots[h].InSyncHas(s.view.self):
		return Complete
	case s.view.Sender().Num != 0 && !s.view.IsNamed():
		return s.HoldsLoaded(h)
	}
	return Leftovers
}

// HoldsLoaded returns what the loaded records of a slot are worth while the table names the process before.
func (s *Store) HoldsLoaded(h ring.Slot) Holding {
	table := s.view.table
	me := table.Member(s.view.Sender().Num)
	switch {
	case !table.Slots[h].InSyncHas(me.Incarnation()), s.IsOutdated():
		return Leftovers
	case s.loaded.Lacks.Has(h) && table.Settings.Async && s.checkpoint.loaded != 0: // its log has what others went on with
		return Partial
	case s.loaded.Lacks.Has(h):
		return Leftovers
	case s.loaded.Crashed && !me.IsContinuedBy(s.Journal.Store()):
		return Partial
	}
	return Complete
}

// Counts reports whether a record may be served or merged. A leftover may not.
func (s *Store) Counts(e *session.Entry) bool {
	return s.view.IsOpen(e.Slot()) || e.Hinted || s.Holds(e.Slot()) != Leftovers
}

// SetActive sets when this member last took part in the cluster: when it asked for a lease that it got, or wrote
// the log that it has loaded.
func (s *Store) SetActive(at int64) { s.activeAt = &at }

// ActiveAt returns that time. It reports false if there is none yet.
func (s *Store) ActiveAt() (int64, bool) {
	if s.activeAt == nil {
		return 0, false
	}
	return *s.activeAt, true
}
