package agent_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/httpapi"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/api"
)

// An application's heartbeats reach all agents within a second: its load, that its TTL has
// expired, and that it has returned.
func TestHeartBeat_reachesAllAgentsWithinASecond(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 5)
		m := c.Member("m1")
		ok(t, "register", m.Do("PUT", "/v1/agent/service/register", map[string]any{
			"ID": "shop", "Name": "shop", "Port": 8080, "Checks": []any{map[string]any{"TTL": "3s"}},
		}))
		everywhere := func(what, health string, load float64) {
			t.Helper()
			took := c.Await(what, time.Second, func() bool {
				for _, m := range c.Members() {
					var list []api.CatalogInstance
					a := m.Get("/v1/catalog/service/shop")
					if err := json.Unmarshal(a.Raw, &list); err != nil {
						t.Fatal(err)
					}
					if len(list) != 1 || list[0].Health != health || list[0].Load != load {
						return false
					}
				}
				return true
			})
			t.Logf("%s: after %v", what, took)
		}
		everywhere("it gets nothing before its first beat", "critical", 0)
		for _, load := range []string{"0.25", "0.9", "0"} {
			ok(t, "beat", m.Do("PUT", "/v1/agent/check/pass/shop?load="+load, nil))
			var want float64
			if err := json.Unmarshal([]byte(load), &want); err != nil {
				t.Fatal(err)
			}
			everywhere("load "+load, "passing", want)
		}
		ok(t, "beat", m.Do("PUT", "/v1/agent/check/warn/shop?load=0.5&note=slow", nil))
		time.Sleep(3*time.Second - time.Millisecond)
		everywhere("it is there for its whole TTL", "warning", 0.5)
		everywhere("it is out when that is over", "critical", 0)
		ok(t, "beat", m.Do("PUT", "/v1/agent/check/pass/service:shop?load=0.75", nil))
		everywhere("its first beat brings it back", "passing", 0.75)
		for _, load := range []string{"-1", "x", "NaN", "Inf", ""} {
			if a := m.Do("PUT", "/v1/agent/check/pass/shop?load="+load, nil); a.Status != 400 {
				t.Errorf("a load of %q: %s", load, a)
			}
		}
	})
}

// Every agent's proxy sends new clients to the instance whose application reports less
// load.
func TestHeartBeat_loadDecidesOnAllAgents(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2, 2, func(cfg *config.Runtime) {
		r := route.DefaultRoute("shop")
		r.Name, r.Balance = "shop", route.LeastLoad
		cfg.Routes = []route.Route{r}
	})
	for _, busy := range s.shops {
		for _, sh := range s.shops {
			load := 0.1
			if sh == busy {
				load = 0.99
			}
			if err := sh.agent.Services.Report(sh.id, httpapi.HeartBeat{Status: "passing", Load: &load}); err != nil {
				t.Fatal(err)
			}
		}
		s.everywhere(t, "no new client comes to the busy one", busy, false)
	}
}
