package expiry

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// MaxEvicted bounds the sessions that are evicted in one tick.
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

// evict ends sessions while this member owns more than session.max_count, or holds more than
// session.max_memory. It takes the least recently used ones of the pool that uses most, so that a busy
// cache does not displace idle logins. It counts its own sessions with all their copies, and stops when
// these fit into its memory: the other owners end the rest.
func (x *Expiry) evict() {
	d := &x.Defaults
	live, _, _ := x.Records.Total()
	tooMany, tooLarge := d.MaxCount > 0 && live > d.MaxCount, d.MaxMemory > 0 && x.Records.Memory() > d.MaxMemory
	if !tooMany && !tooLarge || d.NoEviction {
		return
	}
	count, memory := x.owned()
	for range MaxEvicted {
		by, pool := "session.max_memory", memory.largest()
		if tooMany && count.Sum() > int64(d.MaxCount) {
			by, pool = "session.max_count", count.largest()
		} else if !tooLarge || memory.Sum() <= d.MaxMemory {
			return
		}
		oldest := x.oldestOf(pool)
		if oldest == nil {
			return
		}
		count[pool]--
		memory[pool] -= oldest.Memory() * x.copiesOf(oldest.Slot())
		if !x.writes.Evict(oldest) {
			return
		}
		x.Stats.Evicted++
		x.Stats.EvictedFrom[pool]++
		x.Stats.EvictedBy = by
	}
	x.Busy = true
}

// owned counts the sessions that this member serves, and their memory at all copies. It leaves out those
// whose tombstones are being written.
func (x *Expiry) owned() (count, memory Amounts) {
	for h := range ring.Slot(ring.Slots) {
		if !x.Serves(h) {
			continue
		}
		x.Records.EachUsage(h, func(p session.Pool, u session.Usage) {
			count[p] += int64(u.Count)
			memory[p] += u.Memory * x.copiesOf(h)
		})
		x.writes.EachEnding(h, func(id session.ID) {
			if e := x.Records.Get(h, id); e != nil && !e.Rec.Dead {
				count[id.Pool()]--
				memory[id.Pool()] -= e.Memory() * x.copiesOf(h)
			}
		})
	}
	return count, memory
}

// copiesOf returns how many members hold the slot's sessions.
func (x *Expiry) copiesOf(h ring.Slot) int64 { return int64(len(x.Table.Slots[h].InSync)) }

// Oldest returns the session to drop from the cache of a store outside of the members.
func (x *Expiry) Oldest() *session.Entry {
	var memory Amounts
	for p, u := range x.Records.Usage() {
		memory[p] = u.Memory
	}
	return x.oldestOf(memory.largest())
}

// oldestOf returns the least recently used session of a pool that is not being written.
func (x *Expiry) oldestOf(p session.Pool) (oldest *session.Entry) {
	for h := range ring.Slot(ring.Slots) {
		if !x.Serves(h) {
			continue
		}
		e := x.Records.Oldest(h, p, x.Now.Mono, func(e *session.Entry) bool { return x.writes.IsWriting(h, e.Rec.ID) || !x.Counts(e) })
		if e != nil && (oldest == nil || e.Used < oldest.Used) {
			oldest = e
		}
	}
	return oldest
}

// LacksRoom reports whether a write must be rejected because nothing may be evicted for it. Writes that
// add nothing always pass, so that users stay logged in and clients can make room.
func LacksRoom(s *replica.State, rec, next *session.Record) bool {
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
