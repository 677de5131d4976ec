package readlease

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
)

// Lender grants read leases to the replicas of this member's slots.
type Lender struct {
	s     *replica.Store
	peers *replica.Peers
	owner Owner
	loans []*loan

	leavers [ring.Slots][]leaver
}

// loan is what one replica has been granted.
type loan struct {
	to     ring.Incarnation
	until  int64             // Its lease is over by then.
	told   message.Committed // It knows this much. Without a Lease it is told no more.
	report uint64            // the number of its last report
}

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
	x.report = m.Number
	for _, u := range m.Uses {
		if e := l.s.Records.Get(u.Slot, u.ID); e != nil && !e.Dead && l.s.IsOpen(u.Slot) {
			e.Referenced = u.ID.IsKey()
		}
	}
	if m.Asked != 0 && !l.s.HasBackend() && l.s.IsLeased() {
		l.grant(x, m.Asked)
	}
}

// grant sends a lease to a replica that has asked at some time on its own clock. It ends with this member's own, after
// which another member may own the slots.
func (l *Lender) grant(x *loan, asked int64) {
	s := l.s
	x.until = min(s.Now().Mono+int64(length(s)), s.LeaseUntil())
	x.told = message.Committed{Lease: s.NextSeq(), Below: l.owner.FirstPending()}
	m := &message.ReadLease{Committed: x.told, Table: s.Table().Epoch, Until: asked + lessDrift(x.until-s.Now().Mono)}
	m.Slots = make([]message.LeasedSlot, 0, ring.Slots/len(s.Table().Members)+1)
	for h := range ring.Slot(ring.Slots) {
		if l.owner.IsSettled(h) && s.Table().Slots[h].InSyncHas(x.to) {
			m.Slots = append(m.Slots, message.LeasedSlot{
				Slot: h, Sum: checksum(s, h), Pending: l.owner.LastPending(h), Touched: s.Now().Since(l.owner.LastTouch(h)),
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

// StopNotices must be called when a write is committed without some replica (S2). For the holders of
// present leases it stays pending, and later leases leave the slot out until it is repaired.
func (l *Lender) StopNotices() {
	for _, x := range l.loans {
		x.told.Lease = 0
	}
}
