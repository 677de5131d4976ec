package replicate

import (
	"errors"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/readlease"
	"github.com/rondel-project/rondel/agent/store/session"
)

// call is a request that this agent must answer: to a client, or to an agent that
// cannot reach the owner.
type call struct {
	id       uint64
	to       session.Waiter   // the client, or
	from     ring.Incarnation // the agent that asked for the relay
	slot     ring.Slot
	valid    bool // the session id has been checked
	done     bool
	handle   uint64 // of the relayed request
	req      *session.Request
	deadline int64
	stamp    uint64 // of a write, from when it entered the cluster
	repeats  bool   // the client starts the request again after a transient failure

	sentAt    int64
	sentEpoch uint64 // the slot epoch then; a relayed request is valid under one only
	sentTo    member.Number
	hop       uint8
	state     callState
	mayBeDone bool  // an owner may do the operation, or may have done it
	ownerLost bool  // an owner was replaced while it worked on it
	wasLate   bool  // an attempt has arrived after its time limit
	tries     int32 // without a reply of the owner
	sent      int32 // how many requests were sent for it
	handoff   *callHandoff
	transfer  time.Duration // that the response needs, and that was added to deadline

	after uint64 // Answer.After
	first op     // of this member, in the same memory
}

type callState uint8

const (
	callWaiting   callState = iota // for a table, an owner or a lease
	callForwarded                  // to the owner
	callServing                    // this member is the owner
)

// maxHops bounds the agents that a request passes.
const maxHops = 3

// router sends each request to the member that serves its session, and tries the next one
// until the time is over (P1, P2).
type router struct {
	*answers
	queue    []*call // in the order in which they began; some may be done
	server   *server
	handoffs *handoffs
	via      *via
	borrower *readlease.Borrower
}

// start begins a call.
func (r *router) start(c *call) {
	c.id, c.repeats = r.NextSeq(), c.req.AutoOp
	r.unanswered++
	r.route(c)
	if !c.done {
		r.queue = append(r.queue, c)
	}
}

// collect takes the responses that this member has given to its own calls.
func (r *router) collect() {
	for _, o := range takeAll(&r.served) {
		o.call.after = o.after
		r.settle(o.call, o.resp, 0)
	}
	for n := len(r.queue); n > 0 && r.queue[n-1].done; n-- { // most reads are
		r.queue[n-1], r.queue = nil, r.queue[:n-1]
	}
}

// identify gives a client's write its stamp and an operation id, with which it can be sent again, also to
// the next owner (W7, W8). It reports false if the client repeats the write too late.
func (r *router) identify(c *call) (ok bool) {
	if c.req.AutoOp && r.numbers.Issued(c.req.Op) {
		c.stamp, ok = r.numbers.Awaited(c.slot, c.req.Op, r.Now().Mono)
		return ok
	}
	if c.stamp = r.Stamp().HLC; c.req.Op == (session.OpID{}) {
		if !c.repeats { // it is the caller's request, so a copy gets the id
			c.req = new(*c.req)
		}
		c.req.Op, c.req.AutoOp = r.numbers.Next(c.slot, r.Now().Mono, c.stamp), true
	}
	return true
}

// route sends the call to the member that can serve it now. Otherwise it waits.
func (r *router) route(c *call) {
	if c.done {
		return
	}
	c.state = callWaiting
	if !r.validate(c) || c.req.Stale && r.readStale(c) {
		return
	}
	owner := r.Server(c.slot)
	switch {
	case c.from.Num != 0 && c.sentEpoch != r.Table().Slots[c.slot].Epoch:
		r.end(c, message.Retry())
	case c.from.Num == 0 && c.stamp == 0 && c.req.Kind.Mutates() && !r.identify(c):
		r.end(c, message.UnknownOutcome())
	case owner == 0, r.Self().Num == 0:
	case owner != r.Self().Num && r.handoffs.comesFirst(c, owner):
	case owner == r.Self().Num:
		c.state = callServing
		o := &c.first
		if o.call != nil { // an earlier attempt may still be in a queue
			o = &op{}
		}
		o.slot, o.req, o.call, o.deadline = c.slot, c.req, c, c.deadline
		o.epoch, o.stamp = r.Table().Slots[c.slot].Epoch, c.stamp
		r.serve(o)
	case !r.readLeased(c):
		r.forward(c, owner)
	}
}

// validate checks the session id, and finds the slot. It reports false if the id is
// not one of this cluster, or if its key is not known yet: a newer table may have
// it (I1).
func (r *router) validate(c *call) bool {
	if c.valid {
		return true
	}
	e := c.first.entry
	if e == nil {
		if h, ok := c.req.ID.Slot(); ok {
			e = r.Records.Get(h, c.req.ID)
		}
	}
	if e != nil {
		c.slot, c.valid, c.first.entry = e.Slot(), true, e // checked when the record came
		return true
	}
	parts, err := r.Keys().ParseAny(string(c.req.ID))
	if errors.Is(err, session.ErrForeignID) {
		r.end(c, session.Unknown())
	}
	if err != nil {
		return false
	}
	c.slot, c.valid = parts.Slot, true
	return true
}

