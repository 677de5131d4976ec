package verdict

import (
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// What this package may touch of its member, besides reading the replica.View. See replica.Base.

type records interface {
	Get(h ring.Slot, id session.ID) *session.Entry
	GetAgain(e *session.Entry, h ring.Slot, id session.ID) *session.Entry
	IsListed(h ring.Slot, id session.ID) bool
}

type store interface {
	Counts(e *session.Entry) bool
	Holds(h ring.Slot) replica.Holding
	IsAway() bool
	MayCreate(h ring.Slot, id session.ID) bool
	MayOutlive(e *session.Entry) bool
}

type peers interface {
	IsSilent(num member.Number, d time.Duration) bool
	Peer(num member.Number) *replica.Peer
}

// Of other parts it needs the following.

// Fetches asks other members for sessions. See package fetch.
type Fetches interface {
	AreDue() bool
	IsDone(ring.Slot, session.ID) bool
	HasTimedOut(ring.Slot, session.ID) bool
}

// Restart knows what this process has taken over from the one before, and who else has saved sessions.
type Restart interface {
	// AwaitsKeys reports whether the keys of a slot wait for a member that may have saved them (S10).
	AwaitsKeys(ring.Slot) bool
	// HasLateHolders reports whether that wait is over, and the slot's other holders still seem to be stopped (S9).
	HasLateHolders(ring.Slot) bool
	// WouldHave reports whether this member would have a session if it existed (S7, S8).
	WouldHave(ring.Slot, session.ID) bool
	// KnowsMissing is WouldHave for a whole slot, as far as the dates of ids do not matter.
	KnowsMissing(h ring.Slot, named bool) bool
}
