package consensus

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// Leader returns the leader as far as this server knows, or "".
func (n *Node) Leader() member.ID {
	if n.leadsSuspended() {
		return n.cfg.ID
	}
	r := n.raft.Get()
	if r == nil {
		return ""
	}
	_, id := r.LeaderWithID()
	return member.ID(id)
}

// Leading reports whether this server leads, as far as it knows.
func (n *Node) Leading() bool {
	r := n.raft.Get()
	return r != nil && r.State() == raft.Leader
}

// Stats returns Raft's own figures, for people to read.
func (n *Node) Stats() map[string]string {
	r := n.raft.Get()
	if r == nil {
		return map[string]string{"state": "Stopped"}
	}
	s := r.Stats()
	s["epoch"] = strconv.FormatUint(uint64(n.Table().Epoch), 10)
	return s
}

// LastIndex returns the last entry in this server's log.
func (n *Node) LastIndex() uint64 {
	if r := n.raft.Get(); r != nil {
		return r.LastIndex()
	}
	return 0
}

// Term returns the newest term that this server has seen.
func (n *Node) Term() uint64 {
	if r := n.raft.Get(); r != nil {
		return r.CurrentTerm()
	}
	return 0
}

// Propose adds a change to the log and returns the resulting table. If the change was
// planned from another table, it returns ErrStale and the present table. After
// ErrUnknownOutcome, the change may still be committed.
func (n *Node) Propose(ctx context.Context, c *ring.Change) (*ring.Table, error) {
	if n.leadsSuspended() {
		<-ctx.Done() // an error would end the term, and its leases
	}
	r := n.raft.Get()
	if r == nil {
		return nil, ErrNotRunning
	}
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("propose: %w", err) // nothing was added to the log
	}
	var f raft.ApplyFuture
	cmd := ring.AppendChange([]byte{cmdChange}, c)
	if _, err := decodeCommand(cmd); err != nil {
		return nil, fmt.Errorf("propose a change that no server could read: %w", err)
	}
	if err := n.await(ctx, func() raft.Future { f = r.Apply(cmd, n.cfg.Timings.Enqueue); return f }); err != nil {
		if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrEnqueueTimeout) ||
			errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			return nil, fmt.Errorf("propose: %w: %w", err, ErrNotLeader)
		}
		return nil, fmt.Errorf("propose: %w: %w", err, ErrUnknownOutcome)
	}
	a, ok := f.Response().(applied)
	if !ok {
		return nil, fmt.Errorf("propose: response %T: %w", f.Response(), ErrUnknownOutcome)
	}
	if a.err != nil {
		return a.table, fmt.Errorf("propose: %w", a.err)
	}
	return a.table, nil
}

// Barrier returns nil when all entries before the call are applied here.
func (n *Node) Barrier(ctx context.Context) error {
	if n.leadsSuspended() {
		return nil
	}
	r := n.raft.Get()
	if r == nil {
		return ErrNotRunning
	}
	if err := n.await(ctx, func() raft.Future { return r.Barrier(0) }); err != nil {
		return fmt.Errorf("barrier: %w", err)
	}
	n.hasLed.Store(true)
	return nil
}

// Servers returns the Raft configuration as this server has it, which may be
// one that is not committed yet; index is the entry that made it. It works
// without a leader. stale says that no leader vouches for it now.
func (n *Node) Servers(ctx context.Context) (list []Server, index uint64, stale bool, err error) {
	r := n.raft.Get()
	if r == nil {
		return nil, 0, true, ErrNotRunning
	}
	var f raft.ConfigurationFuture
	if err := n.await(ctx, func() raft.Future { f = r.GetConfiguration(); return f }); err != nil {
		return nil, 0, true, fmt.Errorf("raft configuration: %w", err)
	}
	for _, s := range f.Configuration().Servers {
		list = append(list, Server{ID: member.ID(s.ID), Addr: string(s.Address), Voter: s.Suffrage == raft.Voter})
	}
	return list, f.Index(), n.Leader() == "", nil
}

