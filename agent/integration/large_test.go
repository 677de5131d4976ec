package agent_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
)

func TestLargeCluster_sharesBusySlotsAndAsksTheLeaderWhoIsSilent(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 3, withRedisPort(nil))
		p := dialPort(t, c, "m1")
		for i := range 3000 {
			p.want(fmt.Sprintf("SET key%d old", i), "OK")
		}
		for range 9 {
			c.Add()
		}
		c.WaitHealthy(time.Minute)
		table := c.Member("m1").Sessions.View().Table
		if table.Moving() == 0 {
			t.Fatal("no slot is said to move right after the joins")
		}
		next := 0
		c.Await("all have their shares", time.Minute, func() bool {
			if why := c.Member("m1").Status.Unready(); len(why) > 0 {
				t.Fatalf("while slots move, a restart is forbidden: %v", why)
			}
			next++
			p.want(fmt.Sprintf("SET key%d new", next%3000), "OK")
			return c.Member("m1").Sessions.View().Table.Moving() == 0
		})

		asked := c.Other(c.Leader())
		if silent := asked.Cluster.Silent(); len(silent) > 0 {
			t.Fatalf("%v are silent", silent)
		}
		for _, name := range []string{c.Other(c.Leader(), asked.Name).Name, c.Leader()} {
			boot := c.Member(name).Cluster.Boot
			if c.Unplug(name); !slices.Contains(asked.Cluster.Silent(), boot) {
				t.Errorf("%s has just been unplugged, and is not silent", name)
			}
		}
	})
}
