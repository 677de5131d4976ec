package replica

import (
	"iter"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/internal/codec"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Hint is a record that was acknowledged without the slot's owner or without all
// replicas. It waits for its hand-off to the owner (S6).
type Hint struct {
	*session.Entry
	Since  int64
	SentAt int64
}

// AddHint marks a record for hand-off to the slot's owner, unless it is too old for that.
func (s *Store) AddHint(e *session.Entry, since int64) {
	if x := (Hint{Entry: e, Since: since}); !s.view.Refuses() && !e.Hinted && !s.IsOld(x) {
		s.SetHinted(e, true)
		s.hints = append(s.hints, x)
	}
	if len(s.hints) > s.hintsKept+s.hintsKept/4+minHints { // the queue keeps removed records in memory
		s.hints = slices.DeleteFunc(s.hints, func(x Hint) bool { return !x.Hinted })
		s.hintsKept = len(s.hints)
	}
}

// HintSlot has the owner merge some records of this member's copy of a slot (S11).
func (s *Store) HintSlot(h ring.Slot, which func(*session.Entry) bool) {
	for _, e := range session.ByUse(s.Records.InSlot(h)) {
		if which(e) {
			s.AddHint(e, s.view.now.Mono)
		}
	}
}

// GiveUpLoaded makes leftovers of the living sessions that are older than this process, also of hinted ones (S12).
func (s *Store) GiveUpLoaded() {
	s.loaded.Outdated = true
	for _, x := range s.hints {
		if !x.Dead && x.Born < s.view.started.Mono {
			s.SetHinted(x.Entry, false)
		}
	}
}

// minHints is the length from which the queue of hints is searched for those that are done.
const minHints = 4096

// SetHinted sets whether a record waits for its hand-off.
func (s *Store) SetHinted(e *session.Entry, hinted bool) {
	if e.Hinted == hinted {
		return
	}
	s.Records.SetHinted(e, hinted)
	if s.Journal.on {
		s.step.out.Log = codec.AppendBool(codec.AppendBytes(s.appendRecord(logHint, e.Slot()), e.ID), hinted)
		e.NoteLogged(s.Journal.last)
	}
}

// IsOld reports whether a hint is older than tombstones are kept: the session may have been deleted since,
// and would come back (E2).
func (s *Store) IsOld(x Hint) bool {
	switch {
	case x.Origin == session.Deletion && x.Dead: // a key's deletion revives nothing
		return false
	case x.Apart: // only this side knows the key
		return false
	case s.view.Owns(x.Slot()): // the owner would have the deletion
		return false
	case s.view.IsAlone() && !s.view.IsNamed(): // a restarted process decides when it has contact again (S7)
		return false
	case s.view.table.Settings.Async && !s.view.IsNamed(): // the leader knows how long the cluster has run without it (S11)
		return false
	case s.downtime.inDoubt && s.Clock.known <= 1: // only this machine's clock says how old it is (C2)
		return false
	}
	return s.view.now.Since(x.Since) >= s.view.Params.Tombstone
}

// KeepsForAbsent reports whether a tombstone has to stay beyond its time, since an absent member may have the
// session: it is a key's deletion, or of a session that this process has loaded (S7).
func (s *Store) KeepsForAbsent(e *session.Entry) bool {
	wasLoaded := !s.view.IsNamed() && e.Born < s.view.started.Mono
	return s.view.IsAlone() && e.Hinted && (e.Origin == session.Deletion || wasLoaded)
}

// DropIfOld gives up a hint that is too old. It reports whether the record is not hinted, now or before.
func (s *Store) DropIfOld(x Hint) bool {
	switch {
	case !x.Hinted:
	case x.Dead && s.IsOldFlush(x.Record()): // it would hide keys here, which the owner keeps
		s.Remove(x.Entry)
	case s.IsOld(x):
		s.SetHinted(x.Entry, false)
	}
	return !x.Hinted
}

// DropOldHints gives up hints that are too old.
func (s *Store) DropOldHints() { s.hints = slices.DeleteFunc(s.hints, s.DropIfOld) }

// Hints returns the queue of hints, for reading. Some may be done.
func (s *Store) Hints() []Hint { return s.hints }

// DueHints examines some hints in turn, and yields the records that were not offered within a time.
func (s *Store) DueHints(limit int, again time.Duration) iter.Seq[*session.Entry] {
	return func(yield func(*session.Entry) bool) {
		for range min(len(s.hints), limit) {
			x := s.hints[0]
			if x.SentAt != 0 && s.view.now.Since(x.SentAt) < again {
				return
			}
			s.hints[0], s.hints = (Hint{}), s.hints[1:]
			if s.DropIfOld(x) {
				continue
			}
			x.SentAt = s.view.now.Mono
			s.hints = append(s.hints, x)
			if !yield(x.Entry) {
				return
			}
		}
	}
}

// RenewHints has the age of some hints count from now.
func (s *Store) RenewHints(which func(*session.Entry) bool) {
	for i, x := range s.hints {
		if which(x.Entry) {
			s.hints[i].Since = s.view.now.Mono
		}
	}
}
