package replica

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/internal/codec"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/standing"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Put stores rec as the session's record and logs it. e is the session's entry, or nil if it
// has none. The times are those since the session was created and until it ends. delta is the
// update that led from the present record to rec, if there is one.
func (s *State) Put(e *session.Entry, h ring.Slot, rec *session.Record, age, left time.Duration, delta *session.Update) *session.Entry {
	if !s.Journal.on {
		return s.Records.PutAt(e, h, rec, s.Now.Mono, age, left)
	}
	logDelta := false
	if delta != nil && delta.Full == nil && e != nil && !s.Journal.NeedsFull(h) {
		logDelta = e.Version() == delta.Base && !e.Dead
	}
	e = s.Records.PutAt(e, h, rec, s.Now.Mono, age, left)
	u := s.StoredUpdate(e)
	if logDelta {
		left, age := u.Left, u.Age
		*u = *delta
		u.Left, u.Age = left, age
	}
	s.LogUpdate(h, e.Hinted, u)
	e.Logged = s.Journal.last
	return e
}

// Remove removes a record.
func (s *State) Remove(e *session.Entry) {
	s.Records.Remove(e)
	if s.Journal.on {
		s.LogRemoval(e.Slot(), e.ID)
	}
}

// Hint is a record that was acknowledged without the slot's owner or without all
// copies. It waits for its hand-off to the owner (S6).
type Hint struct {
	*session.Entry
	Since  int64
	SentAt int64
}

// AddHint marks a record for hand-off to the slot's owner, unless it is too old for that.
func (s *State) AddHint(e *session.Entry, since int64) {
	if x := (Hint{Entry: e, Since: since}); !s.Refuse && !e.Hinted && !s.IsOld(x) {
		s.SetHinted(e, true)
		s.Hints = append(s.Hints, x)
	}
}

// SetHinted sets whether a record waits for its hand-off.
func (s *State) SetHinted(e *session.Entry, hinted bool) {
	if e.Hinted == hinted {
		return
	}
	s.Records.SetHinted(e, hinted)
	if s.Journal.on {
		s.Out.Log = codec.AppendBool(codec.AppendBytes(s.appendRecord(logHint, e.Slot()), e.ID), hinted)
		e.Logged = s.Journal.last
	}
}

// IsOld reports whether a hint is older than tombstones are kept: the session may have been deleted since,
// and would come back (E2). That cannot happen to a key's deletion, nor to a key that only this side knows.
func (s *State) IsOld(x Hint) bool {
	safe := x.Origin == session.Deletion && x.Dead || x.Apart
	return s.Now.Since(x.Since) >= s.Params.Tombstone && !safe && !s.Owns(x.Slot()) && (s.IsNamed() || !s.IsAlone())
}

// DropIfOld gives up a hint that is too old. It reports whether the record is not hinted, now or before.
func (s *State) DropIfOld(x Hint) bool {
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
func (s *State) DropOldHints() { s.Hints = slices.DeleteFunc(s.Hints, s.DropIfOld) }

// MaxClockSkew is how far from a member's time an id may have been issued, and still create a session.
const MaxClockSkew = 5 * time.Minute

// MayCreate reports whether a write may create the session of an id. The id must be
// younger than session.ttl, so that no tombstone has to outlive that. A member that is
// alone accepts only ids that were issued since it lost contact: other members may
// have the sessions of older ones.
func (s *State) MayCreate(h ring.Slot, id session.ID) bool {
	parts, err := s.Keys.ParseAny(string(id))
	switch {
	case err != nil:
		return false
	case parts.Named, parts.Own:
		return true
	case s.IsAlone() && !s.IsOpen(h) && s.IsNamed():
		return parts.Issued.UnixMilli() >= s.AloneSince-standing.Patience.Milliseconds()-1000
	}
	isYoung := func(offset int64) bool {
		age := time.UnixMilli(s.Now.Wall + offset).Sub(parts.Issued)
		return age <= min(s.Defaults.TTL, s.ttl)+MaxClockSkew && age >= -MaxClockSkew
	}
	s.Clock.Tick(s)
	return isYoung(s.Clock.offset) || isYoung(s.Clock.rival)
}

// Gen returns the generation of the version after rec.
func (s *State) Gen(h ring.Slot, rec *session.Record) session.Gen {
	g := session.Gen{Epoch: s.Table.Slots[h].Epoch}
	if !s.IsOpen(h) {
		g.Detach, g.Num = max(s.TimesAlone, 1), s.Self.Num
	}
	if rec != nil && rec.Gen.Compare(g) > 0 {
		g = rec.Gen // a member that was alone wrote it in this same slot epoch
	}
	return g
}

// IdleTime returns how long a record lives on from now if nobody uses the session.
func (s *State) IdleTime(rec *session.Record) time.Duration {
	switch {
	case rec.IsVoid(), rec.Dead && rec.Origin == session.Deletion && rec.Attrs.Len() == 0 && rec.Deleted <= s.Absence.forgotten:
		return session.ResultTime
	case rec.Dead:
		return s.Params.Tombstone
	}
	return rec.TTL
}

// Update returns what the copies get of a change. It may be in room.
func (s *State) Update(e *session.Entry, c *session.Change, room *session.Update) *session.Update {
	if c.Full || e == nil {
		return s.FullUpdate(e, c.Next)
	}
	*room = c.Delta(&e.Header)
	room.Left, room.Age = s.IdleTime(c.Next), s.Now.Since(e.Born)
	return room
}

// FullUpdate returns an update with the full next record of e's session.
func (s *State) FullUpdate(e *session.Entry, rec *session.Record) *session.Update {
	u := &session.Update{ID: rec.ID, Full: rec, Left: s.IdleTime(rec)}
	if e != nil {
		u.Age = s.Now.Since(e.Born)
	}
	return u
}

// StoredUpdate returns an update with the full record and the time that it has left.
func (s *State) StoredUpdate(e *session.Entry) *session.Update {
	u := &session.Update{ID: e.ID, Full: e.Record(), Age: s.Now.Since(e.Born)}
	if e.Deadline != 0 {
		u.Left = s.TimeLeft(e)
	}
	return u
}

// TimeLeft returns the time until the deadline, at least 1 ns.
func (s *State) TimeLeft(e *session.Entry) time.Duration {
	return max(time.Duration(e.Deadline-s.Now.Mono), 1)
}

// TouchLag returns by how much the deadline that the copies know may be behind the
// owner's (E4). It is exact for a key that has never been renewed.
func (s *State) TouchLag(e *session.Entry) time.Duration {
	if e.Origin != session.Unmarked && !e.Renewed {
		return 0
	}
	return min(e.TTL/10, s.Params.TouchLag)
}

// ExtendDeadline allows for uses that the previous owner did not send to the copies,
// and for differences between clock rates, so that no session ends early (E3). The
// extensions of several takeovers do not add up: no deadline is later than after a
// use.
func (s *State) ExtendDeadline(e *session.Entry) {
	e.CopyDeadline, e.Permit = 0, 0 // not known
	if !e.Dead && e.Deadline != 0 && s.TouchLag(e) > 0 {
		ttl := e.TTL
		slack := s.TouchLag(e) + ring.MaxDrift(ttl)
		s.Records.Extend(e, min(e.Deadline+int64(slack), s.Now.Mono+int64(ttl+TouchInterval(s.ttl))))
	}
}
