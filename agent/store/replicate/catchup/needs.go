package catchup

import (
	"iter"
	"math/rand/v2"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/transfer"
	"github.com/rondel-project/rondel/agent/store/session"
)

// What this package may touch of its member, besides reading the replica.View. See replica.Base.

type records interface {
	Count(h ring.Slot) int
	Get(h ring.Slot, id session.ID) *session.Entry
	InParts(h ring.Slot, has func(session.Part) bool) iter.Seq[*session.Entry]
}

type store interface {
	Compare(h ring.Slot, span session.Span, why message.Purpose, tag uint64) *message.Compare
	NextSpan(h ring.Slot, from session.Part) session.Span
}

type peers interface {
	IsSilent(member.Number, time.Duration) bool
	IsReachable(num member.Number) bool
	Ping(to ring.Incarnation)
	SendBulk(to ring.Incarnation, m message.Message)
}

type step interface {
	NextSeq() uint64
	Rand() *rand.Rand
	ToLeader(m ring.Message)
}

// Of other parts it needs the following.

// Writes knows the sessions that are being written.
type Writes interface {
	// IsWriting reports whether a session has a pending write.
	IsWriting(ring.Slot, session.ID) bool
}

// Commits sends pending writes to the replicas.
type Commits interface {
	// AddLearner has a slot's writes wait for a learner, too.
	AddLearner(ring.Slot, ring.Incarnation)
	// RemoveLearner ends that, unless the learner is in sync by now.
	RemoveLearner(ring.Slot)
	// WaitFor reports whether some write of a slot waits for a member.
	WaitFor(ring.Slot, ring.Incarnation) bool
}

// Transfers sends old records within a budget.
type Transfers interface {
	SendNext(ring.Slot, *transfer.Transfer) uint64
	Resend(ring.Slot, *transfer.Transfer)
	Acked(*transfer.Transfer, message.RecordAck) (size int64, renewed, ok bool)
	Cancel(*transfer.Transfer)
	InFlight() int64
	OnRoundTrip(member.Number, time.Duration)
	Patience(member.Number) time.Duration
}

// Touches sends deadlines.
type Touches interface {
	Queue(member.Number, ring.Slot, session.ID)
	QueueLen(member.Number) int
	Flush()
	Round() uint64
	PeerAcked(num member.Number, round uint64) bool
	IsStalled(member.Number, time.Duration) bool
}

// Uses tells a member when sessions were last used.
type Uses interface {
	Send(to ring.Incarnation, entries []*session.Entry)
}
