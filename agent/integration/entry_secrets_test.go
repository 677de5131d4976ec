package agent_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/auth/token"
)

func TestEntries_secretsAreForOperators(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 2)
		m := c.Members()[0]
		cfg := m.Cluster.Config()
		cfg.Join.Insecure = false
		if err := m.Reload(cfg); err != nil {
			t.Fatal(err)
		}
		as := func(role token.Role, method, path string, body any) agenttest.Response {
			return m.Do(method, path, body, "X-Rondel-Token", token.New(role, time.Now().Add(time.Hour)).Sign(cfg.Join.Secrets[0]))
		}
		entry := func(value string) json.RawMessage {
			return json.RawMessage(`{"Options":{"host":"shop.test","headers":{"request":{"Authorization":"` + value + `"}},"fastcgi":{"params":{"DB_PASSWORD":"` + value + `"}}}}`)
		}
		ok(t, "write", as(token.Operator, "PUT", "/v1/config/route/shop", entry("Hunter1")))
		ok(t, "write", as(token.Operator, "PUT", "/v1/config/route/shop", entry("Hunter2")))
		for _, path := range []string{"/v1/config", "/v1/config/route", "/v1/config/route/shop", "/v1/config/route/shop/versions"} {
			for _, role := range []token.Role{token.Read, token.Service, token.Operator} {
				body := string(ok(t, path, as(role, "GET", path, nil)).Raw)
				if strings.Contains(body, "Hunter") != (role == token.Operator) || !strings.Contains(body, "shop.test") || !strings.Contains(body, "DB_PASSWORD") {
					t.Errorf("%s: %s sees %s", path, role, body)
				}
			}
		}
		dry := string(ok(t, "dry run", as(token.Operator, "PUT", "/v1/config/route/shop?dry", entry("Hunter3"))).Raw)
		if strings.Contains(dry, "Hunter") || !strings.Contains(dry, "route.shop.fastcgi.params") {
			t.Errorf("a dry run shows %s", dry)
		}
		for _, path := range []string{"/v1/agent/config", "/v1/agent/self", "/v1/status/overview"} {
			if body := string(ok(t, path, as(token.Operator, "GET", path, nil)).Raw); strings.Contains(body, "Hunter") {
				t.Errorf("%s shows %s", path, body)
			}
		}
		if got := as(token.Operator, "PUT", "/v1/config/route/shop", entry("(hidden)")); got.Status != 400 || !strings.Contains(string(got.Raw), "in place of a secret") {
			t.Errorf("writing back what a reader has seen: %s", got)
		}
	})
}
