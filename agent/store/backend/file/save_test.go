package file

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/backend/backendtest"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Another agent uses a new session right after the rename that creates it.
func TestSave_othersActBeforeItReturns(t *testing.T) {
	t.Parallel()
	sweep := func(s *Store, x *backend.Session) error {
		_, err := s.Sweep(t.Context(), x.Deadline.Add(time.Second))
		return err
	}
	extend := func(s *Store, x *backend.Session) error {
		return s.Extend(t.Context(), []backend.Deadline{{ID: x.ID, At: x.Deadline.Add(time.Hour)}})
	}
	change := func(s *Store, x *backend.Session) error {
		return s.Save(t.Context(), backend.Change{Base: x.Version, Next: backendtest.NewSession(x.ID, x.Version, 10)})
	}
	load := func(s *Store, x *backend.Session) error {
		_, err := s.Load(t.Context(), x.ID)
		return err
	}
	for name, c := range map[string]struct {
		act  func(*Store, *backend.Session) error
		want error // errUnknown: another writer has replaced the file before the rename
	}{
		"swept":                     {sweep, nil},
		"extended":                  {extend, nil},
		"changed":                   {change, nil},
		"another writer's extended": {extend, errUnknown},
		"another writer's loaded":   {load, errUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			a, b := openDir(t, dir), openDir(t, dir)
			created := backendtest.NewSession(backendtest.NewID(), session.Version{}, 10)
			a.disk.around = func(name, path string, call func() error) error {
				if name != "rename" {
					return call()
				}
				if c.want != nil {
					other, _ := encode(backendtest.NewSession(created.ID, session.Version{}, 10))
					if err := os.WriteFile(filepath.Join(dir, path), other, 0o600); err != nil {
						return err
					}
				}
				return errors.Join(call(), c.act(b, created))
			}
			if err := a.Save(t.Context(), backend.Change{Next: created}); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}
