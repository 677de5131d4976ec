package session

import (
	"container/heap"
	"hash/maphash"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/rondel-project/rondel/agent/ring"
)

// Buckets is the number of parts of a slot's sessions, by hash of the id. Two copies that
// differ compare only the buckets with different checksums.
const Buckets = 32

// Entry is a session in a Table. Its times are nanoseconds on this member's own clock.
type Entry struct {
	Rec      *Record
	Born     int64 // when the session was created
	Deadline int64 // when it ends if it is not used; 0: never
	Used     int64 // when it was last used

	// CopyDeadline is the deadline that the copies know, if this member owns the
	// session. TouchRound is the round in which they got it (its last 32 bits).
	CopyDeadline int64
	TouchRound   uint32
	// Permit is the term in which the owner let replicas renew the session, or zero. They know CopyDeadline then.
	Permit uint32

	Unreported bool // this replica has answered for the session, and not told the owner yet
	Renewed    bool // and has restarted its idle time

	Read       bool // this member has answered a read or a touch of the session
	Referenced bool // a client has read the key since it took its place in the list by last use
	Hinted     bool // acknowledged without the owner or without all copies: waits for its hand-off to the owner
	removed    bool // from the table
	withOps    bool // in slotTable.withOps
	flushed    bool // see IsFlushed
	slot       ring.Slot
	pool       Pool
	bucket     uint8  // Bucket of the id
	memory     uint32 // as counted in the table
	textSum    uint64 // of Rec
	older      *Entry // in the slot's list by last use
	newer      *Entry
	checkAt    int64 // when the expiry heap looks at it, at the latest; 0: it is not in the heap

	// Logged is the number of the log record with this state, if this member keeps a log.
	Logged uint64
	// Generation is that of the session in a store outside of the members.
	Generation uint64
}

// Slot returns the slot that the session is in.
func (e *Entry) Slot() ring.Slot { return e.slot }

// Memory returns approximately how many bytes the session takes while it lives.
func (e *Entry) Memory() int64 { return int64(e.memory) }

// Removed reports whether the entry is not in the table any more.
func (e *Entry) Removed() bool { return e.removed }

// Ends returns when the session expires if it is not used, and false if it never does.
func (e *Entry) Ends() (int64, bool) {
	if e.flushed {
		return 1, true
	}
	if e.Rec.NoExpiry && !e.Rec.Dead {
		return 0, false
	}
	at, ok := e.Deadline, e.Deadline != 0
	if e.Rec.MaxAge > 0 && !e.Rec.Dead {
		if m := e.Born + int64(e.Rec.MaxAge); !ok || m < at {
			at, ok = m, true
		}
	}
	return at, ok
}

// IsExpired reports whether the entry is a session whose time is over, and not yet a tombstone.
func (e *Entry) IsExpired(now int64) bool {
	at, ends := e.Ends()
	return ends && at <= now && !e.Rec.Dead
}

// slotTable has the sessions of one slot.
type slotTable struct {
	byID      index
	buckets   [Buckets]uint64 // the sums of their records' checksums
	live      int
	hasFlush  bool        // some pool has had one
	others    poolTable   // of OtherSessions
	databases []poolTable // up to the last one in use
	withOps   []*Entry    // sessions that remember operations, or did at the last PruneOps
}

// useList is a list of entries by last use.
type useList struct{ oldest, newest *Entry }

// Table has the sessions in this member's memory, by slot. It finds the least recently used
// and the expired ones, and has checksums to compare copies. It is not safe for concurrent
// use.
type Table struct {
	slots    [ring.Slots]slotTable
	expiries expiryHeap
	live     int
	total    int
	bytes    int64
	memory   int64 // of living sessions
	usage    [Pools]Usage
	buried   [Pools]int64 // memory of tombstones
	hinted   int
	stale    int // items in expiries whose entries were removed
	seed     maphash.Seed
	hashes   []uint64 // memory for Find

	tombstoneTTL time.Duration
}

// NewTable returns an empty table that keeps tombstones for tombstoneTTL.
func NewTable(tombstoneTTL time.Duration) *Table {
	return &Table{tombstoneTTL: tombstoneTTL, seed: maphash.MakeSeed()}
}

