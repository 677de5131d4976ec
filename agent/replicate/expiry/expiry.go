package expiry

import (
	"maps"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/replicate/message"
	"github.com/rondel-project/rondel/agent/replicate/replica"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session"
)

// Writes are the pending writes of an owner.
type Writes interface {
	// IsWriting reports whether the session has a pending write.
	IsWriting(ring.Slot, session.ID) bool
	// Expire begins to write a tombstone. It reports false if too few replicas are in sync.
	Expire(*session.Entry) bool
	// EachEnding calls f for the sessions whose tombstones Expire has begun to write.
	EachEnding(h ring.Slot, f func(session.ID))
}

// Expiry ends the sessions that this member owns when their time is over, and when there
// are too many (E1).
type Expiry struct {
	*replica.State
	writes   Writes
	onChange func(ring.Slot, session.ID)
	mayEnd   func(*session.Entry) bool
	removed  map[ring.Slot][]message.Item // tombstones that this tick has removed
}

// New returns the expiry of a member's sessions. onChange is called before a tombstone is removed. mayEnd
// reports whether no other member can know of a later use of a session.
func New(s *replica.State, writes Writes, onChange func(ring.Slot, session.ID), mayEnd func(*session.Entry) bool) *Expiry {
	return &Expiry{State: s, writes: writes, onChange: onChange, mayEnd: mayEnd}
}

// MaxExpired bounds the sessions that expire in one tick.
const MaxExpired = 4096

// Tick writes the tombstones of expired sessions, and removes tombstones that are old
// enough.
func (x *Expiry) Tick() {
	x.removed = map[ring.Slot][]message.Item{}
	x.Records.EachExpired(x.Now.Mono, MaxExpired, func(e *session.Entry) (again int64) {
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
func (x *Expiry) removeTombstone(e *session.Entry) (again int64) {
	h := e.Slot()
	if x.Alone && e.Hinted && e.Born < x.Started.Mono { // an absent member may have saved the session
		x.Records.Extend(e, x.Now.Mono+int64(x.Params.Tombstone))
		return e.Deadline
	}
	if !x.IsOpen(h) {
		if x.Now.Mono-e.Deadline > int64(10*time.Minute) {
			x.Remove(e)
			return 0
		}
		return x.Now.Mono + int64(time.Minute)
	}
	x.removed[h] = append(x.removed[h], message.ItemOf(e))
	x.onChange(h, e.Rec.ID)
	x.Remove(e)
	return 0
}

// expire returns when to look at the session again.
func (x *Expiry) expire(e *session.Entry) (again int64) {
	h := e.Slot()
	if !x.IsOpen(h) && (!x.Alone || !e.Hinted) {
		return x.Now.Mono + int64(x.Params.TouchLag) // its owner decides
	}
	if x.MayWrite() && x.Now.Mono >= x.GraceUntil && !x.writes.IsWriting(h, e.Rec.ID) {
		if x.mayEnd(e) && x.writes.Expire(e) {
			x.Stats.Expired++
		}
	}
	return x.Now.Mono + int64(time.Second)
}
