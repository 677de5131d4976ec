package file

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/backend/backendtest"
	"github.com/rondel-project/rondel/agent/store/session"
)

var benchSessions = flag.Int("sessions", 100_000, "how many sessions the largest store of the benchmarks has")

// fill puts files of sessions into a store, without syncing each.
func fill(b *testing.B, s *Store, n int) []*backend.Session {
	all := make([]*backend.Session, n)
	var writers sync.WaitGroup
	for w := range 4 {
		writers.Go(func() {
			for i := w; i < n; i += 4 {
				next := backendtest.NewSession(backendtest.NewID(), session.Version{}, 1000)
				content, head := encode(next)
				x := state{id: next.ID, version: next.Version, labels: labels(next), deadline: next.Deadline.UnixMilli()}
				x.salt(content, head)
				path := filepath.Join(s.disk.path, x.path())
				err := os.MkdirAll(filepath.Dir(path), 0o700)
				if err == nil {
					err = os.WriteFile(path, content, 0o600)
				}
				if err != nil {
					b.Error(err)
				}
				next.Data = nil
				all[i] = next
			}
		})
	}
	writers.Wait()
	return all
}

// BenchmarkStore measures one caller with stores of different sizes.
func BenchmarkStore(b *testing.B) {
	for _, n := range []int{1000, *benchSessions} {
		s := openDir(b, b.TempDir())
		all, i := fill(b, s, n), 0
		pick := func() *backend.Session {
			i++
			return all[i*7919%n]
		}
		run := func(name string, f func() error) {
			b.Run(fmt.Sprintf("%s/%d", name, n), func(b *testing.B) {
				for b.Loop() {
					if err := f(); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
		run("load", func() error {
			got, err := s.Load(b.Context(), pick().ID)
			if got == nil {
				return fmt.Errorf("no session: %w", err)
			}
			return err
		})
		run("save", func() error {
			old := pick()
			next := backendtest.NewSession(old.ID, old.Version, 1000)
			base := old.Version
			*old = *next
			return s.Save(b.Context(), backend.Change{Base: base, Next: next})
		})
		run("create", func() error {
			return s.Save(b.Context(), backend.Change{Next: backendtest.NewSession(backendtest.NewID(), session.Version{}, 1000)})
		})
		run("extend100", func() error {
			var list []backend.Deadline
			for range 100 {
				list = append(list, backend.Deadline{ID: pick().ID, At: time.Now().Add(2 * time.Hour)})
			}
			return s.Extend(b.Context(), list)
		})
		run("list100", func() error {
			list, err := s.List(b.Context(), session.Filter{After: string(pick().ID), Limit: 100})
			if len(list) == 0 && err == nil {
				_, err = s.List(b.Context(), session.Filter{Limit: 100})
			}
			return err
		})
		run("sweep", func() error {
			_, err := s.Sweep(b.Context(), time.Now())
			return err
		})
	}
}