// Get returns the entry of id, or nil.
func (t *Table) Get(h ring.Slot, id ID) *Entry { return t.slots[h].byID.get(t.hash(id), id) }

func (t *Table) hash(id ID) uint64 { return maphash.String(t.seed, string(id)) }

// Find is Get for many sessions: it sets found[i] to the entry of ids[i] in slots[i], or to
// nil. A single look-up mostly waits for memory, for one load after the other. Find waits for
// those of many sessions at the same time.
func (t *Table) Find(slots []ring.Slot, ids []ID, found []*Entry) {
	if cap(t.hashes) < len(ids) {
		t.hashes = make([]uint64, len(ids))
	}
	hashes := t.hashes[:len(ids)]
	for i, id := range ids {
		hashes[i] = t.hash(id)
	}
	for i, h := range slots {
		found[i] = t.slots[h].byID.guess(hashes[i])
	}
	for i, e := range found[:len(ids)] {
		if e != nil && e.Rec.ID != ids[i] {
			found[i] = t.slots[slots[i]].byID.get(hashes[i], ids[i])
		}
	}
}

// GetAgain is Get for a session whose entry was e before. If e is nil, the session had none.
func (t *Table) GetAgain(e *Entry, h ring.Slot, id ID) *Entry {
	if e == nil || e.removed {
		return t.Get(h, id)
	}
	return e
}

// Put stores rec as its session's record. age is the time since the session was created,
// left the time until it expires. A session that is in the table keeps its earlier creation,
// and its deadline unless left is positive.
func (t *Table) Put(h ring.Slot, rec *Record, now int64, age, left time.Duration) *Entry {
	return t.PutAt(t.Get(h, rec.ID), h, rec, now, age, left)
}

// PutAt is Put for a session whose entry is e; nil: it has none.
func (t *Table) PutAt(e *Entry, h ring.Slot, rec *Record, now int64, age, left time.Duration) *Entry {
	s := &t.slots[h]
	if e == nil {
		e = &Entry{slot: h, pool: rec.ID.Pool(), bucket: uint8(Bucket(rec.ID)), Born: now - int64(age), Used: now}
		s.byID.add(t.hash(rec.ID), e)
		t.total++
		if left > 0 || rec.Dead {
			e.Deadline = now + int64(left)
		}
	} else {
		s.count(t, e, -1)
		s.unlink(e)
		e.Born = min(e.Born, now-int64(age))
		switch at := now + int64(left); {
		case left <= 0:
		case rec.Dead || e.Rec.Dead, rec.TTL != e.Rec.TTL, rec.NoExpiry != e.Rec.NoExpiry, rec.Timed < e.Rec.Timed: // a client has given it another end
			e.Deadline, e.Permit = at, 0
		default:
			// A use that the sender does not know may have extended it.
			e.Deadline = max(e.Deadline, at)
		}
	}
	if e.Rec == nil || !rec.hasTextsOf(e.Rec) {
		e.textSum = rec.textSum()
	}
	if e.Rec = rec; rec.Dead {
		e.Used = now
	}
	s.count(t, e, +1)
	s.link(e)
	if len(rec.Ops) > 0 && !e.withOps {
		e.withOps = true
		s.withOps = append(s.withOps, e)
	}
	switch {
	case rec.Dead && left <= 0:
		e.Deadline = now + int64(t.tombstoneTTL)
	case rec.Dead:
	case rec.NoExpiry:
		e.Deadline = now + int64(Forever)
	case rec.TTL == 0 && left <= 0:
		e.Deadline = 0
	case e.Deadline == 0:
		e.Deadline = now + int64(rec.TTL)
	}
	t.followFlush(e)
	t.schedule(e)
	return e
}

// Use extends the deadline of a session that is used now.
func (t *Table) Use(e *Entry, now int64) {
	if e.Used = now; e.Rec.TTL > 0 && !e.Rec.Dead {
		e.Deadline = max(e.Deadline, now+int64(e.Rec.TTL))
	}
	s := &t.slots[e.slot]
	s.unlink(e)
	s.link(e)
}

// Extend moves the deadline to at if that is later.
func (t *Table) Extend(e *Entry, at int64) {
	if e.Deadline != 0 && at > e.Deadline {
		e.Deadline = at
	}
}

