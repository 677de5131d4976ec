package replicate

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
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

// Member 3 has no copy of what member 2 has served on their side. So its next request has to pass member 2, which hands
// the record off first. For a slot of which member 2 has said nothing, that would only be slow behind a sick link.
func TestHandoff_requestsTakeADetourThroughAServerThatWasUsed(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	written, read, unanswered := c.create(0), c.create(3), c.create(6) // all are member 1's
	c.detach(2, 2, 3)
	c.detach(3, 2, 3)
	c.wantOK(c.do(3, incr(written)))
	c.wantOK(c.do(2, incr(read)))
	c.wantOK(c.do(3, &session.Request{Kind: session.Get, ID: read}))
	c.clearSlot(3, 0)
	c.clearSlot(3, 3)
	c.lose = func(e envelope) bool {
		_, isReply := e.msg.(*message.Reply)
		return isReply
	}
	c.do(3, &session.Request{Kind: session.Get, ID: unanswered})

	c.loseHandoffs()
	c.heal()
	c.run(2 * time.Second)
	detours := map[ring.Slot]bool{}
	c.lose, c.seen = nil, func(e envelope) {
		if m, ok := e.msg.(*message.Forward); ok && e.from.Num == 3 && e.to.Num == 2 {
			detours[m.Slot] = true
		}
	}
	for _, id := range []session.ID{written, read} {
		if r := c.wantOK(c.do(3, incr(id))); string(r.Value) != "2" {
			t.Errorf("the first increment after the partition answers %s, want 2", r.Value)
		}
	}
	if c.wantOK(c.do(3, incr(unanswered))); !detours[0] || !detours[3] || detours[6] {
		t.Errorf("requests for these slots have taken a detour: %v", detours)
	}
}
