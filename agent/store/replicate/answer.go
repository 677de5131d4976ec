package replicate

import (
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/once"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// op is a request at the member that serves its session.
type op struct {
	req        *session.Request
	entry      *session.Entry          // of the session, as it was found last
	call       *call                   // the request came from a client of this agent, or
	from       ring.Incarnation        // from the agent that forwarded it,
	then       func(*session.Response) // or from a batch of this member
	slot       ring.Slot
	resp       *session.Response
	answered   bool
	loaded     bool // its session has just been loaded from the store outside of the members
	mayBeDone  bool // that store may have done it
	single     bool // see after
	confirmed  bool // no other member had opened the slot at some time since the op arrived
	handle     uint64
	epoch      uint64 // of the slot, when the op arrived
	stamp      uint64 // from when a write entered the cluster; zero: unknown
	deadline   int64
	handoff    *session.Update // instead of req: a record from another member, to be merged (S6)
	result     *session.Update // of that merge
	merged     func()          // if set, it is called when this member holds the handoff
	duplicates []*op           // the same operation, sent again before this one was done
	joined     []joinedOp      // whose changes are a part of this one's write
	left       time.Duration   // that a key has after this write

	// An answer leaves when everything that was logged before it is on disk. If the
	// answer depends on single records only, it waits for the log record after.
	after uint64
}

// times returns those of the op's write.
func (o *op) times() times {
	switch {
	case o == nil:
		return times{}
	case o.handoff != nil:
		return times{age: o.result.Age, left: o.result.Left, given: true}
	case o.req.Kind == session.Import:
		return times{age: o.req.Saved.Age, left: o.req.Saved.Left, given: true}
	}
	return keyTimes(o.left)
}

// keyTimes returns the times for a session.Change with this Left.
func keyTimes(left time.Duration) times { return times{left: left, given: left > 0, ofKey: left > 0} }

// repeats reports whether the op is the same operation as another one.
func (o *op) repeats(x *op) bool {
	return o.req != nil && x.req != nil && o.req.Op != (session.OpID{}) && x.req.Op == o.req.Op && x.req.Body == o.req.Body && x.req.Kind == o.req.Kind
}

// mayBeCopy reports whether the op is a write that an agent may have sent more than once. That includes one of
// this agent that it has sent away before: on a side, a relay may bring it back.
func (o *op) mayBeCopy() bool {
	return o.req.AutoOp && (o.call == nil || o.call.from.Num != 0 || o.call.sentTo != 0)
}

// dependOn must be called if the answer shows a record as it is now.
func (o *op) dependOn(e *session.Entry) {
	if o == nil {
		return
	}
	o.single = true
	if e != nil {
		o.after = max(o.after, e.Logged)
	}
}

// answers returns the responses to requests: to a client of this agent, or to the
// agent that forwarded the request.
type answers struct {
	*base
	unanswered int              // calls
	calls      map[uint64]*call // those of them that were sent to other agents
	numbers    *once.Numbers
	ready      []*op // that have to be served, or served again
	served     []*op // of calls, with their responses
	probed     []*op // of batches
	merged     []*op // hand-offs that this member holds now
}

// serve has an op served in this step.
func (a *answers) serve(o *op) { a.ready = append(a.ready, o) }

// enqueue has an op wait, or refuses it if the queue is full.
func (a *answers) enqueue(queue *[]*op, o *op, what string) {
	if len(*queue) >= a.Params.MaxWaiting {
		a.finish(o, message.Unavailable("overloaded", "too many requests wait for "+what+"; try again"))
		return
	}
	*queue = append(*queue, o)
}

// addDuplicate gives an op the outcome of the one that it repeats.
func (a *answers) addDuplicate(first, o *op) {
	if len(first.duplicates) < a.Params.MaxWaiting {
		first.duplicates = append(first.duplicates, o)
	} else {
		a.finish(o, message.UnknownOutcome()) // the first one may still be done
	}
}

// takeAll empties a queue.
func takeAll[T any](queue *[]T) []T {
	all := *queue
	*queue = nil
	return all
}

// finish answers an op, and its duplicates. It may be called again for duplicates that came
// after an early answer.
func (a *answers) finish(o *op, r *session.Response) {
	if o == nil || o.handoff != nil {
		return
	}
	if o.mayBeDone && (r.Status == session.Retry || r.Status == session.Unavailable) {
		r = message.OwnerLost()
	}
	if r.Owner == 0 {
		r.Owner = a.Self().Num
	}
	for _, d := range takeAll(&o.duplicates) {
		c := *r
		c.Replay = true
		d.single, d.after = o.single, o.after
		a.finish(d, &c)
	}
	if o.answered {
		return
	}
	if o.answered, o.resp = true, r; o.then != nil {
		a.probed = append(a.probed, o)
		return
	}
	after := a.Journal.Last()
	switch {
	case r.Status == session.Retry, r.Status == session.Unavailable, r.Status == session.UnknownOutcome:
		after = 0 // promises nothing
	case o.single:
		after = o.after
	}
	if o.call != nil {
		o.after = after
		a.served = append(a.served, o)
		return
	}
	a.SendReply(o.from, &message.Reply{Handle: o.handle, Resp: r}, after)
}

// settle ends a call with an owner's response, or has the router send the call to the next
// owner. answered is how many of the requests that were sent for the call have a response
// with this one.
//
// After a refusal the owner will not do the operation. But if another request for the same
// call is still on its way, an owner may do it. Then the refusal must not reach the client.
func (a *answers) settle(c *call, r *session.Response, answered int32) {
	switch {
	case c.done:
	case r.Status == session.Retry:
		c.state = callWaiting
	case r.Status == session.UnknownOutcome && r.Code == message.CodeOwnerLost:
		c.mayBeDone, c.ownerLost, c.state = true, true, callWaiting
	case r.Status == session.Unavailable && c.mayBeDone && (c.sent > answered || c.ownerLost):
		c.state = callWaiting
	default:
		a.end(c, r)
	}
}

// end answers a call.
func (a *answers) end(c *call, r *session.Response) {
	c.done = true
	a.unanswered--
	if c.sentTo != 0 {
		delete(a.calls, c.id)
	}
	if c.from.Num != 0 {
		a.SendReply(c.from, &message.Reply{Handle: c.handle, Resp: r}, c.after)
		return
	}
	if c.req.AutoOp && !(c.repeats && r.IsTransient()) {
		a.numbers.Done(c.slot, c.req.Op)
	}
	a.Respond(replica.Answer{To: c.to, Resp: r, After: c.after, Mutates: c.req.Kind.Mutates()})
}
