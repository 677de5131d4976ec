package replica

import (
	"errors"
	"time"

	"github.com/rondel-project/rondel/agent/internal/codec"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/session"
)

// BackendVersion returns the version of a record that was saved under a generation.
func BackendVersion(generation uint64, rec *session.Record) session.Version {
	return session.Version{Gen: session.Gen{Epoch: generation}, Ver: rec.Ver}
}

// forever is the deadline of sessions without one.
const forever = 100 * 365 * 24 * time.Hour

// ToBackend returns a session as the store keeps it.
func (s *Store) ToBackend(generation uint64, u *session.Update) *backend.Session {
	rec := u.Full
	left := u.Left
	switch {
	case rec.Dead:
		left = 0
	case rec.TTL == 0, rec.NoExpiry:
		left = forever
	}
	if rec.MaxAge > 0 && !rec.Dead && !rec.NoExpiry {
		left = min(left, rec.MaxAge-u.Age)
	}
	now := s.WallTime()
	return &backend.Session{
		ID: rec.ID, Version: BackendVersion(generation, rec), Dead: rec.Dead, Group: rec.Label(), Principal: rec.Labels().Principal, Size: rec.Size(),
		Saved: now, Deadline: now.Add(left), Data: session.AppendUpdate(make([]byte, 0, rec.Size()+256), u, s.view.now.Mono),
	}
}

var errOtherSession = errors.New("the store has the data of another session")

// FromBackend takes a session from the store into memory.
func (s *Store) FromBackend(h ring.Slot, found *backend.Session) error {
	now := s.WallTime()
	elapsed := max(now.Sub(found.Saved), 0)
	r := codec.NewReader(found.Data)
	u := session.ReadUpdate(r, s.view.now.Mono-int64(elapsed))
	if err := r.Done(); err != nil {
		return err
	}
	if u.Full == nil || u.ID != found.ID {
		return errOtherSession
	}
	left := found.Deadline.Sub(now) + 2*maxClockError*time.Millisecond // so that no session ends early
	if u.Full.Dead {
		left += s.view.Params.Tombstone
	} else if u.Full.NoExpiry {
		left = session.Forever
	}
	if e := s.Records.Get(h, found.ID); e != nil {
		if e.Generation() == found.Version.Gen.Epoch && e.Ver == u.Full.Ver {
			s.Records.Extend(e, s.view.now.Mono+int64(left)) // another member may have served it
			return nil
		}
		s.Records.Remove(e)
	}
	e := s.Records.Put(h, u.Full, s.view.now.Mono, u.Age+elapsed, max(left, 1))
	e.SetGeneration(found.Version.Gen.Epoch)
	deadline := s.view.now.Mono + int64(left)
	if u.Full.TTL == 0 && !u.Full.Dead {
		deadline = 0
	}
	s.Records.SetDeadline(e, deadline)
	e.RaiseLatest(s.EndOfMargin(e, s.view.now.Mono, left, 0))
	s.ExtendDeadline(e)
	return nil
}
