package readlease

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// maxUses bounds the sessions in one report.
const maxUses = 512

// OnPermit takes the permit to renew a session.
func (b *Borrower) OnPermit(from ring.Incarnation, m *message.Permit) {
	s := b.s
	if !b.isOwner(from, m.SlotEpoch) || m.Term < b.slots[m.Slot].ownerTerm {
		return
	}
	b.followTerm(m.Slot, m.Term)
	if e := s.Records.Get(m.Slot, m.ID); e != nil && e.Version() == m.Version {
		e.Permit, e.CopyDeadline = b.terms[m.Slot], m.Until+int64(e.TTL-s.TouchLag(e))
	}
}

// OnRecall gives up a slot's permits, and reports all renewals.
func (b *Borrower) OnRecall(from ring.Incarnation, m *message.Recall) {
	l := b.leaseFrom(from)
	if l == nil || m.Epoch > b.s.Table().Slots[m.Slot].Epoch {
		return
	}
	if b.isOwner(from, m.SlotEpoch) {
		b.followTerm(m.Slot, m.Term)
	}
	b.report(l, &message.ReadReport{Recalled: m.Number})
}

func (b *Borrower) isOwner(x ring.Incarnation, at message.SlotEpoch) bool {
	l := b.slots[at.Slot].lease
	return l != nil && l.from == x && b.s.IsCurrent(at)
}

func (b *Borrower) followTerm(h ring.Slot, term uint32) {
	if x := &b.slots[h]; term > x.ownerTerm {
		x.ownerTerm = term
		b.terms[h]++
	}
}

// Renew restarts the idle time of a session that Find has returned. It reports false without a permit (R4).
func (b *Borrower) Renew(e *session.Entry) bool {
	s := b.s
	if e.Permit != b.terms[e.Slot()] || e.ID.IsKey() && s.IsAway() || s.Now().Mono+int64(e.TTL-s.TouchLag(e)) > e.CopyDeadline {
		return false
	}
	s.Records.Use(e, s.Now().Mono)
	e.RenewedHere = true
	b.Use(e)
	return true
}

// Use adds a session that Find has returned to the next report, so that the owner evicts others first.
func (b *Borrower) Use(e *session.Entry) {
	if e.Unreported {
		return
	}
	l := b.slots[e.Slot()].lease
	if e.Unreported, l.used = true, append(l.used, e); len(l.used) >= maxUses {
		b.report(l, &message.ReadReport{})
	}
}

// BeforeForward reports a session's renewal, so that the owner sees a client's requests in their order.
func (b *Borrower) BeforeForward(e *session.Entry) {
	if e != nil && e.RenewedHere && b.slots[e.Slot()].lease != nil {
		b.report(b.slots[e.Slot()].lease, &message.ReadReport{})
	}
}

// Tick sends the final report for each lease that is over.
func (b *Borrower) Tick() {
	for _, l := range b.leases {
		if l.asked != 0 && b.s.Now().Since(l.asked) >= length(b.s) {
			l.asked = 0
			b.report(l, &message.ReadReport{Final: true})
		}
	}
}

func (b *Borrower) report(l *lease, m *message.ReadReport) {
	l.report++
	m.Number, m.Uses = l.report, b.takeUses(l)
	b.peers.Send(l.from, m)
}

func (b *Borrower) takeUses(l *lease) []message.Use {
	uses := make([]message.Use, len(l.used))
	for i, e := range l.used {
		uses[i] = message.Use{Slot: e.Slot(), ID: e.ID, Renewed: e.RenewedHere}
		if e.RenewedHere {
			uses[i].Ago = b.s.Now().Since(e.Used)
		}
		e.Unreported, e.RenewedHere = false, false
	}
	clear(l.used)
	l.used = l.used[:0]
	return uses
}
