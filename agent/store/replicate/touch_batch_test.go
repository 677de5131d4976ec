package replicate

import (
	"fmt"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/touch"
	"github.com/rondel-project/rondel/agent/store/session"
)

// The copies get a deadline if it has moved further than a new owner would add. With very
// many sessions, each message has a bounded number of them.
func TestTouch_copiesGetBoundedBatches(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		sessions int
		batches  []int
	}{
		"few":  {50, []int{50}},
		"many": {2*touch.MaxBatch + 100, []int{touch.MaxBatch, touch.MaxBatch, 100}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTrio(t, false)
			n := c.nodes[1]
			var got []int
			var entries []*session.Entry
			for i := range tc.sessions {
				rec := &session.Record{Header: session.Header{ID: session.ID(fmt.Sprint("s", i)), Ver: 1, Gen: session.Gen{Epoch: c.table.Slots[0].Epoch}, TTL: 30 * time.Minute}}
				for at := member.Number(1); at <= 3; at++ {
					if e := c.nodes[at].Records.Put(0, rec, c.now.Mono, 0, rec.TTL); at == 1 {
						entries = append(entries, e)
					}
				}
			}
			c.seen = func(e envelope) {
				if m, ok := e.msg.(*message.Touch); ok && e.to.Num == 3 {
					got = append(got, len(m.Items))
				}
			}
			c.run(time.Second)
			for _, after := range []struct {
				wait time.Duration
				sent bool
			}{
				{0, true}, {10 * time.Second, false}, {n.Params.TouchLag - 13*time.Second, false}, {2 * time.Second, true}, {n.Params.TouchLag - time.Second, false},
			} {
				c.run(after.wait)
				got = nil
				c.step(1, func(n *Node, out *replica.Out) {
					n.begin(c.now, out)
					for _, e := range entries {
						n.touches.Touch(e, c.now.Mono, 0)
					}
					n.end()
				})
				c.run(time.Second)
				var want []int
				if after.sent {
					want = tc.batches
				}
				if fmt.Sprint(got) != fmt.Sprint(want) {
					t.Errorf("uses %v after the last ones were sent in batches of %v, want %v", after.wait, got, want)
				}
				for _, mine := range entries {
					copied := c.nodes[3].Records.Get(0, mine.ID)
					if off := time.Duration(mine.Deadline - copied.Deadline); off > n.Params.TouchLag || after.sent && off.Abs() > 250*time.Millisecond {
						t.Fatalf("%s: the copy's deadline is %v off", mine.ID, off)
					}
				}
			}
		})
	}
}
