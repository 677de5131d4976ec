package gossip

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/member"
)

// otherRun is since when agents reject this one because they list another run of its member.
type otherRun struct {
	mu          sync.Mutex
	at          netip.AddrPort // of the last of them
	first, last time.Time

	// proven says that the other run has responded itself, so this agent's data directory is a copy. The agent then
	// neither joins nor admits anybody. Otherwise it would take the member's place at that one's next restart.
	proven bool
}

// note records the outcome of a handshake.
func (r *otherRun) note(addr netip.AddrPort, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.proven:
	case errors.Is(err, errOldRun):
		if r.at, r.last = addr, time.Now(); r.first.IsZero() {
			r.first = r.last
		}
	case err == nil || addr == r.at:
		r.at, r.first, r.last = netip.AddrPort{}, time.Time{}, time.Time{}
	}
}

func (r *otherRun) isProven() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.proven
}

// OtherRun returns an agent that rejects this one because it lists another run of this member, or an invalid
// address. lasting says that the run has responded, or that gossip would have found it dead by now.
func (g *Gossip) OtherRun() (at netip.AddrPort, lasting bool) {
	r := &g.otherRun
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.proven && time.Since(r.last) >= mismatchShown {
		return netip.AddrPort{}, false
	}
	return r.at, r.proven || r.last.Sub(r.first) > g.times.detection+reclaimTime/2
}

// pointToOtherRunLocked adds to a refusal where another run of the refused member is, or that it is this agent.
// An agent that has met nobody may be the copy itself, and says nothing.
func (g *Gossip) pointToOtherRunLocked(h hello, p reply) reply {
	switch m := g.members.byID(h.meta.ID); {
	case h.meta.ID == g.meta.ID && g.size.Load() > 1:
		p.seen, p.boot = member.Alive, g.meta.Boot
	case m != nil && m.IsPresent():
		p.entry = appendAddrPort(nil, m.Gossip())
	}
	return p
}

// findOtherRun follows a refusal to the other run of this member. It waits until that run is overdue, since
// the former address of a machine that has moved does not respond.
func (g *Gossip) findOtherRun(ctx context.Context, p reply) {
	if _, lasting := g.OtherRun(); lasting && len(p.entry) > 0 {
		var err error
		if p, err = g.trans.ask(ctx, newReader(p.entry).addrPort(), g.hello(helloAsk)); !errors.Is(err, errOldRun) {
			return
		}
	}
	if p.seen == member.Alive && g.size.Load() <= 1 {
		g.otherRun.mu.Lock()
		defer g.otherRun.mu.Unlock()
		g.otherRun.proven = true
	}
}
