package cluster

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/ring/consensus"
	"github.com/rondel-project/rondel/agent/ring/leader"
)

// indirectTimeout is how long a member tries to reach another one for the leader.
const indirectTimeout = 400 * time.Millisecond

// prober finds out for the leader whether members can be reached, and answers the same
// questions of other agents.
type prober struct {
	transport *wire.Transport
	roster    *Roster
	boot      member.Boot
}

// probeTarget is a member that another agent is asked to reach.
type probeTarget struct {
	Boot member.Boot
	Addr string
}

func (c *prober) handle(raft *consensus.Node, bootstrap *consensus.Bootstrap) {
	c.transport.HandleCall(rpc.Probe, func(_ context.Context, from wire.Hello, cluster []byte) ([]byte, error) {
		own := c.roster.Cluster()
		// A leader adds an agent that answers. Gossip may have rejected that leader's cluster as too old.
		if _, known := c.roster.Member(from.ID); !known && own == [16]byte{} {
			return nil, errors.New("this agent has not joined the cluster")
		}
		// A connection may be from before a recovery, which has made this agent a member of a new cluster.
		if len(cluster) == len(own) && own != [16]byte{} && [16]byte(cluster) != [16]byte{} && [16]byte(cluster) != own {
			return nil, errors.New("this agent belongs to another cluster")
		}
		return c.boot[:], nil
	})
	rpc.Handle(c.transport, rpc.ProbeIndirect, func(ctx context.Context, _ wire.Hello, t probeTarget) (leader.Reach, error) {
		// The answer has to arrive before the leader stops waiting for it.
		ctx, cancel := context.WithTimeout(ctx, indirectTimeout)
		defer cancel()
		return c.reach(ctx, t.Addr, t.Boot), nil
	})
	rpc.Handle(c.transport, rpc.RaftState, func(context.Context, wire.Hello, rpc.None) (consensus.BootstrapState, error) {
		return bootstrap.State(), nil
	})
	rpc.Handle(c.transport, rpc.RaftIndex, func(context.Context, wire.Hello, rpc.None) (uint64, error) { return raft.LastIndex(), nil })
}

// reach tries to reach one run of a member.
func (c *prober) reach(ctx context.Context, addr string, boot member.Boot) leader.Reach {
	cluster := c.roster.Cluster()
	b, err := c.transport.Call(ctx, addr, rpc.Probe, cluster[:])
	switch {
	case err == nil && string(b) == string(boot[:]):
		return leader.Reached
	case err == nil, errors.Is(err, syscall.ECONNREFUSED):
		return leader.ConnRefused // nothing listens there, or another run does: this one has ended
	}
	return leader.Unreachable
}

// Probe implements leader.Prober.
func (c *prober) Probe(ctx context.Context, who leader.Peer) leader.Reach {
	addr := c.addr(who)
	if addr == "" {
		return leader.Unreachable
	}
	return c.reach(ctx, addr, who.Boot)
}

// ProbeVia implements leader.Prober.
func (c *prober) ProbeVia(ctx context.Context, via, who leader.Peer) leader.Reach {
	r, err := rpc.Ask[leader.Reach](ctx, c.transport, c.addr(via), rpc.ProbeIndirect, probeTarget{who.Boot, c.addr(who)})
	if err != nil {
		return leader.NoAnswer
	}
	return r
}

func (c *prober) addr(p leader.Peer) string {
	if p.Addr != "" {
		return p.Addr
	}
	return c.addrOf(p.ID, "")
}

// addrOf returns where gossip has seen a member last, or else the address given.
func (c *prober) addrOf(id member.ID, known string) string {
	if peer, ok := c.roster.Peer(id); ok {
		return peer.Addr
	}
	return known
}

// askBootstrap asks a member whether it may be part of a new cluster.
func (c *prober) askBootstrap(ctx context.Context, s consensus.BootstrapPeer) (consensus.BootstrapState, error) {
	state, err := rpc.Ask[consensus.BootstrapState](ctx, c.transport, s.Addr, rpc.RaftState, rpc.None{})
	if err != nil {
		err = fmt.Errorf("ask %s for its raft state: %w", s.Addr, err)
	}
	return state, err
}

// index asks a member how much of the Raft log it has applied.
func (c *prober) index(ctx context.Context, id member.ID) (uint64, error) {
	p, ok := c.roster.Peer(id)
	if !ok {
		return 0, fmt.Errorf("raft index of %s: %w", id, wire.ErrUnreachable)
	}
	index, err := rpc.Ask[uint64](ctx, c.transport, p.Addr, rpc.RaftIndex, rpc.None{})
	if err != nil {
		return 0, fmt.Errorf("raft index of %s: %w", id, err)
	}
	return index, nil
}
