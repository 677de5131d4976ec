package sql

import (
	"context"
	"database/sql"
	"errors"
	"io"
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/backend/backendtest"
	"github.com/rondel-project/rondel/agent/store/session"
)

// relay is a TCP port in front of the shared server.
type relay struct {
	addr     string
	silent   bool       // it holds back all bytes
	changed  *sync.Cond // guards silent
	accepted atomic.Int32
}

func newRelay(t *testing.T, kind string) *relay {
	socket := servers.Server(t, kind).Socket()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	r := &relay{addr: listener.Addr().String(), changed: sync.NewCond(&sync.Mutex{})}
	var wait sync.WaitGroup
	t.Cleanup(func() {
		r.setSilent(false)
		_ = listener.Close()
		wait.Wait()
	})
	wait.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			r.accepted.Add(1)
			server, err := net.Dial("unix", socket)
			if err != nil {
				t.Error(err)
				return
			}
			wait.Go(func() { r.copy(client, server) })
			wait.Go(func() { r.copy(server, client) })
		}
	})
	return r
}

func (r *relay) copy(to, from net.Conn) {
	_, _ = io.Copy(io.MultiWriter(r, to), from)
	_ = to.Close()
}

func (r *relay) setSilent(silent bool) {
	r.changed.L.Lock()
	defer r.changed.L.Unlock()
	r.silent = silent
	r.changed.Broadcast()
}

// Write blocks while the relay is silent.
func (r *relay) Write(b []byte) (int, error) {
	r.changed.L.Lock()
	defer r.changed.L.Unlock()
	for r.silent {
		r.changed.Wait()
	}
	return len(b), nil
}

// databasePath creates a database on the shared server, and returns /NAME.
func databasePath(t *testing.T, kind string) string {
	u, err := url.Parse(servers.Database(t, kind))
	must(t, err)
	return u.Path
}

func saveNew(ctx context.Context, s *Store) error {
	return s.Save(ctx, backend.Change{Next: backendtest.NewSession(backendtest.NewID(), session.Version{}, 10)})
}

func loadWithin(t *testing.T, s *Store, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	_, err := s.Load(ctx, backendtest.NewID())
	return err
}

// fill leaves n idle connections in the pool.
func fill(t *testing.T, s *Store, n int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var conns []*sql.Conn
	for range n {
		conn, err := s.pool.conn(ctx)
		must(t, err)
		conns = append(conns, conn)
	}
	for _, conn := range conns {
		must(t, conn.Close())
	}
}

func TestFailover_hostGoesSilent(t *testing.T) {
	t.Parallel()
	a, b := newRelay(t, "postgres"), newRelay(t, "postgres")
	b.setSilent(true)
	s := open(t, "postgres://root@"+a.addr+","+b.addr+databasePath(t, "postgres")+"?connect_timeout=600")
	fill(t, s, 8)
	a.setSilent(true)
	b.setSilent(false)
	for failed := 1; loadWithin(t, s, 1750*time.Millisecond) != nil; failed++ {
		if failed == 8 {
			t.Fatal("each idle connection to the silent host has cost a request")
		}
	}
	before := a.accepted.Load()
	fill(t, s, 8)
	if n := a.accepted.Load() - before; n >= 7 {
		t.Errorf("%d new connections began with the silent host", n)
	}
	must(t, saveNew(t.Context(), s))
}

func TestFailover_firstHostIsSilentAtTheStart(t *testing.T) {
	t.Parallel()
	a, b := newRelay(t, "postgres"), newRelay(t, "postgres")
	a.setSilent(true)
	must(t, saveNew(t.Context(), open(t, "postgres://root@"+a.addr+","+b.addr+databasePath(t, "postgres")+"?connect_timeout=600")))
}

func TestFailover_waitsForThePrimaryBesideAReplica(t *testing.T) {
	t.Parallel()
	hosts := newRelay(t, "postgres").addr + ",127.0.0.1:1"
	wantError(t, "postgres://root@"+hosts+databasePath(t, "postgres")+"?default_transaction_read_only=on", 1, "connection refused")
}

func TestFailover_findsAFullPrimaryAmongErrors(t *testing.T) {
	t.Parallel()
	d := &database{dialect: postgresDialect()}
	err := d.summarize([]error{&pgconn.PgError{Code: "25006"}, errors.New("timeout"), &pgconn.PgError{Code: "53300"}})
	if d.problem(err) != full {
		t.Errorf("%v does not count as a full server", err)
	}
}
