package handoff

import (
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// detourFor is how long requests take a detour after this member has stopped serving alone.
const detourFor = 10 * time.Second

// Order keeps a request from overtaking a hand-off. The owner would change its older record, and the later stamps
// would replace what was acknowledged to the same client before (S6).
//
// This member's own hinted records go ahead of the request. A member that served the slot while this one was alone may
// have more, so the request takes a detour through that member.
type Order struct {
	view    *replica.View
	records records
	store   store
	peers   peers

	servers [ring.Slots]member.Number // while this member was alone
	// used has the slots for which this member, while alone, has received a response or sent a write. Of the others no
	// client here has seen or changed a record, and a detour could only be slow.
	used  ring.SlotSet
	until int64
}

// NewOrder returns the order of a member's requests.
func NewOrder(b replica.Base) *Order {
	return &Order{view: b.View, records: b.Store.Records, store: b.Store, peers: b.Peers}
}

// Offer is the hand-off that one request waits for.
type Offer struct {
	id      session.ID
	to      ring.Incarnation
	sentAt  int64
	version session.Version // that the owner has acknowledged
}

// OnAck takes an owner's acknowledgement. It reports whether that is for this offer, which may be nil.
func (x *Offer) OnAck(from ring.Incarnation, m *message.HandoffAck) (matches bool) {
	if x == nil || x.id != m.ID || x.to != from {
		return false
	}
	x.version = m.Version
	return true
}

// SendAhead offers the owner this member's hinted flush of a key's database, and then its hinted record of the session.
// last is what it has returned for the same request before. It reports whether the request has to wait.
func (f *Order) SendAhead(h ring.Slot, id session.ID, owner member.Number, last *Offer) (next *Offer, waits bool) {
	if f.records.Hinted() == 0 || f.view.IsAlone() || f.view.Table().StandIn(h) != 0 {
		return last, false
	}
	to := f.view.Incarnation(owner)
	if isPastFlush := last != nil && last.to == to && last.id == id; !isPastFlush {
		if next, waits := f.offer(f.records.Flush(h, id), to, last); waits {
			return next, true
		}
	}
	return f.offer(f.records.Get(h, id), to, last)
}

// offer sends a record, unless there is none, it is not hinted, or the owner has it.
func (f *Order) offer(e *session.Entry, to ring.Incarnation, last *Offer) (next *Offer, waits bool) {
	if e == nil || !e.Hinted {
		return last, false
	}
	switch wasSent := last != nil && last.to == to && last.id == e.ID; {
	case wasSent && e.Version().Compare(last.version) <= 0:
		return last, false
	case wasSent && f.view.Now().Since(last.sentAt) < f.view.Params.Resend:
		return last, true
	}
	f.peers.Send(to, &message.Handoff{SlotEpoch: f.view.At(e.Slot()), Update: f.store.StoredUpdate(e)})
	return &Offer{id: e.ID, to: to, sentAt: f.view.Now().Mono}, true
}

// OnAlone must be called when this member begins to serve alone.
func (f *Order) OnAlone() {
	if !f.HasDetours() {
		clear(f.servers[:])
		clear(f.used[:])
	}
}

// HasDetours reports whether requests may have to take a detour.
func (f *Order) HasDetours() bool { return f.view.Now().Mono < f.until }

// OnAnswer must be called for each response to a request that was sent to a slot's server.
func (f *Order) OnAnswer(h ring.Slot, server member.Number) {
	if server == f.servers[h] {
		f.used.Add(h)
	}
}

// Detour must be called for each request that is sent to a slot's server. It returns the member through which the
// request should go, or zero.
func (f *Order) Detour(h ring.Slot, server member.Number, isWrite bool) member.Number {
	if f.view.IsAlone() {
		f.until, f.servers[h] = f.view.Now().Mono+int64(detourFor), server
		if isWrite { // it may take effect without a response
			f.used.Add(h)
		}
		return 0
	}
	switch former := f.servers[h]; {
	case !f.HasDetours(), former == server, former == f.view.Self().Num:
	case f.view.Incarnation(former).Num == 0, !f.peers.IsReachable(former):
	case f.used.Has(h):
		return former
	}
	return 0
}
