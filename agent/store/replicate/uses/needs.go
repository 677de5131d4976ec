package uses

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// What this package may touch of its member, besides reading the replica.View. See replica.Base.

type records interface {
	Get(h ring.Slot, id session.ID) *session.Entry
}

type store interface {
	LogUse(e *session.Entry)
	RaiseUse(e *session.Entry, at int64) bool
	SharesUses() bool
	TakeUsed() []*session.Entry
}

type peers interface {
	SendBulk(to ring.Incarnation, m message.Message)
}
