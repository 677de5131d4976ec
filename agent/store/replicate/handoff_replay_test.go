package replicate

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// The owner dies when only member 3 has its write. Member 3 is partitioned and acknowledges the
// client's retry, while member 2 takes over without the write.
func TestHandoff_ofARetryThatADetachedMemberAcknowledged(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	old, fresh := c.create(0, attr("user", `"ada"`)), c.mint(0)
	rotate := func() *session.Request {
		return &session.Request{Kind: session.Rotate, ID: old, NewID: fresh, Op: session.OpID{1}}
	}
	c.between(true, []member.Number{2}, []member.Number{1, 3})
	c.start(1, rotate())
	c.run(50 * time.Millisecond)
	c.dead[1] = true
	c.detach(3, 3)
	if r := c.wantOK(c.do(3, rotate())); !r.Replay {
		t.Fatal("member 3 did not have the first attempt")
	}

	c.change(0, func(s *ring.SlotState) { s.Owner, s.InSync = 2, c.holders(2) })
	c.lead[3] = true
	c.between(false, []member.Number{2}, []member.Number{3})
	c.run(3 * time.Second)
	if r := c.do(2, &session.Request{Kind: session.Get, ID: old}); r.Status != session.NotFound {
		t.Errorf("the old id has status %d, want not found", r.Status)
	}
	c.wantOK(c.do(2, &session.Request{Kind: session.Get, ID: fresh}))
}
