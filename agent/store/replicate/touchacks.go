package replicate

import (
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/touch"
	"github.com/rondel-project/rondel/agent/store/session"
)

// touchAcks are the answers that wait until the copies have a new deadline (E4).
type touchAcks struct {
	*answers
	touches *touch.Replicator
	urgent  bool // an answer waits for the present round
	waiting []*touchAck
}

type touchAck struct {
	o     *op
	resp  *session.Response
	round uint64
}

// wait holds the answer to an op that has used e until the copies have the deadline.
// It reports false if they have it, or need not have it.
func (t *touchAcks) wait(e *session.Entry, o *op, r *session.Response) bool {
	if e == nil || e.TTL == 0 || !t.Serves(o.slot) || !t.IsOpen(o.slot) && !t.IsAlone() {
		return false
	}
	if t.touches.Covers(e, e.Deadline) {
		o.after = max(o.after, e.Logged)
		return false
	}
	round := t.touches.RoundOf(e)
	present := round == t.touches.Round()
	if !present {
		o.after = max(o.after, t.touches.LogRecord(round))
		if t.touches.Acked(o.slot, round) {
			return false
		}
	}
	if len(t.waiting) >= touch.MaxBatch {
		t.finish(o, message.Unavailable("overloaded", "too many requests wait for the copies to acknowledge new deadlines; try again"))
		return true
	}
	t.urgent = t.urgent || present
	t.waiting = append(t.waiting, &touchAck{o: o, resp: r, round: round})
	return true
}

// tick ends the present round if it is due, and gives up the answers whose time is over.
func (t *touchAcks) tick() {
	if t.touches.IsDue() {
		t.endRound()
	} else {
		t.answer()
	}
}

// endRound sends the present round to the copies, and answers what can be answered.
func (t *touchAcks) endRound() {
	t.urgent = false
	ended := t.touches.Round()
	if t.touches.EndRound(); t.touches.Round() > ended {
		for _, w := range t.waiting {
			if w.round == ended {
				w.o.after = max(w.o.after, t.touches.LogRecord(ended))
			}
		}
	}
	t.answer()
}

// answer answers the requests whose copies have acknowledged the round. A slow copy
// delays them until the leader has removed it: it could take over with its old
// deadline. A member that is alone waits only for its side.
func (t *touchAcks) answer() {
	var keep []*touchAck
	for _, w := range takeAll(&t.waiting) {
		switch {
		case !t.Serves(w.o.slot), t.LeaseOver(), w.o.deadline <= t.Now().Mono:
			t.finish(w.o, message.Retry())
		case t.touches.Acked(w.o.slot, w.round):
			t.finish(w.o, w.resp)
		default:
			keep = append(keep, w)
		}
	}
	t.waiting = append(keep, t.waiting...)
}
