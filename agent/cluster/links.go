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
// not show that: it uses another port, and falls back from UDP to TCP.
type links struct {
	failures watch.Value[map[member.Boot]linkFailures]
	turn     int
}

// linkFailures counts the probes that have failed in a row, and the rounds without the member.
// onlyUDP counts the failures of TCP after which UDP got a response.
type linkFailures struct{ tcp, udp, onlyUDP, absent int }

// neighbours returns the members that follow self in the order of ids. It sorts others.
func neighbours(self member.ID, others []gossip.Member) []gossip.Member {
	slices.SortFunc(others, func(a, b gossip.Member) int { return cmp.Compare(a.ID, b.ID) })
	at := max(0, slices.IndexFunc(others, func(m gossip.Member) bool { return m.ID > self }))
	return slices.Concat(others[at:], others[:at])[:min(len(others), watchedLinks)]
}

// probe tries the members that are new or have failed, and one more in turn.
func (l *links) probe(members []gossip.Member, try func(gossip.Member) (tcp, udp bool)) {
	l.turn++
	counts := make([]linkFailures, len(members))
	var probing sync.WaitGroup
	for i, m := range members {
		before, known := l.failures.Get()[m.Boot]
		if known && before == (linkFailures{}) && i != l.turn%watchedLinks {
			continue
		}
		probing.Go(func() {
			if tcp, udp := try(m); !tcp {
				counts[i] = linkFailures{tcp: before.tcp + 1, udp: before.udp, onlyUDP: before.onlyUDP}
				if udp {
					counts[i].onlyUDP++
				}
			} else if !udp {
				counts[i].udp = before.udp + 1
			}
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

// broken returns the runs that cannot be reached, sorted.
func (l *links) broken() (tcp, udp []string) {
	for boot, n := range l.failures.Get() {
		if n.tcp >= tcpFailures {
			tcp = append(tcp, boot.String())
		}
		if n.udp >= udpFailures {
			udp = append(udp, boot.String())
		}
	}
	slices.Sort(tcp)
	slices.Sort(udp)
	return tcp, udp
}

// responds reports whether a member responds at the port between agents.
func (c *prober) responds(ctx context.Context, m gossip.Member) bool {
	ctx, cancel := context.WithTimeout(ctx, linkTimeout)
	defer cancel()
	return c.reach(ctx, m.RPC().String(), m.Boot) == leader.Reached
}
