package consensus

import (
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/internal/entrylog"
)

// guard reports the first error of Raft's stores: after most errors Raft continues, and
// after the others it panics.
type guard struct {
	raft.LogStore
	raft.StableStore
	fault   func(error)
	running atomic.Bool // goroutines of Raft that call after an error end instead of panicking

	mayAbandon func() bool                   // a write that hangs
	abandoned  atomic.Pointer[chan struct{}] // closed when that write has returned
}

// keyTerm is Raft's own key for the present term.
var keyTerm = []byte("CurrentTerm")

// checkLog reads the whole log and returns ErrDamaged where it is not what was
// written.
func checkLog(log *entrylog.Log, snapshots bool) error {
	term, err := log.GetUint64(keyTerm)
	if err != nil {
		return fmt.Errorf("term: %w", err)
	}
	last, err := log.LastIndex()
	if err != nil {
		return fmt.Errorf("last entry: %w", err)
	}
	if term == 0 && (last > 0 || snapshots) {
		return fmt.Errorf("the term is missing: %w", ErrDamaged)
	}
	return log.ReadAll(func(*raft.Log) error { return nil })
}

// report records a store's error. If Raft would panic, the goroutine ends instead: Run
// returns the error and stops Raft.
func (g *guard) report(err error, fatal bool) error {
	if err == nil {
		return nil
	}
	g.fault(err)
	if fatal && g.running.Load() {
		runtime.Goexit()
	}
	return err
}

// IsMonotonic implements raft.MonotonicLogStore.
func (g *guard) IsMonotonic() bool {
	m, ok := g.LogStore.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// GetLog implements raft.LogStore.
func (g *guard) GetLog(index uint64, l *raft.Log) error {
	err := g.LogStore.GetLog(index, l)
	if errors.Is(err, raft.ErrLogNotFound) {
		return raft.ErrLogNotFound // normal, and compared with ==
	}
	if err != nil {
		err = fmt.Errorf("entry %d of the raft log: %w", index, err)
	}
	return g.report(err, true)
}

// StoreLog implements raft.LogStore.
func (g *guard) StoreLog(l *raft.Log) error { return g.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (g *guard) StoreLogs(logs []*raft.Log) error {
	err := g.write(func() error { return g.LogStore.StoreLogs(logs) })
	if err != nil {
		err = fmt.Errorf("write the raft log: %w", err)
	}
	return g.report(failedWrite(err), false)
}

// DeleteRange implements raft.LogStore.
func (g *guard) DeleteRange(from, to uint64) error {
	err := g.write(func() error { return g.LogStore.DeleteRange(from, to) })
	if err != nil {
		err = fmt.Errorf("shorten the raft log: %w", err)
	}
	return g.report(failedWrite(err), false)
}

// Set implements raft.StableStore.
func (g *guard) Set(key, val []byte) error {
	return g.report(failedWrite(g.write(func() error { return g.StableStore.Set(key, val) })), true)
}

// SetUint64 implements raft.StableStore.
func (g *guard) SetUint64(key []byte, val uint64) error {
	return g.report(failedWrite(g.write(func() error { return g.StableStore.SetUint64(key, val) })), true)
}
