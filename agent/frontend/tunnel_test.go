package frontend

import (
	"net/netip"
	"testing"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/cluster"
	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

func TestNeedsTunnel(t *testing.T) {
	t.Parallel()
	self, there, here := member.NewID(), member.NewID(), member.NewID()
	r := cluster.NewRoster(self)
	f := &Frontend{self: self, members: r}
	at := func(id member.ID, addr string) gossip.Member {
		m := gossip.Member{Addr: netip.MustParseAddr(addr)}
		m.ID = id
		return m
	}
	r.Set([]gossip.Member{at(self, "10.0.0.1"), at(there, "10.0.0.2"), at(here, "127.0.0.12")}, nil)
	for _, c := range []struct {
		why    string
		member member.ID
		addr   string
		want   bool
	}{
		{"loopback of another machine", there, "127.0.0.1", true},
		{"loopback of another machine, by name", there, "localhost", true},
		{"an address that others can connect to", there, "10.0.0.2", false},
		{"this agent's own", self, "127.0.0.1", false},
		{"another agent on this machine", here, "127.0.0.1", false},
		{"a member that is not known yet", member.NewID(), "127.0.0.1", false},
	} {
		if got := f.needsTunnel(catalog.Instance{Member: c.member, Address: c.addr}); got != c.want {
			t.Errorf("%s: %v, want %v", c.why, got, c.want)
		}
	}
}
