package run

import (
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Commands that have waited for one key become one write, so that a busy key costs one round trip for all its
// clients (W2). Replicas, the log and the next owner have all of them or none.

// maxJoinedBytes bounds the arguments and replies of a write's joined ops, and so the work of one step.
const maxJoinedBytes = 256 << 10

// mayJoin reports whether an op's outcome depends on nothing but the record before it.
func mayJoin(o *request.Op) bool {
	q := o.Request
	if q == nil || q.Kind != session.Run || q.Reach == session.SeveralKeys {
		return false
	}
	return q.AutoOp && q.Acks == 0 && !q.Watch && len(q.IfMatch) == 0 && q.NewID == ""
}

// join adds the first ops of a queue to a write that has not begun, for as long as they can be a part of it.
func (r *Runner) join(w *write, queue *[]*request.Op) {
	for bytes := 0; len(*queue) > 0 && mayJoin(w.op) && w.own.Edit.MayJoin() && bytes < maxJoinedBytes; {
		o := (*queue)[0]
		j, ok := r.applyAfter(w, o)
		if !ok { // it runs by itself
			return
		}
		*queue = (*queue)[1:]
		w.joined = append(w.joined, j)
		bytes += o.Request.Size() + len(j.resp.Value)
		r.joined++
	}
}

// applyAfter adds an op's change to that of a write. It reports false, and changes nothing, if that is not possible.
func (r *Runner) applyAfter(w *write, o *request.Op) (j joinedOp, ok bool) {
	e, c, now := w.own.Entry, w.own.Edit, r.view.Now().Mono
	if !mayJoin(o) || o.Request.ID != w.op.Request.ID || o.Deadline <= now || c.Next.IsFullFor(o.Request.Op, now) {
		return j, false
	}
	if earlier, late := r.earlierResult(o, e); earlier != nil || late {
		return j, false
	}
	env := r.writes.envOf(o, e, c.Next)
	env.Left = c.Left
	next, resp := apply(c.Next, o.Request, env)
	if resp.Status != session.OK || resp.Replay {
		return j, false
	}
	if next != nil {
		if !next.IsDelta() || r.writes.room.Lacks(c.Next, next.Next) {
			return j, false
		}
		c.Join(next)
	}
	if resp.Wrote {
		r.writes.watches.Void(o.Slot, o.Request.ID)
	}
	return joinedOp{op: o, resp: resp, unchanged: next == nil}, true
}
