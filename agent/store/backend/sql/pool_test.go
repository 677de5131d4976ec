package sql

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/rondel-project/rondel/agent/store/backend"
)

// limitedUser creates a user with the password "secret" that may open so many connections.
func limitedUser(t *testing.T, kind, address string, limit int) (name string) {
	must(t, open(t, address).Close())
	name = fmt.Sprint("ada", rand.Uint32())
	create := map[string]string{"postgres": "CREATE ROLE %s LOGIN CONNECTION LIMIT %d", "mysql": "CREATE USER %s IDENTIFIED BY 'secret' WITH MAX_USER_CONNECTIONS %d"}[kind]
	execute(t, address, fmt.Sprintf(create, name, limit), "GRANT ALL ON rondel_store TO "+name, "GRANT ALL ON rondel_sessions TO "+name)
	return name
}

// crowd has 32 clients use a store at once.
func crowd(t *testing.T, s *Store) {
	var wait sync.WaitGroup
	for range 32 {
		wait.Go(func() {
			for range 10 {
				if err := loadWithin(t, s, time.Minute); err != nil {
					t.Error(err)
					return
				}
			}
			if err := saveNew(t.Context(), s); err != nil {
				t.Error(err)
			}
		})
	}
	wait.Wait()
}

func TestPool_followsTheServersLimit(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, kind string) {
		address := servers.Database(t, kind)
		crowd(t, open(t, as(limitedUser(t, kind, address, 2), address)))
	})
}

// fullServer has no room for any connection.
type fullServer struct{ driver.Connector }

func (fullServer) Connect(context.Context) (driver.Conn, error) {
	return nil, &pgconn.PgError{Code: "53300"}
}

func TestPool_shrinksAndGrowsAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newPool(t.Context(), &database{dialect: postgresDialect(), hosts: []driver.Connector{fullServer{}}, connections: 4})
		ctx, cancel := context.WithTimeout(t.Context(), growEvery/2)
		defer cancel()
		if _, err := p.conn(ctx); p.problem(err) != full || p.db.Stats().MaxOpenConnections != 1 {
			t.Errorf("%v with %+v; want the server's error and a size of 1", err, p.db.Stats())
		}
		time.Sleep(10 * growEvery)
		if size := p.db.Stats().MaxOpenConnections; size != 4 {
			t.Errorf("size %d, want 4", size)
		}
		must(t, p.db.Close())
	})
}

func TestPool_sizeFromTheAddress(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, kind string) {
		s := open(t, servers.Database(t, kind)+"&pool_max_conns=1")
		crowd(t, s)
		if n := s.db.Stats().OpenConnections; n != 1 {
			t.Errorf("%d connections, want 1", n)
		}
	})
}

func TestPool_connectingOutlastsRequests(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, kind string) {
		r := newRelay(t, kind)
		s := open(t, kind+"://root@"+r.addr+databasePath(t, kind)+map[string]string{"postgres": "?sslmode=disable&connect_timeout=60", "mysql": "?timeout=60s"}[kind])
		s.pool.closeIdle()
		r.setSilent(true)
		r.accepted.Store(0)
		for range 5 {
			if err := loadWithin(t, s, 20*time.Millisecond); !errors.Is(err, backend.ErrUnavailable) {
				t.Errorf("%v, want ErrUnavailable", err)
			}
		}
		r.setSilent(false)
		must(t, loadWithin(t, s, time.Minute))
		if n := r.accepted.Load(); n != 1 {
			t.Errorf("%d attempts to connect, want 1", n)
		}
	})
}
