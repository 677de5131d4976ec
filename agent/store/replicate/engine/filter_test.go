package engine

import (
	"fmt"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/rondel-project/rondel/agent/store/session"
)

// Two sessions with the same place in the filter do not replace each other. A third one
// replaces the one that was used longest ago.
func TestTouchFilter_collision(t *testing.T) {
	t.Parallel()
	f := touchFilter{interval: time.Minute}
	var same []session.ID
	for i := 0; len(same) < 3; i++ {
		id := session.ID(fmt.Sprint("session ", i))
		if xxhash.Sum64String(string(id))%uint64(len(f.pairs)) == 7 {
			same = append(same, id)
		}
	}
	now := time.UnixMilli(1_000_000_000)
	use := func(i int, want bool) {
		t.Helper()
		now = now.Add(time.Millisecond)
		if got := f.pass(same[i], now); got != want {
			t.Errorf("use of session %d passes: %t, want %t", i, got, want)
		}
	}
	use(0, true)
	use(1, true)
	for range 10 {
		use(0, false)
		use(1, false)
	}
	use(2, true) // replaces 0
	use(1, false)
	use(2, false)
	now = now.Add(time.Minute)
	use(1, true)
	use(2, true)
	use(1, false)
	use(2, false)
}
