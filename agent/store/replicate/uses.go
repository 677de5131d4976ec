package replicate

import (
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/touch"
	"github.com/rondel-project/rondel/agent/store/session"
)

// This file takes the uses of sessions that the proxy reports. Nobody waits for them.

// maxUses bounds the uses that wait for the next tick.
const maxUses = 1024

// Touch extends the deadline of a session that was used. There is no answer. The caller
// reports no other use of the session for interval. If this member serves the session, there
// is no call: proxies report uses for most of their requests.
func (n *Node) Touch(t replica.Time, id session.ID, interval time.Duration, out *replica.Out) {
	n.begin(t, out)
	if h, ok := id.Slot(); !ok || !n.use(h, n.Records.Get(h, id), t.Mono, interval) {
		n.touchLater(id, interval)
	}
	n.end()
}

// TouchAll is Touch for many sessions. There must have been no other step since the first
// of them was used: TouchAll takes the state of that moment, in which the sessions had
// not expired, and this member owned them. Their idle times start at t, since the last
// uses are not known.
func (n *Node) TouchAll(t replica.Time, b *touch.Batch, interval time.Duration, out *replica.Out) {
	at := max(min(b.Since, t.Mono), n.Now().Mono)
	n.begin(replica.Time{Mono: at, Wall: t.Wall - (t.Mono-at)/int64(time.Millisecond)}, out)
	for i, e := range b.Find(n.Records) {
		if n.use(b.Slots[i], e, t.Mono, interval) {
			b.IDs[i] = "" // done
		}
	}
	for _, id := range b.IDs { // not in the first loop, since a call may change what was found
		if id != "" {
			n.touchLater(id, interval)
		}
	}
	n.end()
}

// use reports whether a use is done without a call. Most cookies name no session, because the application keeps
// its own in Redis. A replica knows that, unless another member may have created the session without it.
func (n *Node) use(h ring.Slot, e *session.Entry, from int64, interval time.Duration) bool {
	if e == nil {
		return n.Table().Slots[h].InSyncHas(n.Self()) && n.IsLeased() && !n.IsAway() && !n.HasBackend()
	}
	return n.server.touch(h, e, from, interval)
}

// touchLater has a use wait for the next tick, so that those for one owner share a packet.
func (n *Node) touchLater(id session.ID, interval time.Duration) {
	if n.uses = append(n.uses, &session.Request{Kind: session.Touch, ID: id, TTL: interval}); len(n.uses) >= maxUses {
		n.sendUses()
	}
}

func (n *Node) sendUses() {
	for _, req := range takeAll(&n.uses) {
		n.router.start(&call{req: req, deadline: n.Now().Mono + int64(n.Params.OpBudget)})
	}
}
