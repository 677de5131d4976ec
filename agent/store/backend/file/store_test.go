package file

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/backend/backendtest"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/internal/leaktest"
)

func TestMain(m *testing.M) {
	unix.Umask(0o077) // stores need private directories
	leaktest.Main(m)
}

func openDir(t testing.TB, dir string) *Store {
	t.Helper()
	s, err := Open(t.Context(), dir, false, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestStore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	backendtest.Run(t, func(t *testing.T) backend.Store { return openDir(t, dir) })
}

// An NFS client remembers which folders were missing until it opens the one above again. A session
// that another agent has created in such a folder is found.
func TestLoad_folderCreatedByAnotherAgent(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a, b := openDir(t, dir), openDir(t, dir)
	missing := map[string]bool{}
	b.disk.around = func(name, path string, call func() error) error {
		if name == "refresh" {
			maps.DeleteFunc(missing, func(folder string, _ bool) bool { return filepath.Dir(folder) == path })
		}
		for folder := path; folder != "."; folder = filepath.Dir(folder) {
			if missing[folder] {
				return fs.ErrNotExist
			}
		}
		err := call()
		for folder := path; absent(err) && folder != "."; folder = filepath.Dir(folder) {
			if _, err := os.Lstat(filepath.Join(dir, folder)); err != nil {
				missing[folder] = true
			}
		}
		return err
	}
	want := backendtest.NewSession(backendtest.NewID(), session.Version{}, 10)
	if got, err := b.Load(t.Context(), want.ID); got != nil || err != nil {
		t.Fatalf("%v, %v; want none", got, err)
	}
	if err := a.Save(t.Context(), backend.Change{Next: want}); err != nil {
		t.Fatal(err)
	}
	if got, err := b.Load(t.Context(), want.ID); got == nil || err != nil {
		t.Errorf("%v, %v; want the session of the other agent", got, err)
	}
}
