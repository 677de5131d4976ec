package sql

import (
	"context"
	"database/sql/driver"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// preparing is a connector for MySQL whose connections prepare the most frequent statements
// once, as those to PostgreSQL do by themselves. The server executes them in three quarters of
// the time.
type preparing struct {
	driver.Connector
	cfg *mysql.Config
}

// Connect implements driver.Connector.
func (c preparing) Connect(ctx context.Context) (driver.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, max(c.cfg.Timeout, connectTimeout)) // the driver's timeout does not cover the login
	defer cancel()
	conn, err := c.Connector.Connect(ctx)
	if syntax, ok := errors.AsType[*mysql.MySQLError](err); ok && (syntax.Number == 1064 || syntax.Number == 1054) {
		// The server quotes values, which may be secret, and not the name.
		syntax.Message = "one of these is no variable with a value in SQL syntax: " + strings.Join(slices.Sorted(maps.Keys(c.cfg.Params)), ", ")
	}
	if err != nil {
		return nil, err
	}
	prepared := &preparedConn{conn.(mysqlConn), map[string]driver.Stmt{}}
	if err := prepared.checkWritable(ctx); err != nil {
		conn.Close()
		return nil, err
	}
	return prepared, nil
}

// mysqlConn is what database/sql uses of a connection to MySQL.
type mysqlConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.NamedValueChecker
	driver.SessionResetter
	driver.Validator
}

type preparedConn struct {
	mysqlConn
	statements map[string]driver.Stmt
}

// checkWritable returns an error if the server is a replica: it may have old sessions. Some users may
// write there, so the server itself would not refuse their changes.
func (c *preparedConn) checkWritable(ctx context.Context) error {
	rows, err := c.mysqlConn.QueryContext(ctx, "SELECT 1 FROM dual WHERE @@read_only NOT IN ('0', 'OFF') OR @@innodb_read_only", nil)
	if err != nil {
		return err
	}
	defer rows.Close()
	switch err := rows.Next(make([]driver.Value, 1)); {
	case err == nil:
		return &mysql.MySQLError{Number: 1290, Message: "the server is read-only"}
	case errors.Is(err, io.EOF):
		return nil
	default:
		return err
	}
}

// prepare returns a statement that is worth it, else nil.
func (c *preparedConn) prepare(ctx context.Context, text string) (driver.Stmt, error) {
	switch {
	case text == loadStatement, strings.HasPrefix(text, insertStatement), strings.HasPrefix(text, "UPDATE rondel_sessions SET "):
	default:
		return nil, nil
	}
	if c.statements[text] == nil {
		statement, err := c.PrepareContext(ctx, text)
		if refused := (*mysql.MySQLError)(nil); errors.As(err, &refused) {
			return nil, nil // perhaps the server has no room for more (max_prepared_stmt_count)
		}
		if err != nil {
			return nil, err
		}
		c.statements[text] = statement
	}
	return c.statements[text], nil
}

// ExecContext implements driver.ExecerContext.
func (c *preparedConn) ExecContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Result, error) {
	statement, err := c.prepare(ctx, text)
	if err != nil {
		return nil, err
	}
	if statement == nil {
		return c.mysqlConn.ExecContext(ctx, text, args)
	}
	return statement.(driver.StmtExecContext).ExecContext(ctx, args)
}

// QueryContext implements driver.QueryerContext.
func (c *preparedConn) QueryContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Rows, error) {
	statement, err := c.prepare(ctx, text)
	if err != nil {
		return nil, err
	}
	if statement == nil {
		return c.mysqlConn.QueryContext(ctx, text, args)
	}
	return statement.(driver.StmtQueryContext).QueryContext(ctx, args)
}
