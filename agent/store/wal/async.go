package wal

import (
	"context"
	"time"

	"github.com/rondel-project/rondel/agent/internal/watch"
)

const (
	// asyncPause is how long an async log collects records for one write. Each write costs more CPU time than many records.
	asyncPause = 100 * time.Millisecond
	// asyncAge is how old the beginning of an async log gets. A deleted session leaves the disk within twice that time.
	asyncAge = 8 * time.Hour
)

// SetAsync says whether the log is async: it is written ten times a second and synced once, and has no id that the
// keeper could rely on. A log that was loaded stays as it was without a call.
func (s *Store) SetAsync(yes bool) {
	if s.wantsAsync.Swap(yes) != yes {
		watch.Notify(s.wake)
	}
}

func (s *Store) policy() Policy {
	if s.isAsync.Load() {
		return async
	}
	return s.o.Sync
}

func (s *Store) setPolicy(isAsync bool) {
	if s.isAsync.Store(isAsync); s.wal != nil {
		s.wal.files.lazy.Store(s.policy() != Always)
	}
}

// followAsync follows SetAsync. A label never promises more than the keeper has waited for.
func (s *Store) followAsync(k Keeper) {
	isAsync := s.wantsAsync.Load()
	if isAsync == s.isAsync.Load() {
		return
	}
	if s.id == (ID{}) { // there is no label
		s.setPolicy(isAsync)
		return
	}
	var err error
	if isAsync {
		err = s.call(func() error { return s.writeLabel(async, false) })
	} else {
		err = s.beginWaiting(k)
	}
	if err == nil {
		s.setPolicy(isAsync)
		err = s.reportComplete(k)
	}
	if err != nil {
		s.fail(k, err)
	}
}

// beginWaiting has the keeper wait for the log under a new id, and then labels it.
func (s *Store) beginWaiting(k Keeper) error {
	s.setPolicy(false)
	s.id = newID()
	s.reporting.Lock()
	if s.failure() == nil {
		k.SetStore(s.id, false)
	}
	s.reporting.Unlock()
	if s.commit(k); s.wal == nil {
		return s.failure()
	}
	if err := s.call(s.wal.sync); err != nil {
		return err
	}
	return s.call(func() error { return s.writeLabel(s.o.Sync, false) })
}

// Hurry has an async log write each record at once from now on, since the keeper waits for that.
func (s *Store) Hurry() { s.hurries.Store(true) }

// collect waits for more records, if nothing waits for these.
func (s *Store) collect(ctx context.Context) {
	if !s.isAsync.Load() || s.hurries.Load() {
		return
	}
	select {
	case <-ctx.Done():
	case <-s.much:
	case <-time.After(asyncPause):
	}
}

// dropOldRecords begins a dump if an async log has grown too slowly for that.
func (s *Store) dropOldRecords(k Keeper) {
	if !s.isAsync.Load() || s.wal == nil || s.dump.on || s.o.Now().Sub(s.wal.began).Abs() < asyncAge {
		return
	}
	if err := s.call(func() error { return s.wal.pad(s.o.Now()) }); err != nil {
		s.fail(k, err)
		return
	}
	s.rewrite.Store(true)
	s.clean(k)
}
