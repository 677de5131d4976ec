package replicate

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session"
)

const maxEvicted = 256 // per tick

// amounts has a number of sessions, or of bytes, for each pool.
type amounts [session.Pools]int64

func (a *amounts) sum() (sum int64) {
	for _, n := range a {
		sum += n
	}
	return sum
}

func (a *amounts) largest() (largest session.Pool) {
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
func (x *expiry) evict() {
	d := &x.Defaults
	live, _, _ := x.Records.Total()
	tooMany, tooLarge := d.MaxCount > 0 && live > d.MaxCount, d.MaxMemory > 0 && x.Records.Memory() > d.MaxMemory
	if !tooMany && !tooLarge || d.NoEviction || !x.MayWrite() {
		return
	}
	count, memory := x.owned()
	for range maxEvicted {
		by, pool := "session.max_memory", memory.largest()
		if tooMany && count.sum() > int64(d.MaxCount) {
			by, pool = "session.max_count", count.largest()
		} else if !tooLarge || memory.sum() <= d.MaxMemory {
			return
		}
		oldest := x.oldestOf(pool)
		if oldest == nil {
			return
		}
		count[pool]--
		memory[pool] -= oldest.Memory() * x.copiesOf(oldest.Slot())
		if x.writes.expire(oldest.Slot(), oldest) == nil {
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
func (x *expiry) owned() (count, memory amounts) {
	for h := range ring.Slot(ring.Slots) {
		if !x.IsOpen(h) {
			continue
		}
		x.Records.EachUsage(h, func(p session.Pool, u session.Usage) {
			count[p] += int64(u.Count)
			memory[p] += u.Memory * x.copiesOf(h)
		})
		for id, w := range x.writes.slots[h] {
			if e := x.Records.Get(h, id); w.op == nil && e != nil && !e.Rec.Dead {
				count[id.Pool()]--
				memory[id.Pool()] -= e.Memory() * x.copiesOf(h)
			}
		}
	}
	return count, memory
}

// copiesOf returns how many members hold the slot's sessions.
func (x *expiry) copiesOf(h ring.Slot) int64 { return int64(len(x.Table.Slots[h].InSync)) }

// oldest returns the session to drop from the cache of a store outside of the members.
func (x *expiry) oldest() *session.Entry {
	var memory amounts
	for p, u := range x.Records.Usage() {
		memory[p] = u.Memory
	}
	return x.oldestOf(memory.largest())
}

// oldestOf returns the least recently used session of a pool that is not being written.
func (x *expiry) oldestOf(p session.Pool) (oldest *session.Entry) {
	for h := range ring.Slot(ring.Slots) {
		if !x.IsOpen(h) {
			continue
		}
		e := x.Records.Oldest(h, p, x.Now.Mono, func(id session.ID) bool { return x.writes.slots[h][id] != nil })
		if e != nil && (oldest == nil || e.Used < oldest.Used) {
			oldest = e
		}
	}
	return oldest
}

// lacksRoom reports whether a write must be rejected because nothing may be evicted for it. Writes that
// add nothing always pass, so that users stay logged in and clients can make room.
func (ws *writes) lacksRoom(rec, next *session.Record) bool {
	d := &ws.Defaults
	if !d.NoEviction || next.Dead || ws.HasBackend() {
		return false
	}
	isNew := rec == nil || rec.Dead
	if d.MaxMemory > 0 && ws.Records.Memory() >= d.MaxMemory {
		return isNew || next.Size() > rec.Size()
	}
	if held, _, _ := ws.Records.Total(); !isNew || d.MaxCount == 0 || held < d.MaxCount {
		return false
	}
	owned := 0
	for h := range ring.Slot(ring.Slots) {
		if ws.IsOpen(h) {
			owned += ws.Records.Live(h)
		}
	}
	return owned >= d.MaxCount
}

// churns reports whether a new key must be rejected because tombstones fill the memory. Eviction would add
// to them, and to drop them early would let deleted keys return (E1). Databases that have few are spared.
func (ws *writes) churns(id session.ID) bool {
	d := &ws.Defaults
	if d.TombstoneRoom == 0 || d.MaxMemory == 0 || !id.IsKey() || ws.HasBackend() {
		return false
	}
	taken, unused := amounts(ws.Records.TombstoneMemory()), max(0, d.MaxMemory-ws.Records.Memory())
	return taken.sum()-unused > d.TombstoneRoom && taken[id.Pool()] > d.TombstoneRoom/8
}
