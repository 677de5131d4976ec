package replicate

import (
	"bytes"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/session"
)

// Other clients write a busy key many times before an agent repeats the write whose reply it has lost.
func TestFailover_appliesAWriteOfABusyKeyOnce(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, c *trio) {
		id := session.KeyID(0, []byte("hits"))
		h, _ := id.Slot()
		count := func(op byte) string {
			req := &session.Request{Kind: session.Run, ID: id, Op: session.OpID{op}, AutoOp: true, Commands: [][][]byte{bytes.Fields([]byte("INCR hits"))}}
			other := c.table.Slots[h].Owner%3 + 1
			if c.dead[other] {
				other = other%3 + 1
			}
			return string(c.wantOK(c.do(other, req)).Value)
		}
		count(1)
		c.fail(c.table.Slots[h].Owner)
		for range 2000 {
			count(0)
		}
		if again, next := count(1), count(0); again != ":1\r\n" || next != ":2002\r\n" {
			t.Errorf("the repeated write returns %q, and the next one %q", again, next)
		}
		c.run(time.Minute)
		if left := c.nodes[c.table.Slots[h].Owner].writes.inherited[h]; left != nil {
			t.Errorf("the owner still has %v", left)
		}
	})
}
