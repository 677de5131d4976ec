package cluster

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/watch"
	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring/leader"
)

const (
	// watchedLinks is how many members each one probes: all others in a small cluster, and enough
	// in a large one to notice a machine whose port is blocked.
	watchedLinks = 4
	linkTimeout  = 2 * time.Second
	// A link is broken after so many failed probes in a row. A busy member misses the short
	// timeout of UDP now and then.
	tcpFailures, udpFailures = 2, 5
	// forgetAfter is for how many rounds the UDP failures of an absent member are kept. Without
	// UDP, gossip may declare it dead again and again.
	forgetAfter = 30
)

// links records which of the members that gossip shows alive cannot be reached. Gossip alone does
// not show that: it uses another port, and falls back from UDP to TCP. The results only explain faults to operators.
type links struct {
	failures watch.Value[map[member.Boot]linkFailures]
	turn     int
}

// linkFailures counts the probes that have failed in a row, and the rounds without the member.
// onlyUDP counts the failures of TCP after which UDP got a response.
type linkFailures struct {
	tcp, udp, onlyUDP, absent int
	roundTrip                 time.Duration // of the last probe
}

// linkResult is what one probe has found. roundTrip is that of a plain connection after a failure, or zero.
type linkResult struct {
	tcp, udp  bool
	roundTrip time.Duration
}

// neighbours returns the members that follow self in the order of ids. It sorts others.
func neighbours(self member.ID, others []gossip.Member) []gossip.Member {
	slices.SortFunc(others, func(a, b gossip.Member) int { return cmp.Compare(a.ID, b.ID) })
	at := max(0, slices.IndexFunc(others, func(m gossip.Member) bool { return m.ID > self }))
	return slices.Concat(others[at:], others[:at])[:min(len(others), watchedLinks)]
}

// probe tries the members that are new or have failed, and one more in turn.
func (l *links) probe(members []gossip.Member, try func(gossip.Member) linkResult) {
	l.turn++
	counts := make([]linkFailures, len(members))
	var probing sync.WaitGroup
	for i, m := range members {
		before, known := l.failures.Get()[m.Boot]
		if known && before == (linkFailures{}) && i != l.turn%watchedLinks {
			continue
		}
		probing.Go(func() {
			r := try(m)
			if !r.tcp {
				counts[i] = linkFailures{tcp: before.tcp + 1, udp: before.udp, onlyUDP: before.onlyUDP}
				if r.udp {
					counts[i].onlyUDP++
				}
			} else if !r.udp {
				counts[i].udp = before.udp + 1
			}
			counts[i].roundTrip = r.roundTrip
		})
	}
	probing.Wait()
	next := make(map[member.Boot]linkFailures, len(members))
	for boot, n := range l.failures.Get() {
		if n.udp > 0 && n.absent < forgetAfter {
			next[boot] = linkFailures{udp: n.udp, absent: n.absent + 1}
		}
	}
	for i, m := range members {
		next[m.Boot] = counts[i]
	}
	l.failures.Set(next)
}

// describe lists the runs that cannot be reached in a Condition.
func (l *links) describe(c *Condition) {
	c.RoundTrips = map[string]time.Duration{}
	for boot, n := range l.failures.Get() {
		run := boot.String()
		if n.tcp >= tcpFailures {
			c.NoTCP = append(c.NoTCP, run)
		}
		if n.udp >= udpFailures {
			c.NoUDP = append(c.NoUDP, run)
		}
		if n.onlyUDP >= tcpFailures {
			c.OnlyUDP = append(c.OnlyUDP, run)
		}
		if n.roundTrip > 0 && (n.tcp >= tcpFailures || n.udp >= udpFailures) {
			c.RoundTrips[run] = n.roundTrip.Round(10 * time.Millisecond) // each change is gossiped
		}
	}
	slices.Sort(c.NoTCP)
	slices.Sort(c.NoUDP)
	slices.Sort(c.OnlyUDP)
}

// responds reports whether a member responds at the port between agents.
func (c *prober) responds(ctx context.Context, m gossip.Member) bool {
	ctx, cancel := context.WithTimeout(ctx, linkTimeout)
	defer cancel()
	return c.reach(ctx, m.RPC().String(), m.Boot) == leader.Reached
}
