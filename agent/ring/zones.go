package ring

import (
	"cmp"
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// SetZone records a member's zone.
func (d *Draft) SetZone(id member.ID, zone string) {
	if m := d.t.ByID(id); m != nil {
		m.Zone = zone
	}
}

func (t *Table) hasZones() bool {
	return slices.ContainsFunc(t.Members, func(m Member) bool { return m.Zone != "" })
}

// hasZone reports whether one of the members is in a zone. A member without one shares it with nobody.
func (t *Table) hasZone(members []member.Number, zone string) bool {
	return zone != "" && slices.ContainsFunc(members, func(num member.Number) bool { return t.Member(num).Zone == zone })
}

// SpreadZones orders the ring so that neighbours are in different zones, as far as the members
// allow it. Want skips a neighbour in the same zone, so the order decides only how evenly the
// replicas are shared. A new order copies sessions, so one that is good enough stays.
func (d *Draft) SpreadZones() {
	if !d.t.hasZones() {
		return
	}
	var holders, others []member.Number
	homes := d.t.homeCounts()
	for _, num := range d.t.Order {
		if m := d.member(num); m.Witness || m.State == Down && homes[num] == 0 {
			others = append(others, num)
		} else {
			holders = append(holders, num)
		}
	}
	best := d.t.interleave(holders)
	goal := d.t.crowding(best)
	if d.t.crowding(holders) <= goal {
		return
	}
	last := len(holders) - 1 // a new member: often it is enough to move that one
	for i := range last {
		if order := slices.Insert(slices.Clone(holders[:last]), i, holders[last]); d.t.crowding(order) <= goal {
			best = order
			break
		}
	}
	d.t.Order = slices.Concat(best, others)
	d.clearWalks()
}

// interleave deals the members like cards, zone by zone, to as many hands as the largest zone has
// members, and returns the hands in a row.
func (t *Table) interleave(members []member.Number) []member.Number {
	size, largest := map[string]int{}, 1
	for _, num := range members {
		if zone := t.Member(num).Zone; zone != "" {
			size[zone]++
			largest = max(largest, size[zone])
		}
	}
	byZone := slices.SortedStableFunc(slices.Values(members), func(a, b member.Number) int {
		x, y := t.Member(a).Zone, t.Member(b).Zone
		return cmp.Or(cmp.Compare(size[y], size[x]), cmp.Compare(x, y))
	})
	hands := make([][]member.Number, largest)
	for i, num := range byZone {
		hands[i%largest] = append(hands[i%largest], num)
	}
	return slices.Concat(hands...)
}

// crowding rates an order by the members that share a zone with a successor. One first successor
// weighs more than all second ones.
func (t *Table) crowding(order []member.Number) (cost int) {
	n := len(order)
	zone := func(i int) string { return t.Member(order[i%n]).Zone }
	for i := range order {
		if zone(i) != "" && zone(i) == zone(i+1) {
			cost += n + 1
		}
		if zone(i) != "" && zone(i) == zone(i+2) {
			cost++
		}
	}
	return cost
}
