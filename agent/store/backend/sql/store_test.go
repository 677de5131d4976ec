package sql

import (
	"context"
	"database/sql"
	"errors"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/backend/backendtest"
	"github.com/rondel-project/rondel/agent/store/backend/sqltest"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/internal/leaktest"
)

var servers sqltest.Shared

func TestMain(m *testing.M) { leaktest.Main(sqltest.Tests{M: m, Shared: &servers}) }

const maxSize = 1 << 20

// each runs a test with both databases.
func each(t *testing.T, test func(t *testing.T, kind string)) {
	for _, kind := range []string{"postgres", "mysql"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			sqltest.Need(t, kind)
			test(t, kind)
		})
	}
}

func open(t *testing.T, address string) *Store {
	t.Helper()
	s, err := Open(t.Context(), address, maxSize)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func TestStore(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, kind string) {
		address := servers.Database(t, kind)
		backendtest.Run(t, func(t *testing.T) backend.Store { return open(t, address) })
	})
}

// Agents that start at the same time create the tables together, and find one store.
func TestOpen_together(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, kind string) {
		for range 10 {
			address := servers.Database(t, kind)
			ids := make([][16]byte, 5)
			var all sync.WaitGroup
			for i := range ids {
				all.Go(func() {
					s, err := Open(t.Context(), address, maxSize)
					if err != nil {
						t.Error(err)
						return
					}
					defer s.Close()
					ids[i] = s.ID()
				})
			}
			all.Wait()
			if ids[0] == [16]byte{} || slices.ContainsFunc(ids, func(id [16]byte) bool { return id != ids[0] }) {
				t.Fatalf("the store has the ids %x, want the same for all agents", ids)
			}
		}
	})
}

// Of changes that are committed together, those that conflict are refused, and only those.
func TestSave_conflictsInAGroup(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, kind string) {
		s := open(t, servers.Database(t, kind))
		old := make([]*backend.Session, 4)
		for i := range old {
			old[i] = backendtest.NewSession(backendtest.NewID(), session.Version{}, 10)
			if err := s.Save(t.Context(), backend.Change{Next: old[i]}); err != nil {
				t.Fatal(err)
			}
		}
		next := func(of *backend.Session) backend.Change {
			return backend.Change{Base: of.Version, Next: backendtest.NewSession(of.ID, of.Version, 10)}
		}
		fresh := backendtest.NewSession(backendtest.NewID(), session.Version{}, 10)
		outdated := next(next(old[1]).Next)
		raised, late := next(old[2]), next(old[3])
		raised.BaseDeadline, late.BaseDeadline = old[2].Deadline, old[3].Deadline.Add(time.Second)
		other := backendtest.NewSession(backendtest.NewID(), session.Version{}, 10)
		type named struct {
			name string
			backend.Change
		}
		for _, test := range []struct {
			changes []named
			refused []string
		}{
			{[]named{
				{"next", next(old[0])}, {"new", backend.Change{Next: fresh}}, {"outdated", outdated},
				{"raised", raised}, {"late", late}, {"missing", next(next(fresh).Next)},
			}, []string{"late", "missing", "outdated"}},
			{[]named{{"next", next(old[1])}, {"exists", backend.Change{Next: backendtest.NewSession(old[0].ID, session.Version{}, 10)}}}, []string{"exists"}},
			{[]named{{"twice", next(old[3])}, {"twice", next(old[3])}}, []string{"twice"}},
			{[]named{{"created twice", backend.Change{Next: other}}, {"created twice", backend.Change{Next: other}}}, []string{"created twice"}},
		} {
			for held := false; !held; <-time.After(time.Millisecond) { // once no commit runs, all changes wait
				s.groups.mu.Lock()
				held = !s.groups.running
				s.groups.running = true
				s.groups.mu.Unlock()
			}
			refused := make(chan string, len(test.changes))
			var all sync.WaitGroup
			for _, c := range test.changes {
				all.Go(func() {
					err := s.Save(t.Context(), c.Change)
					if errors.Is(err, backend.ErrConflict) {
						refused <- c.name
					} else if err != nil || latest(t, s, c.Next.ID) != c.Next.Version {
						t.Errorf("%s: %v; the store has %v", c.name, err, latest(t, s, c.Next.ID))
					}
				})
			}
			for waiting := 0; waiting < len(test.changes); <-time.After(time.Millisecond) {
				s.groups.mu.Lock()
				waiting = len(s.groups.waiting)
				s.groups.mu.Unlock()
			}
			s.commitGroups()
			all.Wait()
			close(refused)
			var names []string
			for name := range refused {
				names = append(names, name)
			}
			if slices.Sort(names); !slices.Equal(names, test.refused) {
				t.Errorf("%v were refused, want %v", names, test.refused)
			}
		}
	})
}

