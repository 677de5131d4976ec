package catalog

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/api"
)

type nowhere struct{}

func (nowhere) SetLocal(string, []byte) {}
func (nowhere) DeleteLocal(string)      {}

func TestDeploy_lastsUntilTheConfigurationNamesAnotherPort(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start := func(port int) *Local {
		l, err := OpenLocal(LocalOptions{Dir: dir, Publisher: nowhere{}})
		if err == nil {
			err = l.SetConfigured([]api.ServiceRegistration{{ID: "file", Name: "shop", Port: port}})
		}
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	l := start(8080)
	if err := l.Register(api.ServiceRegistration{ID: "api", Name: "shop", Port: 8080}); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"api", "file"} {
		for _, to := range []api.Deployment{{Socket: "/run/shop.sock"}, {Port: 8081}} {
			now, next, err := l.PlanDeploy(id, to)
			if err := errors.Join(err, l.Deploy(now, next, "", func() {})); err != nil {
				t.Fatal(err)
			}
			if err := l.Deploy(now, next, "", func() {}); !errors.Is(err, errChanged) {
				t.Errorf("an outdated plan: %v", err)
			}
		}
	}
	for _, step := range []struct {
		configured int
		id, want   string
	}{{8080, "api", ":8081"}, {8080, "file", ":8081"}, {9000, "file", ":9000"}, {8080, "file", ":8080"}} {
		r, _, err := start(step.configured).Registration(step.id)
		if err != nil || r.Checks[0].TCP != step.want || (Instance{Port: r.Port, Socket: r.Socket}).Addr() != step.want {
			t.Errorf("%+v: %+v, %v", step, r, err)
		}
	}
}

// lastRecord keeps the record that was published last.
type lastRecord struct {
	nowhere
	value []byte
}

func (r *lastRecord) SetLocal(_ string, value []byte) { r.value = value }

func TestLocal_publishesWhetherItsFilesNameAnAddress(t *testing.T) {
	t.Parallel()
	last := &lastRecord{}
	l, err := OpenLocal(LocalOptions{Dir: t.TempDir(), Publisher: last})
	if err != nil {
		t.Fatal(err)
	}
	expect := func(what string, byAPI bool, changed error) {
		t.Helper()
		if i, err := decodeInstance(last.value); errors.Join(changed, err) != nil || i.ByAPI != byAPI {
			t.Errorf("%s: %+v, %v", what, i, errors.Join(changed, err))
		}
	}
	deploy := func(port int) error {
		now, next, err := l.PlanDeploy("file", api.Deployment{Port: port})
		return errors.Join(err, l.Deploy(now, next, "", func() {}))
	}
	expect("registered", true, l.Register(api.ServiceRegistration{ID: "api", Name: "shop", Port: 8080}))
	expect("configured", false, l.SetConfigured([]api.ServiceRegistration{{ID: "file", Name: "shop", Port: 8080}}))
	expect("deployed", true, deploy(8081))
	expect("deployed back", false, deploy(8080))
}

// A damaged history costs the rollback, not the agent's start or a deployment, and stays as it is.
func TestDeploy_damagedHistory(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", `{"Format": 1, "Deployments": [{`, `{"Format": 2}`} {
		dir := t.TempDir()
		path := filepath.Join(dir, historyName)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		l, err := OpenLocal(LocalOptions{Dir: dir, Publisher: nowhere{}})
		if err == nil {
			err = l.Register(api.ServiceRegistration{ID: "shop", Name: "shop", Port: 8080})
		}
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := l.PlanDeploy("shop", api.Deployment{Rollback: true}); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("a rollback with %q: %v", text, err)
		}
		now, next, err := l.PlanDeploy("shop", api.Deployment{Port: 8081})
		if err := errors.Join(err, l.Deploy(now, next, "", func() {})); err != nil {
			t.Fatal(err)
		}
		if err := l.Remember(now, next, api.PastDeployment{}); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("remembering with %q: %v", text, err)
		}
		if kept, err := os.ReadFile(path); string(kept) != text {
			t.Errorf("%q has become %q: %v", text, kept, err)
		}
	}
}
