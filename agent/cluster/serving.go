package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
)

// A restarted member serves alone after aloneAfter, which is enough for gossip to find the others. If
// it has found a majority of the voters, they have electionTimeout to elect a leader.
const (
	aloneAfter      = time.Second
	electionTimeout = 10 * time.Second
)

// survival is what a member does about the absence of the others.
type survival struct{ *Cluster }

// run has a restarted member serve alone while no leader can add it to the table (S7).
func (c survival) run(ctx context.Context) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for since := time.Now(); c.Sessions.View().Self.Num == 0; {
		switch waited := time.Since(since); {
		case c.LeaderID() != "" || c.hasServingPeer():
			since = time.Now()
		case waited < aloneAfter, c.Sessions.Serves(), waited < electionTimeout && c.seesMajority():
		default:
			if c.Sessions.ServeAlone(); c.Sessions.Serves() {
				c.log.Warn("there is no leader: this agent serves sessions alone, and merges them when the others return", "absent", c.absent())
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
	return nil
}

// hasServingPeer reports whether a run that the table names is alive. It serves without a leader, so
// users are better off there.
func (c survival) hasServingPeer() bool {
	alive := c.Roster.Alive()
	return slices.ContainsFunc(c.Sessions.View().Table.Members, func(m ring.Member) bool {
		return !m.Witness && m.State != ring.Down && alive[m.ID] == m.Boot
	})
}

func (c survival) seesMajority() bool {
	alive, voters, here := c.Roster.Alive(), 0, 0
	for _, s := range c.servers() {
		if s.Voter {
			voters++
			if _, ok := alive[s.ID]; ok {
				here++
			}
		}
	}
	return here > voters/2
}

// absent returns the names of the table's members that gossip does not see.
func (c survival) absent() (names []string) {
	alive := c.Roster.Alive()
	for _, m := range c.Sessions.View().Table.Members {
		if _, ok := alive[m.ID]; !ok {
			names = append(names, m.Name)
		}
	}
	return names
}

// NoSessions says why a new visitor gets no session at this agent, and what an operator can do. It
// returns "" if they get one.
func (c *Cluster) NoSessions() string {
	if c.Roster.IsBlocked() {
		self, _ := c.Roster.Peer(c.Self)
		return "the other members cannot reach this agent at " + self.Addr + " (TCP): check its firewall"
	}
	if c.Sessions.Serves() {
		return ""
	}
	v, hasLeader := c.Sessions.View(), c.LeaderID() != ""
	switch {
	case v.Table.Epoch == 0 && !hasLeader && c.Roster.Cluster() != [16]byte{}:
		return c.Unformed() + "; if a majority of its voters is lost, run `rondel operator raft recover` on a remaining member, which loses the sessions that only those have"
	case v.Table.Epoch == 0:
		return c.Unformed()
	case !hasLeader:
		return "this agent cannot serve sessions without a leader" + survival{c}.recoveryAdvice()
	case v.Self.Num == 0:
		return "the leader has not added this run of the agent to the table yet"
	}
	if why := c.Awaited(); why != "" {
		return why
	}
	return "this agent has no lease from the leader, or too few replicas are in sync to accept a write" + advice(survival{c}.absent(), "force-leave -prune NAME")
}

// Awaited says for which absent members sessions are waiting, and what an operator can do. It returns ""
// if none is. New visitors may get sessions all the same.
func (c *Cluster) Awaited() string {
	if c.Sessions.Figures().Alone {
		return "this agent has restarted without a leader and serves sessions alone" + survival{c}.recoveryAdvice()
	}
	t, stalled := c.Sessions.View().Table, 0
	var names []string
	for h := range ring.Slot(ring.Slots) {
		if !t.Stalled(h) {
			continue
		}
		stalled++
		for _, x := range t.Slots[h].InSync {
			if m := t.Member(x.Num); m != nil && !slices.Contains(names, m.Name) {
				names = append(names, m.Name)
			}
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("the sessions of %d of %d slots are only on members that are down", stalled, ring.Slots) + advice(names, "force-leave -prune "+names[0])
}

func (c survival) recoveryAdvice() string {
	names := c.absent()
	return advice(names, "operator raft recover "+strings.Join(names, " "))
}

func advice(absent []string, command string) string {
	if len(absent) == 0 {
		return ""
	}
	return fmt.Sprintf(": start %s or, if that is impossible, run `rondel %s`, which loses the sessions that no running member has", strings.Join(absent, ", "), command)
}
