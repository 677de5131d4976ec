package replicate

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/fetch"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/standing"
	"github.com/rondel-project/rondel/agent/store/session"
)

// newRejoin returns a cluster in which member 3 was cut off, has written to a session, and was
// marked down.
func newRejoin(t *testing.T) (*trio, session.ID) {
	t.Helper()
	c := newTrio(t, false)
	id := c.create(0, attr("n", `1`))
	c.between(true, []member.Number{3}, []member.Number{1, 2})
	c.detach(3, 3)
	c.wantOK(c.do(3, set(id, "n", "2")))
	c.fail(3)
	delete(c.dead, 3)
	return c, id
}

func TestRejoin_ownerFetchesRecordsBeforeItServes(t *testing.T) {
	t.Parallel()
	for name, req := range map[string]func(session.ID) *session.Request{
		"a read":  func(id session.ID) *session.Request { return &session.Request{Kind: session.Get, ID: id} },
		"a write": incr,
	} {
		c, id := newRejoin(t)
		c.loseHandoffs() // its hand-off comes too late
		c.between(false, []member.Number{3}, []member.Number{1, 2})
		c.lead[3] = true
		c.commit(c.rejoinChange(3, 0))
		c.wantOK(c.do(1, req(id)))
		want := map[string]string{"a read": "2", "a write": "3"}[name]
		if got := c.value(1, 0, id, "n"); got != want {
			t.Errorf("%s: the owner holds %s, want %s", name, got, want)
		}
	}
}

func TestRejoin_ownerDoesNotWaitForADeadMember(t *testing.T) {
	t.Parallel()
	c, id := newRejoin(t)
	began := c.now.Mono
	c.wantOK(c.do(1, incr(id)))
	if took := time.Duration(c.now.Mono - began); took > 500*time.Millisecond {
		t.Errorf("took %v while the other is away", took)
	}
	c.commit(c.rejoinChange(3, 0)) // the leader reaches the member, this owner does not
	began = c.now.Mono
	c.wantOK(c.do(1, &session.Request{Kind: session.Get, ID: id}))
	if took := time.Duration(c.now.Mono - began); took > fetch.Timeout+500*time.Millisecond {
		t.Errorf("took %v where the other does not answer", took)
	}
}

// While the owner is paused and there is no leader, another member serves its sessions. After that
// there is no newer table.
func TestRejoin_pausedOwnerFetchesRecordsWithoutALeader(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	old := c.create(0, attr("n", `1`))
	c.dead[1], c.lead[1] = true, false
	c.detach(2, 2, 3)
	c.detach(3, 2, 3)
	created := c.mint(0)
	c.wantOK(c.do(2, &session.Request{Kind: session.Create, ID: created, Attrs: []session.Attr{attr("n", `2`)}}))
	c.wantOK(c.do(2, set(old, "n", "2")))
	c.run(time.Second)
	delete(c.dead, 1)
	for _, id := range []session.ID{created, old} {
		if r := c.wantOK(c.do(1, &session.Request{Kind: session.Get, ID: id})); string(r.Record.Attr("n").Value) != "2" || r.Stale {
			t.Errorf("the owner returns %s, stale %v", r.Record.Attr("n").Value, r.Stale)
		}
	}
}

// An owner that was paused does not know that the session was used meanwhile. It must not end it.
func TestRejoin_pausedOwnerDoesNotEndSessionsThatWereUsed(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.mint(0)
	c.wantOK(c.do(1, &session.Request{Kind: session.Create, ID: id, TTL: 12 * time.Second}))
	c.run(3 * time.Second)
	c.dead[1], c.lead[1] = true, false
	c.detach(2, 2, 3)
	c.detach(3, 2, 3)
	c.run(2 * time.Second)
	c.wantOK(c.do(2, &session.Request{Kind: session.Touch, ID: id}))
	delete(c.dead, 1)
	c.heal()
	c.fail(2) // member 3 knows of the use, too
	c.run(6 * time.Second)
	c.wantOK(c.do(1, &session.Request{Kind: session.Get, ID: id}))
}

// A partition may have delayed the request for longer than its budget.
func TestRoute_refusesARequestFromAnOlderSlotEpoch(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0, attr("n", `1`))
	late := &message.Forward{SlotEpoch: message.SlotEpoch{Slot: 0, Epoch: c.table.Slots[0].Epoch}, Handle: 77, Budget: time.Second, Req: incr(id)}
	from, epoch := c.holder(2), c.table.Epoch
	c.fail(3)
	var answer *message.Reply
	c.seen = func(e envelope) {
		if r, ok := e.msg.(*message.Reply); ok && r.Handle == 77 {
			answer = r
		}
	}
	c.step(1, func(n *Node, out *replica.Out) { n.Receive(c.now, from, epoch, late, out) })
	c.run(100 * time.Millisecond)
	if c.value(1, 0, id, "n") != "1" || answer == nil || answer.Resp.Status != session.Retry {
		t.Errorf("it was done: %s, answered %+v", c.value(1, 0, id, "n"), answer)
	}
	c.wantOK(c.do(2, incr(id)))
}

func TestDetached_endsWithANewerTable(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	c.create(0)
	c.dead[1] = true
	c.detach(3, 2, 3)
	if c.nodes[3].Server(0) == 1 {
		t.Fatal("detached, it goes by gossip")
	}
	c.change(5, func(*ring.SlotState) {})
	if n := c.nodes[3]; n.IsAlone() || n.Server(0) != 1 {
		t.Errorf("detached %v with a table of now, and takes %d for the owner", n.IsAlone(), n.Server(0))
	}
	c.run(standing.Patience + time.Second)
	if !c.nodes[3].IsAlone() {
		t.Error("not detached, though nothing came since")
	}
}

func TestDetached_doesNotEndWithADelayedGrant(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	sent := c.now.Mono
	c.detach(3, 3)
	c.run(ring.LeaseTime)
	n := c.nodes[3]
	c.step(3, func(n *Node, out *replica.Out) {
		n.Control(c.now, &ring.Grant{To: n.Self(), Sent: sent, Leader: 1, Term: 1}, out)
	})
	if !n.IsAlone() {
		t.Error("a delayed grant has ended the detached mode")
	}
}
