package leader

import (
	"cmp"
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// gossipView is the member list of gossip, sorted by id.
type gossipView []GossipMember

// newGossipView returns a view of the list. Of two entries with one id the last counts.
func newGossipView(list []GossipMember) gossipView {
	v := slices.Clone(list)
	slices.Reverse(v)
	slices.SortStableFunc(v, func(a, b GossipMember) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(v, func(a, b GossipMember) bool { return a.ID == b.ID })
}

func (v gossipView) byID(id member.ID) (GossipMember, bool) {
	i, ok := slices.BinarySearchFunc(v, id, func(m GossipMember, id member.ID) int { return cmp.Compare(m.ID, id) })
	if !ok {
		return GossipMember{}, false
	}
	return v[i], true
}

// isDead reports whether gossip considers a member's present run dead: it failed, left,
// was replaced by another run, or is not listed any more.
func (v gossipView) isDead(m *ring.Member) bool {
	s, ok := v.byID(m.ID)
	if !ok { // either gossip knows no members yet, or this one is missing, as when its disk was replaced
		return len(v) > 0
	}
	return s.Status == member.Failed || s.Status == member.Left || s.Boot != m.Boot
}
