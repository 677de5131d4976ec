package redis

import (
	"net/netip"
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// Clients that know clusters learn in few ranges who owns what, and nothing of members that are down.
func TestCluster_members(t *testing.T) {
	t.Parallel()
	o := &owner{}
	ports := map[member.ID]netip.AddrPort{}
	for i, state := range []ring.State{ring.Up, ring.Up, ring.Up, ring.Down} {
		num, boot := member.Number(i+1), member.Boot{byte(i + 1)}
		id := member.ID([]string{"a", "b", "c", "d"}[i])
		o.table.Members = append(o.table.Members, ring.Member{Num: num, ID: id, Boot: boot, State: state})
		ports[id] = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), 8703)
	}
	o.table.Order = []member.Number{1, 2, 3}
	for h := range o.table.Slots {
		s := &o.table.Slots[h]
		s.Owner, s.Swap = member.Number(1+h/(ring.Slots/2)), h%2 == 1
		s.Home = s.Owner
		for _, m := range o.table.Members[:3] {
			s.InSync = append(s.InSync, m.Incarnation())
		}
	}
	_, addr := serve(t, o, func(o *Options) {
		o.Cluster, o.Boot = true, member.Boot{1}
		o.Nodes = func() map[member.ID]netip.AddrPort { return ports }
	})
	c := dial(t, addr)
	c.send(encode("CLUSTER", "NODES"))
	c.want("$280\r\n" +
		"aa                                       10.0.0.1:8703@8703 myself,master - 0 0 0 connected 0-8191\n" +
		"bb                                       10.0.0.2:8703@8703 master - 0 0 0 connected 8192-16383\n" +
		"cc                                       10.0.0.3:8703@8703 master - 0 0 0 connected\n\r\n")
	c.send(encode("CLUSTER", "SLOTS"))
	c.want("*2\r\n*5\r\n:0\r\n:8191\r\n*4\r\n$8\r\n10.0.0.1\r\n")
}

// Some of these clients refuse commands that the server does not describe.
func TestCommand_places(t *testing.T) {
	t.Parallel()
	_, addr := serve(t, &owner{})
	c := dial(t, addr)
	c.send(encode("COMMAND", "INFO", "GET", "mset", "nosuch", "RENAME", "PING"))
	const none = "*0\r\n"
	c.want("*5\r\n" +
		"*7\r\n$3\r\nget\r\n:2\r\n*1\r\n+readonly\r\n:1\r\n:1\r\n:1\r\n" + none +
		"*7\r\n$4\r\nmset\r\n:-3\r\n*1\r\n+write\r\n:1\r\n:-1\r\n:2\r\n" + none +
		"$-1\r\n" +
		"*7\r\n$6\r\nrename\r\n:3\r\n*1\r\n+write\r\n:1\r\n:2\r\n:1\r\n" + none +
		"*7\r\n$4\r\nping\r\n:-1\r\n" + none + ":0\r\n:0\r\n:0\r\n" + none)
}
