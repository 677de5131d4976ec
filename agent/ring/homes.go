package ring

import (
	"cmp"
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// share is how many slots a member is home to, and how many it should be.
type share struct {
	num             member.Number
	weight          int
	current, target int
	forced          bool // it drains or leaves, or was down for too long
}

// homeTakers returns the members that get homes: those that are up and do not drain, in ring
// order.
func (d *Draft) homeTakers() []member.Number {
	var out []member.Number
	for _, num := range d.t.Order {
		if m := d.member(num); m.State == Up && !m.Witness && !m.Drain {
			out = append(out, num)
		}
	}
	return out
}

// shares computes every member's share (L9). Members that are down or joining keep their homes,
// and the others are divided by weight among those that are up. Members that drain or leave,
// and those down for too long, get none. It returns nil if no member can have any.
func (d *Draft) shares(seen *Observed) []share {
	if len(d.homeTakers()) == 0 {
		return nil
	}
	current := d.t.homeCounts()
	left := Slots
	var all []share
	var dividing []int
	for _, num := range d.t.Order {
		m := d.member(num)
		s := share{num: num, weight: max(int(m.Weight), 1), current: current[num]}
		reaped := seen != nil && m.State == Down && seen.Reaped[num]
		switch {
		case m.Witness || m.Drain || m.State == Leaving || reaped:
			s.forced = true
		case m.State == Up:
			dividing = append(dividing, len(all))
		default:
			s.target = s.current
			left -= s.current
		}
		all = append(all, s)
	}
	divide(all, dividing, left)
	return all
}

// divide gives the members at the indexes their part of n slots by weight, rounded down or up.
// Members that have more already are rounded up first, so that rounding moves no slot.
func divide(all []share, at []int, n int) {
	total := 0
	for _, i := range at {
		total += all[i].weight
	}
	rest := n
	var broken []int
	for _, i := range at {
		all[i].target = n * all[i].weight / total
		rest -= all[i].target
		if n*all[i].weight%total != 0 {
			broken = append(broken, i)
		}
	}
	slices.SortStableFunc(broken, func(a, b int) int {
		over := func(i int) int { return min(all[i].current-all[i].target, 1) }
		return cmp.Or(
			cmp.Compare(max(over(b), 0), max(over(a), 0)),
			cmp.Compare(n*all[b].weight%total, n*all[a].weight%total),
		)
	})
	for _, i := range broken[:rest] {
		all[i].target++
	}
}

// PlanHomes plans which slots get another home, so that every member has its share
// (rule L9), and reports whether all have. It moves as few as possible: empty slots first, then
// idle ones, then busy ones. While members are arriving, it only moves those of members that drain or leave.
//
// Homes that an operator placed stay until a member comes or goes.
func (d *Draft) PlanHomes(seen *Observed) (even bool) {
	shares := d.shares(seen)
	if d.placed(shares) {
		return true
	}
	d.place(false)
	room := make(map[member.Number]int)
	for _, s := range shares {
		room[s.num] = perMember
	}
	for h := range Slot(Slots) {
		if s := &d.t.Slots[h]; s.Owner != s.Home && !d.t.Stalled(h) {
			room[s.Home]--
		}
	}
	even = true
	for _, from := range shares {
		surplus := from.current - from.target
		if surplus <= 0 {
			continue
		}
		var to *share
		for _, h := range d.cheapest(from.num, surplus, seen) {
			// Only its owner's last report says that a slot is as cheap to move as it seems.
			isReady := !seen.Arriving && d.t.Slots[h].Owner == from.num && seen.Slots[h].Open
			if to == nil || !to.needs(room) { // each further home costs connections to it and to its successors
				to = neediest(shares, room)
			}
			if to == nil || !isReady && !from.forced {
				continue
			}
			d.rehome(h, to.num)
			to.current++
			room[to.num]--
			surplus--
		}
		even = even && surplus == 0
	}
	return even
}

func (s *share) needs(room map[member.Number]int) bool {
	return s.target > s.current && room[s.num] > 0
}

// neediest returns the member that lacks most slots and has room for one.
func neediest(shares []share, room map[member.Number]int) (best *share) {
	for i := range shares {
		s := &shares[i]
		if s.needs(room) && (best == nil || s.target-s.current > best.target-best.current) {
			best = s
		}
	}
	return best
}

// cheapest returns up to n slots of a home, those first whose move disturbs least: empty, idle, busy.
func (d *Draft) cheapest(home member.Number, n int, seen *Observed) []Slot {
	grade := func(h Slot) int {
		switch v := &seen.Slots[h]; {
		case v.Empty:
			return 0
		case v.Idle:
			return 1
		}
		return 2
	}
	var out []Slot
	for h := range Slot(Slots) {
		if d.t.Slots[h].Home == home {
			out = append(out, h)
		}
	}
	slices.SortStableFunc(out, func(a, b Slot) int {
		return cmp.Or(cmp.Compare(grade(a), grade(b)), cmp.Compare(b, a))
	})
	return out[:min(max(n, 0), len(out))]
}

// Rebalance plans that every member has its share at once, as an operator
// asked. It returns how many slots get another home. All changes are in one entry, so that
// later leaders need not remember the rest. Sessions follow a few slots at a time (L10).
func (d *Draft) Rebalance(seen *Observed) (moved int) {
	d.place(false)
	shares := d.shares(seen)
	room := make(map[member.Number]int)
	for _, s := range shares {
		room[s.num] = Slots
	}
	for _, from := range shares {
		for _, h := range d.cheapest(from.num, from.current-from.target, seen) {
			to := neediest(shares, room)
			if to == nil {
				break
			}
			d.rehome(h, to.num)
			to.current++
			moved++
		}
	}
	return moved
}

// MoveHomes plans that n of one member's slots get another as their home, as
// an operator asked; it returns how many there were. Homes are then left as they
// are until a member comes or goes.
func (d *Draft) MoveHomes(n int, from, to member.Number, seen *Observed) int {
	if d.member(from) == nil || d.member(to) == nil || d.member(to).Witness || from == to {
		return 0
	}
	moved := d.cheapest(from, n, seen)
	for _, h := range moved {
		d.rehome(h, to)
	}
	d.place(true)
	return len(moved)
}

// place records whether an operator gave all members their homes.
func (d *Draft) place(on bool) {
	for i := range d.t.Members {
		d.t.Members[i].Placed = on && !d.t.Members[i].Witness
	}
}

// placed reports whether the homes are as an operator gave them, and no member
// has come or is going since.
func (d *Draft) placed(shares []share) bool {
	for _, s := range shares {
		switch m := d.member(s.num); {
		case m.Witness:
		case s.forced && s.current > 0, !s.forced && !m.Placed && m.State == Up:
			return false
		}
	}
	return len(shares) > 0
}

// Moving returns how many slots still have to move: to their wanted owner, or to a member that lacks its share of homes.
func (t *Table) Moving() (slots int) {
	for h := range Slot(Slots) {
		if want := t.Want(h); !t.Stalled(h) && len(want) > 0 && want[0] != t.Slots[h].Owner {
			slots++
		}
	}
	d := NewDraft(t)
	if shares := d.shares(nil); !d.placed(shares) {
		for _, s := range shares {
			if !s.forced { // the slots of the others have another wanted owner
				slots += max(s.current-s.target, 0)
			}
		}
	}
	return min(slots, Slots)
}

// homeCounts returns how many slots each member is home to.
func (t *Table) homeCounts() map[member.Number]int {
	counts := make(map[member.Number]int)
	for h := range Slot(Slots) {
		counts[t.Slots[h].Home]++
	}
	return counts
}

// inheritHomes gives a new member the homes of the failed member that has most, which it probably
// replaces. Otherwise the successors of replaced machines would serve ever more slots.
func (d *Draft) inheritHomes(heir member.Number) {
	counts := d.t.homeCounts()
	var failed member.Number
	most := 0
	for _, num := range d.t.Order {
		if d.member(num).State == Down && counts[num] > most {
			failed, most = num, counts[num]
		}
	}
	for h := range Slot(Slots) {
		if s := &d.t.Slots[h]; most > 0 && s.Home == failed {
			s.Home = heir
		}
	}
}

// releaseHomes gives all homes of a member that is about to be removed to others.
func (d *Draft) releaseHomes(num member.Number) {
	if num == 0 {
		return
	}
	var others []*share
	for _, state := range []bool{true, false} { // those that get homes; else all that hold sessions
		for _, other := range d.t.Order {
			m := d.member(other)
			if other != num && !m.Witness && (!state || m.State == Up && !m.Drain) {
				others = append(others, &share{num: other, weight: max(int(m.Weight), 1)})
			}
		}
		if len(others) > 0 {
			break
		}
	}
	if len(others) == 0 {
		return
	}
	for h := range Slot(Slots) {
		for _, o := range others {
			if d.t.Slots[h].Home == o.num {
				o.current++
			}
		}
	}
	for h := range Slot(Slots) {
		if d.t.Slots[h].Home != num {
			continue
		}
		to := slices.MinFunc(others, func(a, b *share) int {
			return cmp.Or(cmp.Compare((a.current+1)*b.weight, (b.current+1)*a.weight), cmp.Compare(a.num, b.num))
		})
		to.current++
		d.rehome(h, to.num)
	}
}

// rehome gives h another home, and keeps both homes' slots split evenly
// between their successors.
func (d *Draft) rehome(h Slot, to member.Number) {
	from := d.t.Slots[h].Home
	d.t.Slots[h].Home = to
	sw, plain := d.swaps(to)
	if d.t.Slots[h].Swap {
		sw--
	} else {
		plain--
	}
	d.t.Slots[h].Swap = sw < plain
	if d.t.Settings.Replicas == 2 {
		d.evenSwaps(from, false)
	}
}

func (d *Draft) swaps(home member.Number) (swapped, plain int) {
	for h := range Slot(Slots) {
		if s := &d.t.Slots[h]; s.Home == home && s.Swap {
			swapped++
		} else if s.Home == home {
			plain++
		}
	}
	return swapped, plain
}

// evenSwaps splits a home's slots between its two successors. With two replicas
// a swap moves nothing: both hold the slot either way. A fresh home alternates
// from slot to slot, so that every part of its range is split.
func (d *Draft) evenSwaps(home member.Number, fresh bool) {
	swapped, plain := d.swaps(home)
	next := false
	for h := range Slot(Slots) {
		s := &d.t.Slots[h]
		switch {
		case s.Home != home:
		case fresh:
			s.Swap, next = next, !next
		case s.Swap && swapped > plain+1:
			s.Swap = false
			swapped, plain = swapped-1, plain+1
		case !s.Swap && plain > swapped+1:
			s.Swap = true
			swapped, plain = swapped+1, plain-1
		}
	}
}
