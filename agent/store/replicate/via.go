package replicate

import (
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

const viaPeriod = 10 * time.Second

// via has the members to which this one sent requests while it was alone. For a while afterwards, requests
// go to the owner by way of them: they have records that the owner may still lack (S6).
type via struct {
	*base
	servers [ring.Slots]member.Number
	until   int64
	since   int64 // A server that has been silent since then has acknowledged nothing to this member.
}

// begin is called when this member begins to serve alone.
func (v *via) begin() {
	if v.until <= v.Now().Mono {
		clear(v.servers[:])
		v.since = v.Now().Mono
	}
}

// formerServer returns the member by way of which a request should go to the slot's server, or 0.
func (v *via) formerServer(h ring.Slot, server member.Number) member.Number {
	if v.IsAlone() {
		v.until, v.servers[h] = v.Now().Mono+int64(viaPeriod), server
		return 0
	}
	if x := v.servers[h]; v.Now().Mono < v.until && x != server && x != v.Self().Num && v.Incarnation(x).Num != 0 && v.IsReachable(x) &&
		v.Peer(x).HeardAt() >= v.since {
		return x
	}
	return 0
}
