package transfer

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/replicate/replica"
)

func TestBudget_isRefilledAfterAnyPause(t *testing.T) {
	t.Parallel()
	const day = int64(24 * time.Hour)
	for _, days := range []int64{0, 1, 6, 7, 8, 14, 400} {
		base, driver := replica.New(replica.Config{Params: replica.DefaultParams(0)})
		b, tr := budget{refilledAt: 1e9}, New(base)
		driver.SetTime(replica.Time{Mono: 1e9 + days*day + 1e9})
		tr.refill(&b)
		if b.tokens != 1<<20 {
			t.Errorf("after %d days and a second: %d tokens", days, b.tokens)
		}
	}
}
