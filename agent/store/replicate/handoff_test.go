package replicate

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// An owner may die before the other copies have the merged record.
func TestHandoff_goesOnUntilAllCopiesHaveTheRecord(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	c.change(0, func(s *ring.SlotState) { s.InSync = c.holders(1, 2) })
	id := c.create(0)
	ended, _ := session.Apply(c.record(1, 0, id), &session.Request{Kind: session.Delete, ID: id},
		session.Env{MaxSize: 1 << 20, Gen: session.Gen{Epoch: 1, Detach: 1, Num: 3}})
	c.between(true, []member.Number{1}, []member.Number{2})
	c.detach(1, 1, 3)
	c.nodes[3].Store.AddHint(c.nodes[3].Records.Put(0, ended.Next, c.now.Mono, 0, time.Hour), c.now.Mono)
	c.do(3, &session.Request{Kind: session.Get, ID: id})
	c.run(2 * time.Second)
	if !c.record(1, 0, id).Dead || c.record(2, 0, id).Dead {
		t.Fatal("not only the owner has the record")
	}
	c.dead[1] = true
	c.heal()
	c.change(0, func(s *ring.SlotState) { s.Owner, s.InSync = 2, c.holders(2) })
	c.run(2 * time.Second)
	if r := c.do(2, &session.Request{Kind: session.Get, ID: id}); r.Status != session.NotFound {
		t.Errorf("what was deleted is back: %+v", r.Record)
	}
	if n := c.nodes[3].Records.Hinted(); n != 0 {
		t.Errorf("%d records still wait for their hand-off", n)
	}
}

// As soon as the owner has the record, requests go to it, even if other copies lack it.
func TestHandoff_ownerServesTheSessionMeanwhile(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	c.change(0, func(s *ring.SlotState) { s.InSync = c.holders(1, 2) })
	id := c.create(0, attr("a", `"1"`))
	changed, _ := session.Apply(c.record(1, 0, id), set(id, "a", `"2"`),
		session.Env{MaxSize: 1 << 20, Gen: session.Gen{Epoch: 1, Detach: 1, Num: 3}, Stamp: session.Stamp{HLC: 1 << 62, Num: 3}})
	c.between(true, []member.Number{1}, []member.Number{2})
	c.detach(1, 1, 3)
	c.nodes[3].Store.AddHint(c.nodes[3].Records.Put(0, changed.Next, c.now.Mono, 0, time.Hour), c.now.Mono)
	for range 3 {
		r := c.wantOK(c.do(3, &session.Request{Kind: session.Get, ID: id}))
		if got := string(r.Record.Attr("a").Value); got != `"2"` {
			t.Errorf("it shows %s", got)
		}
	}
	c.wantOK(c.do(3, set(id, "a", `"3"`)))
	if n := c.nodes[3].Records.Hinted(); n != 1 {
		t.Errorf("%d records wait for their hand-off", n)
	}
	c.between(false, []member.Number{1}, []member.Number{2})
	c.lead[1] = true
	c.run(3 * time.Second)
	if n := c.nodes[3].Records.Hinted(); n != 0 {
		t.Errorf("%d records still wait for their hand-off", n)
	}
	if got := c.value(2, 0, id, "a"); got != `"3"` {
		t.Errorf("the copy holds %s", got)
	}
}

// The copies expire the session at the same time as the owner.
func TestHandoff_mergeDoesNotExtendDeadlines(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	c.change(0, func(s *ring.SlotState) { s.InSync = c.holders(1, 2) })
	id := c.createShort(0)
	changed, _ := session.Apply(c.record(1, 0, id), set(id, "a", `"2"`),
		session.Env{MaxSize: 1 << 20, Gen: session.Gen{Epoch: 1, Detach: 1, Num: 3}, Stamp: session.Stamp{HLC: 1, Num: 3}})
	c.run(40 * time.Second)
	c.nodes[3].Store.AddHint(c.nodes[3].Records.Put(0, changed.Next, c.now.Mono, 40*time.Second, 25*time.Second), c.now.Mono)
	c.run(time.Second)
	if got := c.value(2, 0, id, "a"); got != `"2"` {
		t.Fatalf("the copy holds %s", got)
	}
	if off := c.touchLag(2, 0, id); off < -time.Second || off > 0 {
		t.Errorf("the copy ends it %v later than the owner", -off)
	}
	if left := time.Duration(c.nodes[1].Records.Get(0, id).Deadline - c.now.Mono); left < 23*time.Second || left > 25*time.Second {
		t.Errorf("after the merge %v are left", left)
	}
}

// A record that is older than tombstones could restore a deleted session.
func TestHandoff_oldRecordsAreNotSent(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		age  time.Duration // after its return; deletions are remembered for 2 h
		want session.Status
	}{
		"young": {time.Hour, session.OK},
		"old":   {3 * time.Hour, session.NotFound},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTrio(t, false)
			c.change(0, func(s *ring.SlotState) { s.InSync = c.holders(1, 2) })
			id := c.create(0)
			old := c.record(1, 0, id)
			for at := member.Number(1); at <= 2; at++ {
				c.clearSlot(at, 0) // it was deleted, and the tombstone has expired
			}
			c.between(true, []member.Number{3}, []member.Number{1, 2})
			c.detach(3, 3)
			n := c.nodes[3]
			n.Store.AddHint(n.Records.Put(0, old, c.now.Mono, 0, time.Hour), c.now.Mono-int64(tc.age))
			c.between(false, []member.Number{3}, []member.Number{1, 2})
			c.lead[3] = true
			c.run(2 * time.Second)
			if r := c.do(3, &session.Request{Kind: session.Get, ID: id}); r.Status != tc.want {
				t.Errorf("status %d, %+v", r.Status, r.Record)
			}
			if k := n.Records.Hinted(); k != 0 {
				t.Errorf("%d records still wait for their hand-off", k)
			}
		})
	}
}

