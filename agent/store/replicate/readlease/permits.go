package readlease

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// minIdleTime is the shortest idle time that replicas renew. Well before it is over, the owner has the
// report or has made up for its loss.
const minIdleTime = 5 * time.Second

// Permit lets a replica renew a session for as long as the owner itself would tell nobody (R4): until the
// deadline is a margin beyond Entry.CopyDeadline, which all replicas must have acknowledged.
func (l *Lender) Permit(to ring.Incarnation, e *session.Entry) {
	s, h, x := l.s, e.Slot(), l.loan(to)
	if x == nil || !x.open || e.TTL < minIdleTime || !s.IsLeased() || !l.owner.IsSettled(h) || l.recallOf(h) != nil {
		return
	}
	until := min(e.CopyDeadline-int64(e.TTL), s.Now().Mono) + int64(s.TouchLag(e))
	if until > s.Now().Mono && s.Table().Slots[h].InSyncHas(to) {
		e.Permit, l.permitted[h] = l.terms[h], true
		l.peers.Send(to, &message.Permit{SlotEpoch: s.At(h), ID: e.ID, Version: e.Version(), Term: e.Permit, Until: x.onTheirClock(until)})
	}
}

func (l *Lender) apply(uses []message.Use) {
	for _, u := range uses {
		e := l.s.Records.Get(u.Slot, u.ID)
		if e == nil || e.Dead || !l.s.IsOpen(u.Slot) {
			continue
		}
		if u.Renewed && e.Permit != 0 { // otherwise a later write has set another idle time
			l.owner.Renewed(e, l.s.Now().Mono-int64(u.Ago))
		}
		e.Referenced = u.ID.IsKey()
	}
}

// compensate gives sessions the latest deadline that a lost report could have, so that none expires early.
func (l *Lender) compensate() {
	l.lostReport, l.compensated = false, l.s.Now().Mono
	for h := range ring.Slot(ring.Slots) {
		l.compensateSlot(h)
	}
}

func (l *Lender) compensateSlot(h ring.Slot) {
	s := l.s
	if !s.IsOpen(h) || !l.permitted[h] {
		return // a takeover adds the same margin
	}
	for e := range s.Records.InSlot(h) {
		if !e.Dead && l.IsLent(e) {
			s.Records.Extend(e, min(e.CopyDeadline+int64(s.TouchLag(e)), s.Now().Mono+int64(e.TTL)))
		}
	}
}

// recall waits until the replicas have given up a slot's permits and reported their renewals.
type recall struct {
	*message.Recall
	from    []*loan
	began   int64 // A lease's length later, the leases of earlier terms are over.
	waiting []func()
}

func (l *Lender) recallOf(h ring.Slot) *recall {
	for _, r := range l.recalls {
		if r.Slot == h {
			return r
		}
	}
	return nil
}

// IsLent reports whether replicas may have renewed a session without this member's knowledge.
func (l *Lender) IsLent(e *session.Entry) bool { return e.Permit > l.recalled[e.Slot()] }

// Recall voids a slot's permits, and calls then when the renewals under them are known (R5), or the
// leases of silent replicas are over. It reports false if too many calls are waiting.
func (l *Lender) Recall(h ring.Slot, then func()) bool {
	s, r := l.s, l.recallOf(h)
	if r == nil {
		l.terms[h]++
		r = &recall{Recall: &message.Recall{SlotEpoch: s.At(h), Term: l.terms[h], Number: s.NextSeq()}, began: s.Now().Mono}
		for _, x := range l.loans {
			if x.open {
				r.from = append(r.from, x)
				l.peers.Send(x.to, r.Recall)
			}
		}
		l.recalls = append(l.recalls, r)
	}
	if len(r.waiting) >= s.Params.MaxWaiting {
		return false
	}
	r.waiting = append(r.waiting, then)
	l.endRecalls()
	return true
}

func (l *Lender) onRecalled(x *loan, number uint64) {
	for _, r := range l.recalls {
		if r.Number == number {
			r.from = slices.DeleteFunc(r.from, func(y *loan) bool { return y == x })
		}
	}
	l.endRecalls()
}

func (l *Lender) endRecalls() {
	var ready []func()
	l.recalls = slices.DeleteFunc(l.recalls, func(r *recall) bool {
		if len(r.from) > 0 && l.s.Now().Since(r.began) < length(l.s) {
			return false
		}
		if len(r.from) > 0 || l.lostReport { // those that wait may write back the deadline that they read
			l.compensateSlot(r.Slot)
		}
		l.recalled[r.Slot], ready = r.Term-1, append(ready, r.waiting...)
		return true
	})
	for _, f := range ready {
		f()
	}
}
