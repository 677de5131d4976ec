package consensus

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// An entry with invalid settings is ignored, and stops no server.
func TestMachine_refusesSettings(t *testing.T) {
	t.Parallel()
	m := newMachine(func(err error) { t.Errorf("the server ends: %v", err) })
	good := ring.Settings{Replicas: 2, MinCopies: 2, ReapAfter: time.Minute}
	index := uint64(0)
	apply := func(s ring.Settings) applied {
		index++
		c := &ring.Change{Base: m.table.Get().Epoch, Settings: &s}
		return m.Apply(&raft.Log{Index: index, Data: ring.AppendChange([]byte{cmdChange}, c)}).(applied)
	}
	if a := apply(good); a.err != nil {
		t.Fatal(a.err)
	}
	for name, change := range map[string]func(*ring.Settings){
		"200 replicas":     func(s *ring.Settings) { s.Replicas = 200 },
		"no time to reap":  func(s *ring.Settings) { s.ReapAfter = 0 },
		"endless time":     func(s *ring.Settings) { s.ReapAfter = 1 << 62 },
		"endless stall":    func(s *ring.Settings) { s.StallTimeout = 1 << 62 },
		"no copy to write": func(s *ring.Settings) { s.MinCopies = 0 },
		"more than all":    func(s *ring.Settings) { s.MinCopies = 9 },
	} {
		bad := good
		change(&bad)
		if a := apply(bad); !errors.Is(a.err, ring.ErrSettings) || m.table.Get().Settings != good {
			t.Errorf("%s: %v, the table has %+v", name, a.err, m.table.Get().Settings)
		}
		// The same holds for a message with a table that has them.
		if _, err := m.table.Get().Merge(&ring.Delta{Epoch: 1 << 30, Meta: &ring.DeltaMeta{Settings: bad}}); !errors.Is(err, ring.ErrSettings) {
			t.Errorf("%s, as a message: %v", name, err)
		}
	}
	// A ring order with members that do not exist stopped every leader, at each start.
	index++
	order := &ring.Change{Base: m.table.Get().Epoch, Order: []member.Number{99, 98}}
	a := m.Apply(&raft.Log{Index: index, Data: ring.AppendChange([]byte{cmdChange}, order)}).(applied)
	if !errors.Is(a.err, ring.ErrMalformed) || len(m.table.Get().Order) > 0 {
		t.Errorf("an order of strangers: %v, the table has %v", a.err, m.table.Get().Order)
	}
	good.Replicas = 1
	if a := apply(good); a.err != nil || m.table.Get().Settings != good {
		t.Errorf("a good entry after them: %v", a.err)
	}
}
