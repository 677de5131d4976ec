package file

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/backend/backendtest"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Folders that other users could open are closed. Folders that belong to others are not used.
func TestStore_foldersOfOtherMembers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openDir(t, dir)
	kept := backendtest.NewSession(backendtest.NewID(), session.Version{}, 100)
	save(t, s, session.Version{}, kept)
	inner := filepath.Dir(files(t, dir)[0])
	outer := filepath.Dir(inner)
	for _, folder := range []string{inner, outer} {
		if err := os.Chmod(folder, 0o777); err != nil {
			t.Fatal(err)
		}
	}
	mode := func(folder string) os.FileMode {
		info, err := os.Stat(folder)
		if err != nil {
			t.Fatal(err)
		}
		return info.Mode().Perm()
	}
	s = openDir(t, dir)
	if got := mode(outer); got != 0o700 {
		t.Errorf("after Open, the outer folder has mode %o", got)
	}
	if got, err := s.Load(t.Context(), kept.ID); got == nil || err != nil || mode(inner) != 0o700 {
		t.Errorf("loaded %v, %v from a folder with mode %o", got, err, mode(inner))
	}

	s = openDir(t, dir)
	s.disk.user++
	_, loading := s.Load(t.Context(), kept.ID)
	saving := s.Save(t.Context(), backend.Change{Next: kept})
	for _, err := range []error{loading, saving} {
		if err == nil || !strings.Contains(err.Error(), outer) || !strings.Contains(err.Error(), "belongs to user") {
			t.Errorf("with another user's folder: %v", err)
		}
	}
	if n := len(files(t, dir)); n != 1 {
		t.Errorf("%d files in another user's folder", n)
	}
}

// What is not a folder does not stop lists and sweeps, and is logged once. Calls that need it
// return an error that names it.
func TestStore_noFolder(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var log bytes.Buffer
	s, err := Open(t.Context(), dir, false, hclog.New(&hclog.LoggerOptions{Output: &log}))
	if err != nil {
		t.Fatal(err)
	}
	kept, lost := backendtest.NewSession(backendtest.NewID(), session.Version{}, 100), backendtest.NewID()
	for lost[:prefixLen] == kept.ID[:prefixLen] { // keys of one database share their folder
		lost = backendtest.NewID()
	}
	save(t, s, session.Version{}, kept)
	name, _ := folder(lost)
	pipe, file := filepath.Join(dir, name), filepath.Join(dir, strings.Repeat("0", 2*prefixLen))
	if err := unix.Mkfifo(pipe, 0o666); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if list, err := s.List(t.Context(), session.Filter{}); len(list) != 1 || err != nil {
			t.Errorf("listed %v, %v", list, err)
		}
		if n, err := s.Sweep(t.Context(), kept.Deadline.Add(-time.Second)); n != 0 || err != nil {
			t.Errorf("swept %d, %v", n, err)
		}
	}
	for _, path := range []string{pipe, file} {
		if n := strings.Count(log.String(), path); n != 1 {
			t.Errorf("%s was logged %d times: %s", path, n, log.String())
		}
	}
	openDir(t, dir)
	if got, err := s.Load(t.Context(), lost); err == nil || !strings.Contains(err.Error(), pipe) {
		t.Errorf("loaded %v, %v", got, err)
	}
}

// Nothing is read from links, pipes and directories in place of a session's file. Like damaged
// files, they are set aside.
func TestStore_noRegularFile(t *testing.T) {
	t.Parallel()
	for name, create := range map[string]func(session, path string) error{
		"link":      os.Symlink,
		"pipe":      func(_, path string) error { return unix.Mkfifo(path, 0o666) },
		"directory": func(_, path string) error { return os.Mkdir(path, 0o700) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			s := openDir(t, dir)
			next := backendtest.NewSession(backendtest.NewID(), session.Version{}, 100)
			save(t, s, session.Version{}, next)
			file := files(t, dir)[0]
			moved := filepath.Join(t.TempDir(), "moved")
			if err := os.Rename(file, moved); err != nil {
				t.Fatal(err)
			}
			if err := create(moved, file); err != nil {
				t.Fatal(err)
			}
			if list, err := s.List(t.Context(), session.Filter{}); len(list) != 0 || err != nil {
				t.Errorf("listed %v, %v", list, err)
			}
			if got, err := s.Load(t.Context(), next.ID); got != nil || err != nil {
				t.Errorf("loaded %v, %v", got, err)
			}
			save(t, s, session.Version{}, next)
		})
	}
}
