package agent_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/api"
)

// livingVoters returns how many voters run, and how many there are.
func livingVoters(c *agenttest.Cluster) (living, all int) {
	names := map[string]bool{}
	for _, name := range c.Names() {
		names[name] = true
	}
	for _, s := range c.Other().Servers().Servers {
		if s.Voter {
			all++
			if names[s.Node] {
				living++
			}
		}
	}
	return living, all
}

// Of five members three vote. Another member replaces each voter that dies, so that the
// cluster has a quorum until only two are left.
func TestVoters_areReplaced(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 5)
		time.Sleep(10 * time.Second) // the other two are up to date
		for range 2 {
			leader := c.Leader()
			var voter string // the leader first, then another one
			for _, s := range c.Member(leader).Servers().Servers {
				if s.Voter && (len(c.Members()) == 5) == s.Leader {
					voter = s.Node
				}
			}
			c.Crash(voter)
			took := c.Await("three voters live", 30*time.Second, func() bool {
				living, all := livingVoters(c)
				return living == 3 && all == 3
			})
			t.Logf("%s, a voter of %d members, was replaced after %v", voter, len(c.Members())+1, took)
		}
		c.Crash(c.Leader())
		c.WaitLeader(10 * time.Second)
		ok(t, "create", c.Other().Create(nil, ""))
	})
}

func TestRaft_operatorsCommands(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 3)
		old := c.Leader()
		by := c.Other(old)
		if a := by.Do("POST", "/v1/operator/raft/transfer-leader", nil); !a.OK() || c.WaitLeader(5*time.Second) == old {
			t.Fatalf("%s still leads: %s", old, a)
		}
		ok(t, "transfer", c.Member(c.Leader()).Do("POST", "/v1/operator/raft/transfer-leader?id="+old, nil))
		if now := c.WaitLeader(5 * time.Second); now != old {
			t.Errorf("%s leads, not %s", now, old)
		}
		for id, want := range map[string]int{old: 409, "nobody": 404, "": 400} {
			if a := by.Do("DELETE", "/v1/operator/raft/peer?id="+id, nil); a.Status != want {
				t.Errorf("remove %q: %s", id, a)
			}
		}
		dead := c.Other(old, by.Name).Name
		c.Crash(dead)
		c.Await("it has failed", 10*time.Second, func() bool { return status(by, dead) == "failed" })
		ok(t, "remove", by.Do("DELETE", "/v1/operator/raft/peer?id="+dead, nil))
		if _, all := livingVoters(c); all != 2 {
			t.Errorf("%d voters after one was removed", all)
		}
		if a := by.Do("POST", "/v1/operator/raft/transfer-leader?id="+dead, nil); a.Status != 404 {
			t.Errorf("transfer to a member that was removed: %s", a)
		}
	})
}

func TestRaft_membersOutsideAnswerAlike(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 6)
		time.Sleep(20 * time.Second)
		leader := c.Member(c.Leader())
		want := leader.Servers()
		if len(want.Servers) == len(c.Members()) {
			t.Fatal("all members are Raft servers")
		}
		for _, m := range c.Members() {
			got := m.Servers()
			for _, s := range want.Servers {
				if !slices.ContainsFunc(got.Servers, func(x api.RaftServer) bool { return x.Node == s.Node && x.Voter == s.Voter && x.Leader == s.Leader }) {
					t.Errorf("%s lacks %+v: %+v", m.Name, s, got.Servers)
				}
			}
			for _, path := range []string{"/v1/status/leader", "/v1/status/peers"} {
				if a, b := m.Get(path), leader.Get(path); !a.OK() || len(a.Raw) != len(b.Raw) {
					t.Errorf("%s at %s: %s, want %s", path, m.Name, a.Raw, b.Raw)
				}
			}
			if !strings.Contains(m.Log(), "this agent is a member of the cluster") {
				t.Errorf("%s does not log that it has joined", m.Name)
			}
		}
	})
}
