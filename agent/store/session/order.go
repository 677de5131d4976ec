package session

import (
	"cmp"
	"iter"
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
)

// order has the rows of an index sorted by id, so that a page of the session list need not examine them all. It costs
// writes some time, so InOrder builds it on demand, and it is dropped once it has had more changes than rows
// without being read.
type order struct {
	sorted  []row // nil: there is no order
	changes int   // since it was last read
}

func (o *order) search(rows *rows, id ID) int {
	i, _ := slices.BinarySearchFunc(o.sorted, id, func(n row, id ID) int { return cmp.Compare(rows.at(n).ID, id) })
	return i
}

// survivesChange counts a change, and reports whether the order has to follow it.
func (o *order) survivesChange() bool {
	if o.changes++; o.changes > len(o.sorted) {
		*o = order{}
	}
	return o.sorted != nil
}

func (o *order) add(rows *rows, id ID, n row) {
	if o.survivesChange() {
		o.sorted = slices.Insert(o.sorted, o.search(rows, id), n)
	}
}

func (o *order) remove(rows *rows, id ID) {
	if o.survivesChange() {
		i := o.search(rows, id)
		o.sorted = slices.Delete(o.sorted, i, i+1)
	}
}

// from returns the rows from an id on, sorted by id.
func (x *index) from(rows *rows, id ID) []row {
	o := &x.order
	if o.sorted == nil && x.n > 0 {
		o.sorted = make([]row, 0, x.n)
		for c := range x.all {
			o.sorted = append(o.sorted, c.row)
		}
		slices.SortFunc(o.sorted, func(a, b row) int { return cmp.Compare(rows.at(a).ID, rows.at(b).ID) })
	}
	o.changes = 0
	return o.sorted[o.search(rows, id):]
}

// InOrder yields the records of a span from an id on, in one or more runs that are each sorted by id. A run ends at
// the first id that is not wanted. Meanwhile no record may be added or removed.
func (t *Table) InOrder(h ring.Slot, span Span, from ID, wanted func(ID) bool) iter.Seq[*Entry] {
	s := &t.slots[h]
	runs := []*index{&s.byID}
	for p := span.From; s.parts != nil && p < span.To; p++ {
		runs = append(runs, &s.parts[p].byID)
	}
	return func(yield func(*Entry) bool) {
		for _, x := range runs {
			for _, n := range x.from(&t.rows, from) {
				e := t.rows.at(n)
				if !wanted(e.ID) {
					break
				}
				if span.Has(e.part) && !yield(e) {
					return
				}
			}
		}
	}
}
