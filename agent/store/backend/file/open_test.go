package file

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/backend/backendtest"
	"github.com/rondel-project/rondel/agent/store/session"
)

const errNoSpace = unix.ENOSPC

func TestOpen_saysWhatToDo(t *testing.T) {
	t.Parallel()
	with := func(name, text string) string {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	public := t.TempDir()
	if err := os.Chmod(public, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		dir  string
		fail error // of a write
		want string
	}{
		{dir: filepath.Join(t.TempDir(), "none"), want: "create the directory for the agent's user, or mount it"},
		{dir: filepath.Join(with("file", ""), "file"), want: "it has to be a directory"},
		{dir: with("index.html", ""), want: `has other files, like "index.html": sessions need a directory of their own`},
		{dir: with(labelFile, `{"Layout": 2}`), want: "has layout 2, and this version of Rondel knows only 1"},
		{dir: with(labelFile, `{"Layout": 1, "ID": "1234"}`), want: "is damaged: ID should have 32 hexadecimal digits"},
		{dir: with(labelFile, ""), want: "is damaged: restore it"},
		{dir: public, want: "run `chmod 700 " + public},
		{dir: t.TempDir(), fail: unix.ENOSPC, want: "make room on the disk"},
		{dir: t.TempDir(), fail: unix.EROFS, want: "mount the directory for writing"},
		{dir: t.TempDir(), fail: unix.EACCES, want: "make the agent's user the owner"},
	} {
		d := disk{path: c.dir, around: func(name, _ string, call func() error) error {
			if c.fail != nil && name == "write" {
				return c.fail
			}
			return call()
		}}
		if _, err := open(t.Context(), d, false, hclog.NewNullLogger()); err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), c.dir) {
			t.Errorf("%v, want %q", err, c.want)
		}
		if err := Check(t.Context(), c.dir); c.fail == nil && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("Check: %v, want %q", err, c.want)
		}
	}
}

// Agents that open an empty directory at the same moment have one store, also by way of a link.
func TestOpen_together(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	ids := make([][16]byte, 8)
	var all sync.WaitGroup
	for i := range ids {
		all.Go(func() {
			if s, err := Open(t.Context(), []string{dir, link}[i%2], false, hclog.NewNullLogger()); err != nil {
				t.Error(err)
			} else {
				ids[i] = s.ID()
			}
		})
	}
	all.Wait()
	for _, id := range ids {
		if id != ids[0] {
			t.Fatalf("different stores: %x", ids)
		}
	}
}

// A directory that is not mounted any more has no sessions, but that does not mean that they have
// ended, and new ones must not be saved below it.
func TestStore_notMounted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openDir(t, dir)
	if err := os.Remove(filepath.Join(dir, labelFile)); err != nil {
		t.Fatal(err)
	}
	next := backendtest.NewSession(backendtest.NewID(), backend.Session{}.Version, 10)
	if got, err := s.Load(t.Context(), next.ID); err == nil || !strings.Contains(err.Error(), "is it still mounted?") {
		t.Errorf("loaded %v, %v", got, err)
	}
	if err := s.Save(t.Context(), backend.Change{Next: next}); !errors.Is(err, backend.ErrUnavailable) {
		t.Errorf("saved: %v", err)
	}
}

// Calls end with their context although the disk hangs, and at most maxCalls threads wait for it.
func TestStore_diskHangs(t *testing.T) {
	t.Parallel()
	s := openDir(t, t.TempDir())
	begun, release := make(chan struct{}, maxCalls), make(chan struct{})
	s.disk.around = func(_, _ string, call func() error) error {
		select {
		case begun <- struct{}{}:
		default:
		}
		<-release
		return call()
	}
	ctx, cancel := context.WithCancel(t.Context())
	results := make(chan error)
	for range maxCalls + 1 {
		go func() {
			_, err := s.Load(ctx, backendtest.NewID())
			results <- err
		}()
	}
	for range maxCalls {
		<-begun
	}
	cancel()
	for range maxCalls + 1 {
		if err := <-results; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	}
	close(release)
	if _, err := s.Load(t.Context(), backendtest.NewID()); err != nil {
		t.Errorf("after the disk came back: %v", err)
	}
}

// A list has no time limit as long as the directory responds. If it hangs, the list ends.
func TestList_diskHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openDir(t, t.TempDir())
		for range 5 {
			save(t, s, session.Version{}, backendtest.NewSession(backendtest.NewID(), session.Version{}, 10))
		}
		hangs := make(chan struct{})
		s.disk.around = func(name, _ string, call func() error) error {
			if name == "read" {
				time.Sleep(responseTimeout * 2 / 3)
			}
			return call()
		}
		if list, err := s.List(t.Context(), session.Filter{}); err != nil || len(list) != 5 {
			t.Errorf("the list of a slow directory: %d sessions, %v", len(list), err)
		}
		s.disk.around = func(_, _ string, call func() error) error {
			<-hangs
			return call()
		}
		if _, err := s.List(t.Context(), session.Filter{}); !errors.Is(err, errNoResponse) || !strings.Contains(err.Error(), s.disk.path) {
			t.Errorf("the list of a directory that hangs: %v", err)
		}
		close(hangs)
	})
}

// An empty directory where the sessions of a cluster should be is one that is not mounted yet.
func TestOpen_directoryIsNotMounted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(t.Context(), dir, true, hclog.NewNullLogger()); !errors.Is(err, backend.ErrUnavailable) || !strings.Contains(err.Error(), "is the directory mounted?") {
		t.Errorf("opened an empty directory: %v", err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("something was written there: %v, %v", left, err)
	}
}
