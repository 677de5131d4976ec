package agent_test

import (
	"fmt"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
)

// A machine that goes silent delays no read by more than half a second, at replicas and at other agents.
func TestFailover_silentOwnerDelaysRequestsBriefly(t *testing.T) {
	for _, leads := range []bool{false, true} {
		t.Run(fmt.Sprint("it leads: ", leads), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := agenttest.NewCluster(t, 4, inMode("serve")...)
				time.Sleep(4 * time.Second)
				owner := c.Member(c.Leader())
				if !leads {
					owner = c.Other(owner.Name)
				}
				id := ok(t, "create", owner.Create(attrs{"n": 1}, "")).ID
				c.Cut(owner.Name)
				var requests sync.WaitGroup
				within := func(limit time.Duration, what string, request func() agenttest.Response) {
					requests.Go(func() {
						began := time.Now()
						if r := request(); !r.OK() || time.Since(began) > limit {
							t.Errorf("%s: status %d after %v", what, r.Status, time.Since(began))
						}
					})
				}
				reads := 6 // later ones would depend on the random timeouts of the election
				if !leads {
					reads = 20
					within(time.Second, "write", func() agenttest.Response { return c.Other(owner.Name).Put(id, attrs{"n": 2}) })
				}
				for i := range reads {
					for _, m := range c.Members() {
						if m.Name != owner.Name {
							within(500*time.Millisecond, fmt.Sprint("read ", i, " at ", m.Name), func() agenttest.Response { return m.Read(id) })
						}
					}
					time.Sleep(100 * time.Millisecond)
				}
				requests.Wait()
				c.Heal()
			})
		})
	}
}

var replicaReadsLine = regexp.MustCompile(`(?m)^rondel_session_replica_reads_total\S* (\d+)`)

// replicaReads returns how many reads the running members have answered from their replicas.
func replicaReads(c *agenttest.Cluster) (sum int) {
	for _, m := range c.Members() {
		if found := replicaReadsLine.FindSubmatch(m.Get("/v1/agent/metrics?format=prometheus").Raw); found != nil {
			n, _ := strconv.Atoi(string(found[1]))
			sum += n
		}
	}
	return sum
}
