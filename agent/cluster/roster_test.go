package cluster

import (
	"maps"
	"net/netip"
	"slices"
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

func events(id, name string, s member.Status, boot byte) gossip.Member {
	return gossip.Member{
		Name: name, Addr: netip.MustParseAddr("10.0.0.1"), Status: s,
		Meta: member.Meta{ID: member.ID(id), Boot: member.Boot{boot}, RPCPort: 8702},
	}
}

func TestRoster(t *testing.T) {
	t.Parallel()
	r := NewRoster("self")
	index, changed := r.WatchIndex()
	if _, ok := r.Peer("a"); ok {
		t.Error("an empty roster knows a peer")
	}
	r.Set([]gossip.Member{
		events("a", "web1", member.Failed, 1), events("b", "web1", member.Alive, 2), events("c", "web2", member.Left, 3), events("d", "web3", member.Leaving, 4),
	}, map[member.ID]member.Boot{"e": {5}, "b": {9}})
	select {
	case <-changed:
	default:
		t.Error("no callback was called for the change")
	}
	if after, _ := r.WatchIndex(); after <= index {
		t.Errorf("the index went from %d to %d", index, after)
	}
	if !r.HasAddr(netip.MustParseAddr("10.0.0.1")) || r.HasAddr(netip.MustParseAddr("10.0.0.2")) {
		t.Error("the roster does not know its members' addresses")
	}
	p, ok := r.Peer("b")
	if !ok || p.Addr != "10.0.0.1:8702" || p.Boot != (member.Boot{2}) {
		t.Errorf("peer b is %+v, %v", p, ok)
	}
	if got := slices.Sorted(maps.Keys(r.Alive())); !slices.Equal(got, []member.ID{"b", "d"}) {
		t.Errorf("alive are %v", got)
	}
	list, _ := r.Watch()
	if len(list) != 5 || list[0].Addr != "10.0.0.1:8702" || list[4].ID != "e" || list[4].Boot != (member.Boot{5}) || list[4].Status != member.Left {
		t.Errorf("the leader sees %+v", list)
	}
}

func TestRoster_cluster(t *testing.T) {
	t.Parallel()
	r := NewRoster("self")
	if c := r.Cluster(); c != ([16]byte{}) {
		t.Errorf("an empty roster is in cluster %x", c)
	}
	gone, here := events("a", "m1", member.Left, 1), events("b", "m2", member.Alive, 2)
	gone.Cluster, here.Cluster = [16]byte{1}, [16]byte{2}
	r.Set([]gossip.Member{gone, events("c", "m3", member.Alive, 3), here}, nil)
	if c := r.Cluster(); c != ([16]byte{2}) {
		t.Errorf("the cluster is %x, not that of who is here", c)
	}
}
