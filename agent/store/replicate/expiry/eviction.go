package expiry

import (
	"math"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// MaxEvicted bounds the sessions that are evicted in one step.
const MaxEvicted = 256

// Amounts has a number of sessions, or of bytes, for each pool.
type Amounts [session.Pools]int64

// Sum adds up all pools.
func (a *Amounts) Sum() (sum int64) {
	for _, n := range a {
		sum += n
	}
	return sum
}

func (a *Amounts) largest() (largest session.Pool) {
	for p := range session.Pools {
		if a[p] > a[largest] {
			largest = p
		}
	}
	return largest
}

// Eviction ends sessions while this member owns more than session.max_count, or holds more than
// session.max_memory. It takes the least recently used ones of the pool that uses most, so that a busy
// cache does not displace idle logins. It counts its own sessions with all their copies, and stops when
// these fit into its memory: the other owners end the rest. It also stops when what it holds fits, which the
// owner of an unsharded database reaches long before.
type Eviction struct {
	*replica.Store
	writes Writes
	grown  int  // bytes that writes have added since the last eviction
	behind bool // that one has not ended enough

	evicted   [session.Pools]uint64
	evictedBy string
}

// NewEviction returns the eviction of a member's sessions.
func NewEviction(s *replica.Store, writes Writes) *Eviction {
	return &Eviction{Store: s, writes: writes}
}

// Evicted counts the evicted sessions of each pool. by is the option whose limit has evicted the last one.
func (x *Eviction) Evicted() (count [session.Pools]uint64, by string) { return x.evicted, x.evictedBy }

// evictAfter is how many bytes writes may add until eviction catches up. To find the oldest sessions costs
// too much for each write.
const evictAfter = 64 << 10

func growth(rec, next *session.Record) int {
	switch {
	case next.Dead:
		return 0
	case rec == nil || rec.Dead:
		return next.Memory()
	}
	return max(next.Memory()-rec.Memory(), 0)
}

// OnWrite must be called for each write of a client. rec may be nil.
func (x *Eviction) OnWrite(rec, next *session.Record) { x.grown += growth(rec, next) }

// MustWait reports whether a write has to wait for room: one large value can displace more sessions than a step evicts.
func (x *Eviction) MustWait(rec, next *session.Record) bool {
	limit := x.Defaults.MaxMemory
	return x.behind && limit > 0 && x.Records.Memory() > limit+limit/16 && growth(rec, next) > evictAfter
}

// AfterStep evicts as fast as clients write.
func (x *Eviction) AfterStep() {
	if x.behind || x.grown > evictAfter {
		x.Evict()
	}
}

// Evict ends at most MaxEvicted sessions.
func (x *Eviction) Evict() {
	x.grown, x.behind = 0, false
	d := &x.Defaults
	live, _, _ := x.Records.Total()
	tooMany, tooLarge := d.MaxCount > 0 && live > d.MaxCount, d.MaxMemory > 0 && x.Records.Memory() > d.MaxMemory
	if !tooMany && !tooLarge || d.NoEviction || x.HasBackend() || !x.MayServe() {
		return
	}
	count, memory, ending := x.owned()
	before, held := x.evicted, x.Records.Memory()
	var oldest [session.Pools]candidates
	for range MaxEvicted {
		by, pool := "session.max_memory", memory.largest()
		if tooMany && count.Sum() > int64(d.MaxCount) {
			by, pool = "session.max_count", count.largest()
		} else if !tooLarge || held-ending <= d.MaxMemory || memory.Sum() <= d.MaxMemory {
			return
		}
		if oldest[pool] == nil {
			oldest[pool] = x.candidates(pool)
		}
		i := oldest[pool].first()
		if i < 0 {
			return
		}
		e := oldest[pool][i].entry
		own := e.Memory()
		size := own * copiesOf(x.Store, e.Slot())
		if !x.writes.Evict(e) { // other slots may allow it
			oldest[pool][i] = candidate{}
			continue
		}
		count[pool]--
		memory[pool] -= size
		ending += own
		oldest[pool][i] = x.candidate(e.Slot(), pool)
		x.evicted[pool]++
		x.evictedBy = by
	}
	x.behind = x.evicted != before
	x.TickSoon()
}

// owned counts the sessions that this member serves, and their memory at all copies. It leaves out those
// whose tombstones are being written; ending is their memory here.
func (x *Eviction) owned() (count, memory Amounts, ending int64) {
	for h := range ring.Slot(ring.Slots) {
		if !x.Serves(h) {
			continue
		}
		x.Records.EachUsage(h, func(p session.Pool, u session.Usage) {
			count[p] += int64(u.Count)
			memory[p] += u.Memory * copiesOf(x.Store, h)
		})
		x.writes.EachEnding(h, func(id session.ID) {
			if e := x.Records.Get(h, id); e != nil && !e.Dead {
				count[id.Pool()]--
				ending += e.Memory()
				memory[id.Pool()] -= e.Memory() * copiesOf(x.Store, h)
			}
		})
	}
	return count, memory, ending
}

// copiesOf returns how many members hold the slot's sessions.
func copiesOf(s *replica.Store, h ring.Slot) int64 { return int64(len(s.Table().Slots[h].InSync)) }

// Oldest returns the session to drop from the cache of a store outside of the members.
func (x *Eviction) Oldest() *session.Entry {
	var memory Amounts
	for p, u := range x.Records.Usage() {
		memory[p] = u.Memory
	}
	all := x.candidates(memory.largest())
	if i := all.first(); i >= 0 {
		return all[i].entry
	}
	return nil
}

// candidate is the least recently used session of a pool in one slot that is not being written.
type candidate struct {
	entry *session.Entry // nil: there is none
	used  int64
}

func (x *Eviction) candidate(h ring.Slot, p session.Pool) (c candidate) {
	c.entry = x.Records.Oldest(h, p, x.Now().Mono, func(e *session.Entry) bool { return x.writes.IsWriting(h, e.ID) || !x.Counts(e) })
	if c.entry != nil {
		c.used = c.entry.Used
	}
	return c
}

// candidates has one for each slot that this member serves.
type candidates []candidate

func (x *Eviction) candidates(p session.Pool) (all candidates) {
	for h := range ring.Slot(ring.Slots) {
		if x.Serves(h) {
			all = append(all, x.candidate(h, p))
		}
	}
	return all
}

// first returns the index of the one that was used first, or -1.
func (all candidates) first() int {
	first := -1
	for i, c := range all {
		if c.entry != nil && (first < 0 || c.used < all[first].used) {
			first = i
		}
	}
	return first
}

// FreeMemory returns how many bytes can be added until LacksRoom rejects writes for their size.
func FreeMemory(s *replica.Store) int {
	if d := &s.Defaults; d.NoEviction && d.MaxMemory > 0 && !s.HasBackend() {
		return int(d.MaxMemory - s.Records.Memory())
	}
	return math.MaxInt
}

// LacksRoom reports whether a write must be rejected because nothing may be evicted for it. Writes that
// add nothing always pass, so that users stay logged in and clients can make room.
func LacksRoom(s *replica.Store, rec, next *session.Record) bool {
	d := &s.Defaults
	if !d.NoEviction || next.Dead || s.HasBackend() {
		return false
	}
	isNew := rec == nil || rec.Dead
	if d.MaxMemory > 0 && s.Records.Memory() >= d.MaxMemory {
		return isNew || next.Size() > rec.Size()
	}
	if held, _, _ := s.Records.Total(); !isNew || d.MaxCount == 0 || held < d.MaxCount {
		return false
	}
	owned := 0
	for h := range ring.Slot(ring.Slots) {
		if s.IsOpen(h) {
			owned += s.Records.Live(h)
		}
	}
	return owned >= d.MaxCount
}