// The first request after a long pause comes before the next hand-off, which drops old records.
func TestHandoff_oldRecordsAreNotSentAfterAPause(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	c.change(0, func(s *ring.SlotState) { s.InSync = c.holders(1, 2) })
	id := c.mint(0)
	n := c.nodes[3]
	n.Store.AddHint(n.Records.Put(0, recordOf(t, id, session.Gen{Epoch: 1}, "1"), c.now.Mono, 0, 100*time.Hour), c.now.Mono)
	c.now.Mono += int64(n.Params.Tombstone)
	if r := c.do(3, &session.Request{Kind: session.Get, ID: id}); r.Status != session.NotFound {
		t.Errorf("status %d, %+v", r.Status, r.Record)
	}
}

// The member may have been paused during the write.
func TestHandoff_ageCountsFromTheBeginningOfTheWrite(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0)
	c.detach(1, 1, 2)
	c.wantOK(c.do(1, &session.Request{Kind: session.Get, ID: id}))
	c.dead[2] = true
	began := c.now.Mono
	c.wantOK(c.do(1, incr(id)))
	n := c.nodes[1]
	if len(n.Store.Hints()) != 1 || c.now.Mono == began {
		t.Fatalf("%d writes are hinted %v after their beginning", len(n.Store.Hints()), time.Duration(c.now.Mono-began))
	}
	if off := time.Duration(n.Store.Hints()[0].Since - began); off != 0 {
		t.Errorf("it is taken for %v younger than it is", off)
	}
}

// newDeletedWhileDetached returns a cluster in which member 3 was cut off and deleted a
// session. Then the others changed to refuse mode and wrote to the session.
func newDeletedWhileDetached(t *testing.T) (*trio, session.ID) {
	c := newTrio(t, false)
	id := c.create(0)
	c.between(true, []member.Number{3}, []member.Number{1, 2})
	c.detach(3, 3)
	c.wantOK(c.do(3, &session.Request{Kind: session.Delete, ID: id}))
	c.changeToRefuse(func(s *ring.SlotState) { s.InSync = c.holders(1, 2) })
	c.wantOK(c.do(1, incr(id)))
	c.between(false, []member.Number{3}, []member.Number{1, 2})
	c.lead[3], c.adding = true, true
	return c, id
}

func TestHandoff_doesNotRestoreAnAttributeRemovedInRefuseMode(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0, attr("user", "1"))
	c.between(true, []member.Number{3}, []member.Number{1, 2})
	c.detach(3, 3)
	c.wantOK(c.do(3, set(id, "cart", "2")))
	c.changeToRefuse(func(s *ring.SlotState) { s.InSync = c.holders(1, 2) })
	c.wantOK(c.do(1, &session.Request{Kind: session.DelAttr, ID: id, Name: "user"}))
	c.change(0, func(s *ring.SlotState) { s.Owner = 2 }) // a replica has to know of the removal, too
	c.between(false, []member.Number{3}, []member.Number{1, 2})
	c.lead[3] = true
	c.run(3 * time.Second)
	if rec := c.record(2, 0, id); rec.Attr("user") != nil || rec.Attr("cart") == nil {
		t.Errorf("user %v and cart %v, want only the cart", rec.Attr("user"), rec.Attr("cart"))
	}
}

func (c *trio) wantDeleted(id session.ID) {
	c.t.Helper()
	for at := member.Number(1); at <= 3; at++ {
		if r := c.do(at, &session.Request{Kind: session.Get, ID: id}); r.Status != session.NotFound {
			c.t.Errorf("member %d finds the session that was deleted: status %d", at, r.Status)
		}
	}
	if n := c.nodes[3].Records.Hinted(); n != 0 {
		c.t.Errorf("%d records still wait for their hand-off", n)
	}
}

func TestCatchUp_doesNotRestoreASessionThatTheLearnerDeletedInServeMode(t *testing.T) {
	t.Parallel()
	c, id := newDeletedWhileDetached(t)
	c.lose = func(e envelope) bool { _, ok := e.msg.(*message.Handoff); return ok }
	c.change(0, func(s *ring.SlotState) { s.Learners = c.holders(3) })
	c.run(3 * time.Second)
	if !c.table.Slots[0].InSyncHas(c.holder(3)) {
		t.Fatal("the member is the learner did not catch up")
	}
	c.lose = nil
	c.run(2 * time.Second)
	c.wantDeleted(id)
}

func TestTakeover_doesNotRestoreASessionThatTheOwnerDeletedInServeMode(t *testing.T) {
	t.Parallel()
	c, id := newDeletedWhileDetached(t)
	c.change(0, func(s *ring.SlotState) { s.Owner, s.InSync = 3, c.holders(1, 2, 3) })
	c.run(3 * time.Second)
	c.wantDeleted(id)
}
