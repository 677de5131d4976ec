package transfer

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// What this package may touch of its member, besides reading the replica.View. See replica.Base.

type records interface {
	Get(h ring.Slot, id session.ID) *session.Entry
	GetAgain(e *session.Entry, h ring.Slot, id session.ID) *session.Entry
}

type store interface {
	StoredUpdate(e *session.Entry) *session.Update
}

type peers interface {
	SendBulk(to ring.Incarnation, m message.Message)
	SlowAt() int64
}
