package restart

import (
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// What this package may touch of its member, besides reading the replica.View. See replica.Base.

type records interface {
	Each(h ring.Slot, f func(*session.Entry) bool)
	EachLiving(h ring.Slot, f func(*session.Entry) bool)
	Hinted() int
	Remove(e *session.Entry)
}

type store interface {
	AppendRecords(b []byte, t replica.Time, h ring.Slot, which func(*session.Entry) bool) []byte
	ActiveAt() (int64, bool)
	DoubtedDowntime() time.Duration
	DateOf(at int64) int64
	Discards() uint32
	ForgetCheckpoint()
	GiveUpLoaded()
	DropOldHints()
	HintSlot(h ring.Slot, which func(*session.Entry) bool)
	Holds(h ring.Slot) replica.Holding
	HoldsLoaded(h ring.Slot) replica.Holding
	IsOutdated() bool
	LoadedCheckpoint() uint64
	Remove(e *session.Entry)
	RenewHints(which func(*session.Entry) bool)
	SetLoaded(l replica.Loaded)
	WallTime() time.Time
}

type journal interface {
	IsAsync() bool
	IsOn() bool
	Store() ring.Store
}

type clock interface {
	Latest() time.Time
	LatestStamp() uint64
}

type peers interface {
	Peer(num member.Number) *replica.Peer
}

// Of other parts it needs the following.

// Lease tells the leader of saved sessions.
type Lease interface {
	SetFormer(slots ring.SlotSet, newest uint64, awaits bool)
	SetSaved(id ring.Store, lacks ring.SlotSet)
}
