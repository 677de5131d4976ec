package mux

import (
	"sync/atomic"
	"testing"
)

// Streams that always have more to do are called in turn, and do not hold the event loop.
func TestLink_streamsLeaveOthersTheirTurn(t *testing.T) {
	t.Parallel()
	near, _ := sockets(t)
	l := startLink(t, near, nil)
	var calls [3]atomic.Int32
	for i := range calls {
		s := l.Open()
		wake := func() { locked(l, func() bool { s.wake(); return true }) }
		s.Poll(func(bool) {
			for l.loop.HasTime() {
			}
			calls[i].Add(1)
			wake()
		})
		wake()
	}
	eventually(t, "all streams are called", func() bool { return min(calls[0].Load(), calls[1].Load(), calls[2].Load()) > 1 })
	sum := func() int32 { return calls[0].Load() + calls[1].Load() + calls[2].Load() }
	inRound := make(chan int32)
	l.loop.Later(func() {
		before := sum()
		l.loop.Later(func() { inRound <- sum() - before })
	})
	if n := <-inRound; n > 1 {
		t.Errorf("%d streams have used up the slice of one round", n)
	}
}
