package gossip

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// entries holds the records of all members, and what has to be fetched of them. It has
// no lock of its own.
type entries struct {
	own     ownEntry
	remote  map[member.ID]*remoteEntry
	changed []recordKey            // not yet passed to OnRecord
	queued  map[recordKey]struct{} // the same
	fetches map[member.ID]*fetch
}

type recordKey struct {
	id  member.ID
	key string
}

func newEntries(id member.ID, boot member.Boot) *entries {
	return &entries{
		own:    ownEntry{id: id, boot: boot, records: map[string][]byte{}},
		remote: map[member.ID]*remoteEntry{}, queued: map[recordKey]struct{}{}, fetches: map[member.ID]*fetch{},
	}
}

// follow makes sure that the records of a run of a member will be fetched.
func (e *entries) follow(id member.ID, boot member.Boot) {
	if id == e.own.id {
		return
	}
	r := e.remote[id]
	if r == nil {
		r = &remoteEntry{records: map[string][]byte{}}
		e.remote[id] = r
	}
	if r.boot != boot {
		r.restart(boot)
	}
	if r.isBehind() {
		e.fetchAfter(id, 0)
	}
}

// apply takes a delta. Where an earlier one is missing, that may still arrive within
// the time given. It reports whether there was anything new.
func (e *entries) apply(d delta, late time.Duration) (isNew bool) {
	r := e.remote[d.id]
	if r == nil || r.boot != d.boot {
		return false // this run is not known yet: its records are fetched when it is
	}
	keys, isNew := r.apply(d)
	e.markChanged(d.id, keys)
	if r.isBehind() {
		if d.versionOnly {
			late = 0
		}
		e.fetchAfter(d.id, late)
	}
	return isNew
}

// load takes a whole entry, if it is of the member's present run.
func (e *entries) load(w wholeEntry) {
	if r := e.remote[w.id]; r != nil && r.boot == w.boot {
		e.markChanged(w.id, r.load(w.version, w.records))
	}
}

// remove deletes the entry of a member that is not listed any more.
func (e *entries) remove(id member.ID) {
	if r := e.remote[id]; r != nil {
		e.markChanged(id, slices.Collect(maps.Keys(r.records)))
		delete(e.remote, id)
		delete(e.fetches, id)
	}
}

// records returns the records of a member, nil when nothing is known.
func (e *entries) records(id member.ID) map[string][]byte {
	if id == e.own.id {
		return e.own.records
	}
	if r := e.remote[id]; r != nil {
		return r.records
	}
	return nil
}

// encode returns the whole entry of a member.
func (e *entries) encode(id member.ID) ([]byte, bool) {
	if id == e.own.id {
		return encodeEntry(id, e.own.boot, e.own.version, e.own.records), true
	}
	if r := e.remote[id]; r != nil && r.known {
		return encodeEntry(id, r.boot, r.version, r.records), true
	}
	return nil, false
}

func (e *entries) markChanged(id member.ID, keys []string) {
	for _, key := range keys {
		k := recordKey{id, key}
		if _, ok := e.queued[k]; !ok {
			e.queued[k] = struct{}{}
			e.changed = append(e.changed, k)
		}
	}
}

// recordChange is the newest value of a record, nil where it was deleted.
type recordChange struct {
	recordKey
	value []byte
}

// takeChanges returns what changed since the last call.
func (e *entries) takeChanges() []recordChange {
	out := make([]recordChange, 0, len(e.changed))
	for _, k := range e.changed {
		out = append(out, recordChange{k, e.records(k.id)[k.key]})
	}
	e.changed = nil
	clear(e.queued)
	return out
}

// fetch is an entry that has to be fetched.
type fetch struct {
	due     time.Time
	tries   int
	running bool
}

// fetchAfter has an entry fetched after a while, unless what is missing arrives.
func (e *entries) fetchAfter(id member.ID, wait time.Duration) {
	due := time.Now().Add(wait)
	if f := e.fetches[id]; f != nil {
		if f.due.After(due) && f.tries == 0 {
			f.due = due
		}
		return
	}
	// Where many members learn of a change at once, they must not all ask at the same
	// moment.
	spread := time.Duration(len(e.remote)+1) * time.Millisecond
	e.fetches[id] = &fetch{due: due.Add(rand.N(spread + 1))}
}

// nextFetch returns the entry to fetch next and how long to wait until then. One that
// is due counts as running from now on.
func (e *entries) nextFetch() (next member.ID, wait time.Duration) {
	for id, f := range e.fetches {
		if f.running {
			continue
		}
		if r := e.remote[id]; r == nil || !r.isBehind() {
			delete(e.fetches, id)
		} else if next == "" || f.due.Before(e.fetches[next].due) {
			next = id
		}
	}
	if next == "" {
		return "", time.Hour
	}
	f := e.fetches[next]
	wait = time.Until(f.due)
	f.running = wait <= 0
	return next, wait
}

// endFetch takes the outcome of a fetch, and plans the next one where something is
// still missing. Of a member that is not present, the last ones are given up.
func (e *entries) endFetch(id member.ID, isPresent bool) {
	f := e.fetches[id]
	if f == nil {
		return
	}
	f.running = false
	f.tries++
	if r := e.remote[id]; r == nil || !r.isBehind() || !isPresent && f.tries > 6 {
		delete(e.fetches, id)
		return
	}
	f.due = time.Now().Add(min(50*time.Millisecond<<min(f.tries, 6), 2*time.Second))
}
