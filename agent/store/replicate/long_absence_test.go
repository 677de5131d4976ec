package replicate

import (
	"slices"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// rejoinChange puts a member that was marked down into the table again, as a learner of
// all slots in which it is not in sync.
func (c *trio) rejoinChange(num member.Number, discards uint32) *ring.Change {
	delete(c.dead, num)
	ch := &ring.Change{Base: c.table.Epoch}
	m := *c.table.Member(num)
	m.State, m.Discards = ring.Joining, discards
	ch.Members = append(ch.Members, m)
	for h := range ring.Slot(ring.Slots) {
		s := c.table.Slots[h]
		if !s.InSyncHas(m.Incarnation()) {
			s.Learners = []ring.Incarnation{m.Incarnation()}
			ch.Slots = append(ch.Slots, ring.SlotChange{Slot: h, State: s})
		}
	}
	return ch
}

func TestLongAbsence_removesOldRecords(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	kept, gone, last := c.create(0), c.create(0), c.create(4)
	own, old := c.mint(0), c.mint(0)
	n := c.nodes[3]
	for _, id := range []session.ID{own, old} {
		n.Records.Put(0, recordOf(t, id, session.Gen{Epoch: 1, Detach: 1, Num: 3}, "1"), c.now.Mono, 0, 100*time.Hour)
	}
	n.Store.AddHint(n.Records.Get(0, own), c.now.Mono)
	n.Store.AddHint(n.Records.Get(0, old), c.now.Mono)
	n.Store.Hints()[1].Since = c.now.Mono - int64(n.Params.Tombstone)
	c.fail(3)
	c.change(4, func(s *ring.SlotState) { // 3 has the last copy
		s.Owner, s.InSync = 3, c.holders(3)
	})
	c.wantOK(c.do(1, &session.Request{Kind: session.Delete, ID: gone}))
	c.nodes[1].Params.CatchUpSlots, c.nodes[2].Params.CatchUpSlots = 0, 0
	c.commit(c.rejoinChange(3, 1))
	c.run(0)
	if got := []bool{c.record(3, 0, kept) != nil, c.record(3, 0, gone) != nil, c.record(3, 0, old) != nil}; slices.Contains(got, true) {
		t.Errorf("old records that are still there: %v", got)
	}
	if c.record(3, 0, own) == nil {
		t.Error("removed a record that no other member may have")
	}
	if c.record(3, 4, last) == nil {
		t.Error("removed the last copy")
	}
	c.run(3 * time.Second)
	c.wantOK(c.do(1, &session.Request{Kind: session.Get, ID: own}))
	n.Records.Put(0, recordOf(t, kept, session.Gen{Epoch: 1}, "1"), c.now.Mono, 0, time.Hour)
	c.change(1, func(s *ring.SlotState) { s.Home = 1 })
	if c.record(3, 0, kept) == nil {
		t.Error("removes records again with each table")
	}
}

func TestLongAbsence_recordsAreRemovedBeforeCatchUp(t *testing.T) {
	t.Parallel()
	c := newTrio(t, true)
	c.adding = true
	ids := []session.ID{c.create(0), c.create(0)}
	c.fail(3)
	c.step(3, func(n *Node, out *replica.Out) { n.Adopt(c.now, c.table, out) }) // it knows that it is down
	c.run(time.Second)
	ch := c.rejoinChange(3, 1)
	// The owner fills it before it has that table.
	c.dead[3] = true
	c.commit(ch)
	delete(c.dead, 3)
	held := true
	c.lose = func(e envelope) bool {
		_, table := e.msg.(*message.TableUpdate)
		return table && e.to.Num == 3 && held
	}
	c.lead[3] = false
	c.run(time.Second)
	if c.table.Slots[0].InSyncHas(c.holder(3)) {
		t.Fatal("in sync before it has removed its old records")
	}
	held, c.lead[3] = false, true
	c.run(5 * time.Second)
	if !c.table.Slots[0].InSyncHas(c.holder(3)) {
		t.Fatal("the learner did not catch up")
	}
	for _, id := range ids {
		if c.record(3, 0, id) == nil {
			t.Error("a copy in sync lacks a record")
		}
	}
}

// New leaders do not know how long a member was away. It removes its old records by its own
// clock, once.
func TestLongAbsence_isAlsoMeasuredByTheMember(t *testing.T) {
	t.Parallel()
	for name, away := range map[string]time.Duration{"short": 50 * time.Minute, "long": 70 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTrio(t, false)
			kept, gone := c.create(0), c.create(0)
			c.fail(3)
			c.wantOK(c.do(1, &session.Request{Kind: session.Delete, ID: gone}))
			c.now.Mono += int64(away)
			c.lead[3] = false // it gets the table from the others first
			c.nodes[1].Params.CatchUpSlots, c.nodes[2].Params.CatchUpSlots = 0, 0
			c.commit(c.rejoinChange(3, 0))
			if held := c.record(3, 0, kept) != nil || c.record(3, 0, gone) != nil; held != (name == "short") {
				t.Errorf("after %v the old records are there: %v", away, held)
			}
			c.nodes[1].Params.CatchUpSlots, c.adding = 64, true
			for range 200 {
				c.run(25 * time.Millisecond)
				c.change(2, func(s *ring.SlotState) { s.Home = s.Home%3 + 1 })
			}
			if !c.table.Slots[0].InSyncHas(c.holder(3)) || c.record(3, 0, kept) == nil {
				t.Errorf("the records are missing after catch-up; in sync: %v", c.table.Slots[0].InSync)
			}
		})
	}
}

