package redis

import (
	"testing"
	"testing/synctest"

	"github.com/rondel-project/rondel/agent/redis/fair"
	"github.com/rondel-project/rondel/agent/ring"
)

// fill takes all turns that a class gets, and returns how many pieces these are.
func fill(b *budget, c *fair.Class) (pieces int) {
	for b.TryFor(c) != nil {
		pieces++
	}
	return pieces
}

func TestBudget_hasFewerReadsTheLargerTheyAre(t *testing.T) {
	t.Parallel()
	for size, want := range map[int]int{100: maxUnsureReads, 128 << 10: 4, 256 << 10: maxHugeReads, 8 << 20: maxHugeReads} {
		b := newBudget()
		if b.reads.Observe(size); fill(b, &b.reads) != want {
			t.Errorf("replies of %d bytes: want %d at a time", size, want)
		}
	}
}

// Scripts can wait at their owner for seconds.
func TestBudget_readsPassScriptsThatWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		fill(b, &b.scripts)
		go b.TakeFor(t.Context(), &b.scripts, 0)
		synctest.Wait()
		if b.TakeFor(t.Context(), &b.repeatedReads, slowScript); b.Waiting() != 1 {
			t.Errorf("%d wait, want the script", b.Waiting())
		}
	})
}

func TestBudgets_dropThoseOfFormerMembers(t *testing.T) {
	t.Parallel()
	var all budgets
	before := &ring.Table{Members: []ring.Member{{Num: 1}, {Num: 2}}}
	before.Slots[0].Owner, before.Slots[1].Owner = 1, 2
	kept := all.of(before, 0)
	all.of(before, 1)
	after := &ring.Table{Members: before.Members[:1]}
	if after.Slots[0].Owner = 1; all.of(after, 0) != kept {
		t.Error("a member has lost its budget")
	}
	for num, b := range all.byOwner.Range {
		if b != kept {
			t.Errorf("member %d still has a budget", num)
		}
	}
}