// AddNonvoter adds a server that follows without a vote, or gives one that is
// there a new address.
func (n *Node) AddNonvoter(ctx context.Context, id member.ID, addr string) error {
	return n.configure(ctx, "add nonvoter", func(r *raft.Raft, index uint64) raft.Future {
		return r.AddNonvoter(raft.ServerID(id), raft.ServerAddress(addr), index, n.cfg.Timings.Enqueue)
	})
}

// AddVoter gives a server a vote, or a voter a new address. A server that has
// not caught up must not get one: until it has, it counts for the quorum and
// does not respond.
func (n *Node) AddVoter(ctx context.Context, id member.ID, addr string) error {
	return n.configure(ctx, "add voter", func(r *raft.Raft, index uint64) raft.Future {
		return r.AddVoter(raft.ServerID(id), raft.ServerAddress(addr), index, n.cfg.Timings.Enqueue)
	})
}

// DemoteVoter takes a server's vote; it goes on following.
func (n *Node) DemoteVoter(ctx context.Context, id member.ID) error {
	return n.configure(ctx, "demote voter", func(r *raft.Raft, index uint64) raft.Future {
		return r.DemoteVoter(raft.ServerID(id), index, n.cfg.Timings.Enqueue)
	})
}

// RemoveServer takes a server out of the configuration. Its id must not come
// back with an empty disk.
func (n *Node) RemoveServer(ctx context.Context, id member.ID) error {
	return n.configure(ctx, "remove server", func(r *raft.Raft, index uint64) raft.Future {
		return r.RemoveServer(raft.ServerID(id), index, n.cfg.Timings.Enqueue)
	})
}

// configure makes one change of the configuration, on top of the one that is
// there and no other.
func (n *Node) configure(ctx context.Context, what string, do func(*raft.Raft, uint64) raft.Future) error {
	r := n.raft.Get()
	if r == nil {
		return ErrNotRunning
	}
	_, index, _, err := n.Servers(ctx)
	if err == nil {
		err = n.await(ctx, func() raft.Future { return do(r, index) })
	}
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// TransferLeadership transfers leadership to the server with the longest log, or to the
// named one. It tries three times.
func (n *Node) TransferLeadership(ctx context.Context, to member.ID) error {
	r := n.raft.Get()
	if r == nil {
		return ErrNotRunning
	}
	if r.State() != raft.Leader {
		return ErrNotLeader
	}
	var err error
	for range 3 {
		f := r.LeadershipTransfer
		if to != "" {
			servers, _, _, lookup := n.Servers(ctx)
			if lookup != nil {
				return lookup
			}
			addr := ""
			for _, s := range servers {
				if s.ID == to {
					addr = s.Addr
				}
			}
			if addr == "" {
				return fmt.Errorf("transfer leadership: %s is not in the raft configuration", to)
			}
			f = func() raft.Future {
				return r.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(addr))
			}
		}
		if err = n.await(ctx, f); err == nil || ctx.Err() != nil {
			break
		}
		if r.State() != raft.Leader {
			return nil
		}
	}
	if err != nil {
		return fmt.Errorf("transfer leadership: %w", err)
	}
	return nil
}

// await calls ask and waits until ctx ends at most. Raft's futures have no time limit, and
// some calls block before they return one. The goroutine that waits ends with Raft at the
// latest.
func (n *Node) await(ctx context.Context, ask func() raft.Future) error {
	n.calls.Add(1)
	done := make(chan error, 1)
	go func() {
		defer n.calls.Add(-1)
		if n.stopping.Load() {
			done <- raft.ErrRaftShutdown
			return
		}
		done <- ask().Error()
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// endCalls gives Raft a moment to take the calls from its queues, and lets no more in. It never answers those
// that are still there, or arrive, when it shuts down.
func (n *Node) endCalls() {
	n.stopping.Store(true)
	for i := 0; i < 10 && n.calls.Load() > 0; i++ {
		time.Sleep(time.Millisecond)
	}
}
