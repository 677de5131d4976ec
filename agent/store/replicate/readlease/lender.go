package readlease

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
)

// reportTimeout is how long after the end of a lease an owner waits for the final report.
const reportTimeout = time.Second

// Lender grants read leases to the replicas of this member's slots.
type Lender struct {
	s     *replica.Store
	peers *replica.Peers
	owner Owner
	terms *terms
	loans []*loan

	leavers [ring.Slots][]leaver

	permitted   [ring.Slots]bool // Some session has had a permit.
	recalls     []*recall
	recalled    [ring.Slots]uint32 // Renewals under the permits up to this term are known.
	lostReport  bool
	compensated int64 // when deadlines were last extended because of a lost report
}

// loan is what one replica has been granted.
type loan struct {
	to     ring.Incarnation
	open   bool              // The replica's final report is due.
	until  int64             // Its lease is over by then.
	told   message.Committed // It knows this much. Without a Lease it is told no more.
	report uint64            // the number of its last report
	asked  int64             // when it last asked, on its own clock
	heard  int64             // when that request arrived
}

// onTheirClock converts a future time to one on the replica's clock that is no later.
func (x *loan) onTheirClock(at int64) int64 { return x.asked + lessDrift(at-x.heard) }

func (l *Lender) loan(to ring.Incarnation) *loan {
	for _, x := range l.loans {
		if x.to == to {
			return x
		}
	}
	return nil
}

// OnReport applies the uses that a replica reports, and grants it a lease if it asks for one.
func (l *Lender) OnReport(from ring.Incarnation, m *message.ReadReport) {
	x := l.loan(from)
	if x == nil {
		x = &loan{to: from}
		l.loans = append(l.loans, x)
	}
	if m.Number <= x.report {
		return
	}
	l.lostReport = l.lostReport || m.Number != x.report+1
	x.report = m.Number
	l.apply(m.Uses)
	x.open = x.open && !m.Final
	if m.Asked != 0 && !l.s.HasBackend() && l.s.IsLeased() {
		l.grant(x, m.Asked)
	}
	l.onRecalled(x, m.Recalled)
}

// grant sends a lease. It ends with this member's own, after which another member may own the slots.
func (l *Lender) grant(x *loan, asked int64) {
	s := l.s
	x.open, x.asked, x.heard = true, asked, s.Now().Mono
	x.until = min(s.Now().Mono+int64(length(s)), s.LeaseUntil())
	x.told = message.Committed{Lease: s.NextSeq(), Below: l.owner.FirstPending()}
	m := &message.ReadLease{Committed: x.told, Table: s.Table().Epoch, Until: x.onTheirClock(x.until)}
	m.Slots = make([]message.LeasedSlot, 0, ring.Slots/len(s.Table().Members)+1)
	for h := range ring.Slot(ring.Slots) {
		if l.owner.IsSettled(h) && s.Table().Slots[h].InSyncHas(x.to) {
			m.Slots = append(m.Slots, message.LeasedSlot{
				Slot: h, Sum: checksum(s, h), Pending: l.owner.LastPending(h), Term: l.terms[h], Touched: s.Now().Since(l.owner.LastTouch(h)),
			})
		}
	}
	l.peers.Send(x.to, m)
}

// Notify tells the receivers of a step's messages which writes are committed (R3). A notice costs no
// packet this way, and it accompanies the reply to a write, whose agent is the likeliest to read next.
func (l *Lender) Notify(sends []replica.Send) {
	for i := range sends {
		x := l.loan(sends[i].To)
		if x == nil || sends[i].Bulk || x.told.Lease == 0 || x.until <= l.s.Now().Mono {
			continue
		}
		if below := l.owner.FirstPending(); below > x.told.Below {
			x.told.Below = below
			l.peers.Send(x.to, new(x.told))
		}
	}
}

// OnPartialCommit must be called when a write is committed without some replica (S2). For the holders of
// present leases it stays pending, and later leases leave the slot out until it is repaired.
func (l *Lender) OnPartialCommit(h ring.Slot) {
	l.stopNotices()
	l.terms[h]++ // the write may have changed an idle time
}

func (l *Lender) stopNotices() {
	for _, x := range l.loans {
		x.told.Lease = 0
	}
}

// Tick tells the leader of replicas that do not report (L2f), and stops waiting for them. It must also be
// called first after a pause.
func (l *Lender) Tick() {
	s := l.s
	for _, x := range l.loans {
		if x.open && s.Now().Since(x.until) > reportTimeout {
			x.open, l.lostReport = false, true
		}
	}
	l.loans = slices.DeleteFunc(l.loans, func(x *loan) bool { return !x.open && s.Incarnation(x.to.Num) != x.to })
	if l.lostReport && s.Now().Since(l.compensated) > reportTimeout {
		l.compensate()
	}
	l.endRecalls()
	for _, r := range l.recalls {
		for _, x := range r.from {
			l.peers.ReportSilent(x.to.Num, s.Now().Since(r.began))
		}
	}
}

// IsIdle reports whether no request waits for a replica.
func (l *Lender) IsIdle() bool { return len(l.recalls) == 0 }
