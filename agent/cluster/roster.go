package cluster

import (
	"net/netip"
	"slices"
	"sync"

	"github.com/rondel-project/rondel/agent/internal/watch"
	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/ring/leader"
)

// Roster is the latest member list from gossip. Reading it never waits for gossip.
type Roster struct {
	self   member.ID
	latest watch.Value[memberList]

	mu      sync.Mutex         // guards avoided
	avoided map[member.ID]bool // refused a connection a moment ago
}

// memberList is one list of members. It never changes.
type memberList struct {
	index  uint64 // higher in each newer list
	all    []gossip.Member
	byID   map[member.ID]gossip.Member
	pruned map[member.ID]member.Boot // made to leave, and not in all any more

	conditions map[member.ID]Condition
	sick       []leader.Sick // see followVerdicts
}

// NewRoster returns the roster of one agent, which knows no member yet.
func NewRoster(self member.ID) *Roster {
	r := &Roster{self: self, avoided: map[member.ID]bool{}}
	r.latest.Set(memberList{index: 1, conditions: map[member.ID]Condition{}})
	return r
}

// Avoid marks a member as avoided. It reports false if the member is marked already.
func (r *Roster) Avoid(id member.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	was := r.avoided[id]
	r.avoided[id] = true
	return !was
}

// Trust removes the mark of Avoid.
func (r *Roster) Trust(id member.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.avoided, id)
}

// Set replaces the list, and that of the members that were pruned from it. Calls
// must not overlap.
func (r *Roster) Set(list []gossip.Member, pruned map[member.ID]member.Boot) {
	byID := make(map[member.ID]gossip.Member, len(list))
	for _, m := range list {
		byID[m.ID] = m
	}
	r.latest.Update(func(old memberList) memberList {
		return memberList{index: old.index + 1, all: list, byID: byID, pruned: pruned, conditions: old.conditions, sick: old.sick}
	})
}

// Members returns all members, also those that have failed or left.
func (r *Roster) Members() []gossip.Member { return r.latest.Get().all }

// Others returns the members that are here, without this agent.
func (r *Roster) Others() (list []gossip.Member) {
	for _, m := range r.Members() {
		if m.ID != r.self && m.IsPresent() {
			list = append(list, m)
		}
	}
	return list
}

// Member returns a member, here or not.
func (r *Roster) Member(id member.ID) (gossip.Member, bool) {
	m, ok := r.latest.Get().byID[id]
	return m, ok
}

// HasAddr reports whether a member, here or not, has this address.
func (r *Roster) HasAddr(addr netip.Addr) bool {
	return slices.ContainsFunc(r.Members(), func(m gossip.Member) bool { return m.Addr == addr })
}

// Cluster returns the cluster that the members here are in; zero where none of
// them is in one yet.
func (r *Roster) Cluster() [16]byte {
	for _, m := range r.Members() {
		if m.IsPresent() && m.Cluster != ([16]byte{}) {
			return m.Cluster
		}
	}
	return [16]byte{}
}

// Peer returns where to reach a member's present run.
func (r *Roster) Peer(id member.ID) (wire.Peer, bool) {
	m, ok := r.Member(id)
	if !ok || !m.Addr.IsValid() {
		return wire.Peer{}, false
	}
	return wire.Peer{ID: m.ID, Boot: m.Boot, Addr: m.RPC().String()}, true
}

// WatchIndex is Watch of httpapi.Watcher.
func (r *Roster) WatchIndex() (uint64, <-chan struct{}) {
	list, changed := r.latest.Watch()
	return list.index, changed
}

// Watch implements leader.Gossip. It reports pruned members as left, so that the
// leader takes them out of the table.
func (r *Roster) Watch() ([]leader.GossipMember, <-chan struct{}) {
	list, changed := r.latest.Watch()
	seen := make([]leader.GossipMember, 0, len(list.all))
	for _, m := range list.all {
		condition, known := list.conditions[m.ID]
		seen = append(seen, leader.GossipMember{
			Candidacy: ring.Candidacy{ID: m.ID, Name: m.Name, Addr: m.RPC().String(), Boot: m.Boot, Witness: m.Witness},
			Status:    m.Status,
			Protocols: m.Protocols,
			Zone:      condition.Zone, ZoneKnown: known, DiskFailed: condition.Disk != "",
		})
	}
	for id, boot := range list.pruned {
		if _, listed := list.byID[id]; !listed {
			seen = append(seen, leader.GossipMember{Candidacy: ring.Candidacy{ID: id, Boot: boot}, Status: member.Left})
		}
	}
	return seen, changed
}

// Failed returns the members that gossip has found dead. Members that stopped
// gracefully are among them, but have withdrawn their instances before.
func (r *Roster) Failed() map[member.ID]bool {
	out := map[member.ID]bool{}
	for _, m := range r.Members() {
		if m.Status == member.Failed {
			out[m.ID] = true
		}
	}
	return out
}

// Alive returns the members that are here, each with its present run.
func (r *Roster) Alive() map[member.ID]member.Boot {
	out := map[member.ID]member.Boot{}
	for _, m := range r.Members() {
		if m.IsPresent() {
			out[m.ID] = m.Boot
		}
	}
	return out
}

// RedisPorts returns where members accept clients of a Redis Cluster.
func (r *Roster) RedisPorts() map[member.ID]netip.AddrPort {
	out := map[member.ID]netip.AddrPort{}
	for _, m := range r.Members() {
		if m.RedisPort != 0 && m.IsPresent() {
			out[m.ID] = netip.AddrPortFrom(m.Addr, m.RedisPort)
		}
	}
	return out
}

// APIs returns where members serve the HTTP API.
func (r *Roster) APIs() (list []netip.AddrPort) {
	for _, m := range r.Members() {
		if m.IsPresent() {
			list = append(list, netip.AddrPortFrom(m.Addr, m.HTTPPort))
		}
	}
	return list
}

// Targets returns Others as rpc.AskAll takes them.
func (r *Roster) Targets() (list []rpc.Target) {
	for _, m := range r.Others() {
		list = append(list, rpc.Target{Name: m.Name, Addr: m.RPC().String()})
	}
	return list
}
