package catalog

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/api"
)

func TestRegister_withinABudget(t *testing.T) {
	t.Parallel()
	checks := func(n int, every time.Duration) []api.ServiceCheck {
		return slices.Repeat([]api.ServiceCheck{{HTTP: "/", Interval: api.Duration(every)}}, n)
	}
	for unit, c := range map[string]struct {
		each api.ServiceRegistration
		fit  int
	}{
		"4096 instances": {api.ServiceRegistration{Checks: checks(2, 2*time.Second)}, 4096},
		"8192 checks":    {api.ServiceRegistration{Checks: checks(32, time.Minute)}, 256},
		"runs of checks": {api.ServiceRegistration{Checks: checks(1, 10*time.Millisecond)}, 50},
		"bytes":          {api.ServiceRegistration{Checks: []api.ServiceCheck{{HTTP: "/", Contains: strings.Repeat("x", 32<<10-20)}}}, 256},
	} {
		l, err := OpenLocal(LocalOptions{Publisher: nowhere{}})
		if err != nil {
			t.Fatal(err)
		}
		r := c.each
		r.Name, r.Port = "shop", 80
		stored, err := Complete(r)
		if err != nil {
			t.Fatal(err)
		}
		register := func(id string) error {
			r.ID = id
			return l.Register(r)
		}
		for i := range c.fit - 1 {
			l.own[fmt.Sprint("old", i)] = &localInstance{reg: stored}
		}
		if err := register("last"); err != nil {
			t.Errorf("%s, the last one: %v", unit, err)
		}
		if err := register("further"); !errors.Is(err, ErrTooMany) || !strings.Contains(err.Error(), unit) {
			t.Errorf("%s, a further one: %v", unit, err)
		}
		l.own["beyond"] = &localInstance{reg: stored} // by an earlier release
		if err := register("last"); err != nil {
			t.Errorf("%s, the same one again: %v", unit, err)
		}
	}
}
