package admit

import (
	"time"

	"github.com/rondel-project/rondel/agent/store/replicate/fetch"
	"github.com/rondel-project/rondel/agent/store/replicate/verdict"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// What this package may touch of its member, besides reading the replica.View. See replica.Base.

type records interface {
	Get(h ring.Slot, id session.ID) *session.Entry
}

type store interface {
	DoubtedDowntime() time.Duration
	IsAway() bool
	WaitsForClock() bool
}

type peers interface {
	IsSilent(num member.Number, d time.Duration) bool
	NextPing() uint64
	Peer(num member.Number) *replica.Peer
	Ping(to ring.Incarnation)
	PingAgain(num member.Number)
	ReportSilent(num member.Number, waited time.Duration)
}

// Of other parts it needs the following.

// Runner is the next stage. See run.Runner.
type Runner interface {
	Do(*request.Op)
	LookUp(*session.Lookup)
	Use(e *session.Entry, from int64, interval time.Duration) (done bool)
}

// Judge says whether a session is served or missing. See verdict.Judge.
type Judge interface {
	Of(*request.Op) (verdict.Verdict, *session.Entry)
	IsSettled(ring.Slot) bool
}

// Learners knows who is catching up.
type Learners interface {
	// LearnerOf returns the learner that gets a slot's writes, or zero.
	LearnerOf(ring.Slot) ring.Incarnation
}

// Fetches asks other members for sessions. See fetch.Fetches.
type Fetches interface {
	Ask(ring.Slot, session.ID) fetch.State
	Wait(session.ID, *request.Op)
}

// Merges merges what they send.
type Merges interface {
	// WaitForMerge has an op wait if a merge of a session is pending, and reports whether it does.
	WaitForMerge(session.ID, *request.Op) bool
}

// Loader loads sessions from an external store.
type Loader interface {
	// Load has an op wait until its session is loaded, and then releases it.
	Load(*request.Op)
}

// Writes knows the sessions that are being written.
type Writes interface {
	IsWriting(ring.Slot, session.ID) bool
}
