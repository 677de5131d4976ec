package replicate

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session"
)

const (
	// rejoinPeriod is how long after a member has rejoined the owners ask it for sessions.
	// By then it has handed off nearly all records that it had.
	rejoinPeriod  = time.Minute
	rejoinTimeout = time.Second
)

// rejoins ask members that have rejoined for their records of a session, before its owner
// serves it. They may have served the session while they were detached. A request that came
// first would change an older record, and its later stamps would replace what they have
// acknowledged (S6). If this member itself returns, it asks all copies of its slots (S1b).
type rejoins struct {
	*fetches
	writes  *writes
	down    [ring.Slots][]ring.Incarnation // former copies that were marked down; after onReturn, also the present ones
	revived [ring.Slots]int64              // when the slot came here after a time without any owner; 0: long ago
	resumed [ring.Slots]int64              // the same, whichever member it came to
}

// expects reports whether members may rejoin that have served the slot.
func (r *rejoins) expects(h ring.Slot) bool { return len(r.down[h]) > 0 || r.revived[h] != 0 }

// expectStandIns notes a slot that has had no owner: any member may have served it (S7, S8). first says
// that no earlier table named this process.
func (r *rejoins) expectStandIns(h ring.Slot, old *ring.Table, first bool) {
	s := &r.Table.Slots[h]
	if r.Table.StandIn(h) != 0 {
		r.reset(h) // another member may have stood in meanwhile
	}
	if r.Refuse || s.PrevEpoch == 0 {
		return
	}
	unowned := old.Stalled(h) || s.Lost && s.Epoch != old.Slots[h].Epoch
	if r.Owns(h) && (first || unowned) {
		r.revived[h] = r.Now.Mono
	}
	if restarted := first && old.ByID(r.ID) != nil; unowned || restarted && s.InSyncHas(r.Self) {
		r.resumed[h] = r.Now.Mono
	}
}

// hasOutsider reports whether a member that is not in sync may have served the slot: as a stand-in, or
// before it rejoined.
func (r *rejoins) hasOutsider(h ring.Slot) bool {
	if at := r.resumed[h]; at != 0 && r.Now.Since(at) <= rejoinPeriod && len(r.outsiders(h)) > 0 {
		return true
	}
	return slices.ContainsFunc(r.down[h], func(x ring.Incarnation) bool {
		at := r.Peer(x.Num).RejoinedAt
		return at != 0 && r.Now.Since(at) <= rejoinPeriod && !r.Table.Slots[h].InSyncHas(x)
	})
}

// addDown adds the copies of a slot that the leader has marked down. They may only be cut
// off, and serve the slot without a leader.
func (r *rejoins) addDown(h ring.Slot, old, s *ring.SlotState) {
	member := func(x ring.Incarnation) *ring.Member {
		if m := r.Table.Member(x.Num); m != nil && m.Boot == x.Boot && x != r.Self && !r.Refuse {
			return m
		}
		return nil
	}
	r.down[h] = slices.DeleteFunc(r.down[h], func(x ring.Incarnation) bool { return member(x) == nil })
	for _, x := range old.InSync {
		if m := member(x); m != nil && m.State == ring.Down && !s.InSyncHas(x) && !slices.Contains(r.down[h], x) {
			r.down[h] = append(r.down[h], x)
		}
	}
}

// onTable finds the members that a newer table marks down, or does not mark down any more.
func (r *rejoins) onTable(old *ring.Table) {
	if r.Refuse {
		return
	}
	for i := range r.Table.Members {
		m := &r.Table.Members[i]
		was := old.Member(m.Num)
		switch {
		case was == nil || was.Boot != m.Boot || was.State == m.State:
		case m.State == ring.Down:
			r.Peer(m.Num).RejoinedAt = 0
		case was.State == ring.Down:
			r.onRejoin(m.Incarnation())
		}
	}
}

// onRejoin is called when a member that was marked down is in contact again.
func (r *rejoins) onRejoin(x ring.Incarnation) {
	p := r.Peer(x.Num)
	if p.RejoinedAt != 0 {
		return
	}
	p.RejoinedAt = r.Now.Mono
	for h := range ring.Slot(ring.Slots) {
		if slices.Contains(r.down[h], x) {
			r.reset(h) // it may have newer records than the members that were asked
		}
	}
}

// onReturn is called when this member is in contact with others again, after a silence. Without a
// leader, the copies may have served its slots meanwhile, and there is no table that says so.
func (r *rejoins) onReturn() {
	for h := range ring.Slot(ring.Slots) {
		if !r.IsOpen(h) {
			continue
		}
		r.reset(h)
		for _, x := range r.Table.Slots[h].InSync {
			if x != r.Self {
				r.Peer(x.Num).RejoinedAt = r.Now.Mono
				r.down[h] = append(slices.DeleteFunc(r.down[h], func(y ring.Incarnation) bool { return y == x }), x)
			}
		}
	}
}

// fetchFirst has a request wait until the members that have rejoined have sent their
// records. It reports false if there is nothing to wait for.
func (r *rejoins) fetchFirst(o *op) bool {
	x := r.ask(o.slot, o.req.ID)
	if x == nil {
		return false
	}
	if !x.done {
		r.wait(x, o)
		return true
	}
	w := r.writes.slots[o.slot][x.id]
	if o.req.Kind.Mutates() || w == nil || w.op == nil || w.op.handoff == nil || len(w.reads) >= r.Params.MaxWaiting {
		return false
	}
	w.reads = append(w.reads, o) // the fetched records are being merged
	return true
}

// haveAnswered asks the members that have rejoined for a session, and reports whether that is done.
func (r *rejoins) haveAnswered(e *session.Entry) bool {
	x := r.ask(e.Slot(), e.Rec.ID)
	return x == nil || x.done
}

// ask asks the members that have rejoined for a session, once. It returns nil if there are none.
func (r *rejoins) ask(h ring.Slot, id session.ID) *fetch {
	if !r.expects(h) {
		return nil
	}
	if x := r.slots[h][id]; x != nil && x.tag == handoffTag {
		if x.done {
			r.rejoined(h) // the period must end even if no other session is asked for
		}
		return x
	}
	from := r.rejoined(h)
	var standIns []ring.Incarnation
	if r.revived[h] != 0 && r.Table.Speaks(member.Protocol3) {
		standIns = slices.DeleteFunc(r.outsiders(h), func(x ring.Incarnation) bool { return slices.Contains(from, x) })
	}
	if from = append(from, standIns...); len(from) == 0 {
		return nil
	}
	return r.start(&fetch{slot: h, id: id, tag: handoffTag, from: from, standIns: standIns, timeout: rejoinTimeout})
}

// rejoined returns the members to ask. Those that have rejoined long ago are forgotten.
func (r *rejoins) rejoined(h ring.Slot) (from []ring.Incarnation) {
	r.down[h] = slices.DeleteFunc(r.down[h], func(x ring.Incarnation) bool {
		at := r.Peer(x.Num).RejoinedAt
		over := at != 0 && r.Now.Since(at) > rejoinPeriod
		if at != 0 && !over {
			from = append(from, x)
		}
		return over
	})
	if r.Now.Since(r.revived[h]) > rejoinPeriod {
		r.revived[h] = 0
	}
	if !r.expects(h) {
		r.slots[h] = nil
	}
	return from
}