// startServer starts a server that only this test uses, with an empty database.
func startServer(t *testing.T, kind string) (server *sqltest.Server, address string) {
	t.Helper()
	server, err := sqltest.Start(kind, sqltest.Unsafe(kind))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	if address, err = server.Database("own"); err != nil {
		t.Fatal(err)
	}
	return server, address
}

// The server is killed under writers. What it has acknowledged is there when it is back, and
// what was refused with ErrUnavailable is not.
func TestSave_whileTheServerIsKilled(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, kind string) {
		server, address := startServer(t, kind)
		s := open(t, address)
		var saved, failed atomic.Int64
		ctx, stop := context.WithCancel(t.Context())
		var writers sync.WaitGroup
		for range 8 {
			writers.Go(func() {
				id, base := backendtest.NewID(), session.Version{}
				inDoubt := false // a change that has failed may still be made
				for ctx.Err() == nil || inDoubt {
					next := backendtest.NewSession(id, base, 100)
					err := s.Save(t.Context(), backend.Change{Base: base, Next: next})
					if err != nil {
						failed.Add(1)
						unavailable := errors.Is(err, backend.ErrUnavailable)
						has := latest(t, s, id)
						if has == base {
							inDoubt = inDoubt || !unavailable
							continue
						}
						if has != next.Version || unavailable && !inDoubt {
							t.Errorf("saving %v on %v: %v; the store has %v", next.Version, base, err, has)
							return
						}
					}
					saved.Add(1)
					base, inDoubt = next.Version, false
				}
				if has := latest(t, s, id); has != base {
					t.Errorf("the store has %v, want %v", has, base)
				}
			})
		}
		for range 3 {
			reach(t, &saved, saved.Load()+100)
			before := failed.Load()
			server.Kill()
			reach(t, &failed, before+1) // others may still ask what became of their last change
			if err := server.Run(); err != nil {
				t.Error(err)
				break
			}
		}
		reach(t, &saved, saved.Load()+100)
		stop()
		writers.Wait()
	})
}

// latest returns the version that the store has, as soon as it responds.
func latest(t *testing.T, s *Store, id session.ID) session.Version {
	for {
		got, err := s.Load(t.Context(), id)
		switch {
		case err == nil && got == nil:
			return session.Version{}
		case err == nil:
			return got.Version
		case !errors.Is(err, backend.ErrUnavailable):
			t.Errorf("%v, want ErrUnavailable", err)
			return session.Version{}
		}
		<-time.After(10 * time.Millisecond)
	}
}

// reach waits until a counter has a value.
func reach(t *testing.T, counter *atomic.Int64, value int64) {
	t.Helper()
	for end := time.Now().Add(time.Minute); counter.Load() < value; <-time.After(time.Millisecond) {
		if time.Now().After(end) {
			t.Errorf("%d after a minute, want %d", counter.Load(), value)
			return
		}
	}
}

// Once another server is the primary, nothing is loaded from the one before it: that may have old
// sessions.
func TestLoad_notFromAReplica(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, kind string) {
		server, address := startServer(t, kind)
		s := open(t, address)
		saved := backendtest.NewSession(backendtest.NewID(), session.Version{}, 10)
		if err := s.Save(t.Context(), backend.Change{Next: saved}); err != nil {
			t.Fatal(err)
		}
		demote := map[string]string{"postgres": "ALTER ROLE root SET default_transaction_read_only = on", "mysql": "SET GLOBAL read_only = 1"}[kind]
		if err := server.Exec(demote); err != nil {
			t.Fatal(err)
		}
		s.db.SetMaxIdleConns(-1) // as if the connections had reached their age
		for _, id := range []session.ID{saved.ID, backendtest.NewID()} {
			if got, err := s.Load(t.Context(), id); !errors.Is(err, backend.ErrUnavailable) {
				t.Errorf("loaded %v, %v; want ErrUnavailable", got, err)
			}
		}
		wantError(t, address, 1, "the database accepts no changes; use the address of the primary")
	})
}