// After a long pause a member reads old messages from its buffers. Their sessions may have
// been deleted since, and the tombstones may have expired.
func TestLongAbsence_bufferedMessagesRestoreNoSession(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.mint(0)
	c.wantOK(c.do(1, &session.Request{Kind: session.Create, ID: id, TTL: 100 * time.Hour}))
	n := c.nodes[1]
	older := &message.Replicate{SlotEpoch: n.At(0), Updates: []*session.Update{n.Store.StoredUpdate(n.Records.Get(0, id))}}
	c.wantOK(c.do(1, incr(id)))
	c.fail(3)
	c.clearSlot(1, 0)
	c.clearSlot(2, 0)
	c.now.Mono += int64(n.Params.Tombstone + time.Minute)
	c.step(3, func(n *Node, out *replica.Out) { n.Receive(c.now, c.holder(1), c.table.Epoch, older, out) })
	c.commit(c.rejoinChange(3, 1))
	c.run(2 * time.Second)
	if r := c.do(1, &session.Request{Kind: session.Get, ID: id}); r.Status != session.NotFound {
		t.Errorf("status %d: the deleted session is there again", r.Status)
	}
}

// The same with a write from a member that served alone, which this one would hand off.
func TestLongAbsence_bufferedWriteOfASideIsNoHint(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.mint(0)
	c.wantOK(c.do(1, &session.Request{Kind: session.Create, ID: id, TTL: 100 * time.Hour}))
	c.detach(2, 2, 3)
	c.detach(3, 2, 3)
	var buffered *envelope
	c.lose = func(e envelope) bool {
		if _, ok := e.msg.(*message.Replicate); ok {
			buffered = &e
		}
		return buffered != nil
	}
	c.start(2, incr(id))
	c.run(time.Second)
	if buffered == nil {
		t.Fatal("the write was not replicated")
	}
	n := c.nodes[buffered.to.Num]
	c.now.Mono += int64(n.Params.Tombstone + time.Minute)
	c.step(buffered.to.Num, func(n *Node, out *replica.Out) {
		n.Receive(c.now, c.holder(5-buffered.to.Num), c.table.Epoch, buffered.msg, out)
	})
	if e := n.Records.Get(0, id); e != nil && e.Hinted {
		t.Error("the write counts as new")
	}
}