// readStale answers a read with ?consistency=stale from this member's copy.
func (r *router) readStale(c *call) bool {
	if c.req.Kind != session.Get && c.req.Kind != session.GetAttr {
		return false
	}
	e := r.Records.Get(c.slot, c.req.ID)
	if e == nil || e.Dead || e.IsExpired(r.Now().Mono) {
		return false
	}
	if r.IsOpen(c.slot) && !r.LeaseOver() {
		return false // the owner has the present record
	}
	req := *c.req
	req.Touch = false
	resp := r.server.read(c.slot, e, &req)
	resp.Stale, resp.Owner = true, r.Table().Slots[c.slot].Owner
	resp.Replicas = nil
	c.after = e.Logged
	r.end(c, resp)
	return true
}

// forward sends the call to the owner. If the owner seems to be unreachable from
// here, it also sends it by way of two other members (P2).
func (r *router) forward(c *call, owner member.Number) {
	budget := time.Duration(c.deadline - r.Now().Mono)
	if budget <= 0 || c.hop >= maxHops {
		return
	}
	at := r.At(c.slot)
	if c.sentTo != 0 && (c.sentEpoch != at.Epoch || c.sentTo != owner) {
		// An earlier owner's reply may say that nothing has changed, while the next owner does the write (W7).
		delete(r.calls, c.id)
		c.id = r.NextSeq()
	}
	c.state, c.sentAt, c.sentTo, c.sentEpoch = callForwarded, r.Now().Mono, owner, at.Epoch
	c.tries++
	msg := &message.Forward{SlotEpoch: at, Handle: c.id, Hop: c.hop, Budget: budget, Req: c.req, Timed: c.req.Timed}
	relay := func() *message.Forward {
		m := *msg
		m.Relay = true
		return &m
	}
	if via := r.via.formerServer(c.slot, owner); via != 0 && c.from.Num == 0 {
		r.send(c, via, relay())
		return
	}
	reachable, relays := r.IsReachable(owner), 0
	if (!reachable && !r.Peer(owner).Refused() || c.tries > 1) && c.from.Num == 0 && !r.IsAlone() {
		for i := range r.Table().Members {
			m := &r.Table().Members[i]
			if relays < 2 && m.Num != owner && m.Num != r.Self().Num && m.State == ring.Up && r.IsReachable(m.Num) {
				relays++
				r.send(c, m.Num, relay())
			}
		}
	}
	if reachable || c.tries > 1 || relays == 0 && !r.Peer(owner).Refused() {
		msg.Relay = r.IsAlone() // the receiver may reach a member that comes before it
		r.send(c, owner, msg)
	}
}

func (r *router) send(c *call, to member.Number, msg *message.Forward) {
	c.sent++
	r.calls[c.id] = c
	c.mayBeDone = c.mayBeDone || c.req.Kind.Mutates()
	run := r.RunOf(to)
	if c.req.Kind.Mutates() {
		msg.Until, msg.Stamp = r.Peer(to).ClockAt(run.Boot, c.deadline), c.stamp
	}
	r.Send(run, msg)
}

// retryWaiting routes the waiting calls again, after a new table or with other living
// members.
func (r *router) retryWaiting() {
	for _, c := range r.queue {
		if !c.done && (c.state == callWaiting || c.state == callForwarded && r.Server(c.slot) != c.sentTo) {
			r.route(c)
		}
	}
}

// onUnreachable sends calls another way that were forwarded to an unreachable member.
func (r *router) onUnreachable(num member.Number) {
	for _, c := range r.queue {
		if !c.done && c.state == callForwarded && c.sentTo == num {
			r.route(c)
		}
	}
}

// tick sends unanswered calls again, and ends those whose time is over.
func (r *router) tick() {
	keep := r.queue[:0]
	for _, c := range r.queue {
		switch {
		case c.done:
			continue
		case c.deadline <= r.Now().Mono:
			c.after = 0
			r.end(c, r.timeout(c))
			continue
		case c.state == callWaiting, c.state == callForwarded && r.Now().Since(c.sentAt) > r.Params.Resend+r.Params.TransferTime(c.req.Size())+c.transfer:
			r.route(c)
		}
		if !c.done && c.state == callForwarded && !r.IsAlone() {
			r.ReportSilent(c.sentTo, r.Params.OpBudget+c.transfer-time.Duration(c.deadline-r.Now().Mono))
		}
		if !c.done {
			keep = append(keep, c)
		}
	}
	clear(r.queue[len(keep):])
	r.queue = keep
}