// A change that the server may still make is not refused with ErrUnavailable.
func TestSave_mayStillBeMade(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, kind string) {
		s := open(t, servers.Database(t, kind))
		first := backendtest.NewSession(backendtest.NewID(), session.Version{}, 10)
		if err := s.Save(t.Context(), backend.Change{Next: first}); err != nil {
			t.Fatal(err)
		}
		lock, err := s.db.BeginTx(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = lock.Rollback() }()
		if _, err := lock.ExecContext(t.Context(), "UPDATE rondel_sessions SET size = 1"); err != nil {
			t.Fatal(err)
		}
		next := backendtest.NewSession(first.ID, first.Version, 10)
		save := func() error {
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			return s.Save(ctx, backend.Change{Base: first.Version, Next: next})
		}
		err = save()
		for end := time.Now().Add(time.Minute); errors.Is(err, backend.ErrUnavailable) && time.Now().Before(end); { // a busy machine has not even sent it
			err = save()
		}
		if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, backend.ErrUnavailable) {
			t.Errorf("%v, want that it has timed out and may still be made", err)
		}
	})
}

// Somebody who locks a session's row does not keep others from being saved.
func TestSave_besideALockedSession(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, kind string) {
		s := open(t, servers.Database(t, kind))
		locked := backendtest.NewSession(backendtest.NewID(), session.Version{}, 10)
		if err := s.Save(t.Context(), backend.Change{Next: locked}); err != nil {
			t.Fatal(err)
		}
		lock, err := s.db.BeginTx(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := lock.ExecContext(t.Context(), s.statement("UPDATE rondel_sessions SET size = 1 WHERE id = ?"), []byte(locked.ID)); err != nil {
			t.Fatal(err)
		}
		waiting := make(chan error, 1)
		go func() {
			waiting <- s.Save(t.Context(), backend.Change{Base: locked.Version, Next: backendtest.NewSession(locked.ID, locked.Version, 10)})
		}()
		var others sync.WaitGroup
		for range 8 {
			others.Go(func() {
				id, base := backendtest.NewID(), session.Version{}
				for range 10 {
					next := backendtest.NewSession(id, base, 10)
					if err := s.Save(t.Context(), backend.Change{Base: base, Next: next}); err != nil {
						t.Error(err)
						return
					}
					base = next.Version
				}
			})
		}
		others.Wait()
		if err := lock.Rollback(); err != nil {
			t.Error(err)
		}
		// On a busy machine the others take so long that this one gives up.
		if err := <-waiting; err != nil && !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, backend.ErrUnavailable) {
			t.Error(err)
		}
	})
}

// Several changes in one transaction succeed together, whatever bytes they have and whatever defaults
// the server has.
func TestSaveAll(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, kind string) {
		address := servers.Database(t, kind)
		if kind == "mysql" {
			server, err := sqltest.Start(kind, sqltest.Unsafe(kind), "autocommit=0", "sql-mode=ORACLE")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(server.Close)
			if address, err = server.Database("defaults"); err != nil {
				t.Fatal(err)
			}
		}
		s := open(t, address)
		sessions := make([]*backend.Session, 37)
		for range 3 {
			changes := make([]*groupedChange, len(sessions))
			for i, old := range sessions {
				c := backend.Change{}
				if old == nil {
					c.Next = backendtest.NewSession(backendtest.NewID(), session.Version{}, i)
				} else {
					c.Base, c.Next = old.Version, backendtest.NewSession(old.ID, old.Version, 100*i)
				}
				if i%2 == 0 && old != nil {
					c.BaseDeadline = old.Deadline
				}
				c.Next.Group, c.Next.Principal = "\xff\x00'\\", "é"
				sessions[i], changes[i] = c.Next, &groupedChange{Change: c}
				changes[i].statement, changes[i].args = s.statementOf(c)
			}
			err := s.run(t.Context(), func(ctx context.Context, conn *sql.Conn) error {
				rows, err := s.saveAll(ctx, conn, changes)
				if slices.Contains(rows, 0) {
					t.Errorf("rows changed: %v", rows)
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		alone := backendtest.NewSession(sessions[0].ID, sessions[0].Version, 10)
		if err := s.Save(t.Context(), backend.Change{Base: sessions[0].Version, Next: alone}); err != nil {
			t.Fatal(err)
		}
		sessions[0] = alone
		again := open(t, address)
		for _, want := range sessions {
			if got, err := again.Load(t.Context(), want.ID); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%v, %v; want %v", got, err, want)
			}
		}
	})
}
