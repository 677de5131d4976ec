package wire

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestHandshakes_takeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, began := newHandshakes(), time.Now()
		for i := range 2*maxHandshakes + 1 { // none of them ends
			if _, err := h.awaitTurn(t.Context()); err != nil || time.Since(began) != time.Duration(i/maxHandshakes)*handshakeTurn {
				t.Fatalf("handshake %d begins after %s: %v", i, time.Since(began), err)
			}
		}
	})
}

func TestHandshakes_slowMemberGetsMoreTime(t *testing.T) {
	h := newHandshakes()
	if h.note("a", true); h.timeout("a", time.Second) != patienceFactor*time.Second || h.timeout("b", time.Second) != time.Second {
		t.Error("not only the slow member has more time")
	}
	if h.note("a", false); h.timeout("a", time.Second) != time.Second {
		t.Error("it keeps the time after a success")
	}
}
