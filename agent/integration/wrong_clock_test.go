package agent_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
)

func TestWrongClock_locksNobodyOut(t *testing.T) {
	for _, size := range []int{2, 3} {
		for _, off := range []time.Duration{400 * 24 * time.Hour, -2 * time.Hour} {
			t.Run(fmt.Sprint(size, " members, ", off), func(t *testing.T) {
				inBubble(t, func(t *testing.T) {
					c := agenttest.NewCluster(t, size, agenttest.ClockAhead("m2", off))
					time.Sleep(10 * time.Second)
					for _, issuer := range c.Members() {
						for _, m := range c.Members() {
							id, err := issuer.Sessions.Mint()
							if err != nil {
								t.Fatal(err)
							}
							ok(t, "an id of "+issuer.Name+" at "+m.Name, m.Patch(string(id), attrs{"n": 1}))
							ok(t, "read", issuer.Read(string(id)))
						}
					}
					if health := c.Member("m1").Get("/v1/health/agent"); size == 3 && !strings.Contains(string(health.Raw), "set-ntp true` (at m2)") {
						t.Errorf("health: %s", health.Raw)
					}
				})
			})
		}
	}
}
