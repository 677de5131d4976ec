package replicate

import (
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
)

// The owner gets the record of a detached member before the next request for that session.
// Otherwise it would change its older record, and the later stamps would win.
func TestHandoff_comesBeforeRequests(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(4) // member 2's
	c.between(true, []member.Number{3}, []member.Number{1, 2})
	c.detach(3, 3)
	for range 5 {
		c.wantOK(c.do(3, incr(id)))
	}
	c.between(false, []member.Number{3}, []member.Number{1, 2})
	c.alive(3, 1, 2, 3)
	c.lead[3] = true
	for c.nodes[3].IsAlone() {
		c.step(3, func(n *Node, out *replica.Out) { n.lease.RenewNow(); n.Tick(c.now, out) })
	}
	if r := c.wantOK(c.do(3, incr(id))); string(r.Value) != "6" {
		t.Errorf("the first increment after the partition answers %s, want 6", r.Value)
	}
	c.run(5e9)
	for num := member.Number(1); num <= 3; num++ {
		if got := c.value(num, 4, id, "n"); got != "6" {
			t.Errorf("member %d holds %s, want 6", num, got)
		}
	}
}
