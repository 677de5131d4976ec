package wal

import (
	"context"
	"errors"
	"time"

	"github.com/rondel-project/rondel/agent/internal/watch"
)

// A disk that hangs returns no error and blocks the writer. So another goroutine watches
// the writer's calls. It abandons the log after Options.Stall, or when more than
// Options.MaxPending waits, as after an error of the disk. When the writer's call has
// returned, with any result, the writer cleans up and begins a new log.

var (
	errHung = errors.New("the disk does not respond")
	errSlow = errors.New("the disk does not keep up with the changes")
)

// looks is how often watch checks the writer within Options.Stall. It counts checks instead
// of time, because this process may have been suspended.
const looks = 5

// watch abandons the log if the writer is blocked. It runs until ctx ends.
func (s *Store) watch(ctx context.Context, k Keeper) {
	tick := time.NewTicker(s.o.Stall / looks)
	defer tick.Stop()
	turn, seen := uint64(0), 0
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.abandoned:
		case <-tick.C:
			s.mu.Lock()
			if seen++; !s.busy && s.pending == 0 || turn != s.turns {
				turn, seen = s.turns, 0
			}
			if seen >= looks {
				s.abandon(errHung)
			}
			s.mu.Unlock()
		}
		s.reportFailure(k)
	}
}

// abandon ends the present log: it accepts no more records, and does not count as complete.
// The caller holds s.mu. The writer does the rest as soon as it can.
func (s *Store) abandon(cause error) {
	if s.failed != nil {
		return
	}
	s.failed = cause
	s.open, s.chunks, s.pending = false, nil, 0
	since := s.state.Since
	if s.state.Whole {
		since = time.Now()
	}
	s.state = State{Reason: cause.Error(), HasFailed: !errors.Is(cause, errUnused), Since: since}
	watch.Notify(s.abandoned)
	watch.Notify(s.wake)
}

// failure returns why the log was abandoned, nil if it was not.
func (s *Store) failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failed
}

// reportFailure reports and logs once that the log was abandoned. The disk may still have
// its id.
func (s *Store) reportFailure(k Keeper) {
	s.reporting.Lock()
	defer s.reporting.Unlock()
	cause := s.failure()
	if cause == nil || s.reported {
		return
	}
	s.reported = true
	if !s.logged && !errors.Is(cause, errUnused) {
		s.logged = true
		s.log.Error("sessions are kept in memory only", "error", cause, "retry", s.o.Retry)
	}
	k.SetStore(ID{}, !s.isAsync.Load())
}

// call makes a call to the disk for which changes wait. If the log was abandoned during the
// call, call returns an error, whatever the result.
func (s *Store) call(call func() error) error {
	s.mu.Lock()
	s.busy = true
	s.mu.Unlock()
	err := call()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy = false
	s.turns++
	if err == nil {
		err = s.failed
	}
	return err
}
