package replicate

import (
	"fmt"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Replicas of a large slot become equal again, and no message or step handles more than a little of it.
func TestLargeSlot_isComparedInParts(t *testing.T) {
	t.Parallel()
	const keys, step = 2 * session.LargeSlot, 256
	for name, x := range map[string]struct {
		every int // key that a replica lacks
		mend  func(c *trio, h ring.Slot, owner, other member.Number)
	}{
		"repair":   {3, func(c *trio, _ ring.Slot, _, _ member.Number) { c.run(45 * time.Second) }},
		"catch-up": {3, func(c *trio, h ring.Slot, _, other member.Number) { c.learn(h, other) }},
		"takeover": {500, func(c *trio, _ ring.Slot, owner, _ member.Number) { c.fail(owner) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTrio(t, false)
			h, _ := redis("GET {t}").ID.Slot()
			owner := c.table.Slots[h].Owner
			other, third := owner%3+1, (owner+1)%3+1
			for i := range keys {
				req := redis(fmt.Sprintf("SET {t}%d v", i))
				if c.wantOK(c.do(owner, req)); i%x.every == 0 {
					c.nodes[other].Records.Remove(c.nodes[other].Records.Get(h, req.ID))
				}
			}
			for _, n := range c.nodes {
				n.Params.StepRecords = step
			}
			c.adding, c.seen = true, func(e envelope) {
				if m, ok := e.msg.(*message.Listing); ok && len(m.Items) > step {
					t.Errorf("a listing has %d records", len(m.Items))
				}
			}
			x.mend(c, h, owner, other)
			c.run(time.Second)
			if got := c.nodes[other].Records; got.Live(h) != keys || got.Sum(h) != c.nodes[third].Records.Sum(h) || !c.table.Slots[h].InSyncHas(c.holder(other)) {
				t.Errorf("the replica has %d of %d keys, or is not in sync", got.Live(h), keys)
			}
		})
	}
}
