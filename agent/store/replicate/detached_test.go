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

func TestDetached_writesSurviveTheNextOwner(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0, attr("a", `0`))
	c.dead[1] = true
	c.detach(2, 2, 3)
	c.detach(3, 2, 3)
	c.lose = func(e envelope) bool { // the copy stores a write whose writer does not know that
		_, ok := e.msg.(*message.Ack)
		return ok
	}
	c.start(2, set(id, "w", "1"))
	c.run(0)
	c.lose = nil
	c.lead[2], c.lead[3] = true, true
	c.fail(1)
	c.run(time.Second)
	c.wantOK(c.do(3, set(id, "w2", "2")))
	for _, num := range []member.Number{2, 3} {
		if c.value(num, 0, id, "w2") != "2" {
			t.Errorf("member %d holds %+v", num, c.record(num, 0, id))
		}
	}
	c.fail(c.table.Slots[0].Owner)
	c.run(time.Second)
	r := c.wantOK(c.do(c.table.Slots[0].Owner, &session.Request{Kind: session.Get, ID: id}))
	if r.Record.Attr("w2") == nil || r.Record.Attr("a") == nil {
		t.Errorf("an answered write was lost with its owner: %+v", r.Record)
	}
}

// The owner and one copy are cut off together, and the owner fails before they return.
func TestDetached_copyHandsOffWhatItsOwnerCannot(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0)
	cutOff, others := []member.Number{1, 2}, []member.Number{3}
	c.between(true, cutOff, others)
	c.detach(1, cutOff...)
	c.detach(2, cutOff...)
	c.wantOK(c.do(1, &session.Request{Kind: session.Delete, ID: id}))
	c.dead[1] = true
	c.between(false, cutOff, others)
	c.lead[2] = true
	c.change(0, func(s *ring.SlotState) { s.Owner, s.InSync = 3, c.holders(3) })
	c.run(3 * time.Second)
	if r := c.do(3, &session.Request{Kind: session.Get, ID: id}); r.Status != session.NotFound {
		t.Errorf("what was deleted is back: %+v", r.Record)
	}
}

func TestDetached_ownerServesWithoutATakeover(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0)
	c.dead[3] = true // and the leader too
	c.fail(1)
	c.detach(2, 2)
	if c.nodes[2].IsOpen(0) {
		t.Fatal("open without the other copy's seal")
	}
	c.wantOK(c.do(2, &session.Request{Kind: session.Get, ID: id}))
	c.wantOK(c.do(2, set(id, "a", "1")))
	if e := c.nodes[2].Records.Get(0, id); e.Gen.Detach == 0 || !e.Hinted {
		t.Errorf("the record is not marked as detached: %v, hinted %v", e.Gen, e.Hinted)
	}
	if r := c.do(2, set(c.oldID(0), "a", "1")); r.Status != session.Unavailable {
		t.Errorf("created a session that another copy may have: status %d", r.Status)
	}
}

func TestCopy_asksForTheFullRecordOfADifferentContent(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0)
	gen := session.Gen{Epoch: 1, Detach: 1, Num: 2}
	mine := recordOf(t, id, gen, "mine").Restamp(session.Version{Gen: gen, Ver: 2})
	c.nodes[3].Records.Put(0, mine, c.now.Mono, 0, time.Hour)
	var asked bool
	c.seen = func(e envelope) {
		if a, ok := e.msg.(*message.Ack); ok && e.from.Num == 3 {
			asked = asked || a.Writes[0].NeedFull
		}
	}
	c.step(3, func(n *Node, out *replica.Out) {
		n.Receive(c.now, c.holder(2), c.table.Epoch, &message.Replicate{SlotEpoch: message.SlotEpoch{Slot: 0, Epoch: 1}, Write: 1, Updates: []*session.Update{{
			ID: id, Base: session.Version{Gen: session.Gen{Epoch: 1}, Ver: 1}, Next: mine.Version(),
			Set: []*session.Attr{session.NewAttr("b", []byte("2"), "", false, session.Stamp{HLC: 9, Num: 2})},
		}}}, out)
	})
	c.run(0)
	if !asked {
		t.Error("a copy took another record for the one it was sent")
	}
}

