package ring

import (
	"errors"
	"math"
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// An invalid table is refused, whether it comes from an entry of the log, a message, or the
// disk.
func TestTable_refusesWhatCannotBe(t *testing.T) {
	t.Parallel()
	good := newWorld(t, 3, Settings{Replicas: 2}).table
	for name, spoil := range map[string]func(*Table){
		"an order of strangers":    func(x *Table) { x.Order = []member.Number{99, 98} },
		"an order without one":     func(x *Table) { x.Order = x.Order[:2] },
		"an order with one twice":  func(x *Table) { x.Order = []member.Number{1, 2, 2} },
		"an order and no members":  func(x *Table) { x.Members = []Member{} },
		"no members, but slots":    func(x *Table) { x.Members, x.Order, x.NextNum = []Member{}, nil, 0 },
		"a member without number":  func(x *Table) { x.Members = append([]Member{{State: Up}}, x.Members...) },
		"no numbers left":          func(x *Table) { x.NextNum = 3 },
		"no keys":                  func(x *Table) { x.Keys = nil },
		"no settings":              func(x *Table) { x.Settings = Settings{} },
		"a stranger's home":        func(x *Table) { x.Slots[7].Home = 77 },
		"a stranger as the owner":  func(x *Table) { x.Slots[7].Owner = 77 },
		"a stranger in sync":       func(x *Table) { x.Slots[7].InSync = []Incarnation{{Num: 77}} },
		"a stranger as a learner":  func(x *Table) { x.Slots[7].Learners = []Incarnation{{Num: 77}} },
		"more owners than entries": func(x *Table) { x.Slots[7].Epoch = math.MaxUint64 },
	} {
		bad := *good
		spoil(&bad)
		refused := func(by string, err error) {
			if !errors.Is(err, ErrMalformed) && !errors.Is(err, ErrSettings) {
				t.Errorf("%s, by %s: %v", name, by, err)
			}
		}
		_, err := DecodeTable(AppendTable(nil, &bad))
		refused("DecodeTable", err)
		_, err = (&Table{}).Merge(bad.Since(0))
		refused("Merge", err)
		whole := &Change{NextNum: bad.NextNum, Members: bad.Members, Order: bad.Order, Keys: bad.Keys, Settings: &bad.Settings}
		for h, s := range bad.Slots {
			whole.Slots = append(whole.Slots, SlotChange{Slot(h), s})
		}
		_, err = (&Table{}).Apply(whole, good.Epoch)
		refused("Apply", err)
	}
}

func TestTable_refusesAnImpossibleEpoch(t *testing.T) {
	t.Parallel()
	good := newWorld(t, 3, Settings{}).table
	if _, err := good.Merge(&Delta{Epoch: math.MaxUint64}); !errors.Is(err, ErrMalformed) {
		t.Error(err)
	}
}
