package agent_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Among many keys, pages have about the size that was asked for, and any agent continues a scan.
func TestScan_pagesAreSmallerThanSlots(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const keys = 4000
		members := agenttest.NewCluster(t, 3).Members()
		for i := range keys {
			key := []byte(strconv.Itoa(i))
			set := &session.Request{Kind: session.Run, ID: session.KeyID(0, key), Commands: [][][]byte{{[]byte("SET"), key, {}}}}
			if r := members[0].Sessions.Do(t.Context(), set); r.Status != session.OK {
				t.Fatalf("%+v", r)
			}
		}
		found, withinSlot := map[session.ID]bool{}, false
		f := session.Filter{Prefix: "key:0:", Limit: 30}
		for page := 0; page == 0 || f.Start != 0; page++ {
			list, next, err := members[page%3].Sessions.Scan(t.Context(), f)
			if err != nil || len(list) > 3*f.Limit || page > keys {
				t.Fatalf("page %d has %d keys: %v", page, len(list), err)
			}
			for _, x := range list {
				if found[x.ID] {
					t.Errorf("%s comes twice", x.ID)
				}
				found[x.ID] = true
			}
			f.Start, withinSlot = session.PositionAt(next.Cursor()), withinSlot || next%session.SlotParts != 0
		}
		if len(found) != keys || !withinSlot {
			t.Errorf("%d of %d keys; a page ended within a slot: %t", len(found), keys, withinSlot)
		}
	})
}

// A hash tag or an unsharded database makes one slot large. A scan of all databases takes it in several pages.
func TestScan_pagesThroughLargeSlots(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const keys = session.LargeSlot * 3 / 2
		c := agenttest.NewCluster(t, 3)
		members := c.Members()
		ok(t, "the change", setUnsharded(c, "[1]"))
		c.Await("the change", 5*time.Second, func() bool { return members[0].Sessions.Place("key:1:").IsUnsharded() })
		for i := range 2 * keys {
			key := []byte("{tag}" + strconv.Itoa(i))
			id := members[0].Sessions.Place(session.KeyID(i%2, key))
			if r := members[0].Sessions.Do(t.Context(), &session.Request{Kind: session.Run, ID: id, Commands: [][][]byte{{[]byte("SET"), key, {}}}}); r.Status != session.OK {
				t.Fatalf("%+v", r)
			}
		}
		found, lines := map[session.ID]bool{}, 0
		f := session.Filter{Prefix: session.KeyPrefix, Limit: 1000}
		for page := 0; page == 0 || f.Start != 0; page++ {
			list, next, err := members[page%3].Sessions.Scan(t.Context(), f)
			if err != nil || len(list) > keys*3/4 {
				t.Fatalf("page %d has %d keys: %v", page, len(list), err)
			}
			for _, x := range list {
				found[x.ID] = true
			}
			f.Start, lines = session.PositionAt(next.Cursor()), lines+len(list)
		}
		if len(found) != 2*keys || lines != 2*keys {
			t.Errorf("%d lines with %d of %d keys", lines, len(found), 2*keys)
		}
	})
}
