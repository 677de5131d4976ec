package replica

import (
	"cmp"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// Lease is the right to serve slots for a while, which the leader grants (N2).
type Lease struct {
	*State
	GrantedAt int64 // when the last grant came
	SentAt    int64 // when the Renew was sent that it answers
	RenewAt   int64 // when this member asks for the next one
	Leader    member.Number
	Term      uint64

	// Saved is the id of sessions saved at a stop: of those that this process has loaded, until a
	// table names it, and of its own once it stops. Lacks has the slots that they do not cover.
	Saved ring.Store
	Lacks ring.SlotSet

	last       *ring.Renew // sent
	operations uint64      // until then
}

// Tick asks for the next lease. An idle member leaves out every second request.
func (l *Lease) Tick() {
	if l.RenewAt > l.Now.Mono {
		return
	}
	forced, gap := l.RenewAt == 0, int64(l.Params.Renew*9/10) // a tick may come a little early
	l.RenewAt = l.Now.Mono + gap
	next, operations := l.renewal(), l.Stats.Reads+l.Stats.Writes
	if !forced && operations == l.operations && l.Now.Mono < l.SentAt+2*gap && isRepetition(l.last, next) {
		return
	}
	l.last, l.operations = next, operations
	l.Out.Leader = append(l.Out.Leader, next)
}

// isRepetition reports whether a request tells the leader nothing that the one before did not.
func isRepetition(a, b *ring.Renew) bool {
	return a.From == b.From && a.Epoch == b.Epoch && a.Store == b.Store && a.Hinted == b.Hinted && slices.Equal(a.Owned, b.Owned)
}

// idleAfter is when a slot counts as idle after the last use of a session in it.
const idleAfter = time.Minute

// renewal has the state of the slots that this member owns, for the leader's plans.
func (l *Lease) renewal() *ring.Renew {
	r := &ring.Renew{
		From: ring.Incarnation{Num: l.Self.Num, Boot: l.Boot}, ID: l.ID, Sent: l.Now.Mono, Epoch: l.Table.Epoch, Store: l.Journal.Store(),
	}
	if l.Table.Speaks(member.Protocol4) {
		r.Stamp, r.Hinted, r.Forgotten = l.Stamp().HLC, l.Records.Hinted() > 0, l.Absence.forgotten
	}
	if l.Saved != (ring.Store{}) {
		r.Store, r.Lacks = l.Saved, l.Lacks
	}
	for h := range ring.Slot(ring.Slots) {
		if !l.Owns(h) {
			continue
		}
		newest := l.Records.Newest(h)
		r.Owned = append(r.Owned, ring.SlotLoad{
			Slot: h, Open: l.IsOpen(h), Sessions: uint32(l.Records.Live(h)),
			Idle: newest == nil || l.Now.Since(newest.Used) > idleAfter,
		})
	}
	return r
}

// Accept returns when the lease of a grant ends. It counts from when this member asked for it (N2). It
// reports false if the grant gives no lease: it is older than the last one, or for another member.
func (l *Lease) Accept(g *ring.Grant) (until int64, ok bool) {
	if g.Sent > l.Now.Mono || g.Sent < l.SentAt {
		return 0, false
	}
	l.SentAt, l.GrantedAt = g.Sent, l.Now.Mono
	l.Leader, l.Term = g.Leader, g.Term
	length := cmp.Or(g.Lease, ring.ShortLease)
	if g.Lease == 0 && l.Refuse {
		length = ring.LeaseTime
	}
	return g.Sent + int64(length-ring.MaxDrift(length)), l.IsNamed() && (g.To.Num == l.Self.Num || g.To.Num == 0)
}
