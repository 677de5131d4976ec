package topology

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// node is a member, as a node of a Redis Cluster.
type node struct {
	*ring.Member
	addr netip.AddrPort
}

// id has the length that clients expect.
func (n *node) id() string { return fmt.Sprintf("%-40.40s", strings.Repeat(string(n.ID), 2)) }

// slots is a range of a Redis Cluster's slots whose keys are at the same members.
type slots struct {
	from, to int
	nodes    []*node // the owner, then its successors
}

const keySlotsOf = session.KeySlots / ring.Slots // of one slot of the ring

// Topology has the members with a port for Redis clients that are up, and what they own.
type Topology struct {
	nodes  []*node
	ranges []slots
}

// New returns the topology of a table.
func New(t *ring.Table, ports map[member.ID]netip.AddrPort) Topology {
	var nodes []*node
	var ranges []slots
	byNum := map[member.Number]*node{}
	for i := range t.Members {
		m := &t.Members[i]
		if at, ok := ports[m.ID]; ok && m.State != ring.Down {
			n := &node{m, at}
			nodes, byNum[m.Num] = append(nodes, n), n
		}
	}
	for h := range ring.Slot(ring.Slots) {
		successors := t.Successors(h)
		slices.Sort(successors) // their order differs from slot to slot, and does not matter to clients
		var at []*node
		for _, num := range append([]member.Number{t.Slots[h].Owner}, successors...) {
			if n := byNum[num]; n != nil {
				at = append(at, n)
			}
		}
		if len(at) == 0 {
			continue
		}
		from := int(h) * keySlotsOf
		if last := len(ranges) - 1; last >= 0 && ranges[last].to == from-1 && slices.Equal(ranges[last].nodes, at) {
			ranges[last].to += keySlotsOf
			continue
		}
		ranges = append(ranges, slots{from, from + keySlotsOf - 1, at})
	}
	return Topology{nodes, ranges}
}

// Size returns the number of nodes.
func (t Topology) Size() int { return len(t.nodes) }

// ID returns the node id of an agent, or "" if it is no node.
func (t Topology) ID(boot member.Boot) string {
	for _, n := range t.nodes {
		if n.Boot == boot {
			return n.id()
		}
	}
	return ""
}

// ownedBy returns what a member owns.
func ownedBy(n *node, ranges []slots) (own []slots) {
	for _, r := range ranges {
		if r.nodes[0] != n {
			continue
		}
		if last := len(own) - 1; last >= 0 && own[last].to == r.from-1 {
			own[last].to = r.to
		} else {
			own = append(own, r)
		}
	}
	return own
}

// AppendSlots appends the reply to CLUSTER SLOTS.
func (t Topology) AppendSlots(out []byte) []byte {
	out = resp.AppendArray(out, len(t.ranges))
	for _, r := range t.ranges {
		out = resp.AppendArray(out, 2+len(r.nodes))
		out = resp.AppendInt(resp.AppendInt(out, int64(r.from)), int64(r.to))
		for _, n := range r.nodes {
			out = resp.AppendBulk(resp.AppendArray(out, 4), n.addr.Addr().String())
			out = resp.AppendBulk(resp.AppendInt(out, int64(n.addr.Port())), n.id())
			out = resp.AppendArray(out, 0)
		}
	}
	return out
}

// AppendShards lists each member as a shard without replicas: its copies are at others in each
// slot.
func (t Topology) AppendShards(out []byte) []byte {
	out = resp.AppendArray(out, len(t.nodes))
	for _, n := range t.nodes {
		own := ownedBy(n, t.ranges)
		out = resp.AppendBulk(resp.AppendMap(out, 2), "slots")
		out = resp.AppendArray(out, 2*len(own))
		for _, r := range own {
			out = resp.AppendInt(resp.AppendInt(out, int64(r.from)), int64(r.to))
		}
		out = resp.AppendArray(resp.AppendBulk(out, "nodes"), 1)
		out = resp.AppendMap(out, 7)
		out = resp.AppendBulk(resp.AppendBulk(out, "id"), n.id())
		out = resp.AppendInt(resp.AppendBulk(out, "port"), int64(n.addr.Port()))
		for _, pair := range [][2]string{{"ip", n.addr.Addr().String()}, {"endpoint", n.addr.Addr().String()}, {"role", "master"}, {"health", "online"}} {
			out = resp.AppendBulk(resp.AppendBulk(out, pair[0]), pair[1])
		}
		out = resp.AppendInt(resp.AppendBulk(out, "replication-offset"), 0)
	}
	return out
}

// Nodes returns the text of CLUSTER NODES at an agent.
func (t Topology) Nodes(self member.Boot) string {
	var b strings.Builder
	for _, n := range t.nodes {
		flags := "master"
		if n.Boot == self {
			flags = "myself,master"
		}
		fmt.Fprintf(&b, "%s %s@%d %s - 0 0 0 connected", n.id(), n.addr, n.addr.Port(), flags)
		for _, r := range ownedBy(n, t.ranges) {
			b.WriteString(" " + strconv.Itoa(r.from) + "-" + strconv.Itoa(r.to))
		}
		b.WriteByte('\n')
	}
	return b.String()
}
