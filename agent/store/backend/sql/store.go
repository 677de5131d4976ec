package sql

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/session"
)

const (
	// callTimeout is how long one call may take: it waits for a connection, and then for the
	// server.
	callTimeout = 10 * time.Second

	// batch is how many rows Extend and Sweep change at once. Others wait for these rows.
	batch = 500
)

// Store keeps sessions in a database.
type Store struct {
	*dialect
	pool *pool
	db   *sql.DB // of the pool
	id   [16]byte

	ctx    context.Context // of groups and the pool; Close ends it
	cancel context.CancelFunc
	groups groups

	// Statements, in the database's own form.
	load, insert, update, raise string
}

const (
	columns         = "version, dead, group_name, principal, size, saved, deadline"
	loadStatement   = "SELECT " + columns + ", data FROM rondel_sessions WHERE id = ?"
	insertStatement = "INSERT INTO rondel_sessions (" + columns + ", data, id) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)"
	updateStatement = "UPDATE rondel_sessions SET version = ?, dead = ?, group_name = ?, principal = ?, size = ?, saved = ?, deadline = ?, data = ? WHERE id = ? AND version = ?"
	raiseStatement  = updateStatement + " AND deadline = ?"
)

// Open connects to the database and creates the tables if they are missing. The address begins
// with postgres:// or mysql://. maxSize is session.max_size. Open returns ErrUnavailable if it
// may succeed later without any change.
func Open(ctx context.Context, address string, maxSize int64) (*Store, error) {
	d, connector, err := parseAddress(address)
	if err != nil {
		return nil, fmt.Errorf("session.sql.dsn: %w", err)
	}
	s := &Store{dialect: d}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.pool = newPool(s.ctx, connector)
	s.db = s.pool.db
	s.load, s.insert = s.statement(loadStatement), s.statement(insertStatement)
	s.update, s.raise = s.statement(updateStatement), s.statement(raiseStatement)
	if err := s.prepare(ctx, maxSize); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// ID returns the id of the store.
func (s *Store) ID() [16]byte { return s.id }

// Close closes the connections.
func (s *Store) Close() error {
	s.cancel()
	return s.db.Close()
}

// Load returns the latest version of a session, or nil.
func (s *Store) Load(ctx context.Context, id session.ID) (*backend.Session, error) {
	out := &backend.Session{ID: id}
	err := s.run(ctx, func(ctx context.Context, conn *sql.Conn) error {
		return scan(conn.QueryRowContext(ctx, s.load, []byte(id)), out, &out.Data)
	})
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("load a session: %w", unavailable(err))
	}
	return out, nil
}

// scan reads the columns, and those behind them into more.
func scan(row interface{ Scan(...any) error }, s *backend.Session, more ...any) error {
	var version, group, principal []byte
	var saved, deadline int64
	if err := row.Scan(append([]any{&version, &s.Dead, &group, &principal, &s.Size, &saved, &deadline}, more...)...); err != nil {
		return err
	}
	s.Group, s.Principal = string(group), string(principal)
	s.Saved, s.Deadline = time.UnixMilli(saved), time.UnixMilli(deadline)
	var err error
	s.Version, err = session.ParseVersion(string(version))
	return err
}

// Save makes all changes or none.
func (s *Store) Save(ctx context.Context, changes ...backend.Change) error {
	err := errGroupFailed
	if len(changes) == 1 && len(changes[0].Next.Data) <= groupData && ctx.Err() == nil {
		err = s.saveGrouped(ctx, changes[0])
	}
	if errors.Is(err, errGroupFailed) {
		err = s.run(ctx, func(ctx context.Context, conn *sql.Conn) error { return s.saveAlone(ctx, conn, changes) })
	}
	if s.reported(err).undone {
		err = unavailable(err)
	}
	if err != nil {
		return fmt.Errorf("save a session: %w", err)
	}
	return nil
}

func (s *Store) saveAlone(ctx context.Context, conn *sql.Conn, changes []backend.Change) error {
	if len(changes) == 1 {
		return s.save(ctx, conn, changes[0])
	}
	tx, err := conn.BeginTx(ctx, nil)
	if err != nil {
		return unavailable(err)
	}
	for _, c := range changes {
		if err := s.save(ctx, tx, c); err != nil {
			_ = tx.Rollback()
			return unavailable(err)
		}
	}
	return tx.Commit()
}

