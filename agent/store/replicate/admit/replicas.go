package admit

import (
	"github.com/rondel-project/rondel/agent/store/replicate/answer"
	"github.com/rondel-project/rondel/agent/store/replicate/fetch"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Replicas is the Source of a member that keeps sessions in its memory. With a lease, and while no member has served
// without it, the memory has the latest record.
type Replicas struct {
	view          *replica.View
	confirmations confirmations
	fetches       Fetches
	merges        Merges
}

// NewReplicas returns that source.
func NewReplicas(b replica.Base, answers *answer.Answers, ready *request.Ready, learners Learners, fetches Fetches, merges Merges) *Replicas {
	return &Replicas{
		view: b.View, fetches: fetches, merges: merges,
		confirmations: confirmations{view: b.View, peers: b.Peers, answers: answers, ready: ready, learners: learners},
	}
}

// Prepare implements Source.
func (r *Replicas) Prepare(o *request.Op) (isReady bool) {
	if !r.view.MayServe() && !o.Confirmed {
		r.confirmations.begin(o)
		if !o.Confirmed {
			return false
		}
	}
	return !r.waitForOthers(o)
}

// waitForOthers has an op wait until the records that other members may have written are merged (S6).
func (r *Replicas) waitForOthers(o *request.Op) (waits bool) {
	h, id := o.Slot, o.Request.ID
	state := r.fetches.Ask(h, id)
	if state == fetch.NotNeeded {
		return false
	}
	if id.IsKey() { // they may have flushed its database
		if waits := r.waitFor(session.FlushID(id.Pool(), h), o); waits {
			return true
		}
	}
	if state == fetch.Answered && o.Request.Kind.Mutates() { // a write queues behind the merge by itself
		return false
	}
	return r.waitFor(id, o)
}

// waitFor has an op wait until a session is fetched and merged, unless it is.
func (r *Replicas) waitFor(id session.ID, o *request.Op) (waits bool) {
	switch r.fetches.Ask(o.Slot, id) {
	case fetch.Pending:
		r.fetches.Wait(id, o)
		return true
	case fetch.Answered:
		return r.merges.WaitForMerge(id, o)
	}
	return false
}

// Recheck implements Source.
func (r *Replicas) Recheck() { r.confirmations.release() }

// Waiting implements Source.
func (r *Replicas) Waiting() int { return len(r.confirmations.waiting) }
