package replicate

import (
	"bytes"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/session"
)

func TestRoute_lateCopyOfAFailedSetNX(t *testing.T) {
	inBothModes(t, func(t *testing.T, c *trio) {
		id := session.KeyID(0, []byte("l"))
		h, _ := id.Slot()
		owner := c.table.Slots[h].Owner
		at := owner%3 + 1
		relay := at%3 + 1
		req := func(s string) *session.Request {
			return &session.Request{Kind: session.Run, ID: id, Commands: [][][]byte{bytes.Fields([]byte(s))}}
		}
		c.wantOK(c.do(at, req("SET l A NX")))
		var direct, relayed []envelope // each link keeps its order
		slow := true
		c.lose = func(e envelope) bool {
			switch {
			case e.from.Num == at && e.to.Num == relay:
				relayed = append(relayed, e)
			case e.from.Num == at && slow:
				direct = append(direct, e)
			default:
				return false
			}
			return true
		}
		b := c.start(at, req("SET l B NX"))
		c.run(300 * time.Millisecond)
		slow, c.queue = false, direct
		c.run(0)
		answer := c.done[b].Value
		c.wantOK(c.do(at, req("DEL l")))
		c.lose, c.queue = nil, relayed
		c.run(0)
		if v := c.do(at, req("GET l")).Value; bytes.Contains(v, []byte("B")) {
			t.Errorf("SET NX returned %q, and the key has %q", answer, v)
		}
	})
}
