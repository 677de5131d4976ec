package answer

import (
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Answers delivers the responses of one member.
type Answers struct {
	view    *replica.View
	journal journal
	peers   peers

	finished [request.Handoff + 1]request.List[*request.Op] // by origin
}

// New returns the answers of a member.
func New(b replica.Base) *Answers {
	return &Answers{view: b.View, journal: &b.Store.Journal, peers: b.Peers}
}

// Finished returns the list that gets the finished ops of a part of this member.
func (a *Answers) Finished(of request.Origin) *request.List[*request.Op] { return &a.finished[of] }

// Finish answers an op and its duplicates. It may be called again, for duplicates that came after an early response.
// A hand-off gets no response: its sender offers the record again until it is Merged.
func (a *Answers) Finish(o *request.Op, r *session.Response) {
	if o.Origin == request.Handoff {
		return
	}
	if o.MayBeDone && (r.Status == session.Retry || r.Status == session.Unavailable) {
		r = message.OwnerLost() // these would say that nothing was done
	}
	if r.Owner == 0 {
		r.Owner = a.view.Self().Num
	}
	for _, d := range request.Take(&o.Duplicates) {
		replay := *r
		replay.Replay = true
		d.IsNarrow, d.After = o.IsNarrow, o.After
		a.Finish(d, &replay)
	}
	if o.Response != nil {
		return
	}
	o.Response = r
	after := a.awaitedRecord(o)
	if o.Origin == request.Forwarded {
		a.peers.SendReply(o.From, &message.Reply{Handle: o.Handle, Resp: r}, after)
		return
	}
	o.After = after
	a.finished[o.Origin].Add(o)
}

// awaitedRecord returns the log record that must be on disk before an op's response leaves, or zero.
func (a *Answers) awaitedRecord(o *request.Op) uint64 {
	switch status := o.Response.Status; {
	case status == session.Retry, status == session.Unavailable, status == session.UnknownOutcome:
		return 0 // it promises nothing
	case o.IsNarrow:
		return o.After
	}
	return a.journal.Last()
}

// Merged finishes a hand-off whose record this member holds now.
func (a *Answers) Merged(o *request.Op) { a.finished[request.Handoff].Add(o) }

// Retry has the routers of some ops find the owner again. Nothing was done for them here.
func (a *Answers) Retry(ops ...*request.Op) {
	for _, o := range ops {
		a.Finish(o, message.Retry())
	}
}

// Enqueue has an op wait in a queue, or rejects it if that is full. what says what it waits for.
func (a *Answers) Enqueue(queue *[]*request.Op, o *request.Op, what string) {
	if len(*queue) >= a.view.Params.MaxWaiting {
		a.Finish(o, message.Unavailable("overloaded", "too many requests wait for "+what+"; try again"))
		return
	}
	*queue = append(*queue, o)
}

// AddDuplicate gives an op the outcome of the one that it repeats.
func (a *Answers) AddDuplicate(first, o *request.Op) {
	if len(first.Duplicates) >= a.view.Params.MaxWaiting {
		a.Finish(o, message.UnknownOutcome()) // the first one may still be done
		return
	}
	first.Duplicates = append(first.Duplicates, o)
}
