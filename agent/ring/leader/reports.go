package leader

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// report is a member's last report about others.
type report struct {
	at          time.Duration
	slow        []slowMember // since says for how long it was reported without a gap
	unreachable []ring.Incarnation
	dropped     []slowMember // removed from its slots, and when
}

type slowMember struct {
	who   ring.Incarnation
	since time.Duration
}

func find(list []slowMember, who ring.Incarnation) (slowMember, bool) {
	i := slices.IndexFunc(list, func(s slowMember) bool { return s.who == who })
	if i < 0 {
		return slowMember{}, false
	}
	return list[i], true
}

func (c *Core) onReported(now time.Duration, m *ring.Report) {
	r := c.current(m.From)
	if r == nil {
		return
	}
	r.heard = now
	next := report{at: now, dropped: r.report.dropped}
	for _, who := range m.Slow {
		one := slowMember{who, now}
		if before, ok := find(r.report.slow, who); ok && now-r.report.at <= c.p.SlowGap {
			one.since = before.since
		}
		next.slow = append(next.slow, one)
	}
	for _, u := range m.Unreachable {
		next.unreachable = append(next.unreachable, u.Who)
		about := c.current(u.Who)
		if about == nil || !u.Refused || about == r {
			continue
		}
		if c.isSelf(r.incarnation.Num) {
			about.refused, c.urgent = now, true
		} else if c.isReachable(now, r) {
			about.refusedVia, c.urgent = now, true
		}
	}
	r.report = next
	for _, who := range m.Silent {
		if about := c.current(who); about != nil && !c.table.Settings.Refuse {
			about.watch(now, &c.p)
		}
	}
}

// findings are what the reports show together.
type findings struct {
	isolated map[member.Number]bool // owners that reach no member, or that none reaches (rule L2b)
	slow     [][2]member.Number     // owner, and the member that delays its writes (rule L11)
}

// weighReports compares the reports. An owner that finds all others slow is itself the
// slow one. Where more than half of the owners are affected, the network as a whole is in
// trouble, and moving slots would make it worse.
func (c *Core) weighReports(now time.Duration) findings {
	a := findings{isolated: make(map[member.Number]bool)}
	if !c.anyReport(now) {
		return a
	}
	owners, partners := c.shares.of(c.table)
	affected := make(map[member.Number]bool)
	unreachable := make(map[member.Number]int) // how many members cannot reach this one
	for i := range c.table.Members {
		num := c.table.Members[i].Num
		r := c.run(num)
		if now-r.report.at > c.p.Fresh || len(r.report.slow)+len(r.report.unreachable) == 0 {
			continue
		}
		lasting := 0
		for _, s := range r.report.slow {
			about := c.current(s.who)
			if about != nil && partners[num][s.who.Num] && r.report.at-s.since >= c.p.SlowFor && c.isReachable(now, about) {
				lasting++
			}
		}
		if n := len(partners[num]); n > 1 && lasting == n {
			a.isolated[num], affected[num] = true, true
			continue
		}
		for _, s := range r.report.slow {
			if c.current(s.who) == nil || !partners[num][s.who.Num] {
				continue
			}
			// Two members that report each other have one broken link.
			if _, mutual := find(c.run(s.who.Num).report.slow, r.incarnation); !mutual || !affected[num] {
				affected[s.who.Num] = true
			}
			// Only while the owner is alive: if it has died since, the slow member would
			// be the only other one with the data.
			if r.report.at-s.since >= c.p.SlowFor && now-r.report.at <= c.p.Heard/5 {
				a.slow = append(a.slow, [2]member.Number{num, s.who.Num})
			}
		}
		for _, who := range r.report.unreachable {
			if about := c.current(who); about != nil && who.Num != num && owners[who.Num] && c.isReachable(now, about) {
				unreachable[who.Num]++
			}
		}
	}
	for i := range c.table.Members {
		if num := c.table.Members[i].Num; unreachable[num] >= 2 {
			a.isolated[num], affected[num] = true, true
		}
	}
	n := 0
	for num := range affected {
		if owners[num] {
			n++
		}
	}
	if 2*n > len(owners) {
		return findings{}
	}
	return a
}

// shares keeps the results of shares.of for the last table.
type shares struct {
	table    *ring.Table
	owners   map[member.Number]bool
	partners map[member.Number]map[member.Number]bool
}

// of returns the owners of slots, and for each the members that are in sync with it.
func (s *shares) of(t *ring.Table) (owners map[member.Number]bool, partners map[member.Number]map[member.Number]bool) {
	if s.table == t {
		return s.owners, s.partners
	}
	*s = shares{t, make(map[member.Number]bool), make(map[member.Number]map[member.Number]bool)}
	for h := range ring.Slot(ring.Slots) {
		slot := &t.Slots[h]
		if slot.Owner == 0 {
			continue
		}
		with := s.partners[slot.Owner]
		if with == nil {
			with = make(map[member.Number]bool)
			s.owners[slot.Owner], s.partners[slot.Owner] = true, with
		}
		for _, in := range slot.InSync {
			if in.Num != slot.Owner {
				with[in.Num] = true
			}
		}
	}
	return s.owners, s.partners
}

