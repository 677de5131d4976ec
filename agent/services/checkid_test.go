package services

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/httpapi"
	"github.com/rondel-project/rondel/api"
)

func TestCheckID_namesOneCheck(t *testing.T) {
	t.Parallel()
	s := newServices(t, t.Output(), config.Runtime{})
	ttl := api.ServiceCheck{TTL: api.Duration(time.Hour)}
	for _, id := range []string{"web", "web:1", "web:2", "web:2:2", "service:web", "service"} {
		if _, err := s.Register(api.ServiceRegistration{ID: id, Name: "web", Port: 8080, Checks: []api.ServiceCheck{ttl, ttl, ttl}}); err != nil {
			t.Fatal(err)
		}
	}
	shown := map[string]bool{}
	for _, instance := range s.Services() {
		for i, c := range instance.Checks {
			shown[c.ID] = true
			err := s.Report(c.ID, httpapi.HeartBeat{Status: "passing", Note: c.ID})
			if got := s.checks.States(instance.ID)[i].Reason; err != nil || got != c.ID {
				t.Errorf("after a heartbeat for %s, check %d of %s says %q (%v)", c.ID, i+1, instance.ID, got, err)
			}
		}
	}
	if len(shown) != 18 || !shown["service:web~2"] || !shown["service:web:2"] || !shown["service:web:3"] {
		t.Errorf("18 checks have the ids %v", shown)
	}
}

func TestRegister_checkWithAnID(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := newServices(t, t.Output(), config.Runtime{Node: config.Node{DataDir: dir}})
	hour := api.Duration(time.Hour)
	out, err := s.Register(api.ServiceRegistration{Name: "web", Port: 80, Checks: []api.ServiceCheck{{ID: "service:web:80", TTL: hour}, {ID: "mine", TTL: hour}}})
	if want := `the ID "mine" is ignored: that check is called service:web:80:2`; err != nil || out.Warning != want {
		t.Fatalf("%+v, %v", out, err)
	}
	if err := s.Report("service:web:80:2", httpapi.HeartBeat{Status: "passing"}); err != nil {
		t.Error(err)
	}
	// Ids of checks follow from their places, so only that of the instance is stored.
	if text, err := os.ReadFile(filepath.Join(dir, "services.json")); err != nil || strings.Count(string(text), `"ID"`) != 1 {
		t.Errorf("%s, %v", text, err)
	}
}