// SetHinted sets Entry.Hinted.
func (t *Table) SetHinted(e *Entry, hinted bool) {
	if e.Hinted != hinted {
		if e.Hinted = hinted; hinted {
			t.hinted++
		} else {
			t.hinted--
		}
	}
}

// Hinted returns the number of hinted entries.
func (t *Table) Hinted() int { return t.hinted }

// Remove removes the entry.
func (t *Table) Remove(e *Entry) {
	s := &t.slots[e.slot]
	if e.removed {
		return
	}
	t.SetHinted(e, false)
	s.count(t, e, -1)
	s.unlink(e)
	s.byID.remove(t.hash(e.Rec.ID), e)
	e.removed = true
	t.total--
	t.followFlush(e)
	if e.checkAt != 0 {
		t.stale++
		t.sweep()
	}
}

// sweep removes stale items from the heap when they are most of it. Otherwise slots that
// were handed over would take memory until their sessions expire.
func (t *Table) sweep() {
	if t.stale < 64 || t.stale < len(t.expiries)/2 {
		return
	}
	t.expiries = slices.DeleteFunc(t.expiries, func(w expiry) bool { return w.e.removed || w.e.checkAt != w.at })
	if len(t.expiries) < cap(t.expiries)/4 {
		t.expiries = slices.Clip(slices.Clone(t.expiries))
	}
	heap.Init(&t.expiries)
	t.stale = 0
}

// Live returns the number of living sessions in a slot.
func (t *Table) Live(h ring.Slot) int { return t.slots[h].live }

// Count returns the number of records in a slot, tombstones included.
func (t *Table) Count(h ring.Slot) int { return t.slots[h].byID.n }

// Total returns the numbers of living sessions and of all records, and the bytes of all
// attributes.
func (t *Table) Total() (live, records int, bytes int64) { return t.live, t.total, t.bytes }

// Memory returns approximately how many bytes all living sessions take.
func (t *Table) Memory() int64 { return t.memory }

// Sum returns the checksum of the slot's records. Deadlines do not count.
func (t *Table) Sum(h ring.Slot) uint64 {
	var b [Buckets * 8]byte
	for i, v := range t.slots[h].buckets {
		for k := range 8 {
			b[i*8+k] = byte(v >> (8 * k))
		}
	}
	return xxhash.Sum64(b[:])
}

// BucketSums returns the checksums of the slot's buckets.
func (t *Table) BucketSums(h ring.Slot) [Buckets]uint64 { return t.slots[h].buckets }

// Bucket returns the bucket of an id.
func Bucket(id ID) int { return int(xxhash.Sum64String(string(id)) % Buckets) }

// Each calls f for the records of a slot until f returns false: tombstones first, then
// living sessions pool by pool, the least recently used first. f may remove its entry.
func (t *Table) Each(h ring.Slot, f func(*Entry) bool) {
	for _, p := range t.slots[h].pools {
		if !p.tombstones.each(f) {
			return
		}
	}
	t.EachLiving(h, f)
}

// EachTombstone is Each for the tombstones of one pool. Entry.Used is when each was written.
func (t *Table) EachTombstone(h ring.Slot, p Pool, f func(*Entry) bool) {
	if s := &t.slots[h]; p == OtherSessions || int(p) < len(s.databases) {
		s.pool(p).tombstones.each(f)
	}
}

// EachLiving is Each without tombstones.
func (t *Table) EachLiving(h ring.Slot, f func(*Entry) bool) {
	for _, p := range t.slots[h].pools {
		if !p.each(f) {
			return
		}
	}
}

// each reports whether f has returned true for all.
func (l *useList) each(f func(*Entry) bool) bool {
	for e := l.oldest; e != nil; {
		next := e.newer
		if !f(e) {
			return false
		}
		e = next
	}
	return true
}

// Newest returns the most recently used living session of a slot, or nil.
func (t *Table) Newest(h ring.Slot) (newest *Entry) {
	for _, p := range t.slots[h].pools {
		if e := p.newest; e != nil && (newest == nil || e.Used > newest.Used) {
			newest = e
		}
	}
	return newest
}

