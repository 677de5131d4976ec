package fair

import "sync/atomic"

// Class is work of one kind in one Queue. Each piece of it takes as many turns as the recent ones have cost.
type Class struct {
	Least, Most int // turns for one piece
	Limit       int // turns for all pieces together; 0: all of the queue's

	recent atomic.Int64 // the highest cost, which fades with each lower one
	taken  int          // guarded by the queue
}

// Observe notes how many turns a piece was worth.
func (c *Class) Observe(cost int) {
	c.recent.Store(max(int64(min(cost, c.Most)), c.recent.Load()*15/16))
}

// weight returns the turns that the next piece takes. Work without a class takes one.
func (c *Class) weight() int {
	if c == nil {
		return 1
	}
	return max(int(c.recent.Load()), c.Least)
}

func (c *Class) allows(weight int) bool { return c == nil || c.Limit == 0 || c.taken+weight <= c.Limit }
