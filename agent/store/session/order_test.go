package session

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"
)

// The order follows writes, also while the slot is divided into parts and joined again.
func TestInOrder_followsWrites(t *testing.T) {
	t.Parallel()
	tab, random := NewTable(time.Hour), rand.New(rand.NewPCG(1, 2))
	var ids []ID
	for _, size := range []int{0, 100, 90, 3000, 2 * LargeSlot, 2*LargeSlot - 500, 2 * LargeSlot, 1200, 500, 600, 0, 5} {
		for len(ids) < size {
			ids = append(ids, KeyID(0, strconv.AppendUint(nil, random.Uint64(), 10)))
			tab.Put(0, &Record{Header: Header{ID: ids[len(ids)-1]}}, 1, 0, 0)
		}
		for ; len(ids) > size; ids = ids[1:] {
			tab.Remove(tab.Get(0, ids[0]))
		}
		const from, to = "key:0:3", "key:0:7"
		var got []ID
		for e := range tab.InOrder(0, WholeSlot(), from, func(id ID) bool { return id < to }) {
			got = append(got, e.ID)
		}
		want := slices.DeleteFunc(slices.Sorted(slices.Values(ids)), func(id ID) bool { return id < from || id >= to })
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Fatalf("among %d records: %d ids, want %d", size, len(got), len(want))
		}
	}
}

func TestInOrder_isDroppedIfNobodyLists(t *testing.T) {
	t.Parallel()
	tab := NewTable(time.Hour)
	put := func(i int) *Entry { return tab.Put(0, &Record{Header: Header{ID: ID(strconv.Itoa(i))}}, 1, 0, 0) }
	for i := range 10 {
		put(i)
	}
	o := &tab.slots[0].byID.order
	if o.sorted != nil || len(slices.Collect(tab.InOrder(0, WholeSlot(), "", func(ID) bool { return true }))) != 10 {
		t.Fatalf("the order is %v", o.sorted)
	}
	if tab.Remove(put(10)); len(o.sorted) != 10 {
		t.Errorf("after two changes the order is %v", o.sorted)
	}
	for range 10 {
		tab.Remove(put(10))
	}
	if o.sorted != nil {
		t.Errorf("the order %v is kept up for nobody", o.sorted)
	}
}

// The low 15 bits of a cursor are the slot and the bucket.
func TestPosition_cursorsKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	for p := range Positions {
		if c := p.Cursor(); PositionAt(c) != p || PositionAt(c%(1<<15)) != p-p%PartsPerBucket {
			t.Fatalf("position %d has the cursor %d", p, c)
		}
	}
	if got := PositionAt(3<<10 | 5); got != PositionOf(5, 3*partsPerBucket) {
		t.Errorf("bucket 3 of slot 5 is at %d", got)
	}
	if c := Part(5*Buckets + 3).Position().Cursor(); c != 3<<10|5 || PartAt(PositionAt(c)) != 5*Buckets+3 {
		t.Errorf("a part of an unsharded database has the cursor %d", c)
	}
}
