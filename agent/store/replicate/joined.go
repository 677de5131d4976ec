package replicate

import (
	"github.com/rondel-project/rondel/agent/store/session"
)

// Commands that have waited for one key become one write, so that a busy key costs one round trip for all its
// clients (W2). Replicas, the log and the next owner have all of them or none.

// joinedOp is an op that is a part of the write of an earlier one.
type joinedOp struct {
	*op
	resp      *session.Response
	unchanged bool // it has made no version, but has seen those before it
}

// maxJoinedBytes bounds the arguments and replies of a write's joined ops, and so the work of one step.
const maxJoinedBytes = 256 << 10

// mayJoin reports whether an op's outcome depends on nothing but the record before it.
func (o *op) mayJoin() bool {
	q := o.req
	return q != nil && q.Kind == session.Run && q.Reach != session.SeveralKeys && q.AutoOp && q.Acks == 0 && !q.Watch && len(q.IfMatch) == 0 && q.NewID == ""
}

// join adds the first ops of a queue to the change of an op, for as long as they can be a part of it.
func (ws *writes) join(first *op, e *session.Entry, c *session.Change, queue *[]*op) {
	for bytes := 0; len(*queue) > 0 && first.mayJoin() && c.MayJoin() && bytes < maxJoinedBytes; *queue = (*queue)[1:] {
		o := (*queue)[0]
		if !o.mayJoin() || o.req.ID != first.req.ID || o.deadline <= ws.Now().Mono || c.Next.IsFullFor(o.req.Op, ws.Now().Mono) {
			return
		}
		if earlier, late := ws.earlierResult(o, e); earlier != nil || late {
			return
		}
		env := ws.env(o, e, c.Next)
		env.Left = c.Left
		next, resp := apply(c.Next, o.req, env)
		if resp.Status != session.OK || resp.Replay || next != nil && (!next.IsDelta() || ws.room.Lacks(c.Next, next.Next)) {
			return // it runs again by itself
		}
		if resp.Wrote {
			ws.watches.Void(o.slot, o.req.ID)
		}
		if next != nil {
			c.Join(next)
		}
		first.joined = append(first.joined, joinedOp{o, resp, next == nil})
		bytes += o.req.Size() + len(resp.Value)
		ws.stats.Joined++
	}
}

// ops yields the ops that the write answers.
func (w *write) ops(yield func(*op) bool) {
	if w.op == nil || !yield(w.op) {
		return
	}
	for _, j := range w.op.joined {
		if !yield(j.op) {
			return
		}
	}
}

// answerJoined answers the joined ops of a committed write as the first one.
func (ws *writes) answerJoined(w *write) {
	for _, j := range w.op.joined {
		if j.unchanged && j.mayBeCopy() {
			ws.results.Add(w.slot, j.req.Op, j.resp, false)
		}
		j.resp.Replicas = w.resp.Replicas
		j.dependOn(w.entry)
		ws.finish(j.op, j.resp)
	}
}
