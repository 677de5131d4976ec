package readlease

import (
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
)

// unawareFor bounds how long a member that lacks a table can hold a read lease. It needs a lease of the
// leader for that, and the next one would bring it the table.
const unawareFor = 2 * ring.LeaseTime

// leaver is a member that has stopped being a replica of a slot. It gets no more writes, but answers
// reads until its lease ends or it has the table.
type leaver struct {
	who   ring.Incarnation
	table ring.Epoch
	at    int64
}

// OnTable notes the replicas that a newer table has removed. It must be called before slots open or
// writes are committed under that table.
func (l *Lender) OnTable(old *ring.Table) {
	s := l.s
	l.StopNotices()
	l.loans = slices.DeleteFunc(l.loans, func(x *loan) bool { return x.until <= s.Now().Mono && s.Incarnation(x.to.Num) != x.to })
	if s.HasBackend() { // replicas hold no records, and get no leases
		return
	}
	for h := range ring.Slot(ring.Slots) {
		was, is := &old.Slots[h], &s.Table().Slots[h]
		l.leavers[h] = slices.DeleteFunc(l.leavers[h], func(x leaver) bool { return !l.isUnaware(x) })
		if was.Epoch == is.Epoch {
			continue
		}
		add := func(x ring.Incarnation) {
			// A replica that becomes the owner may lose the slot again before it learns of either.
			if x.Num != s.Self().Num && (!is.InSyncHas(x) || x.Num == is.Owner) {
				l.leavers[h] = append(l.leavers[h], leaver{x, s.Table().Epoch, s.Now().Mono})
			}
		}
		for _, x := range was.InSync {
			if x.Num != was.Owner {
				add(x)
			}
		}
		if is.Epoch != was.Epoch+1 { // any member may have been a replica in between
			for i := range s.Table().Members {
				add(s.Table().Members[i].Incarnation())
			}
		}
	}
}

func (l *Lender) isUnaware(x leaver) bool {
	return l.s.Now().Since(x.at) < unawareFor && l.peers.Peer(x.who.Num).Epoch() < x.table
}

// MayCommit reports whether no former replica of a slot can still use a lease from this member.
func (l *Lender) MayCommit(h ring.Slot) bool {
	return !slices.ContainsFunc(l.leavers[h], func(x leaver) bool {
		if l.s.Now().Since(x.at) >= length(l.s) || !l.isUnaware(x) {
			return false
		}
		loan := l.loan(x.who)
		return loan != nil && l.s.Now().Mono < loan.until
	})
}

// MayOpen reports whether no former replica of a slot can still use a lease from an earlier owner. Those
// have granted none since the slot was sealed.
func (l *Lender) MayOpen(h ring.Slot, sealed int64) bool {
	return lessDrift(l.s.Now().Mono-sealed) >= int64(length(l.s)) || !slices.ContainsFunc(l.leavers[h], l.isUnaware)
}
