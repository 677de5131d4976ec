package consensus

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// A sick leader cannot rely on Raft to replace it. Heartbeats are small, and have goroutines of their own that even
// Shutdown does not stop (hashicorp/raft issue 503). A hand-over needs the main loop, which waits for the disk, and
// followers that have all entries. So the server mutes itself, and the others elect a leader as after a crash.

const (
	// hangsAfter is how long a leader waits for its disk before it finds out whether another server could lead.
	hangsAfter = time.Second
	// muteFor is enough for several elections.
	muteFor = 5 * time.Second
	// standBackFor is how long a leader that has lost its majority stands in no election. If its link loses packets,
	// its longer log would win it one term after the other.
	standBackFor = 2500 * time.Millisecond
)

var (
	errHung  = errors.New("the disk does not respond")
	errMuted = errors.New("this server gives way to another leader")
)

// GiveWay ends this server's leadership, and keeps it from standing in the next election.
func (n *Node) GiveWay(ctx context.Context) {
	if r := n.raft.Get(); r != nil {
		n.handOver(ctx, r)
		n.mute(muteFor)
	}
}

func (n *Node) mute(d time.Duration) {
	if until, before := time.Now().Add(d), n.mutedUntil.Load(); before == nil || until.After(*before) {
		n.mutedUntil.Store(&until)
	}
}

// isMuted reports whether this server sends neither heartbeats nor requests for votes.
func (n *Node) isMuted() bool {
	if s := n.stores.Load(); n.Suspended() != nil || s != nil && s.guard.abandoned.Load() != nil {
		return true
	}
	until := n.mutedUntil.Load()
	return until != nil && time.Now().Before(*until)
}

// leavesToOthers is called while the disk hangs. It reports whether this server leads, and a majority of the voters
// can write without it. Otherwise an election would fail, as on storage that all share.
func (n *Node) leavesToOthers() bool {
	r := n.raft.Get()
	if r == nil || r.State() != raft.Leader || n.cfg.CanWrite == nil {
		return false
	}
	var asking sync.WaitGroup
	var able atomic.Int32
	voters := 0
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		if voters++; member.ID(s.ID) != n.cfg.ID {
			asking.Go(func() {
				if n.cfg.CanWrite(member.ID(s.ID)) {
					able.Add(1)
				}
			})
		}
	}
	asking.Wait()
	return int(able.Load()) > voters/2
}

// write makes a call to the disk. If that hangs and another server can lead, it leaves the call running and returns
// an error. So do all later writes: the stores have to be opened again, as after a crash.
func (g *guard) write(call func() error) error {
	if g.abandoned.Load() != nil {
		return errHung
	}
	if !g.running.Load() {
		return call()
	}
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = call()
	}()
	for {
		select {
		case <-done:
			return err
		case <-time.After(hangsAfter):
		}
		if !g.mayAbandon() {
			continue
		}
		select {
		case <-done: // while the others were asked
			return err
		default:
			g.abandoned.Store(&done)
			return errHung
		}
	}
}

// awaitAbandoned waits for the write that was given up, if there is one. It reports false if ctx ends first.
func (s *stores) awaitAbandoned(ctx context.Context) bool {
	if s == nil || s.guard.abandoned.Load() == nil {
		return true
	}
	select {
	case <-*s.guard.abandoned.Load():
		return true
	case <-ctx.Done():
		return false
	}
}
