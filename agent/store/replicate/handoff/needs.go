package handoff

import (
	"iter"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// What this package may touch of its member, besides reading the replica.View. See replica.Base.

type records interface {
	Flush(h ring.Slot, id session.ID) *session.Entry
	Get(h ring.Slot, id session.ID) *session.Entry
	Hinted() int
}

type store interface {
	DropIfOld(x replica.Hint) bool
	DueHints(limit int, again time.Duration) iter.Seq[*session.Entry]
	SetHinted(e *session.Entry, hinted bool)
	StoredUpdate(e *session.Entry) *session.Update
}

type clock interface {
	See(hlc uint64)
}

type peers interface {
	Acknowledge(to ring.Incarnation, m *message.Replicate, needFull bool)
	IsReachable(num member.Number) bool
	Send(to ring.Incarnation, m message.Message)
	SendBulk(to ring.Incarnation, m message.Message)
}

// Of other parts it needs the following.

// Runner merges records as writes. See run.Runner.
type Runner interface {
	Merge(*request.Op)
	IsWriting(ring.Slot, session.ID) bool
}

// Transfers knows the records that in-sync replicas have missed.
type Transfers interface {
	HasMissed(ring.Slot, member.Number, session.ID) bool
}
