package gossip

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"time"

	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// Errors of ForceLeave.
var (
	ErrUnknownMember = fault.New(fault.ErrNotFound, errors.New("no member has the name"))
	ErrStillHere     = fault.New(fault.ErrConflict, errors.New("is alive"))
)

const leaveLimit = 5 * time.Second

// Leave tells all members that this agent leaves the cluster. They show it as Leaving
// and then as Left. Afterwards this Gossip cannot join any more; Run continues until
// its context ends. A member that is not reached shows this agent as Failed until
// another member informs it.
func (g *Gossip) Leave(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaveLimit)
	defer cancel()
	g.mu.Lock()
	if g.left {
		g.mu.Unlock()
		return nil
	}
	g.meta.Leaving, g.meta.Departed = true, true
	t := tombstone{boot: g.meta.Boot, seq: g.members.tombstones[g.meta.ID].seq + 1, left: true, bySelf: true, since: time.Now()}
	g.members.tombstones[g.meta.ID] = t
	alone := g.size.Load() <= 1
	g.mu.Unlock()
	g.queue.QueueBroadcast(broadcast(t.encode(g.opts.Meta.ID)))
	if !alone {
		g.announce(ctx, 500*time.Millisecond)
	}
	g.mu.Lock()
	g.left = true
	g.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("leave gossip: %w", err)
	}
	deadline, _ := ctx.Deadline()
	if err := g.leaveList(max(time.Until(deadline), time.Millisecond)); err != nil {
		// In a large cluster the library waits for more sends than it makes; the
		// messages are on their way all the same.
		g.log.Debug("leave not confirmed", "error", err)
	}
	if !alone {
		sleep(ctx, 4*g.times.gossipInterval)
	}
	return nil
}

// leaveList tells memberlist, which panics if it has been shut down.
func (g *Gossip) leaveList(limit time.Duration) error {
	if _, ok := <-g.open; !ok {
		return net.ErrClosed
	}
	defer func() { g.open <- struct{}{} }()
	return g.ml.Leave(limit)
}

// ForceLeave changes a failed member to a left one, everywhere; with prune it is
// removed from the list. It returns ErrUnknownMember, or ErrStillHere for a member
// that is alive. If the same run of the member is alive after all and connects, it is
// a member again.
func (g *Gossip) ForceLeave(name string, prune bool) error {
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	m := g.members.byName[name]
	switch {
	case m == nil:
		return fmt.Errorf("%w %s; `rondel members` lists them", ErrUnknownMember, name)
	case m.IsPresent():
		return fmt.Errorf("%s %w: run `rondel leave` there, or stop it and try again when `rondel members` shows it as failed", name, ErrStillHere)
	case m.Status == member.Left && !prune:
		return nil
	}
	id := m.ID
	t := tombstone{boot: m.Boot, seq: g.members.tombstones[id].seq + 1, left: true, prune: prune}
	g.members.addTombstone(id, t, now)
	maps.DeleteFunc(g.peers, func(addr netip.AddrPort, p peer) bool { return addr == m.Gossip() || p.ID == id })
	g.queue.QueueBroadcast(broadcast(t.encode(id)))
	g.wakeAll()
	return nil
}

// Pruned returns the runs that were removed from the list with ForceLeave.
func (g *Gossip) Pruned() map[member.ID]member.Boot {
	g.mu.Lock()
	defer g.mu.Unlock()
	out := map[member.ID]member.Boot{}
	for id, t := range g.members.tombstones {
		if t.left && t.prune {
			out[id] = t.boot
		}
	}
	return out
}

// AddFailed lists a member as failed that gossip does not know any more, since all
// agents may have been restarted after its failure. It is ignored if it is listed
// already or was pruned. rpc is where other agents reached it.
func (g *Gossip) AddFailed(name string, id member.ID, boot member.Boot, rpc netip.AddrPort, witness bool) {
	g.mu.Lock()
	at := netip.AddrPortFrom(rpc.Addr(), defaultPort)
	for addr, p := range g.peers {
		if p.ID == id {
			at = addr
		}
	}
	meta := member.Meta{ID: id, Boot: boot, RPCPort: rpc.Port(), Witness: witness, Cluster: g.meta.Cluster}
	g.members.addAbsent(name, at, meta, member.Failed, time.Now())
	g.mu.Unlock()
	g.wakeAll()
}
