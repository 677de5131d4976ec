package consensus

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// askAgain is how long Verify waits for responses before it asks again, which fails after the end of
// this server's leadership. The runtime wakes an idle agent then even if the responses came in time, so
// it is the period of other work.
const askAgain = 200 * time.Millisecond

// quorum knows the newest request with whose response each server has confirmed that this one leads. Raft's own
// rounds also count the responses of servers without a vote, and those to earlier requests.
type quorum struct {
	mu    sync.Mutex                  // guards the following
	asked map[raft.ServerID]time.Time // when the newest request that the server has confirmed was sent
	news  chan struct{}               // closed at the next response
}

func newQuorum() *quorum {
	return &quorum{asked: map[raft.ServerID]time.Time{}, news: make(chan struct{})}
}

// confirm records a server's response to a request that was sent at the time asked.
func (q *quorum) confirm(id raft.ServerID, asked time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.asked[id].Before(asked) {
		q.asked[id] = asked
	}
	close(q.news)
	q.news = make(chan struct{})
}

// confirmedSince reports whether most of the voters, own among them, have confirmed a request that was sent
// after start. If not, news is closed at the next response.
func (q *quorum) confirmedSince(start time.Time, own raft.ServerID, servers []raft.Server) (ok bool, news <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	voters, confirmed := 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if s.ID == own || !q.asked[s.ID].Before(start) {
			confirmed++
		}
	}
	return confirmed > voters/2, q.news
}

// Verify returns nil when a quorum confirmed, in a round started after the
// call, that this server leads.
func (n *Node) Verify(ctx context.Context) error {
	if n.leadsSuspended() {
		return nil
	}
	r := n.raft.Get()
	if r == nil {
		return ErrNotRunning
	}
	for start := time.Now(); ; {
		if err := n.await(ctx, r.VerifyLeader); err != nil {
			return fmt.Errorf("verify leadership: %w: %w", err, ErrNotLeader)
		}
		for again := time.After(askAgain); again != nil; {
			ok, news := n.quorum.confirmedSince(start, raft.ServerID(n.cfg.ID), r.GetConfiguration().Configuration().Servers)
			if ok {
				return nil
			}
			select {
			case <-news:
			case <-again:
				again = nil
			case <-ctx.Done():
				return fmt.Errorf("verify leadership: %w", ctx.Err())
			}
		}
	}
}
