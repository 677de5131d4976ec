package deploy

import (
	"testing"

	"github.com/rondel-project/rondel/agent/catalog/outcomes"
)

func TestWorse(t *testing.T) {
	of := func(requests, failed, rejected uint64) outcomes.Counts {
		return outcomes.Counts{Requests: requests, Failed: failed, Rejected: rejected}
	}
	for name, c := range map[string]struct {
		now, old outcomes.Counts
		want     bool
	}{
		"no users":                    {of(0, 0, 0), of(0, 0, 0), false},
		"a quiet site fails":          {of(3, 3, 0), of(2, 0, 0), true},
		"one page of ten fails":       {of(200, 20, 0), of(400, 0, 0), true},
		"just after a rollback":       {of(191, 42, 0), of(1, 0, 0), true},
		"one odd user":                {of(10, 2, 0), of(400, 0, 0), false},
		"rare errors":                 {of(5000, 20, 0), of(9000, 0, 0), false},
		"as bad as before":            {of(200, 70, 0), of(400, 120, 0), false},
		"the fix of a broken version": {of(200, 20, 0), of(400, 400, 0), false},
		"all pages are gone":          {of(50, 0, 50), of(400, 0, 20), true},
		"a scanner":                   {of(200, 0, 60), of(400, 0, 4), false},
	} {
		if why := worse(c.now, c.old); (why != "") != c.want {
			t.Errorf("%s: %q", name, why)
		}
	}
}