func (c *Core) anyReport(now time.Duration) bool {
	for i := range c.table.Members {
		r := &c.run(c.table.Members[i].Num).report
		if now-r.at <= c.p.Fresh && len(r.slow)+len(r.unreachable) > 0 {
			return true
		}
	}
	return false
}

// updateIsolated starts and ends the time after which an isolated owner counts as down.
// Until then it gets no lease.
func (c *Core) updateIsolated(now time.Duration) {
	a := c.weighReports(now)
	for i := range c.table.Members {
		num := c.table.Members[i].Num
		r := c.run(num)
		switch {
		case !a.isolated[num]:
			r.isolated = never
		case r.isolated == never:
			r.isolated = now
		}
	}
	for _, pair := range a.slow {
		r := c.run(pair[0])
		if _, dropped := find(r.report.dropped, c.run(pair[1]).incarnation); !dropped && c.shares.areInSync(c.table, pair[0], pair[1]) {
			c.urgent = true
		}
	}
}

// areInSync reports whether a member is in the set of one of the owner's slots.
func (s *shares) areInSync(t *ring.Table, owner, num member.Number) bool {
	_, partners := s.of(t)
	return partners[owner][num]
}

// dropSlow removes slow members from the sets of an owner's slots (rule L11).
func (c *Core) dropSlow(now time.Duration, d *ring.Draft) {
	for _, pair := range c.weighReports(now).slow {
		owner, slow := c.run(pair[0]), c.run(pair[1])
		if m := d.Table().Member(pair[0]); m == nil || m.State == ring.Down {
			continue
		}
		if c.isSelf(pair[0]) && hearsNobody(c, now) {
			continue // its port may be blocked (L2c), and then the other copies are needed
		}
		if _, partners := c.shares.of(c.table); len(partners[pair[0]]) == 1 && c.timesDropped(now, pair[0]) >= 2 {
			continue // the owner itself is slow, and must not be left with the only copy
		}
		if !c.shares.areInSync(c.table, pair[0], pair[1]) || mayStillServe(c, now, d.Table(), pair[0], slow) || !c.outlived(now, d, pair[0], pair[1]) {
			continue
		}
		d.DropSlow(pair[0], pair[1])
		owner.report.dropped = slices.DeleteFunc(owner.report.dropped, func(s slowMember) bool { return s.who == slow.incarnation })
		owner.report.dropped = append(owner.report.dropped, slowMember{slow.incarnation, now})
		c.do(Note{Kind: NoteSlow, Num: pair[1], Name: c.table.Member(pair[1]).Name})
	}
}

// mayStillServe reports whether a member may have a lease from before one of its slots moved to an owner. That
// owner opens the slot when all members of the set have sealed it, so this one must stay there.
func mayStillServe(c *Core, now time.Duration, t *ring.Table, owner member.Number, r *run) bool {
	for h := range t.Slots {
		s := &t.Slots[h]
		unaware := c.table.Slots[h].Owner == r.incarnation.Num || r.epoch < s.Changed && now-c.slots.since[h] < c.leaseOver()
		if s.Owner == owner && s.InSyncHas(r.incarnation) && unaware {
			return true
		}
	}
	return false
}

// hearsNobody reports whether all other members that are not down, at least two, are silent. A message
// must be as recent as another owner's report, since some still arrive just after a port was blocked.
func hearsNobody(c *Core, now time.Duration) bool {
	silent := 0
	for i := range c.table.Members {
		if m := &c.table.Members[i]; m.ID != c.self && m.State != ring.Down {
			if now-c.run(m.Num).heard <= c.p.Heard/5 {
				return false
			}
			silent++
		}
	}
	return silent >= 2
}

// timesDropped returns for how many owners a member was slow a moment ago.
func (c *Core) timesDropped(now time.Duration, num member.Number) (n int) {
	for i := range c.table.Members {
		if c.wasDropped(now, c.table.Members[i].Num, num) {
			n++
		}
	}
	return n
}

// wasDropped reports whether a member was slow for an owner a moment ago, so that it is
// not a learner of its slots yet.
func (c *Core) wasDropped(now time.Duration, owner, num member.Number) bool {
	o, m := c.run(owner), c.run(num)
	if o == nil || m == nil {
		return false
	}
	s, ok := find(o.report.dropped, m.incarnation)
	return ok && now-s.since < c.p.SlowHold
}
