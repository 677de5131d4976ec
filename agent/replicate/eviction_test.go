package replicate

import (
	"bytes"
	"strconv"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/replicate/expiry"
	"github.com/rondel-project/rondel/agent/session"
)

func TestEviction_boundsTombstones(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, c *trio) {
		for _, n := range c.nodes {
			n.Defaults.MaxMemory, n.Defaults.TombstoneRoom = 32<<10, 32<<10 // together about 140 records
			n.Params.Tombstone = 30 * time.Second
		}
		do := func(db int, line string) *session.Response {
			args := bytes.Fields([]byte(line))
			return c.do(1, &session.Request{Kind: session.Run, ID: session.KeyID(db, args[1]), Commands: [][][]byte{args}})
		}
		c.wantOK(do(0, "SET login ann"))
		for i := range 300 {
			if r := do(1, "SET "+strconv.Itoa(i)+" page"); i < 100 {
				c.wantOK(r)
			} else if i > 200 && r.Code != session.CodeOutOfMemory {
				t.Fatalf("key %d: %+v", i, r)
			}
			c.run(25 * time.Millisecond)
		}
		if r := do(0, "GET login"); string(r.Value) != "$3\r\nann\r\n" {
			t.Errorf("the login is %q", r.Value)
		}
		c.wantOK(do(0, "SET another bob"))
		c.wantOK(do(1, "SET 0 again"))
		c.wantOK(do(1, "DEL missing"))
		c.run(40 * time.Second)
		for i, n := range c.nodes {
			if left := expiry.Amounts(n.Records.TombstoneMemory()); left.Sum() != 0 {
				t.Errorf("member %d counts %v after the tombstones have gone", i, left)
			}
		}
		c.wantOK(do(1, "SET new page"))
	})
}
