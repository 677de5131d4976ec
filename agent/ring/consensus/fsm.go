package consensus

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/internal/watch"
	"github.com/rondel-project/rondel/agent/ring"
)

// The commands in the log. Numbers are never used again. An agent
// that reads one it does not know ends: if it skipped the command, its table would differ. It finds
// one only in a log that a newer version of itself has written, since such commands are
// neither accepted from other servers nor proposed.
const cmdChange = 1

// snapshotVersion starts every snapshot.
const snapshotVersion = 1

// maxSnapshot bounds what a restore reads: far above any table.
const maxSnapshot = 64 << 20

// machine is the state machine: one table, replaced whole. Raft calls its methods
// from one goroutine; the table may be read from any.
type machine struct {
	table  watch.Value[*ring.Table]
	broken error // a command could not be understood; nothing is applied after it

	fault func(error) // gets broken
}

type applied struct {
	table *ring.Table
	err   error
}

func newMachine(fault func(error)) *machine {
	m := &machine{fault: fault}
	m.table.Set(&ring.Table{})
	return m
}

// Apply implements raft.FSM.
func (m *machine) Apply(l *raft.Log) any {
	table := m.table.Get()
	if m.broken != nil {
		return applied{table, m.broken}
	}
	next, err := step(table, l)
	if err != nil {
		err = fmt.Errorf("entry %d of the raft log: %w", l.Index, err)
		m.broken = err
		m.fault(err)
		return applied{table, err}
	}
	if next.err == nil {
		m.table.Set(next.table)
	}
	return next
}

// step applies one command. It returns an error only for a command that it cannot read. If
// a command does not fit the table, applied says so.
func step(t *ring.Table, l *raft.Log) (applied, error) {
	c, err := decodeCommand(l.Data)
	if err != nil {
		return applied{}, err
	}
	next, err := t.Apply(c, ring.Epoch(l.Index))
	if err != nil {
		return applied{t, err}, nil
	}
	return applied{next, nil}, nil
}

func decodeCommand(b []byte) (*ring.Change, error) {
	if len(b) == 0 {
		return nil, fmt.Errorf("empty command: %w", ErrDamaged)
	}
	if b[0] != cmdChange {
		return nil, fmt.Errorf("unknown command %d: a newer version wrote it", b[0])
	}
	return ring.DecodeChange(b[1:])
}

// Snapshot implements raft.FSM: a pointer to a table that never changes.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	if m.broken != nil {
		return nil, m.broken
	}
	return snapshot{m.table.Get()}, nil
}

// Restore implements raft.FSM.
func (m *machine) Restore(r io.ReadCloser) error {
	defer r.Close()
	b, err := io.ReadAll(io.LimitReader(r, maxSnapshot+1))
	if err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	t, err := decodeSnapshot(b)
	if err != nil {
		return err
	}
	m.table.Set(t)
	return nil
}

func decodeSnapshot(b []byte) (*ring.Table, error) {
	v, n := binary.Uvarint(b)
	if n <= 0 || len(b) > maxSnapshot {
		return nil, fmt.Errorf("snapshot of %d bytes: %w", len(b), ErrDamaged)
	}
	if v != snapshotVersion {
		return nil, fmt.Errorf("snapshot version %d, this agent reads %d", v, snapshotVersion)
	}
	t, err := ring.DecodeTable(b[n:])
	if err != nil {
		return nil, fmt.Errorf("snapshot: %w", err)
	}
	return t, nil
}

type snapshot struct{ table *ring.Table }

// Persist implements raft.FSMSnapshot.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	b := binary.AppendUvarint(nil, snapshotVersion)
	if _, err := sink.Write(ring.AppendTable(b, s.table)); err != nil {
		_ = sink.Cancel() // the write's error says more
		return fmt.Errorf("write snapshot: %w", err)
	}
	if err := sink.Close(); err != nil {
		return fmt.Errorf("close snapshot: %w", err)
	}
	return nil
}

// Release implements raft.FSMSnapshot.
func (snapshot) Release() {}
