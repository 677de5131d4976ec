package file

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/backend/backendtest"
	"github.com/rondel-project/rondel/agent/store/session"
)

// files returns all files of sessions in a store.
func files(t *testing.T, dir string) []string {
	t.Helper()
	list, err := filepath.Glob(filepath.Join(dir, "*", "*", "*"))
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func save(t *testing.T, s *Store, base session.Version, next *backend.Session) {
	t.Helper()
	if err := s.Save(t.Context(), backend.Change{Base: base, Next: next}); err != nil {
		t.Fatal(err)
	}
}

// A file that was cut off or has a wrong bit is set aside, and the log says where it is, without
// the session's id. No older version takes its place, and the session can be created again.
func TestLoad_damagedFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var log bytes.Buffer
	s, err := Open(t.Context(), dir, false, hclog.New(&hclog.LoggerOptions{Output: &log}))
	if err != nil {
		t.Fatal(err)
	}
	first := backendtest.NewSession(backendtest.NewID(), session.Version{}, 100)
	next := backendtest.NewSession(first.ID, first.Version, 30)
	next.Group = "shop"
	save(t, s, session.Version{}, first)
	save(t, s, first.Version, next)
	list := files(t, dir)
	if len(list) != 1 {
		t.Fatalf("%d files for one session: %v", len(list), list)
	}
	whole, err := os.ReadFile(list[0])
	if err != nil {
		t.Fatal(err)
	}
	for i := range 2 * len(whole) {
		damaged := bytes.Clone(whole[:i%len(whole)])
		if i >= len(whole) {
			damaged = bytes.Clone(whole)
			damaged[i-len(whole)] ^= 1 << (i % 8)
		}
		if err := os.WriteFile(list[0], damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		log.Reset()
		got, err := s.Load(t.Context(), next.ID)
		aside, _ := filepath.Glob(filepath.Join(dir, damagedFolder, "*"))
		if got != nil || err != nil || len(aside) != 1 || !strings.Contains(log.String(), aside[0]) || strings.Contains(log.String(), string(next.ID)) {
			t.Fatalf("change %d: loaded %v, %v; set aside: %v; log: %s", i, got, err, aside, log.String())
		}
	}
	save(t, s, session.Version{}, first)
}

// Without room, nothing changes and nothing is left behind.
func TestSave_fullDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openDir(t, dir)
	first := backendtest.NewSession(backendtest.NewID(), session.Version{}, 100)
	next, other := backendtest.NewSession(first.ID, first.Version, 100), backendtest.NewSession(backendtest.NewID(), session.Version{}, 100)
	save(t, s, session.Version{}, first)
	before := files(t, dir)
	for _, fullAt := range []string{"create", "write", "rename"} {
		s.disk.around = func(name, _ string, call func() error) error {
			if name == fullAt {
				return &os.PathError{Op: name, Path: string(first.ID), Err: errNoSpace}
			}
			return call()
		}
		err := s.Save(t.Context(), backend.Change{Next: other}, backend.Change{Base: first.Version, Next: next})
		if !errors.Is(err, backend.ErrUnavailable) || !errors.Is(err, errNoSpace) || strings.Contains(err.Error(), string(first.ID)) {
			t.Errorf("no room to %s: %v", fullAt, err)
		}
		if after := files(t, dir); strings.Join(after, " ") != strings.Join(before, " ") {
			t.Errorf("no room to %s: there are %v, were %v", fullAt, after, before)
		}
	}
	s.disk.around = nil
	save(t, s, first.Version, next)
}

// Sweep removes what stopped writers have left behind, but nothing that is in use.
func TestSweep_leftovers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openDir(t, dir)
	kept := backendtest.NewSession(backendtest.NewID(), session.Version{}, 100)
	save(t, s, session.Version{}, kept)
	file := files(t, dir)[0]
	old := time.Now().Add(-2 * leftoverAge)
	for i, name := range []string{file + writtenSuffix, file + replacedSuffix, filepath.Join(filepath.Dir(file), idName(kept.ID)+newSuffix), file[:len(file)-1] + writtenSuffix} {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if i != 0 {
			continue
		}
		if _, err := s.Sweep(t.Context(), time.Now()); err != nil || len(files(t, dir)) != 2 {
			t.Errorf("a file that is being written was removed: %v, %v", files(t, dir), err)
		}
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range files(t, dir) {
		if err := os.Chtimes(name, old, old); err != nil {
			t.Fatal(err)
		}
	}
	if n, err := s.Sweep(t.Context(), time.Now()); n != 0 || err != nil || len(files(t, dir)) != 1 {
		t.Errorf("%d deleted, %v; left: %v", n, err, files(t, dir))
	}
	if got, err := s.Load(t.Context(), kept.ID); got == nil || err != nil {
		t.Errorf("loaded %v, %v", got, err)
	}
}
