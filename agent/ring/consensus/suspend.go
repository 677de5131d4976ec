package consensus

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/internal/diskroom"
	"github.com/rondel-project/rondel/agent/ring"
)

// resumeEvery is how often a suspended server tries its disk.
const resumeEvery = time.Second

// writeError is a failed write to the stores. It suspends Raft and does not end Run.
type writeError struct{ error }

func (e writeError) Unwrap() error { return e.error }

// failedWrite marks the error of a write, if there is one.
func failedWrite(err error) error {
	if err == nil {
		return nil
	}
	return writeError{err}
}

// isUnwritable reports whether an error may go away when the disk accepts writes again.
func isUnwritable(err error) bool {
	for _, errno := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS, syscall.EFBIG} {
		if errors.Is(err, errno) {
			return true
		}
	}
	return errors.As(err, &writeError{})
}

// suspension is the state of a server that cannot write. For the others it has crashed.
type suspension struct {
	cause error
	// alone means that it has led as the only server. No other can be elected, so it goes on
	// granting leases for the last table.
	alone bool
}

// Suspended returns why this server takes no part in Raft until its disk accepts writes, or nil.
func (n *Node) Suspended() error { return n.suspension.Get().cause }

func (n *Node) leadsSuspended() bool { return n.suspension.Get().alone }

// suspend records that Raft stops because of the disk. Before is the table from before Raft's
// start, which may have gone back to a snapshot.
func (n *Node) suspend(cause error, r *raft.Raft, before *ring.Table) {
	if n.Table().Epoch < before.Epoch {
		n.fsm.table.Set(before)
	}
	s := n.suspension.Get()
	if s.cause == nil {
		n.log.Error("the disk rejects writes: this member serves on, without raft", "error", cause)
	}
	if s.cause = cause; r != nil {
		servers := r.GetConfiguration().Configuration().Servers
		s.alone = n.hasLed.Load() && len(servers) == 1 && servers[0].ID == raft.ServerID(n.cfg.ID)
	}
	n.suspension.Set(s)
	n.raft.Set(nil) // wakes Lead
}

// reopen waits until the disk has room, and opens the stores as after a crash: what a failed write
// has left in memory cannot be trusted. It reports false if ctx ends first.
func (n *Node) reopen(ctx context.Context) bool {
	old := n.stores.Swap(nil)
	if !old.awaitAbandoned(ctx) {
		return false
	}
	if err := old.close(); err != nil {
		n.log.Debug("raft log not closed cleanly", "error", err)
	}
	for {
		select {
		case <-ctx.Done():
			return false
		case next := <-n.recoveries:
			next.done <- n.Suspended()
		case <-n.faults: // of the stores that are closed
		case <-time.After(resumeEvery):
			if diskroom.Check(n.cfg.Dir) != nil {
				continue
			}
			s, err := openStores(n.cfg.Dir, newRaftLog(n.log), n.fault)
			if err == nil {
				n.stores.Store(s)
				return true
			}
			n.suspension.Set(suspension{err, n.leadsSuspended()})
		}
	}
}
