package expiry

import (
	"maps"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Writes are the pending writes of an owner.
type Writes interface {
	// IsWriting reports whether the session has a pending write.
	IsWriting(ring.Slot, session.ID) bool
	// Expire begins to write a tombstone. It reports false if that is not possible now.
	Expire(*session.Entry) bool
	// Evict is Expire for a session whose time is not over.
	Evict(*session.Entry) bool
	// EachEnding calls f for the sessions whose tombstones these two have begun to write.
	EachEnding(h ring.Slot, f func(session.ID))
}

// Expiry ends the sessions that this member owns when their time is over (E1).
type Expiry struct {
	*replica.View
	*replica.Store
	*replica.Peers
	writes   Writes
	onChange func(ring.Slot, session.ID)
	mayEnd   func(*session.Entry) bool
	removed  map[ring.Slot][]message.Item // tombstones that this tick has removed
	sweptAt  int64
	trimNext ring.Slot
	expired  uint64
}

// New returns the expiry of a member's sessions. onChange is called before a tombstone is removed. mayEnd
// reports whether no other member can know of a later use of a session.
func New(s *replica.Store, peers *replica.Peers, writes Writes, onChange func(ring.Slot, session.ID), mayEnd func(*session.Entry) bool) *Expiry {
	return &Expiry{View: s.View, Store: s, Peers: peers, writes: writes, onChange: onChange, mayEnd: mayEnd}
}

// Expired counts the sessions that have expired here.
func (x *Expiry) Expired() uint64 { return x.expired }

// MaxExpired bounds the sessions that expire in one tick.
const MaxExpired = 4096

// Tick writes the tombstones of expired sessions, and removes tombstones that are old
// enough. What falls due while this member waits for a lease is done as soon as it may serve again.
func (x *Expiry) Tick() {
	if !x.MayServe() {
		return
	}
	x.removed = map[ring.Slot][]message.Item{}
	more := x.Records.EachExpired(x.Now().Mono, MaxExpired, func(e *session.Entry) (again int64) {
		x.TickSoon() // there may be more
		if e.Dead {
			return x.removeTombstone(e)
		}
		return x.expire(e)
	})
	if more {
		x.TickSoon()
	}
	x.sweep()
	for _, h := range slices.Sorted(maps.Keys(x.removed)) {
		discard := &message.Discard{SlotEpoch: x.At(h), Items: x.removed[h]}
		for _, c := range slices.Concat(x.Table().Slots[h].InSync, x.Table().Slots[h].Learners) {
			x.SendBulk(c, discard)
		}
	}
}

// notMineFor is how long a member disregards a session that it does not serve. A takeover schedules it again.
const notMineFor = 30 * time.Second

// expire returns when to look at the session again.
func (x *Expiry) expire(e *session.Entry) (again int64) {
	h := e.Slot()
	if !x.Serves(h) || !x.Counts(e) {
		return x.Now().Mono + int64(notMineFor) // its owner decides
	}
	switch {
	case x.writes.IsWriting(h, e.ID):
	case !x.mayEnd(e): // the others are being asked
		return x.Now().Mono + int64(x.Params.Resend)
	case x.writes.Expire(e):
		x.expired++
	}
	return x.Now().Mono + int64(time.Second)
}