func TestDetached_mergeKeepsTheChangesOfBothSides(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0)
	c.detach(1, 1, 3)
	if r := c.wantOK(c.do(1, set(id, "acked", "1"))); len(r.Replicas) != 1 || r.Replicas[0] != 3 {
		t.Fatalf("replicas %v", r.Replicas)
	}
	c.dead[1] = true
	c.detach(2, 2)
	c.wantOK(c.do(2, set(id, "b", "1")))
	clear(c.cut)
	c.run(time.Second)
	c.wantOK(c.do(2, set(id, "b", "2")))
	c.run(0)
	if c.value(3, 0, id, "acked") != "1" || c.value(3, 0, id, "b") != "2" {
		t.Errorf("member 3 holds %+v", c.record(3, 0, id))
	}
	if c.value(2, 0, id, "acked") != "1" {
		t.Errorf("member 2 serves it without asking the new member: %+v", c.record(2, 0, id))
	}
}

func TestCopy_mergesTheRecordOfADetachedMember(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0)
	mine := recordOf(t, id, session.Gen{Epoch: 1}, "mine")
	other := recordOf(t, id, session.Gen{Epoch: 1, Detach: 1, Num: 2}, "other")
	other = other.Restamp(session.Version{Gen: other.Gen, Ver: 9})
	other.Attrs.List()[0].Name = "b"
	n := c.nodes[3]
	n.Store.AddHint(n.Records.Put(0, mine, c.now.Mono, 0, time.Hour), c.now.Mono)
	c.step(3, func(n *Node, out *replica.Out) {
		n.Receive(c.now, c.holder(2), c.table.Epoch, &message.Replicate{SlotEpoch: message.SlotEpoch{Slot: 0, Epoch: 1}, Updates: []*session.Update{{ID: id, Full: other, Left: time.Hour}}}, out)
	})
	if c.value(3, 0, id, "a") != "mine" || c.value(3, 0, id, "b") != "other" {
		t.Errorf("holds %+v", c.record(3, 0, id))
	}
}

// Two sides continue one generation, so the next version is no proof that its writer has seen this one.
func TestCopy_keepsAHintedChangeWhenAnotherSideHasTheNextVersion(t *testing.T) {
	t.Parallel()
	for _, deleted := range []bool{true, false} {
		c := newTrio(t, false)
		id, gen, n := c.create(0), session.Gen{Epoch: 1, Detach: 1, Num: 2}, c.nodes[3]
		mine := recordOf(t, id, gen, "mine").Restamp(session.Version{Gen: gen, Ver: 8})
		other := recordOf(t, id, gen, "other").Restamp(session.Version{Gen: gen, Ver: 9})
		if other.Attrs.List()[0].Name = "b"; deleted {
			mine.Dead, mine.Attrs = true, session.Attrs{}
		}
		n.Store.AddHint(n.Records.Put(0, mine, c.now.Mono, 0, time.Hour), c.now.Mono)
		c.step(3, func(n *Node, out *replica.Out) {
			n.Receive(c.now, c.holder(2), c.table.Epoch, &message.Replicate{SlotEpoch: message.SlotEpoch{Slot: 0, Epoch: 1}, Updates: []*session.Update{{ID: id, Full: other, Left: time.Hour}}}, out)
		})
		if got := c.record(3, 0, id); got.Dead != deleted || !deleted && c.value(3, 0, id, "a")+c.value(3, 0, id, "b") != "mineother" {
			t.Errorf("deleted: %v; holds %+v", deleted, got)
		}
	}
}

// A member that was paused may have a write under way when the logout of the next one on its side arrives.
func TestCommit_keepsWhatAnotherMemberHasWrittenMeanwhile(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0)
	h := c.start(1, set(id, "a", "late"))
	logout := c.record(1, 0, id).Restamp(session.Version{Gen: session.Gen{Epoch: 1, Detach: 1, Num: 2}, Ver: 2})
	logout.Dead = true
	c.step(1, func(n *Node, out *replica.Out) {
		n.Receive(c.now, c.holder(2), c.table.Epoch, &message.Replicate{SlotEpoch: message.SlotEpoch{Slot: 0, Epoch: 1}, Write: 1, Updates: []*session.Update{{ID: id, Full: logout, Left: time.Hour}}}, out)
	})
	c.run(time.Second)
	c.wantOK(c.done[h])
	if got := c.record(1, 0, id); !got.Dead {
		t.Errorf("the owner holds %+v", got)
	}
}

func TestHandoff_doesNotRestoreAnExpiredSession(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.mint(0)
	ch, _ := session.Apply(nil, &session.Request{Kind: session.Create, ID: id, TTL: time.Minute},
		session.Env{MaxSize: 1 << 20, Gen: session.Gen{Epoch: 1, Detach: 1, Num: 3}})
	c.between(true, []member.Number{3}, []member.Number{1, 2})
	c.detach(3, 3)
	c.nodes[3].Store.AddHint(c.nodes[3].Records.Put(0, ch.Next, c.now.Mono, 0, time.Minute), c.now.Mono)
	c.run(3 * time.Minute)
	c.between(false, []member.Number{3}, []member.Number{1, 2})
	c.lead[3] = true
	c.run(3 * time.Second)
	if r := c.do(1, &session.Request{Kind: session.Get, ID: id}); r.Status != session.NotFound {
		t.Errorf("two minutes after its end: status %d, left %v", r.Status, r.Left)
	}
	if r := c.record(1, 0, id); r != nil && !r.Dead {
		t.Errorf("an expired session was created again: %+v", r)
	}
	if n := c.nodes[3].Records.Hinted(); n != 0 {
		t.Errorf("%d records still wait for their hand-off", n)
	}
}

