package replicate

import (
	"maps"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/replicate/message"
	"github.com/rondel-project/rondel/agent/replicate/replica"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session"
)

// expiry ends the sessions that this member owns when their time is over, and when there
// are too many (E1).
type expiry struct {
	*replica.State
	changes *changes
	writes  *writes
	rejoins *rejoins
	removed map[ring.Slot][]message.Item // tombstones that this tick has removed
}

const maxExpired = 4096 // per tick

// tick writes the tombstones of expired sessions, and removes tombstones that are old
// enough.
func (x *expiry) tick() {
	x.removed = map[ring.Slot][]message.Item{}
	x.Records.EachExpired(x.Now.Mono, maxExpired, func(e *session.Entry) (again int64) {
		x.Busy = true // there may be more
		if e.Rec.Dead {
			return x.removeTombstone(e)
		}
		return x.expire(e)
	})
	for _, h := range slices.Sorted(maps.Keys(x.removed)) {
		discard := &message.Discard{SlotEpoch: x.At(h), Items: x.removed[h]}
		for _, c := range x.Table.Slots[h].InSync {
			x.SendBulk(c, discard)
		}
	}
	x.evict()
}

// removeTombstone returns when to look at the tombstone again, if it stays.
func (x *expiry) removeTombstone(e *session.Entry) (again int64) {
	h := e.Slot()
	if !x.IsOpen(h) {
		if x.Now.Mono-e.Deadline > int64(10*time.Minute) {
			x.Remove(e)
			return 0
		}
		return x.Now.Mono + int64(time.Minute)
	}
	x.removed[h] = append(x.removed[h], message.ItemOf(e))
	x.changes.add(h, e.Rec.ID)
	x.Remove(e)
	return 0
}

// expire returns when to look at the session again.
func (x *expiry) expire(e *session.Entry) (again int64) {
	h := e.Slot()
	if !x.IsOpen(h) {
		return x.Now.Mono + int64(x.Params.TouchLag) // its owner decides
	}
	if x.MayWrite() && x.Now.Mono >= x.GraceUntil && x.writes.slots[h][e.Rec.ID] == nil {
		f := x.rejoins.ask(h, e.Rec.ID) // others may know of a later use
		if (f == nil || f.done) && x.writes.expire(h, e) != nil {
			x.Stats.Expired++
		}
	}
	return x.Now.Mono + int64(time.Second)
}
