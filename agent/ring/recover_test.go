package ring

import (
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

func TestRecover(t *testing.T) {
	t.Parallel()
	d := NewDraft(&Table{})
	d.First([16]byte{1}, Settings{Replicas: 2, MinCopies: 2, ReapAfter: 1}, []Key{{ID: 1}}, []Candidacy{{ID: "a", Name: "a"}, {ID: "b", Name: "b"}, {ID: "c", Name: "c"}, {ID: "d", Name: "d"}})
	before, err := (&Table{}).Apply(d.Change(), 5)
	if err != nil {
		t.Fatal(err)
	}
	after, err := before.Recover([16]byte{2}, []member.Number{1, 3}, 900)
	if err != nil {
		t.Fatal(err)
	}
	if after.Cluster != [16]byte{2} || after.Epoch <= 900+unseen || len(after.Members) != 2 || len(after.Order) != 2 {
		t.Errorf("%+v", after.Members)
	}
	for h := range Slot(Slots) {
		old, now := &before.Slots[h], &after.Slots[h]
		if now.Epoch <= old.Epoch+unseen || now.PrevEpoch != old.Epoch || now.Lost {
			t.Fatalf("slot %d: %+v after %+v", h, now, old)
		}
		if m := after.Member(now.Owner); m == nil || after.Member(now.Home) == nil || !now.InSyncHas(m.Incarnation()) || !old.InSyncHas(m.Incarnation()) {
			t.Fatalf("slot %d: %+v after %+v", h, now, old)
		}
		if (old.Owner == 2 || old.Owner == 4) && now.Owner != old.Owner {
			t.Fatalf("slot %d has moved from its living owner", h)
		}
	}
}
