package replicate

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/standing"
	"github.com/rondel-project/rondel/agent/store/session"
)

func TestLease_doesNotStartWithAGrantFromBeforeAPause(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	n := c.nodes[1]
	sent := n.lease.SentAt()
	c.now.Mono += int64(10 * time.Minute)
	n.Control(c.now, &ring.Grant{To: n.Self(), Sent: sent, Leader: 2, Term: 1}, &replica.Out{})
	if n.IsLeased() {
		t.Error("a grant that has waited in a buffer for ten minutes is a lease")
	}
}

func TestConfirm_ownerWithoutALeaderServesWithItsReplicas(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0, attr("n", "1"))
	clear(c.lead)
	c.run(2 * time.Second)
	began := c.now.Mono
	c.wantOK(c.do(2, incr(id)))
	r := c.wantOK(c.do(3, &session.Request{Kind: session.GetAttr, ID: id, Name: "n"}))
	if took := time.Duration(c.now.Mono - began); string(r.Attr.Value) != "2" || r.Stale || took > 0 || c.nodes[1].MayServe() {
		t.Errorf("read %s after %v, stale %v, standing %v", r.Attr.Value, took, r.Stale, c.nodes[1].driver.Standing().State(c.now.Mono))
	}
}

// Messages that have waited in a buffer confirm nothing.
func TestConfirm_pausedOwnerShowsNoOldValue(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0, attr("a", "old"))
	before, nonce := c.table.Epoch, c.nodes[1].Peers.NextPing()-1
	c.fail(1) // it is paused
	c.run(10 * time.Second)
	c.wantOK(c.do(2, set(id, "a", "new")))
	c.dead[1], c.lead[1] = false, false
	c.between(true, []member.Number{1}, []member.Number{2, 3})
	read := c.start(1, &session.Request{Kind: session.GetAttr, ID: id, Name: "a"})
	c.step(1, func(n *Node, out *replica.Out) {
		n.Receive(c.now, c.holder(2), before, &message.Pong{Nonce: nonce, Leased: true}, out)
		n.Receive(c.now, c.holder(3), before, &message.Pong{Nonce: nonce, Leased: true}, out)
		n.Control(c.now, &ring.Grant{To: n.Self(), Sent: n.lease.SentAt() - int64(10*time.Second), Leader: 2, Term: 1}, out)
	})
	if c.run(time.Second); c.done[read] != nil {
		t.Fatalf("answered without a lease or a replica: %+v", c.done[read])
	}
	c.between(false, []member.Number{1}, []member.Number{2, 3})
	c.run(time.Second)
	if r := c.done[read]; r == nil || r.Status != session.OK || string(r.Attr.Value) != "new" {
		t.Errorf("after the others have answered: %+v", r)
	}
}

func TestAlone_beginsOnlyAfterPatience(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0)
	began := c.now.Mono
	c.detach(1, 1)
	if took := time.Duration(c.now.Mono - began); took < standing.Patience-ring.ShortLease || took > standing.Patience+ring.ShortLease {
		t.Errorf("alone after %v", took)
	}
	if r := c.wantOK(c.do(1, &session.Request{Kind: session.Get, ID: id})); !r.Stale {
		t.Error("the answer of a single member is not marked stale")
	}
}

func TestAlone_neverWhileAnotherMemberHasALease(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	c.lead[1] = false
	c.run(3 * standing.Patience)
	if c.nodes[1].IsAlone() {
		t.Error("alone beside members with a leader")
	}
}

// The only holder may be paused. It needs nobody's confirmation, and would create the same session.
func TestStandIn_waitsForASilentHolder(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	c.changeAll(func(ring.Slot) bool { return true }, func(s *ring.SlotState) { s.Owner, s.InSync = 1, c.holders(1) })
	c.run(time.Second)
	c.wantOK(c.do(2, &session.Request{Kind: session.Create, ID: c.mint(0)}))
	c.dead[1] = true
	down := *c.table.Member(1)
	down.State = ring.Down
	c.commit(&ring.Change{Base: c.table.Epoch, Members: []ring.Member{down}})
	c.alive(2, 2, 3)
	c.alive(3, 2, 3)
	c.run(1100 * time.Millisecond)
	if r := c.do(2, &session.Request{Kind: session.Create, ID: c.mint(0)}); !r.IsTransient() {
		t.Errorf("in a pause of 3 s: %d %s", r.Status, r.Code)
	}
	c.run(time.Second)
	c.wantOK(c.do(2, &session.Request{Kind: session.Create, ID: c.mint(0)}))
}
