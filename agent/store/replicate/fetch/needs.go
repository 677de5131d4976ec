package fetch

import (
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
)

// What this package may touch of its member, besides reading the replica.View. See replica.Base.

type peers interface {
	IsSilent(num member.Number, d time.Duration) bool
	NextPing() uint64
	Peer(num member.Number) *replica.Peer
	Ping(to ring.Incarnation)
	PingAgain(num member.Number)
	Send(to ring.Incarnation, m message.Message)
}
