package vip

import (
	"cmp"
	"context"
	"time"

	"github.com/rondel-project/rondel/agent/internal/link"
)

// beats decides between two holders. Of equal ranks, the larger side of a partition wins, since it is
// likelier to have the users.
func (m Message) beats(other Message) bool {
	switch {
	case m.Rank != other.Rank:
		return m.Rank > other.Rank
	case m.Reach != other.Reach:
		return m.Reach > other.Reach
	}
	return m.Hardware < other.Hardware // an announcement has no name
}

// meet decides between this holder and one that has announced the address or replied to a heartbeat.
// The other's own heartbeats would not do: one can arrive after its sender has handed the address over.
func (a *address) meet(other Message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.contested = time.Now() // a holder that stays announces often, so that the other hears it
	if a.held && other.beats(a.state()) {
		a.release(cmp.Or(other.Member, "a member at "+other.Hardware) + " holds it too")
		if other.Member != "" {
			a.holders.note(other)
		}
	}
}

// listen passes the probes and announcements of other members to hear unless it gets a holder's heartbeats.
// They arrive even from members that it cannot reach. It starts anew at intervals, since the interface can change.
func (a *address) listen(ctx context.Context) {
	for ctx.Err() == nil {
		if !a.describe().Held && !a.holders.isSilent(a.ip) {
			sleep(ctx, tick)
			continue
		}
		round, cancel := context.WithTimeout(ctx, link.Lifetime)
		if err := a.link.Listen(round, a.hear); err != nil {
			sleep(ctx, tick) // the renewal or probe fails too, and logs why
		}
		cancel()
	}
}

func (a *address) hear(c link.Claim) {
	if c.Holds {
		a.meet(Message{Address: a.ip, Holds: true, Rank: Rank(c.Rank), Reach: int(c.Reach), Hardware: c.Hardware})
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if c.Holds {
		a.overheard = time.Now()
	} else {
		a.prober = max(a.prober, Rank(c.Rank))
	}
}

// takeProber returns the highest rank that has probed since the last call.
func (a *address) takeProber() (rank Rank) {
	a.mu.Lock()
	defer a.mu.Unlock()
	rank, a.prober = a.prober, Unfit
	return rank
}
