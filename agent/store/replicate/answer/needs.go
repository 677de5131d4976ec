package answer

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
)

// What this package may touch of its member, besides reading the replica.View. See replica.Base.

type journal interface {
	Last() uint64
}

type peers interface {
	SendReply(to ring.Incarnation, m *message.Reply, after uint64)
}
