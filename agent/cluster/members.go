package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/agent/cluster/vip"
	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring/consensus"
	"github.com/rondel-project/rondel/agent/ring/leader"
	"github.com/rondel-project/rondel/agent/telemetry"
	"github.com/rondel-project/rondel/api"
)

// Members implements httpapi.Members.
type Members struct{ *Cluster }

// Watch implements httpapi.Watcher.
func (m Members) Watch() (uint64, <-chan struct{}) { return m.Roster.WatchIndex() }

// Members implements httpapi.Members.
func (m Members) Members() (out []api.Member) {
	servers := m.servers()
	for _, known := range m.Roster.Members() {
		out = append(out, m.describe(known, servers))
	}
	return out
}

// Join implements httpapi.Members.
func (m Members) Join(ctx context.Context, addr string) error {
	n, err := m.Gossip.Join(ctx, []string{addr})
	switch {
	case errors.Is(err, gossip.ErrAddress):
		return err
	case n == 0:
		return fault.New(fault.ErrUnavailable, err)
	}
	return nil
}

// ForceLeave implements httpapi.Members.
func (m Members) ForceLeave(_ context.Context, name string, prune bool) error {
	return m.Gossip.ForceLeave(name, prune)
}

// describe returns a member as the API shows it.
func (c *Cluster) describe(m gossip.Member, servers []consensus.Server) api.Member {
	out := api.Member{
		Name: m.Name, ID: string(m.ID), Addr: m.Addr.String(), Port: int(m.GossipPort), Status: m.Status.String(), Version: m.Version,
		Tags: map[string]string{
			"rpc_port": strconv.Itoa(int(m.RPCPort)), "http_port": strconv.Itoa(int(m.HTTPPort)),
			"proxy_port": strconv.Itoa(int(m.ProxyPort)), "boot": m.Boot.String(),
		},
	}
	// Gossip does not know the range of a member that failed before this agent started.
	out.Tags["protocol"] = strconv.Itoa(int(max(m.Protocols.Newest(), c.Sessions.View().Table.Protocol())))
	out.Zone = c.Roster.Condition(m.ID).Zone
	if e := c.Sessions.View().Table.ByID(m.ID); e != nil && out.Zone == "" {
		out.Zone = e.Zone
	}
	if !m.IsPresent() {
		return out
	}
	r, _ := c.catalog.Snapshot().Member(m.ID)
	out.Role, out.Sessions = c.role(m, servers, r.Role), r.Sessions
	out.VirtualIPs = c.virtualIPs.HeldBy(m.Name)
	out.Load = api.Load{CPU: r.Load.CPU, InFlight: r.Load.InFlight, RequestRate: r.Load.RequestRate, ErrorRate: r.Load.ErrorRate, ResponseTime: r.Load.Response}
	if e := c.Sessions.View().Table.ByID(m.ID); e != nil {
		out.Draining = e.Drain
	}
	return out
}

// The roles of members.
const (
	leaderRole   = "leader"
	voterRole    = "voter"
	nonvoterRole = "nonvoter"
	witnessRole  = "witness"
)

// role returns what a member does in the cluster. Agents outside Raft know
// voters only from what these have published.
func (c *Cluster) role(m gossip.Member, servers []consensus.Server, published string) string {
	switch {
	case m.ID == c.LeaderID():
		return leaderRole
	case m.Witness:
		return witnessRole
	case votes(servers, m.ID), !listed(servers, c.Self) && (published == voterRole || published == leaderRole):
		return voterRole
	}
	return nonvoterRole
}

// Role returns what this agent does in the cluster.
func (c *Cluster) Role() string { return c.role(c.Gossip.Self(), c.servers(), "") }

// servers returns the Raft configuration, empty while there is none.
func (c *Cluster) servers() []consensus.Server {
	list, _, _, _ := c.Raft.Servers(context.Background()) // answers at once
	return list
}

// leaderName returns the leader's name, "" while there is none.
func (c *Cluster) leaderName() string {
	m, ok := c.Roster.Member(c.LeaderID())
	if !ok || !m.IsPresent() {
		return ""
	}
	return m.Name
}

// Describe returns this agent as the API shows it, and adds what `rondel info` shows of
// the cluster.
func (c *Cluster) Describe(stats map[string]map[string]string) api.Member {
	stats["ring"] = map[string]string{"epoch": strconv.FormatUint(uint64(c.Sessions.View().Table.Epoch), 10), "leader": c.leaderName()}
	stats["ring"]["protocol"] = strconv.Itoa(int(c.Sessions.View().Table.Protocol()))
	stats["raft"] = c.Raft.Stats()
	stats["gossip"] = map[string]string{"members": strconv.Itoa(len(c.Roster.Members())), "health_score": strconv.Itoa(c.Gossip.HealthScore())}
	return c.describe(c.Gossip.Self(), c.servers())
}

// AddMetrics adds what is known of the cluster.
func (c *Cluster) AddMetrics(to *telemetry.Sources) {
	to.RingEpoch = func() uint64 { return uint64(c.Sessions.View().Table.Epoch) }
	to.Members = func() map[string]int {
		out := map[string]int{}
		for _, m := range c.Roster.Members() {
			out[m.Status.String()]++
		}
		return out
	}
	to.MemberHealth = func() (out []telemetry.Health) {
		for _, m := range c.Roster.Members() {
			if m.Status != member.Left {
				out = append(out, telemetry.Health{Labels: []string{m.Name}, Healthy: m.IsPresent()})
			}
		}
		return out
	}
	to.SickMembers = func() map[string]int {
		out, sick := map[string]int{}, c.Roster.LastVerdicts()
		for _, m := range c.Roster.Members() {
			switch {
			case slices.ContainsFunc(sick, func(s leader.Sick) bool { return s.ID == m.ID }), m.IsPresent() && c.Roster.Condition(m.ID).NoDescriptors:
				out[m.Name] = 1
			case m.Status != member.Left:
				out[m.Name] = 0
			}
		}
		return out
	}
	to.RaftTerm, to.RaftIndex = c.Raft.Term, c.Raft.LastIndex
	to.GossipHealth = c.Gossip.HealthScore
	to.Leader = c.Leading
	to.VirtualIPs = func() (out []telemetry.VirtualIP) {
		for _, s := range c.VirtualIPs() {
			out = append(out, telemetry.VirtualIP{Address: s.Address.String(), Held: s.Held, Taken: s.Taken})
		}
		return out
	}
}

// VirtualIPs returns those that this member may hold.
func (c *Cluster) VirtualIPs() []vip.State { return c.virtualIPs.States() }

// Warnings adds up the warnings that the members report.
func (m Members) Warnings() (out []string) {
	counts, reporters, records := map[string]uint64{}, map[string][]string{}, m.catalog.Snapshot()
	for _, reporter := range m.Roster.Members() {
		if record, _ := records.Member(reporter.ID); reporter.IsPresent() {
			for _, w := range record.Warnings {
				counts[w.Text] += w.Count
				reporters[w.Text] = append(reporters[w.Text], reporter.Name)
			}
		}
	}
	for text, names := range reporters {
		slices.SortFunc(names, member.CompareNames)
		where := "at " + strings.Join(names, ", ")
		if counts[text] > 0 {
			where = fmt.Sprint(counts[text], " ", where)
		}
		out = append(out, text+" ("+where+").")
	}
	slices.Sort(out)
	return out
}
