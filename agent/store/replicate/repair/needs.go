package repair

import (
	"iter"
	"math/rand/v2"

	"github.com/rondel-project/rondel/agent/store/replicate/catchup"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// What this package may touch of its member, besides reading the replica.View. See replica.Base.

type records interface {
	Get(h ring.Slot, id session.ID) *session.Entry
	InParts(h ring.Slot, has func(session.Part) bool) iter.Seq[*session.Entry]
	Sum(h ring.Slot) uint64
}

type store interface {
	Compare(h ring.Slot, span session.Span, why message.Purpose, tag uint64) *message.Compare
	NextSpan(h ring.Slot, from session.Part) session.Span
}

type peers interface {
	SendBulk(to ring.Incarnation, m message.Message)
}

type step interface {
	NextSeq() uint64
	Rand() *rand.Rand
}

// Of other parts it needs the following.

// Writes knows the sessions that are being written.
type Writes interface {
	IsWriting(ring.Slot, session.ID) bool
	EachWriting(ring.Slot, func(session.ID))
}

// Transfers sends in-sync replicas the records that they have missed.
type Transfers interface {
	AddMissed(h ring.Slot, to ring.Incarnation, id session.ID)
	EachMissed(ring.Slot, func(member.Number, session.ID))
}

// CatchUps knows the learners. See catchup.CatchUps.
type CatchUps interface {
	Learner(ring.Slot) *catchup.Learner
	IsComplete(*catchup.Learner) bool
}
