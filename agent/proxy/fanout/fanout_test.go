package fanout

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

func TestAsk_waitsForASilentMemberOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var q Calls
		var calls atomic.Int32
		ask := func() (got string) {
			began := time.Now()
			for r := range Ask(&q, []member.ID{"frozen", "slow"}, time.Second, func(m member.ID) (int, error) {
				calls.Add(1)
				time.Sleep(map[member.ID]time.Duration{"frozen": 5 * time.Second, "slow": time.Millisecond}[m])
				return 0, nil
			}) {
				got += fmt.Sprint(r.From, " ", r.Err != nil, " ")
			}
			return got + time.Since(began).String()
		}
		for _, want := range []string{"slow false  true 1s", "slow false  true 1ms", "slow false  true 1ms"} {
			if got := ask(); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		time.Sleep(5 * time.Second)
		if synctest.Wait(); calls.Load() != 4 || len(q.open) != 0 {
			t.Errorf("%d calls, open: %v", calls.Load(), q.open)
		}
	})
}
