package sql

import (
	"context"
	"database/sql"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/backend/backendtest"
	"github.com/rondel-project/rondel/agent/store/backend/sqltest"
	"github.com/rondel-project/rondel/agent/store/session"
)

// BenchmarkSave compares Save with the same statement, sent by the driver itself from as many
// clients. Both take turns, so that a busy machine disturbs both.
func BenchmarkSave(b *testing.B) {
	for _, kind := range []string{"postgres", "mysql"} {
		b.Run(kind, func(b *testing.B) {
			server, err := sqltest.Start(kind)
			if err != nil {
				b.Fatal(err)
			}
			defer server.Close()
			address, err := server.Database("bench")
			if err != nil {
				b.Fatal(err)
			}
			s, err := Open(b.Context(), address, 1<<20)
			if err != nil {
				b.Fatal(err)
			}
			defer s.Close()
			clients := make([]*client, 8)
			for i := range clients {
				clients[i] = &client{next: backendtest.NewSession(backendtest.NewID(), session.Version{}, 1000)}
				if err := s.Save(b.Context(), backend.Change{Next: clients[i].next}); err != nil {
					b.Fatal(err)
				}
				if err := clients[i].connect(b, s, address); err != nil {
					b.Fatal(err)
				}
			}
			var took [2]time.Duration
			for b.Loop() {
				for way, save := range []func(*client, backend.Change) error{
					func(_ *client, change backend.Change) error { return s.Save(b.Context(), change) },
					func(c *client, change backend.Change) error { return c.direct(change) },
				} {
					start := time.Now()
					var all sync.WaitGroup
					for _, c := range clients {
						all.Go(func() {
							for range 50 {
								base := c.next.Version
								c.next = backendtest.NewSession(c.next.ID, base, 1000)
								if err := save(c, backend.Change{Base: base, Next: c.next}); err != nil {
									b.Error(err)
								}
							}
						})
					}
					all.Wait()
					took[way] += time.Since(start)
				}
			}
			saves := float64(b.N * 50 * len(clients))
			b.ReportMetric(float64(took[0].Nanoseconds())/saves, "ns/save")
			b.ReportMetric(float64(took[1].Nanoseconds())/saves, "ns/statement")
			b.ReportMetric(float64(took[0])/float64(took[1]), "ratio")
		})
	}
}

type client struct {
	next   *backend.Session
	direct func(backend.Change) error
}

// connect gives a client a connection without package sql's pool.
func (c *client) connect(b *testing.B, s *Store, address string) error {
	if s.name == "postgres" {
		conn, err := pgx.Connect(b.Context(), address)
		if err != nil {
			return err
		}
		b.Cleanup(func() { conn.Close(context.Background()) })
		c.direct = func(change backend.Change) error {
			_, args := s.statementOf(change)
			_, err := conn.Exec(b.Context(), s.update, args...)
			return err
		}
		return nil
	}
	_, connector, err := parseAddress(address)
	if err != nil {
		return err
	}
	db := sql.OpenDB(connector)
	b.Cleanup(func() { db.Close() })
	db.SetMaxOpenConns(1)
	statement, err := db.Prepare(s.update)
	if err != nil {
		return err
	}
	c.direct = func(change backend.Change) error {
		_, args := s.statementOf(change)
		_, err := statement.ExecContext(b.Context(), args...)
		return err
	}
	return nil
}
