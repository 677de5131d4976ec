package sql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"sync"
	"time"
)

const (
	// connectionAge is when a connection is replaced. That finds a server that has taken over
	// from another one behind the same name.
	connectionAge = 5 * time.Minute

	// connectionIdle is when an unused connection is closed, to leave room for other agents.
	connectionIdle = time.Minute

	// growEvery is how often a pool that the server has limited tries one more connection.
	growEvery = time.Second

	// fullPause is the pause after the server had no room for a connection.
	fullPause = 20 * time.Millisecond
)

// pool adds two things to the pool of database/sql. Connecting outlasts the request that began
// it, and the pool shrinks to the number of connections that the server accepts.
type pool struct {
	*database
	db        *sql.DB
	ctx       context.Context // It is cancelled when the store is closed.
	abandoned chan *attempt   // No request waits for these.

	mu   sync.Mutex
	size int
}

// attempt is one attempt to connect.
type attempt struct {
	done  chan struct{} // It is closed once conn, err and at are set.
	conn  driver.Conn
	err   error
	at    time.Time
	claim func() bool // It reports false if the store was closed, which discards the attempt.
}

func newPool(ctx context.Context, d *database) *pool {
	p := &pool{database: d, ctx: ctx, abandoned: make(chan *attempt, d.connections)}
	p.db = sql.OpenDB(p)
	p.db.SetConnMaxLifetime(connectionAge)
	p.db.SetConnMaxIdleTime(connectionIdle)
	p.resize(func(int) int { return d.connections })
	go p.grow()
	return p
}

// conn returns a connection. If the server accepts no more, it waits for one that is open.
func (p *pool) conn(ctx context.Context) (*sql.Conn, error) {
	var rejected error
	for {
		conn, err := p.db.Conn(ctx)
		switch {
		case err != nil && ctx.Err() != nil && rejected != nil:
			return nil, rejected // it says more than the timeout
		case p.problem(err) != full:
			return conn, err
		}
		rejected = err
		time.Sleep(fullPause)
	}
}

// Connect implements driver.Connector. An attempt that takes longer than its request is left to
// the next request, since that would otherwise start over and fail in the same way.
func (p *pool) Connect(ctx context.Context) (driver.Conn, error) {
	a := p.attempt()
	select {
	case <-a.done:
		if p.problem(a.err) == full {
			// The open connections include this attempt.
			p.resize(func(size int) int { return min(size, p.db.Stats().OpenConnections-1) })
		}
		return a.conn, a.err
	case <-ctx.Done():
		a.claim = context.AfterFunc(p.ctx, a.discard)
		p.abandoned <- a // there is room: each attempt began in one of the pool's places, while none was abandoned
		return nil, ctx.Err()
	}
}

// attempt returns an abandoned attempt that is still of use, or starts one.
func (p *pool) attempt() *attempt {
	for {
		select {
		case a := <-p.abandoned:
			if !a.claim() {
				continue
			}
			if !a.isStale() {
				return a
			}
			a.discard()
		default:
			a := &attempt{done: make(chan struct{})}
			go func() {
				defer close(a.done)
				a.conn, a.err = p.database.Connect(p.ctx)
				a.at = time.Now()
			}()
			return a
		}
	}
}

// isStale reports whether the attempt has failed, or its connection has been idle for too long.
func (a *attempt) isStale() bool {
	select {
	case <-a.done:
		return a.err != nil || time.Since(a.at) > connectionIdle
	default:
		return false
	}
}

func (a *attempt) discard() {
	if <-a.done; a.err == nil {
		_ = a.conn.Close() // it was never used
	}
}

// grow brings the pool back to its full size, until the store is closed.
func (p *pool) grow() {
	for {
		select {
		case <-p.ctx.Done():
			return
		case <-time.After(growEvery):
			p.resize(func(size int) int { return size + 1 })
		}
	}
}

func (p *pool) resize(to func(size int) int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if size := min(max(to(p.size), 1), p.connections); size != p.size {
		p.size = size
		p.db.SetMaxOpenConns(size)
		p.db.SetMaxIdleConns(size)
	}
}

// closeIdle closes the connections that are not in use.
func (p *pool) closeIdle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.db.SetMaxIdleConns(-1)
	p.db.SetMaxIdleConns(p.size)
}
