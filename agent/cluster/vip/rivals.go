package vip

import (
	"context"
	"time"

	"github.com/rondel-project/rondel/agent/internal/link"
)

// beats decides between two holders. Of equal ranks, the larger side of a partition wins, since it is
// likelier to have the users.
func (m Message) beats(other Message) bool {
	if m.Rank != other.Rank && min(m.Rank, other.Rank) != Unfit {
		return m.Rank > other.Rank
	}
	if m.Reach != other.Reach {
		return m.Reach > other.Reach
	}
	return m.Member < other.Member
}

// meet decides between this holder and one that has replied to its heartbeat. The other's own
// heartbeats would not do: one can arrive after its sender has handed the address over.
func (a *address) meet(other Message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.contested = time.Now()
	if a.held && other.beats(a.state()) {
		a.release(other.Member + " holds it too")
		a.holders.note(other)
	}
}

// listen has a holder hear the members that it cannot ask. It starts anew at intervals, since the interface can change.
func (a *address) listen(ctx context.Context) {
	for ctx.Err() == nil {
		round, cancel := context.WithTimeout(ctx, link.Lifetime)
		if !a.describe().Held || a.link.Listen(round, a.hear) != nil { // after an error the renewal fails too, and says why
			sleep(ctx, tick)
		}
		cancel()
	}
}

// rivalry is the time in which another holder has kept announcing the address.
type rivalry struct{ first, last time.Time }

// hear notes a probe, or decides between this holder and one that has announced the address.
//
// It gives meet the time to decide first. Between equals, names decide there and hardware addresses here,
// so otherwise both holders could yield.
func (a *address) hear(c link.Claim) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !c.Holds {
		a.prober = max(a.prober, Rank(c.Rank))
		return
	}
	now := time.Now()
	if now.Sub(a.rivalry.last) > link.Lifetime {
		a.rivalry.first = now
	}
	a.rivalry.last, a.contested = now, now // so this holder announces often, and the other hears it
	other, own := Message{Member: c.Sender, Rank: Rank(c.Rank), Reach: int(c.Reach)}, a.state()
	own.Member = c.Receiver
	if a.held && now.Sub(a.rivalry.first) > grace && other.beats(own) {
		a.release("a member at " + c.Sender + " holds it too, and cannot be reached")
	}
}

// takeProber returns the highest rank that has probed since the last call.
func (a *address) takeProber() (rank Rank) {
	a.mu.Lock()
	defer a.mu.Unlock()
	rank, a.prober = a.prober, Unfit
	return rank
}
