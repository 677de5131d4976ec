package command

import (
	"iter"

	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// stretch is some fields that follow each other in an order.
type stretch struct {
	order keyvalue.Order
	from  direction // the end at which it skips
	skip  int
	count int
}

// items yields the fields of a stretch.
func (c *call) items(s stretch) iter.Seq[keyvalue.Item] {
	return func(yield func(keyvalue.Item) bool) {
		if s.count <= 0 {
			return
		}
		left := s.count
		for x := range c.key.Fields.Range(s.order, s.skip, s.from == backward) {
			if left--; !yield(x) || left == 0 {
				return
			}
		}
	}
}

// removeAll removes the fields of a stretch.
func (c *call) removeAll(s stretch) {
	for x := range c.items(s) {
		c.change.Remove = append(c.change.Remove, x.Name)
	}
}

// indexed returns the stretch between the indexes in the two arguments after the key.
func (c *call) indexed(t Type, o keyvalue.Order, d direction) (stretch, bool) {
	start, end, ok := c.integers(2)
	if !ok || !c.is(t) {
		return stretch{}, false
	}
	from, to := span(start, end, c.key.Fields.Len())
	return stretch{o, d, from, to - from}, true
}

// collect returns fields as a list.
func collect(fields iter.Seq2[string, []byte]) (all []Field) {
	for name, v := range fields {
		all = append(all, Field{Name: name, Value: v})
	}
	return all
}
