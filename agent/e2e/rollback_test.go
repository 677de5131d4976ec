package e2e

import (
	"net/http"
	"testing"
)

// The bad version passes its checks, and fails its users on one machine.
func TestDeploy_badReleaseUndoesItself(t *testing.T) {
	t.Parallel()
	c, old := newShops(t, "")
	c.crowd(t)
	var next []*instance
	for i, status := range []int32{http.StatusOK, http.StatusInternalServerError, http.StatusOK} {
		next = append(next, listenAt(t, c[i].Place.Addr+":9001", status))
	}
	exits := func(n *node, command string, code int, texts ...string) {
		t.Helper()
		if _, err := n.runs(t, command, code, texts...); err != nil {
			t.Fatal(err)
		}
	}

	c[2].shows(t, "/v1/status/overview", "Summary") // an event is the difference from a state that it has recorded
	exits(c[2], "deploy shop -port=9001 -all -watch=2s", 1, "m2: the new version failed", "is back at "+old[1].addr, "-rollback -all`: m1")
	c.servedBy(t, next[0], old[1], old[2])
	c[2].shows(t, "/v1/status/overview", "shop on m1 was switched from "+old[0].addr+" to "+next[0].addr)
	exits(c[0], "deploy shop -history -all", 0, "shop on m1", "rolled back")
	exits(c[0], "info -config", 0, "shop is at "+next[0].addr+", not at "+old[0].addr)

	c[0].kill(t)
	c[0].start(t)
	c.whole(t)
	c.servedBy(t, next[0], old[1], old[2])
	exits(c[1], "deploy shop -rollback -all", 0, "Rolled back shop on m1")
	c.servedBy(t, old...)
	exits(c[1], "deploy shop -rollback -all", 1, "nothing to roll back")
	exits(c[2], "deploy shop -rollback", 1, "it was never deployed")

	next[1].status.Store(http.StatusOK)
	exits(c[0], "deploy shop -port=9001 -all -watch=1s", 0, "Deployed shop on m3")
	c.servedBy(t, next...)

	c[2].kill(t)
	c[0].sees(t, soon, "m3", "failed")
	exits(c[0], "deploy shop -port=9001 -all", 1, "these were left out: m3")
}
