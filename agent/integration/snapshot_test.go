package agent_test

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/ring/snapshot"
	"github.com/rondel-project/rondel/api"
)

// saveSnapshot returns a snapshot file of an agent.
func saveSnapshot(t *testing.T, m *agenttest.Member) []byte {
	t.Helper()
	return ok(t, "save", m.Get("/v1/snapshot")).Raw
}

// setting returns a setting of the cluster as an agent shows it.
func setting(t *testing.T, m *agenttest.Member, name string) string {
	t.Helper()
	var s api.Settings
	if err := json.Unmarshal(m.Get("/v1/operator/settings").Raw, &s); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(s.Values[name])
}

// Settings of an operator return to their saved values. Sessions, also newer ones, are
// served without an error.
func TestSnapshot_runningCluster(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 4)
		by := c.Member("m4")
		ids := sessions(t, c, 20)
		file := saveSnapshot(t, by)
		ok(t, "set", by.Do("PUT", "/v1/operator/settings", map[string]any{"session.replicas": 1, "ring.reap_after": "1h"}))
		list := users(t, c, c.Leader(), 4)
		c.Crash(c.Other("m4", c.Leader()).Name) // members are the present ones, not those in the file
		before := by.Ring()

		for n := range 3 {
			damaged := slices.Clone(file)
			damaged[len(file)/3*n] ^= 1
			if a := by.Send("PUT", "/v1/snapshot", damaged); a.Status != 400 || setting(t, by, "session.replicas") != "1" {
				t.Errorf("a damaged file: %s", a)
			}
		}
		ok(t, "restore", by.Send("PUT", "/v1/snapshot", file))
		if setting(t, by, "session.replicas") != "2" || setting(t, by, "ring.reap_after") != "10m" {
			t.Errorf("after the restore: %s", by.Get("/v1/operator/settings"))
		}
		if after := by.Ring(); after.Epoch <= before.Epoch || len(after.Members) != 4 {
			t.Errorf("the ring was %+v, and is %+v", before, after)
		}
		time.Sleep(5 * time.Second)
		checkWatches(t, list)
		allThere(t, c, ids)
		c.WaitHealthy(time.Minute)
	})
}

// After the loss of all machines, a new cluster takes over settings and session ids.
func TestSnapshot_newCluster(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		lost := agenttest.NewCluster(t, 1).Other()
		ok(t, "set", lost.Do("PUT", "/v1/operator/settings", map[string]any{"session.replicas": 1}))
		old := ok(t, "create", lost.Create(nil, "")).ID
		file := saveSnapshot(t, lost)

		c := agenttest.NewCluster(t, 3)
		m := c.Other()
		newer := ok(t, "create", m.Create(nil, "")).ID
		if a := m.Get("/v1/ring/locate/" + old); a.Status != 404 {
			t.Errorf("an id of the lost cluster before the restore: %s", a)
		}
		if a := m.Send("PUT", "/v1/snapshot", file); a.Status != 409 || !strings.Contains(a.Error, "-force") {
			t.Errorf("a snapshot of another cluster: %s", a)
		}
		ok(t, "restore", m.Send("PUT", "/v1/snapshot?force", file))
		if setting(t, m, "session.replicas") != "1" {
			t.Errorf("after the restore: %s", m.Get("/v1/operator/settings"))
		}
		for _, m := range c.Members() {
			c.Await("ids of the lost cluster are valid", 2*time.Second, func() bool { return m.Get("/v1/ring/locate/" + old).OK() })
			ok(t, "an id of the new cluster", m.Read(newer))
		}
		first, err := os.ReadFile("../../command/testdata/ring.snapshot")
		if err != nil {
			t.Fatal(err)
		}
		ok(t, "restore a file of the first version", m.Send("PUT", "/v1/snapshot?force", first))
		c.WaitHealthy(time.Minute)
	})
}

// Entries in a snapshot are checked like those of an operator, before anything is restored.
func TestSnapshot_withEntriesThatAreNotValid(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		m := agenttest.NewCluster(t, 1).Other()
		ok(t, "write", m.Do("PUT", "/v1/config/route/shop", map[string]any{"Options": map[string]any{"host": "shop.example.com"}}))
		file, err := snapshot.Decode(saveSnapshot(t, m))
		if err != nil {
			t.Fatal(err)
		}
		saved, err := ring.DecodeTable(file.Table)
		if err != nil {
			t.Fatal(err)
		}
		ok(t, "set", m.Do("PUT", "/v1/operator/settings", map[string]any{"ring.reap_after": "1h"}))
		for _, options := range []string{`{"host":`, `{"balance":"hsh"}`} {
			saved.Entries.List[0].Options = options
			file.Table = ring.AppendTable(nil, saved)
			broken, err := file.Encode()
			if err != nil {
				t.Fatal(err)
			}
			for _, query := range []string{"", "?force"} {
				if a := m.Send("PUT", "/v1/snapshot"+query, broken); a.Status != 400 || !strings.Contains(a.Error, "route shop") || setting(t, m, "ring.reap_after") != "1h" {
					t.Errorf("with %s: %s", options, a)
				}
			}
		}
	})
}
