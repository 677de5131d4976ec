package replicate

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
)

// A replica that is marked down but stays in sync can take over after its restart, so it needs
// the deadlines that another member set while there was no leader.
func TestTouch_ofADetachedMemberReachesARestartedReplica(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.createShort(0)
	c.run(30 * time.Second)
	c.changeAll(func(ring.Slot) bool { return true }, func(s *ring.SlotState) { s.Owner = 1 })
	c.run(time.Second)
	c.dead[1], c.dead[2] = true, true
	c.detach(3, 3)
	c.wantOK(c.do(3, touchRequest(id)))

	m := *c.table.Member(2)
	m.State = ring.Down
	c.commit(&ring.Change{Base: c.table.Epoch, Members: []ring.Member{m}})
	c.run(50 * time.Millisecond)

	m.State, c.dead[2] = ring.Joining, false
	m.Boot[0]++
	var left time.Duration
	c.seen = func(e envelope) {
		if touch, ok := e.msg.(*message.Touch); ok && e.to == m.Incarnation() && touch.Items[0].ID == id {
			left = touch.Items[0].Left
		}
	}
	c.commit(&ring.Change{Base: c.table.Epoch, Members: []ring.Member{m}})
	c.run(50 * time.Millisecond) // less than the interval between resends
	if left < 55*time.Second {
		t.Errorf("the restarted replica was told of %v, want nearly a minute", left)
	}
}
