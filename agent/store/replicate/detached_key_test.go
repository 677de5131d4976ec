package replicate

import (
	"strconv"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/session"
)

func TestDetached_keyIsMissingIfNoLivingCopyHasIt(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	var keys []session.ID // of member 1
	for i := 0; len(keys) < 4; i++ {
		id := session.KeyID(0, []byte(strconv.Itoa(i)))
		if h, _ := id.Slot(); c.table.Slots[h].Owner == 1 {
			keys = append(keys, id)
		}
	}
	want := func(id session.ID, status session.Status, what string) {
		t.Helper()
		if r := c.do(2, &session.Request{Kind: session.Get, ID: id}); r.Status != status {
			t.Errorf("%s: status %d (%s), want %d", what, r.Status, r.Error, status)
		}
	}
	c.detach(1, 1, 3)
	c.wantOK(c.do(1, &session.Request{Kind: session.Run, ID: keys[0], Commands: [][][]byte{{[]byte("SET"), []byte("k"), []byte("1")}}}))
	c.dead[1] = true
	clear(c.cut)
	c.detach(2, 2, 3)
	c.detach(3, 2, 3)
	want(keys[0], session.OK, "a key that only the other copy has")
	want(keys[1], session.NotFound, "a key that neither copy has")
	c.dead[3] = true
	want(keys[2], session.NotFound, "a key for which the other copy does not answer")
	c.run(2 * time.Second)
	want(keys[3], session.NotFound, "a key that the last copy lacks")
	want(c.oldID(0), session.Unavailable, "a session that the last copy lacks")
}
