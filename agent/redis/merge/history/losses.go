package history

import (
	"hash/maphash"
	"sync"

	"github.com/rondel-project/rondel/agent/store/session"
)

// Losses finds the writes that replace a version which their request has not read. It runs for every
// GET, with or without merging, so it keeps only numbers, in a table of fixed size.
type Losses struct {
	buckets [1 << 13]struct {
		sync.Mutex
		tallies [7]tally // the last used first
	}
}

var seed = maphash.MakeSeed()

// AllConns stands for the tally of all connections together, which may be a pool.
const AllConns = 0

// tally counts the reads of a key that no write has followed yet.
type tally struct {
	hash    uint32 // The hash of key and connection, or 0 for no tally.
	version uint32 // The last version that was read or written, or 0 if the key was missing.
	fresh   uint16 // The reads of that version.
	stale   uint16 // The reads of earlier versions.
	pooled  bool   // A connection has written what only others have read.
	unsure  bool   // The last write followed both fresh and stale reads, and was not counted.
}

// maxTally keeps the reads of requests that never write from adding up.
const maxTally = 1 << 10

// advance notes that the key has a version, and reports whether that is news.
func (t *tally) advance(version uint32) (changed bool) {
	if changed = t.version != version && t.version != 0; changed {
		t.age()
	}
	t.version = version
	return changed
}

func (t *tally) age() { t.stale, t.fresh = min(t.stale+t.fresh, maxTally), 0 }

// take removes the n reads of a request that ends.
func (t *tally) take(n uint16) {
	fresh := min(n, t.fresh)
	t.fresh -= fresh
	t.stale -= min(n-fresh, t.stale)
}

// write notes a write that follows n reads. It returns the tally that the write has found, and whether
// the key had changed since the tally's version.
func (t *tally) write(version uint32, n uint16) (found tally, behind bool) {
	changed := t.version != version
	behind = changed && t.advance(version-1)
	found = *t
	t.take(n)
	if t.version = version; changed {
		t.age()
	}
	return found, behind
}

// update calls f with the tally of a connection and a key, if there is one or create is set.
func (l *Losses) update(conn int64, id session.ID, create bool, f func(*tally)) {
	sum := maphash.String(seed, string(id)) + uint64(conn)*0x9e3779b97f4a7c15
	b, hash := &l.buckets[sum%uint64(len(l.buckets))], uint32(sum>>32)|1
	b.Lock()
	defer b.Unlock()
	i := 0
	for i < len(b.tallies)-1 && b.tallies[i].hash != hash {
		i++
	}
	t := b.tallies[i]
	if t.hash != hash {
		if !create {
			return
		}
		t = tally{hash: hash}
	}
	copy(b.tallies[1:], b.tallies[:i])
	b.tallies[0] = t
	f(&b.tallies[0])
}

// Read notes that a connection has read a version of a key.
func (l *Losses) Read(conn int64, id session.ID, version uint32) {
	for _, who := range [...]int64{conn, AllConns} {
		l.update(who, id, true, func(t *tally) {
			t.advance(version)
			t.fresh = min(t.fresh+1, maxTally)
		})
	}
}

// Touch notes that a request has ended without a write. It reports whether the connection's previous
// write may have lost a change: only this command shows that another request was sharing the connection.
func (l *Losses) Touch(conn int64, id session.ID) (earlier bool) {
	l.update(conn, id, false, func(t *tally) {
		earlier, t.unsure = t.unsure && t.fresh == 0, false
		t.take(1)
	})
	l.update(AllConns, id, false, func(t *tally) { t.take(1) })
	return earlier
}

// Write notes a write that has left a key at a version. lost reports that its request may not have read
// the version before. earlier is as for Touch. merged and counted say what merging has made of the write.
func (l *Losses) Write(conn int64, id session.ID, version uint32, merged, counted bool) (lost, earlier bool) {
	need := uint16(1)
	if isDjangoSession(id) {
		need = 2
	}
	var own tally
	var behind bool
	l.update(conn, id, false, func(t *tally) {
		wasMissing := t.version == 0
		if own, behind = t.write(version, need); wasMissing {
			own = tally{} // only the tally of all connections shows whether the key was created since
		}
		earlier = own.unsure && own.fresh == 0
		t.unsure = own.fresh >= need && own.stale > 0 && !counted
		if merged {
			t.version-- // the client has not seen the merged value
		}
	})
	l.update(AllConns, id, false, func(t *tally) {
		changed := t.version != version
		all, _ := t.write(version, need)
		switch {
		case !changed, own.fresh >= need:
		case all.fresh < need:
			lost = all.stale > 0 || behind
		case own.stale > 0 && all.stale > 0, behind && !all.pooled:
			lost = true
		default:
			t.pooled = true
		}
	})
	return lost, earlier
}
