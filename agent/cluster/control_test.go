package cluster

import (
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

func TestIsAuthentic(t *testing.T) {
	t.Parallel()
	a, b := member.NewID(), member.NewID()
	run := ring.Incarnation{Num: 1, Boot: member.NewBoot()}
	table := &ring.Table{Members: []ring.Member{{Num: 1, ID: a, Boot: run.Boot}}}
	for what, c := range map[string]struct {
		from member.ID
		m    ring.Message
		want bool
	}{
		"a member asks for itself":         {a, &ring.Renew{From: run, ID: a}, true},
		"a newcomer asks for itself":       {b, &ring.Renew{ID: b}, true},
		"another asks in its name":         {b, &ring.Renew{From: run, ID: a}, false},
		"another asks under its number":    {b, &ring.Renew{From: run, ID: b}, false},
		"another stops it":                 {b, &ring.Stop{From: run, Leave: true}, false},
		"another reports in its name":      {b, &ring.Report{From: run}, false},
		"another adds copies in its name":  {b, &ring.AddInSync{From: run}, false},
		"what is not about its sender":     {b, &ring.NotLeader{}, true},
		"the leader brings a table":        {a, &ring.TableUpdate{}, true},
		"another brings a table":           {b, &ring.TableUpdate{}, false},
		"another grants a lease":           {b, &ring.Grant{}, false},
		"a member's former run, by itself": {a, &ring.Stop{From: ring.Incarnation{Num: 1}}, true},
	} {
		if got := isAuthentic(table, a, c.from, c.m); got != c.want {
			t.Errorf("%s: %v", what, got)
		}
	}
	if !isAuthentic(table, "", b, &ring.TableUpdate{}) {
		t.Error("a newcomer, which knows no leader yet, takes no table")
	}
}
