package redis

import (
	"sync"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/store/session"
)

// round has the operations that connections begin in one round of an event loop. To start them together
// costs less: the session engine then waits for the memory of all sessions at the same time.
type round struct {
	sessions Sessions

	mu  sync.Mutex // guards all
	all []session.Operation
}

// add starts operations at the end of the loop's round, or earlier if there are many. After the round, the
// loop flushes.
func (r *round) add(loop *netloop.Loop, all []session.Operation) {
	r.mu.Lock()
	isFirst := len(r.all) == 0
	r.all = append(r.all, all...)
	isFull := len(r.all) >= maxTogether
	r.mu.Unlock()
	if isFull {
		r.start()
	}
	if isFirst || isFull {
		loop.Later(r.start)
	}
}

func (r *round) start() {
	r.mu.Lock()
	all := r.all
	r.all = nil
	r.mu.Unlock()
	startAll(r.sessions, all)
}

// startAll starts operations. A panic closes their connections.
func startAll(s Sessions, all []session.Operation) {
	if len(all) == 0 {
		return
	}
	waiting := append(make([]session.Operation, 0, maxTogether), all...) // StartAll overwrites its argument
	defer contain.Panic(contain.Redis, func() {
		for _, o := range waiting { // it is not known which of them have started
			o.To.(interface{ abort() }).abort()
		}
	})
	s.StartAll(all)
}
