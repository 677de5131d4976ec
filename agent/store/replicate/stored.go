package replicate

import (
	"errors"
	"maps"
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// stored serves sessions that are in a store outside of the members (package backend). The
// store is the only copy: it has a write before the write is committed, and what is not in this
// member's memory is loaded from it.
//
// A session in memory may be served while this member owns the slot and has a lease: until then
// nobody else changes it. close removes the slot's sessions when another member owns it.
//
// Before a session is kept in memory, late changes must not count any more: those that an earlier
// owner has sent to the store, or this one without getting an answer. So a session that was saved
// under an earlier generation than the slot's present one is saved again first. A late change
// then meets backend.ErrConflict.
type stored struct {
	*answers
	writes *writes
	loads  [ring.Slots]map[session.ID]*load
	doubts [ring.Slots]uint64 // saves whose outcome is unknown
	// doubted is a stamp for each slot. No write with a later one has had such a save, here or at an earlier owner.
	doubted [ring.Slots]uint64
}

// load is a session that is being loaded.
type load struct {
	waiting   []*op
	included  int  // how many of them came before it began; without a cache the others need another one
	overtaken bool // this member has saved the session since
}

// generation returns the slot's present generation.
func (s *stored) generation(h ring.Slot) uint64 { return s.Table().Slots[h].Epoch<<24 + s.doubts[h] }

// loadFirst has a request wait until its session is loaded. It reports false if this member can
// do the request now.
func (s *stored) loadFirst(o *op) bool {
	h, id := o.slot, o.req.ID
	always := s.Table().Settings.AlwaysLoad
	inMemory := s.Records.Get(h, id) != nil || s.writes.slots[h][id] != nil
	if o.loaded || inMemory && (!always || o.req.Kind.Mutates() && s.writes.slots[h][id] != nil) {
		return false
	}
	if x := s.loads[h][id]; x != nil {
		s.enqueue(&x.waiting, o, "the store of sessions")
		if !always {
			x.included = len(x.waiting)
		}
		return true
	}
	s.begin(h, id, []*op{o})
	return true
}

func (s *stored) begin(h ring.Slot, id session.ID, waiting []*op) {
	if s.loads[h] == nil {
		s.loads[h] = map[session.ID]*load{}
	}
	x := &load{waiting: waiting, included: len(waiting)}
	s.loads[h][id] = x
	s.load(h, id, x)
}

func (s *stored) load(h ring.Slot, id session.ID, x *load) {
	s.CallBackend(replica.BackendCall{Load: id, Then: func(found *backend.Session, err error) {
		if s.loads[h][id] == x {
			s.onLoaded(h, id, x, found, err)
		}
	}})
}

func (s *stored) onLoaded(h ring.Slot, id session.ID, x *load, found *backend.Session, err error) {
	switch {
	case x.overtaken:
		err = nil
	case err != nil:
	case found == nil:
		if e := s.Records.Get(h, id); e != nil {
			s.Records.Remove(e)
		}
	case !s.Table().Settings.AlwaysLoad && found.Version.Gen.Epoch < s.generation(h):
		s.claim(h, x, found)
		return
	default:
		err = s.FromBackend(h, found)
	}
	s.finishLoad(h, id, x, err)
}

// claim saves a session again, under the present generation.
func (s *stored) claim(h ring.Slot, x *load, found *backend.Session) {
	next := *found
	next.Version.Gen.Epoch = s.generation(h)
	changes := []backend.Change{{Base: found.Version, BaseDeadline: found.Deadline, Next: &next}}
	s.CallBackend(replica.BackendCall{Save: changes, Then: func(_ *backend.Session, err error) {
		switch {
		case s.loads[h][found.ID] != x:
		case errors.Is(err, backend.ErrConflict):
			s.load(h, found.ID, x)
		case err != nil:
			s.addDoubt(h, err)
			s.finishLoad(h, found.ID, x, err)
		default:
			s.finishLoad(h, found.ID, x, s.FromBackend(h, &next))
		}
	}})
}

// finishLoad does the requests that waited.
func (s *stored) finishLoad(h ring.Slot, id session.ID, x *load, err error) {
	delete(s.loads[h], id)
	if later := x.waiting[x.included:]; len(later) > 0 {
		s.begin(h, id, slices.Clone(later))
	}
	for _, o := range x.waiting[:x.included] {
		if err == nil {
			o.loaded = true
			s.serve(o)
		} else {
			s.finish(o, storeUnavailable())
		}
	}
}

func storeUnavailable() *session.Response {
	return message.Unavailable("store_unavailable", "the store of sessions, a directory or a database, has failed, or has no intact copy of this session; the agent's log has the reason")
}

// addDoubt begins a new generation if a change may still reach the store.
func (s *stored) addDoubt(h ring.Slot, err error) {
	if !errors.Is(err, backend.ErrConflict) && !errors.Is(err, backend.ErrUnavailable) {
		s.doubts[h]++
		s.doubted[h] = max(s.doubted[h], s.Stamp().HLC)
	}
}

// isInDoubt reports whether an earlier attempt of an op may still reach the store.
func (s *stored) isInDoubt(o *op) bool { return s.HasBackend() && o.stamp <= s.doubted[o.slot] }

// save sends a write to the store.
func (s *stored) save(w *write) {
	e := s.writes.entryOf(w, &w.change)
	w.generation = s.generation(w.slot)
	var base session.Version
	if e != nil {
		w.generation = max(w.generation, e.Generation)
		base = replica.BackendVersion(e.Generation, e.Record())
	}
	var changes []backend.Change
	updates := s.writes.inFull(w).Updates
	if len(w.others) > 0 { // a rotation's new id first, so that one of the two is there in any case
		changes = append(changes, backend.Change{Next: s.ToBackend(w.generation, updates[1])})
	}
	changes = append(changes, backend.Change{Base: base, Next: s.ToBackend(w.generation, updates[0])})
	s.CallBackend(replica.BackendCall{Save: changes, Then: func(_ *backend.Session, err error) { s.onSaved(w, err) }})
}

func (s *stored) onSaved(w *write, err error) {
	if err != nil {
		s.addDoubt(w.slot, err)
	}
	switch {
	case w.done: // the slot has another owner
	case err == nil:
		for c := range w.changes {
			if x := s.loads[w.slot][c.next.ID]; x != nil {
				x.overtaken = true
			}
		}
		w.copies[0].acked = true
		s.writes.check(w)
	default:
		s.abort(w, err)
	}
}

// abort ends a write that the store has not confirmed. What may be wrong in memory is removed;
// the requests load it again. If the write was done after all, they find its operation id.
func (s *stored) abort(w *write, err error) {
	s.writes.end(w)
	for c := range w.changes {
		if e := s.Records.Get(w.slot, c.next.ID); e != nil && !errors.Is(err, backend.ErrUnavailable) {
			s.Records.Remove(e)
		}
	}
	s.writes.events = append(s.writes.events, event{w, func() { s.onAborted(w, err) }})
}

func (s *stored) onAborted(w *write, err error) {
	s.writes.free(w)
	switch o := w.op; {
	case o == nil:
	case errors.Is(err, backend.ErrUnavailable):
		s.finish(o, storeUnavailable())
	default:
		if !errors.Is(err, backend.ErrConflict) {
			o.mayBeDone = true
			if o.call != nil {
				o.call.mayBeDone = true
			}
		}
		o.loaded = false
		s.serve(o)
	}
	for _, o := range slices.Concat(w.queue, w.reads) {
		o.loaded = false
		s.serve(o)
	}
}

// close removes the slot's sessions from memory, since another member serves them now.
func (s *stored) close(h ring.Slot) {
	if s.Table().Slots[h].PrevEpoch != 0 {
		s.doubted[h] = s.Stamp().HLC + 1000<<16 // the clocks of others may be a second ahead
	}
	all := s.loads[h]
	s.loads[h] = nil
	for _, id := range slices.Sorted(maps.Keys(all)) {
		for _, o := range all[id].waiting {
			s.finish(o, message.Retry())
		}
	}
	s.Records.Each(h, func(e *session.Entry) bool {
		s.Records.Remove(e)
		return true
	})
}

// IsLoading implements expiry.Loads.
func (s *stored) IsLoading(h ring.Slot, id session.ID) bool { return s.loads[h][id] != nil }
