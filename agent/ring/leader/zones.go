package leader

import (
	"cmp"
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// planZones records the zones that members publish, and orders the ring by them.
func (v gossipView) planZones(d *ring.Draft) {
	for _, s := range v {
		if s.ZoneKnown && s.Status == member.Alive {
			d.SetZone(s.ID, s.Zone)
		}
	}
	d.SpreadZones()
}

// zoneVotes counts the voters in each zone. Members without a zone count as one zone.
type zoneVotes map[string]int

// prefer orders members by their claim to a vote: first those whose zone has fewest.
func (z zoneVotes) prefer(a, b *ring.Member) int {
	return cmp.Or(cmp.Compare(z[a.Zone], z[b.Zone]), seniority(a, b))
}

// SpreadsVotes reports whether the votes, counted by zone, become more even if one moves to a zone.
func SpreadsVotes(votes map[string]int, to string) bool {
	for _, n := range votes {
		if n > votes[to]+1 {
			return true
		}
	}
	return false
}

// betterVoter returns a member that should vote in the place of one in a crowded zone, if possible
// a spare. There is none while other changes are due.
func (p *poll) betterVoter() (*ring.Member, bool) {
	if len(p.voters) != p.target || p.votes() != p.target || slices.ContainsFunc(p.voters, func(s Server) bool { return !p.canVote(s.ID) }) {
		return nil, false
	}
	var spares []*ring.Member
	for _, s := range p.spare {
		spares = append(spares, p.Table.ByID(s.ID))
	}
	for _, m := range slices.Concat(spares, p.missing) {
		if p.canVote(m.ID) && SpreadsVotes(p.zones, m.Zone) {
			return m, true
		}
	}
	return nil, false
}

// spread gives a vote to a zone that has too few. Then demote takes one from the zone with most.
func (p *poll) spread() (Step, bool) {
	switch m, ok := p.betterVoter(); {
	case !ok:
	case slices.Contains(p.missing, m):
		return Step{StepAdd, Server{m.ID, m.Addr, false}}, true
	case p.Ready(m.ID):
		return Step{StepPromote, Server{m.ID, m.Addr, true}}, true
	}
	return Step{}, false
}