func TestHandoff_mergeDoesNotCountAsAUse(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.mint(0)
	c.between(true, []member.Number{3}, []member.Number{1, 2})
	c.detach(3, 3)
	rec := recordOf(t, id, session.Gen{Epoch: 1, Detach: 1, Num: 3}, "1")
	c.nodes[3].Store.AddHint(c.nodes[3].Records.Put(0, rec, c.now.Mono, 0, 10*time.Minute), c.now.Mono)
	c.between(false, []member.Number{3}, []member.Number{1, 2})
	c.lead[3] = true
	c.run(3 * time.Second)
	if r := c.wantOK(c.do(1, &session.Request{Kind: session.Get, ID: id})); r.Left > 10*time.Minute {
		t.Errorf("of 10 minutes %v are left at the owner", r.Left)
	}
}

func TestHandoff_isBounded(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	c.between(true, []member.Number{3}, []member.Number{1, 2})
	c.detach(3, 3)
	const many, bound = 768, 256
	for range many {
		rec := recordOf(t, c.mint(0), session.Gen{Epoch: 1, Detach: 1, Num: 3}, "1")
		c.nodes[3].Store.AddHint(c.nodes[3].Records.Put(0, rec, c.now.Mono, 0, time.Hour), c.now.Mono)
	}
	c.between(false, []member.Number{3}, []member.Number{1, 2})
	at, handoffs, most := int64(0), 0, 0
	c.seen = func(e envelope) {
		if _, ok := e.msg.(*message.Handoff); ok {
			if c.now.Mono != at {
				at, handoffs = c.now.Mono, 0
			}
			handoffs++
			most = max(most, handoffs)
		}
	}
	c.lead[3] = true
	c.run(5 * time.Second)
	if most > bound {
		t.Errorf("%d hand-offs at once", most)
	}
	if got, left := c.nodes[1].Records.Live(0), c.nodes[3].Records.Hinted(); got != many || left != 0 {
		t.Errorf("the owner has %d of %d, %d wait for their hand-off", got, many, left)
	}
}

func TestWrite_withAcksFailsOnASideWithFewerReplicas(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0)
	c.detach(1, 1, 2)
	req := incr(id)
	req.Acks = 2
	if r := c.do(1, req); r.Status == session.OK {
		t.Fatalf("acknowledged by %v", r.Replicas)
	}
	began := c.now.Mono
	c.wantOK(c.do(1, incr(id)))
	if took := time.Duration(c.now.Mono - began); took > 0 {
		t.Errorf("the next write waited %v for one that was given up", took)
	}
}

func TestWrite_queuedWriteNeedsALease(t *testing.T) {
	t.Parallel()
	c := newTrio(t, true)
	id := c.create(0)
	first := c.start(1, set(id, "a", "1"))
	second := c.start(1, &session.Request{Kind: session.DelAttr, ID: id, Name: "b"})
	n := c.nodes[1]
	c.lead[1] = false
	c.now.Mono = n.LeaseUntil()
	c.run(0)
	c.wantOK(c.done[first])
	if c.done[second] != nil {
		t.Errorf("answered without a lease: %+v", c.done[second])
	}
	c.lead[1] = true
	c.run(500 * time.Millisecond)
	if c.done[second] == nil {
		t.Error("no answer under the next lease")
	}
}

// A new owner that loses its leader before the takeover ends does not know which members have
// the session.
func TestDetached_ownerOfAClosedSlotNamesNoReplicas(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0)
	c.between(true, []member.Number{2}, []member.Number{1, 3})
	c.change(0, func(s *ring.SlotState) { s.Owner = 2 })
	c.detach(2, 2)
	if c.nodes[2].IsOpen(0) {
		t.Fatal("the slot is open")
	}
	for name, req := range map[string]*session.Request{"get": {Kind: session.Get, ID: id}, "touch": touchRequest(id)} {
		if r := c.wantOK(c.do(2, req)); len(r.Replicas) > 0 {
			t.Errorf("%s names %v", name, r.Replicas)
		}
	}
}