func (s *Store) save(ctx context.Context, to interface {
	ExecContext(context.Context, string, ...any) (sql.Result, error)
}, c backend.Change,
) error {
	statement, args := s.statementOf(c)
	result, err := to.ExecContext(ctx, statement, args...)
	if s.problem(err) == duplicate {
		return backend.ErrConflict
	}
	if err != nil {
		return err
	}
	if rows, err := result.RowsAffected(); err != nil || rows == 0 {
		return cmp.Or(err, backend.ErrConflict)
	}
	return nil
}

// statementOf returns the statement that makes a change. It changes no row if there is a conflict.
func (s *Store) statementOf(c backend.Change) (statement string, args []any) {
	n, data := c.Next, c.Next.Data
	if data == nil {
		data = []byte{} // nil would be NULL
	}
	args = []any{n.Version.String(), n.Dead, []byte(n.Group), []byte(n.Principal), int64(n.Size), n.Saved.UnixMilli(), n.Deadline.UnixMilli(), data, []byte(n.ID)}
	switch {
	case c.Base == session.Version{}:
		return s.insert, args
	case c.BaseDeadline.IsZero():
		return s.update, append(args, c.Base.String())
	}
	return s.raise, append(args, c.Base.String(), c.BaseDeadline.UnixMilli())
}

// Extend sets later deadlines.
func (s *Store) Extend(ctx context.Context, deadlines []backend.Deadline) error {
	// Rows are always locked in the same order, so that calls rarely wait for each other.
	deadlines = slices.SortedFunc(slices.Values(deadlines), func(a, b backend.Deadline) int { return cmp.Compare(a.ID, b.ID) })
	for some := range slices.Chunk(deadlines, batch) {
		statement, args := s.extend(some)
		err := s.run(ctx, func(ctx context.Context, conn *sql.Conn) error {
			_, err := conn.ExecContext(ctx, s.statement(statement), args...)
			return err
		})
		if err != nil {
			return fmt.Errorf("extend deadlines: %w", unavailable(err))
		}
	}
	return nil
}

// List returns living sessions that match, ordered by id.
func (s *Store) List(ctx context.Context, f session.Filter) ([]backend.Session, error) {
	text, args := "SELECT "+columns+", id FROM rondel_sessions WHERE NOT dead AND deadline >= ?", []any{f.Now.Add(-f.Overdue).UnixMilli()}
	where := func(condition, value string) {
		if value != "" {
			text, args = text+" AND "+condition, append(args, []byte(value))
		}
	}
	// PostgreSQL has no index on rows without group or principal, and uses one only if the
	// statement itself excludes these rows.
	where("group_name <> '' AND group_name = ?", f.Group)
	where("principal <> '' AND principal = ?", f.Principal)
	where("id > ?", f.After)
	where("id >= ?", f.Prefix)
	where("id < ?", prefixEnd(f.Prefix))
	text += " ORDER BY id"
	if f.Limit > 0 {
		text += " LIMIT " + strconv.Itoa(f.Limit)
	}
	var out []backend.Session
	err := s.run(ctx, func(ctx context.Context, conn *sql.Conn) error {
		out = nil
		rows, err := conn.QueryContext(ctx, s.statement(text), args...)
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			var next backend.Session
			var id []byte
			if err := scan(rows, &next, &id); err != nil {
				return err
			}
			next.ID = session.ID(id)
			out = append(out, next)
		}
		return rows.Err()
	})
	if err != nil {
		return nil, fmt.Errorf("list sessions: %w", unavailable(err))
	}
	return out, nil
}

// prefixEnd returns the first text after all texts with a prefix, or "" if there is none.
func prefixEnd(prefix string) string {
	b := []byte(prefix)
	for len(b) > 0 && b[len(b)-1] == 0xff {
		b = b[:len(b)-1]
	}
	if len(b) == 0 {
		return ""
	}
	b[len(b)-1]++
	return string(b)
}
