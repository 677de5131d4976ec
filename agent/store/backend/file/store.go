package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Store implements backend.Store.
type Store struct {
	id      [16]byte
	disk    disk
	log     hclog.Logger
	calls   chan struct{} // one for each call that is in progress
	folders sync.Map      // those that are known to be on the disk
	skipped sync.Map      // what is not a folder, and was logged
}

// maxCalls limits the threads that a directory on a server that does not respond can block.
const maxCalls = 128

// ID implements backend.Store.
func (s *Store) ID() [16]byte { return s.id }

// Close implements backend.Store. Calls end with their contexts.
func (s *Store) Close() error { return nil }

// do runs f until the context ends. If the disk hangs then, f ends when that does.
func do[T any](ctx context.Context, s *Store, f func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	var none T
	if err := ctx.Err(); err != nil {
		return none, errors.Join(backend.ErrUnavailable, err)
	}
	select {
	case s.calls <- struct{}{}:
	case <-ctx.Done():
		return none, fmt.Errorf("%w: waiting for %s: %w", backend.ErrUnavailable, s.disk.path, context.Cause(ctx))
	}
	done := make(chan result, 1)
	go func() {
		defer func() { <-s.calls }()
		value, err := f()
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		return none, fmt.Errorf("waiting for %s: %w", s.disk.path, context.Cause(ctx))
	}
}

// findAttempts is how often a session must be missed in a row before it counts as absent. One that
// changes while the names are read can be missed under both its names: by NFS and tmpfs, or if a
// signal interrupts the kernel.
const findAttempts = 5

// find returns the state of a session, and false if there is none.
func (s *Store) find(id session.ID) (found state, ok bool, err error) {
	_, folder := folder(id)
	for range findAttempts {
		names, err := s.names(folder)
		if err != nil {
			return state{}, false, err
		}
		for _, name := range names {
			if x, isState := parseState(name); isState && x.id == id && (!ok || x.later(found)) {
				found, ok = x, true
			}
		}
		if ok {
			return found, true, nil
		}
		for _, name := range names {
			if next, stopped := strings.CutSuffix(name, replacedSuffix); stopped && strings.HasPrefix(name, idName(id)+",") {
				if err := s.finish(filepath.Join(folder, next)); err != nil {
					return state{}, false, err
				}
			}
		}
	}
	return state{}, false, nil
}

// finish does what is left to do when the file NEXT- exists: the change has been made.
func (s *Store) finish(next string) error {
	if err := s.disk.rename(next+writtenSuffix, next); err != nil && !absent(err) {
		return err
	}
	if err := s.disk.remove(next + replacedSuffix); err != nil && !absent(err) {
		return err
	}
	return nil
}

func (s state) path() string {
	_, folder := folder(s.id)
	return filepath.Join(folder, s.name())
}

// Load implements backend.Store.
func (s *Store) Load(ctx context.Context, id session.ID) (*backend.Session, error) {
	if err := backend.CheckID(id); err != nil {
		return nil, err
	}
	return do(ctx, s, func() (*backend.Session, error) {
		for {
			found, ok, err := s.find(id)
			if err = errors.Join(err, ctx.Err()); err != nil || !ok {
				return nil, err
			}
			b, err := s.disk.read(found.path(), maxFile)
			if absent(err) {
				continue // it was changed
			}
			var loaded *backend.Session
			if err == nil {
				loaded, err = decode(found, b, true)
			}
			if !errors.Is(err, errDamaged) {
				return loaded, err
			}
			if err := s.setAside(found, err); err != nil {
				return nil, err
			}
		}
	})
}

// damagedName is the name of a file that was set aside. It is logged, so it must not have the id.
func (s state) damagedName() string { return fmt.Sprintf("%016x", s.sum) }

// setAside moves a damaged file out of the way.
func (s *Store) setAside(damaged state, cause error) error {
	to := filepath.Join(damagedFolder, damaged.damagedName())
	if err := s.makeFolder(damagedFolder); err != nil {
		return err
	}
	err := s.disk.rename(damaged.path(), to)
	if err == nil {
		s.log.Error("a session is lost: its file is damaged and was moved", "file", filepath.Join(s.disk.path, to), "error", cause)
	} else if !absent(err) {
		return err
	}
	return nil
}

// Extend implements backend.Store.
func (s *Store) Extend(ctx context.Context, deadlines []backend.Deadline) error {
	deadlines = slices.Clone(deadlines)
	_, err := do(ctx, s, func() (struct{}, error) {
		changed := folders{}
		for _, d := range deadlines {
			if err := s.extend(ctx, d.ID, d.At.UnixMilli(), changed); err != nil {
				return struct{}{}, err
			}
		}
		return struct{}{}, changed.sync(&s.disk)
	})
	return err
}

func (s *Store) extend(ctx context.Context, id session.ID, deadline int64, changed folders) error {
	if err := backend.CheckID(id); err != nil {
		return err
	}
	for {
		found, ok, err := s.find(id)
		if err = errors.Join(err, ctx.Err()); err != nil || !ok || found.deadline >= deadline {
			return err
		}
		next := found
		next.deadline = deadline
		if err := s.disk.rename(found.path(), next.path()); !absent(err) {
			changed.add(id)
			return err
		}
	}
}

// names returns the names in a folder, none if there is no such folder yet.
func (s *Store) names(folder string) ([]string, error) {
	names, err := s.disk.names(folder)
	if absent(err) { // or another agent has created it since this machine last looked
		_ = s.disk.refresh(".")
		_ = s.disk.refresh(filepath.Dir(folder))
		names, err = s.disk.names(folder)
	}
	if absent(err) {
		return nil, s.checkLabel()
	}
	return names, err
}

// makeFolder makes sure that a folder and those above are on the disk.
func (s *Store) makeFolder(folder string) error {
	if _, ok := s.folders.Load(folder); ok {
		return nil
	}
	above := filepath.Dir(folder)
	if above == "." {
		if err := s.checkLabel(); err != nil {
			return err
		}
	} else if err := s.makeFolder(above); err != nil {
		return err
	}
	err := s.disk.mkdir(folder)
	if errors.Is(err, fs.ErrExist) {
		err = s.disk.check(folder)
	}
	if err != nil {
		return err
	}
	if err := s.disk.sync(above); err != nil {
		return err
	}
	s.folders.Store(folder, true)
	return nil
}

// folders are those to sync.
type folders map[string]bool

func (f folders) add(id session.ID) {
	_, folder := folder(id)
	f[folder] = true
}

func (f folders) sync(d *disk) error {
	for folder := range f {
		if err := d.sync(folder); err != nil {
			return err
		}
	}
	return nil
}
