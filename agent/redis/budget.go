package redis

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/redis/fair"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// budgetSize is the size of a budget, in bytes of replies. Other costs are expressed as parts of it.
const budgetSize = 512 << 10

// How many requests of one kind fit into a budget.
const (
	maxScripts     = 32 // each runs for up to a millisecond
	maxSlowScripts = 2  // while the owner needs slowScript to give one up
	maxUnsureReads = 12 // by connections whose last reply was large, or that have had none
	maxHugeReads   = 2  // of 256 KiB or more, or that read a key many times
)

const slowScript = 25 * time.Millisecond

// scriptsShare is what scripts may take of a budget. They can wait at the owner for seconds, while reads go on.
const scriptsShare = budgetSize / 2

// budget bounds the requests of all clients that are under way at one owner, of those that can keep it busy or fill
// its queue to this agent. Each counts with its expected cost. An owner that has failed delays only its own keys.
type budget struct {
	fair.Queue
	scripts, reads, repeatedReads fair.Class
}

func newBudget() *budget {
	const huge = budgetSize / maxHugeReads
	return &budget{
		Queue:         fair.Queue{Turns: budgetSize},
		scripts:       fair.Class{Least: scriptsShare / maxScripts, Most: scriptsShare / maxSlowScripts, Limit: scriptsShare},
		reads:         fair.Class{Least: budgetSize / maxUnsureReads, Most: huge},
		repeatedReads: fair.Class{Least: huge, Most: huge},
	}
}

// budgets has the budget of each owner.
type budgets struct {
	byOwner sync.Map                   // member.Number: *budget
	table   atomic.Pointer[ring.Table] // for which those of former members were dropped last
}

// of returns the budget of a slot's owner.
func (bs *budgets) of(t *ring.Table, h ring.Slot) *budget {
	if bs.table.Load() != t {
		bs.table.Store(t)
		for key := range bs.byOwner.Range {
			if num := key.(member.Number); num != 0 && t.Member(num) == nil { // 0 is for slots without an owner
				bs.byOwner.Delete(key)
			}
		}
	}
	b, ok := bs.byOwner.Load(t.Slots[h].Owner)
	if !ok {
		b, _ = bs.byOwner.LoadOrStore(t.Slots[h].Owner, newBudget())
	}
	return b.(*budget)
}

// budgetFor returns the budget of a key's owner.
func (s *Server) budgetFor(id session.ID) *budget {
	slot, _ := id.Slot()
	return s.budgets.of(s.o.Sessions.View().Table, slot)
}