func (r *router) timeout(c *call) *session.Response {
	switch {
	case c.from.Num != 0: // that agent may have time left, since it knows this clock only roughly (W8)
		return message.Retry()
	case c.state == callServing && c.req.Kind.Mutates() && r.server.writes.isPending(c), c.mayBeDone:
		return message.UnknownOutcome()
	case !c.valid:
		return message.Unavailable("no_table", "this agent has no table yet, so it does not know the session's owner; try again")
	}
	return message.Unavailable("no_owner", "the session's owner cannot be reached or is being replaced; try again")
}

// onForward serves a request from another agent, or passes it on.
func (r *router) onForward(from ring.Incarnation, m *message.Forward) {
	if m.Req == nil || !isIn(m.Slot, m.Req.ID) || m.Req.Kind == session.Rotate && !isIn(m.Slot, m.Req.NewID) {
		return // the copies would refuse the record
	}
	if epoch := r.Table().Slots[m.Slot].Epoch; m.Epoch != epoch {
		// A request from an older slot epoch may have been delayed by a partition for
		// longer than its budget. A current request is sent again when both members have
		// the same table.
		if m.Epoch > epoch {
			r.Send(from, &message.TableRequest{})
		}
		r.SendReply(from, &message.Reply{Handle: m.Handle, Resp: message.Retry()}, 0)
		return
	}
	deadline := r.Now().Mono + int64(min(m.Budget, r.Params.OpBudget))
	if m.Until != 0 {
		if deadline = min(deadline, m.Until); deadline <= r.Now().Mono {
			r.SendReply(from, &message.Reply{Handle: m.Handle, Resp: message.Late()}, 0)
			return
		}
	}
	if r.Server(m.Slot) == r.Self().Num {
		r.serve(&op{slot: m.Slot, req: m.Req, from: from, handle: m.Handle, epoch: m.Epoch, stamp: m.Stamp, deadline: deadline})
		return
	}
	if m.Relay && m.Hop < maxHops {
		r.start(&call{handle: m.Handle, from: from, req: m.Req, slot: m.Slot, sentEpoch: m.Epoch, stamp: m.Stamp, hop: m.Hop + 1, deadline: deadline})
		return
	}
	r.SendReply(from, &message.Reply{Handle: m.Handle, Resp: message.Retry()}, 0)
}

func isIn(h ring.Slot, id session.ID) bool {
	slot, ok := id.Slot()
	return ok && slot == h
}

func (r *router) onReply(from ring.Incarnation, m *message.Reply) {
	r.Peer(from.Num).SetClock(m.Clock, r.Now().Mono)
	c := r.calls[m.Handle]
	if c == nil || m.Resp == nil || c.state != callForwarded {
		return
	}
	if m.Resp.Code == message.CodeLarge {
		r.awaitLarge(c, m.Resp.Length)
		return
	}
	c.after = 0 // the owner's disk has it
	r.OnWait(r.Now().Since(c.sentAt))
	if from.Num == c.sentTo {
		c.tries = 0 // the way to it works
	}
	resp := m.Resp
	if resp.Status == session.OK && (c.req.Kind == session.Get && resp.Record == nil && len(resp.Value) == 0 || c.req.Kind == session.GetAttr && resp.Attr == nil) {
		resp = message.Unavailable("no_record", "the owner's answer is not one that this agent can read; try again")
	}
	if !c.req.Kind.Mutates() {
		r.borrower.OnReply(c.slot, resp, c.deadline-int64(r.Params.OpBudget+c.transfer))
	}
	r.settle(c, resp, 1)
	if resp.Code == message.CodeLate {
		c.sent-- // that copy will do nothing
	}
	gotClock := resp.Code == message.CodeLate && !c.wasLate
	c.wasLate = c.wasLate || gotClock
	if !c.done && c.state == callWaiting && (gotClock || c.sentEpoch != r.Table().Slots[c.slot].Epoch) {
		r.route(c) // the owner's time or a newer table came with the reply
	}
}

// awaitLarge gives the read of a large key time for its response. To ask again would only send the key again.
func (r *router) awaitLarge(c *call, size int) {
	if c.transfer == 0 && c.req.ID.IsKey() && !c.req.Kind.Mutates() {
		c.transfer = r.Params.TransferTime(min(max(size, 0), 2*session.MaxCollection))
		c.deadline += int64(c.transfer)
	}
}

// onHandoffAck goes on with the calls that waited until the owner has this member's
// record.
func (r *router) onHandoffAck(from ring.Incarnation, m *message.HandoffAck) {
	if !r.handoffs.onAck(m) {
		return
	}
	for _, c := range r.queue {
		if !c.done && c.state == callWaiting && c.handoff != nil && c.handoff.id == m.ID && c.handoff.to == from {
			c.handoff.version = m.Version
			r.route(c)
		}
	}
}
