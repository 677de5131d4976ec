package sql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/store/backend"
)

// run calls f with a connection. It repeats f if the connection was lost before anything was
// sent, and if the server has undone what f did in favour of another call.
func (s *Store) run(ctx context.Context, f func(context.Context, *sql.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	defer func(start time.Time) {
		// If the host has gone silent, each idle connection would cost another request.
		if ctx.Err() != nil && time.Since(start) >= silence {
			s.pool.closeIdle()
		}
	}(time.Now())
	for tries := 0; ; tries++ {
		conn, err := s.pool.conn(ctx)
		if err != nil {
			return unavailable(err)
		}
		err = f(ctx, conn)
		problem := s.problem(err)
		if problem == readOnly { // there may be a new primary, which only new connections find
			_ = conn.Raw(func(any) error { return driver.ErrBadConn })
			s.pool.closeIdle() // loads from them could return old sessions
		}
		conn.Close()
		if problem == pooled {
			return fmt.Errorf("%w; behind a pooler without prepared statements, add default_query_exec_mode=exec to the address", err)
		}
		if problem != contention && !errors.Is(err, driver.ErrBadConn) || tries > max(connections, s.pool.connections) || ctx.Err() != nil {
			return err
		}
	}
}

// oneLine is an error whose text is written on one line.
type oneLine struct{ error }

func (e oneLine) Error() string { return strings.Join(strings.Fields(e.error.Error()), " ") }
func (e oneLine) Unwrap() error { return e.error }

// unavailable says of an error that nothing has changed, except of a conflict, which says it
// itself.
func unavailable(err error) error {
	if err == nil || errors.Is(err, backend.ErrConflict) || errors.Is(err, backend.ErrUnavailable) {
		return err
	}
	return fmt.Errorf("%w: %w", backend.ErrUnavailable, err)
}

var placeholder = regexp.MustCompile(`\?`)

// statement returns a statement with the database's own placeholders.
func (s *Store) statement(text string) string {
	if s.name != "postgres" {
		return text
	}
	n := 0
	return placeholder.ReplaceAllStringFunc(text, func(string) string {
		n++
		return "$" + strconv.Itoa(n)
	})
}
