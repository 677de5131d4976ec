package sessions

import (
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/ring"
)

// link carries the session engine's messages. Its methods are called with the
// engine's lock held.
type link struct {
	transport *wire.Transport
	requests  chan<- ring.Message // to the leader
	outlets   map[lane]*outlet
	dirty     []*outlet
}

// lane is one of the two connections on which a member gets messages.
type lane struct {
	num  member.Number
	bulk bool
}

// outlet sends to one run of a member on one lane.
type outlet struct {
	*wire.Outlet
	to    *ring.Member
	dirty bool // something is buffered
}

// Send implements engine.Link. A message that the transport drops is sent
// again by the core's timers; the transport counts them.
func (l *link) Send(to *ring.Member, bulk bool, payload []byte) {
	o := l.outlet(to, bulk)
	if o.Send(rpc.KindReplication, payload) == nil && !o.dirty {
		o.dirty = true
		l.dirty = append(l.dirty, o)
	}
}

// maxOutlets is more than a cluster needs. When it is reached, all outlets are dropped, and
// with them those of former members.
const maxOutlets = 4096

func (l *link) outlet(to *ring.Member, bulk bool) *outlet {
	key := lane{to.Num, bulk}
	if o := l.outlets[key]; o != nil && (o.to == to || o.to.Boot == to.Boot && o.to.Addr == to.Addr) {
		return o
	}
	by := wire.Foreground
	if bulk {
		by = wire.Bulk
	}
	if l.outlets == nil || len(l.outlets) >= maxOutlets {
		l.outlets = map[lane]*outlet{}
	}
	o := &outlet{Outlet: l.transport.Outlet(wire.Peer{ID: to.ID, Boot: to.Boot, Addr: to.Addr}, by), to: to}
	l.outlets[key] = o
	return o
}

// Flush implements engine.Link.
func (l *link) Flush() {
	for i, o := range l.dirty {
		o.Flush()
		o.dirty, l.dirty[i] = false, nil
	}
	l.dirty = l.dirty[:0]
}

// maxLeaderRequests is how many messages may wait to be sent to the leader.
const maxLeaderRequests = 256

// ToLeader implements engine.Link.
func (l *link) ToLeader(m ring.Message) {
	select {
	case l.requests <- m:
	default: // the engine's timers send it again
	}
}