// count adds the entry to all sums, or removes it with -1.
func (s *slotTable) count(t *Table, e *Entry, by int) {
	s.buckets[e.bucket] += uint64(by) * e.Rec.sumWith(e.textSum)
	if e.Rec.Dead {
		t.buried[e.pool] += int64(by * (recordMemory + len(e.Rec.ID) + e.Rec.Size() + attrMemory*e.Rec.Attrs.Len() + e.Rec.LargeReplies()))
	} else {
		if by > 0 {
			e.memory = uint32(e.Rec.Memory())
		}
		s.live += by
		t.live += by
		s.pool(e.pool).count(e, by)
		t.usage[e.pool].count(e, by)
		t.memory += int64(by) * int64(e.memory)
	}
	t.bytes += int64(by * e.Rec.Size())
}

func (s *slotTable) listOf(e *Entry) *useList {
	if e.Rec.Dead {
		return &s.pool(e.pool).tombstones
	}
	return &s.pool(e.pool).useList
}

func (s *slotTable) link(e *Entry) {
	l := s.listOf(e)
	e.older, e.newer, e.Referenced = l.newest, nil, false
	if l.newest != nil {
		l.newest.newer = e
	} else {
		l.oldest = e
	}
	l.newest = e
}

func (s *slotTable) unlink(e *Entry) {
	l := s.listOf(e)
	if e.older != nil {
		e.older.newer = e.newer
	} else {
		l.oldest = e.newer
	}
	if e.newer != nil {
		e.newer.older = e.older
	} else {
		l.newest = e.older
	}
	e.older, e.newer = nil, nil
}

// schedule has the heap look at e when it expires, or earlier.
func (t *Table) schedule(e *Entry) {
	at, ok := e.Ends()
	if !ok || e.checkAt != 0 && e.checkAt <= at {
		return
	}
	e.checkAt = at
	heap.Push(&t.expiries, expiry{at, e})
}

// Reschedule has EachExpired find the slot's records at their deadlines, whatever its
// callback has returned for them. A new owner needs that.
func (t *Table) Reschedule(h ring.Slot) {
	t.Each(h, func(e *Entry) bool {
		t.schedule(e)
		return true
	})
}

// EachExpired calls f for the records that have expired, at most limit of them. f returns
// when to call it for the record again; 0 if it has removed or replaced the record.
func (t *Table) EachExpired(now int64, limit int, f func(*Entry) (again int64)) {
	for n := 0; n < limit && len(t.expiries) > 0 && t.expiries[0].at <= now; {
		w := heap.Pop(&t.expiries).(expiry)
		e := w.e
		if e.removed || e.checkAt != w.at { // another item of the entry came earlier
			if e.removed {
				t.stale = max(0, t.stale-1)
			}
			continue
		}
		e.checkAt = 0
		if at, ok := e.Ends(); !ok {
			continue
		} else if at > now {
			t.schedule(e)
			continue
		}
		n++
		if again := f(e); again > 0 && !e.removed && e.checkAt == 0 {
			e.checkAt = again
			heap.Push(&t.expiries, expiry{again, e})
		}
	}
}

type expiry struct {
	at int64
	e  *Entry
}

type expiryHeap []expiry

func (h expiryHeap) Len() int           { return len(h) }
func (h expiryHeap) Less(i, j int) bool { return h[i].at < h[j].at }
func (h expiryHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *expiryHeap) Push(x any)        { *h = append(*h, x.(expiry)) }
func (h *expiryHeap) Pop() any {
	old := *h
	x := old[len(old)-1]
	old[len(old)-1] = expiry{}
	*h = old[:len(old)-1]
	return x
}

// PruneOps removes the remembered operations of a slot that are old enough, so that they
// take no memory in idle sessions.
func (t *Table) PruneOps(h ring.Slot, now int64) {
	s := &t.slots[h]
	kept := s.withOps[:0]
	var ops []Op
	for _, e := range s.withOps {
		if ops = pruneOps(append(ops[:0], e.Rec.Ops...), now); !e.removed && len(ops) < len(e.Rec.Ops) {
			s.count(t, e, -1)
			e.Rec = e.Rec.withOps(append([]Op(nil), ops...))
			s.count(t, e, +1)
		}
		if e.withOps = !e.removed && len(e.Rec.Ops) > 0; e.withOps {
			kept = append(kept, e)
		}
	}
	clear(s.withOps[len(kept):])
	if s.withOps = kept; len(kept) == 0 {
		s.withOps = nil
	}
}
