package sessions

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/rondel-project/rondel/agent/datadir"
	"github.com/rondel-project/rondel/agent/internal/wholefile"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/sessions/saved"
	"github.com/rondel-project/rondel/agent/store/replicate/restart"
	"github.com/rondel-project/rondel/agent/store/wal"
)

// A stop may be cut short while it waits for visitors. So it writes the log of durability = "disk" if no other member
// stays to hold the sessions. The file of saved sessions then has only a header, which says what the log is worth.

// stopMark is a file beside a log that a stop has begun. Such a log counts only together with the header.
const stopMark = "begun-at-stop"

// stopLog is how far the log of this process's stop is. Only the goroutine that stops the agent uses it.
type stopLog struct {
	begun  bool
	header *restart.Manifest // the last one that was written
}

// Others are the other members' processes, as an agent that stops finds them.
type Others struct {
	Serving  []member.Boot // These are not stopping.
	Unlogged []member.Boot // These are not stopping, or have no complete log yet.
	Any      bool          // Some member may still run.
}

// LogStop begins the log when it is needed, and keeps its header up to date. It is called repeatedly during a stop,
// and reports whether the next start would find all that this process has acknowledged.
func (s *Sessions) LogStop(others Others) (isLogged bool, err error) {
	if !s.stop.begun {
		return false, s.beginStopLog(others.Serving)
	}
	// A slot counts only if all its holders log. Otherwise one of them could acknowledge a logout and then lose it.
	m, _ := s.Save(others.Unlogged)
	m.Behind = m.Behind || others.Any
	switch {
	case !s.store.State().Whole:
		return false, nil
	case s.stop.header != nil && *s.stop.header == m:
		return true, nil
	}
	err = s.writeStopHeader(m)
	return s.stop.header != nil, err
}

func (s *Sessions) beginStopLog(serving []member.Boot) error {
	// An earlier release would take the log for that of a crash, and serve it whatever the others have done.
	if s.OnDisk() || !s.View().Table.Speaks(member.Protocol5) || !s.IsLastHolder(serving) {
		return nil
	}
	if err := wholefile.Write(filepath.Join(s.Dir.Path(datadir.Sessions), stopMark), nil); err != nil {
		return err
	}
	s.log.Info("writing sessions to disk, since no other member stays to hold them")
	s.stop.begun = true
	s.store.UseToTheEnd()
	return nil
}

func (s *Sessions) writeStopHeader(m restart.Manifest) error {
	if err := s.Dir.CacheTable(s.View().Table); err != nil {
		return err
	}
	if err := saved.WriteForLog(s.Dir.Path(datadir.Saved), m); err != nil {
		return err
	}
	s.stop.header = &m
	return nil
}

// AwaitStopLog waits until a log that the stop has begun is complete, or has failed. To save the sessions in
// the file instead would take as long again.
func (s *Sessions) AwaitStopLog(ctx context.Context) {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for s.stop.begun && s.store.IsStarting() {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// endStopLog writes the last header. It reports false, and removes the log, if that does not have the sessions.
func (s *Sessions) endStopLog(staying []member.Boot) (isSaved bool) {
	if !s.stop.begun {
		return false
	}
	if state := s.store.State(); state.Whole {
		m, _ := s.Save(staying)
		if err := s.writeStopHeader(m); err != nil {
			s.log.Warn("the header of the sessions on disk cannot be written", "error", err)
		}
		if s.stop.header != nil { // an earlier one only makes the next start wait for the others
			s.log.Info("sessions saved for the next start", "file", s.Dir.Path(datadir.Sessions), "bytes", state.Bytes)
			return true
		}
	}
	s.SetStore(ring.Store{}, false)
	if err := os.RemoveAll(s.Dir.Path(datadir.Sessions)); err != nil {
		s.log.Warn("an incomplete log of sessions cannot be removed", "error", err)
	}
	return false
}

// setStopLogAside moves the log of an earlier stop out of the store's way.
func (s *Sessions) setStopLogAside() error {
	from, to := s.Dir.Path(datadir.Sessions), s.Dir.Path(datadir.SavedLog)
	if _, err := os.Lstat(filepath.Join(from, stopMark)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	return os.Rename(from, to)
}

// loadStopLog loads the log that was set aside. Any part of it may hold a logout, so after an error no slot counts.
func (s *Sessions) loadStopLog(m *restart.Manifest) error {
	err := s.readStopLog()
	if err == nil {
		return nil
	}
	for h := range ring.Slot(ring.Slots) {
		m.Lacks.Add(h)
	}
	from := s.Dir.Path(datadir.SavedLog)
	if kept := from + ".rejected"; os.RemoveAll(kept) == nil && os.Rename(from, kept) == nil {
		err = fmt.Errorf("%w; the log is kept as %s", err, kept)
	}
	return err
}

func (s *Sessions) readStopLog() (err error) {
	log, err := wal.Open(s.storeOptions(datadir.SavedLog))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	if !log.IsComplete() {
		return errors.New("the log of the last stop is incomplete")
	}
	r, err := log.Load(s.Load)
	switch {
	case err != nil:
		return err
	case r.Damage != nil:
		return r.Damage
	case r.ID == wal.ID{}:
		return errors.New("the log of the last stop is missing")
	}
	return nil
}
