package consensus

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/ring"
)

// Recovery is the state with which Raft begins again after a majority of the voters is
// lost.
type Recovery struct {
	Table *ring.Table // its epoch is the index of the last entry
	Term  uint64      // higher than each that a living server has seen
	Voter Server      // the first and only one
}

// recovery is a Recovery on its way to Run.
type recovery struct {
	Recovery
	done chan error
}

// Recover replaces this server's log by a recovery, and starts Raft again. The agent
// keeps running, since its sessions may be in memory only. After an error the old log is
// in force.
//
// Raft's own RecoverCluster works only while the agent is stopped. It would also reuse the
// numbers of entries that only the lost servers have.
func (n *Node) Recover(ctx context.Context, r Recovery) error {
	request := recovery{r, make(chan error, 1)}
	select {
	case n.recoveries <- request:
	case <-ctx.Done():
		return fmt.Errorf("recover: %w", ctx.Err())
	}
	select {
	case err := <-request.done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("recover: %w", ctx.Err())
	}
}

// replace makes a recovery the only content of the stores.
func (s *stores) replace(r Recovery, trans raft.Transport) error {
	if err := s.guard.SetUint64(keyTerm, r.Term); err != nil {
		return fmt.Errorf("write the term: %w", err)
	}
	voter := raft.Server{ID: raft.ServerID(r.Voter.ID), Address: raft.ServerAddress(r.Voter.Addr), Suffrage: raft.Voter}
	index := uint64(r.Table.Epoch)
	sink, err := s.snapshots.Create(1, index, r.Term, raft.Configuration{Servers: []raft.Server{voter}}, index, trans)
	if err != nil {
		return fmt.Errorf("create a raft snapshot: %w", err)
	}
	if err := (snapshot{r.Table}).Persist(sink); err != nil {
		return err
	}
	return s.dropCompacted(index)
}

// dropCompacted deletes the log if a snapshot of a later entry has replaced it: entries after
// that one would not join on.
func (s *stores) dropCompacted(snapshot uint64) error {
	first, err := s.guard.FirstIndex()
	last, lastErr := s.guard.LastIndex()
	if err := errors.Join(err, lastErr); err != nil {
		return fmt.Errorf("read the raft log: %w", err)
	}
	if last == 0 || last >= snapshot {
		return nil
	}
	return s.guard.DeleteRange(first, last)
}
