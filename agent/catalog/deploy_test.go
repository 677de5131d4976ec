package catalog

import (
	"errors"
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
