package sql

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/store/backend"
)

// rowsPerStatement is the largest number of sessions that one statement changes.
const rowsPerStatement = 32

// mysqlSaveAll makes all changes in one transaction. If one is refused it makes none, since the
// server does not say which one it was.
func mysqlSaveAll(ctx context.Context, conn *sql.Conn, changes []*groupedChange) (rows []int64, err error) {
	rows = make([]int64, len(changes))
	if len(changes) == 1 { // one message is enough
		result, err := conn.ExecContext(ctx, changes[0].statement, changes[0].args...)
		if err == nil {
			rows[0], err = result.RowsAffected()
		}
		return rows, err
	}
	// At this isolation level, a session that is missing does not keep others from being created.
	_, err = conn.ExecContext(ctx, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; BEGIN")
	for _, statement := range []string{insertStatement, updateStatement, raiseStatement} {
		if err == nil {
			err = execBatch(ctx, conn, statement, changes)
		}
	}
	if err != nil {
		err = fmt.Errorf("%w: %w", errGroupFailed, err) // certainly, since there was no commit
	} else {
		_, err = conn.ExecContext(ctx, "COMMIT")
	}
	if err != nil {
		if _, failed := conn.ExecContext(ctx, "ROLLBACK"); failed != nil {
			_ = conn.Raw(func(any) error { return driver.ErrBadConn }) // closes it, which ends the transaction
		}
	}
	for i := range rows {
		rows[i] = 1
	}
	return rows, err // of all or none
}

// execBatch makes those changes that have a certain statement. It combines them, since a statement
// for each takes the server twice the time. It returns ErrConflict if one was refused.
func execBatch(ctx context.Context, conn *sql.Conn, statement string, changes []*groupedChange) error {
	var all [][]any // the arguments of each change
	for _, c := range changes {
		if c.statement == statement {
			all = append(all, c.args)
		}
	}
	for some := range slices.Chunk(all, rowsPerStatement) {
		text, args := combine(statement, some)
		result, err := conn.ExecContext(ctx, text, args...)
		if err != nil {
			return err
		}
		if rows, err := result.RowsAffected(); err != nil || int(rows) != len(some) {
			return cmp.Or(err, backend.ErrConflict)
		}
	}
	return nil
}

// combine returns a statement that does the same as one that is executed with each of several lists
// of arguments.
func combine(statement string, all [][]any) (text string, args []any) {
	if statement == insertStatement {
		_, row, _ := strings.Cut(statement, "VALUES")
		return statement + strings.Repeat(","+row, len(all)-1), slices.Concat(all...)
	}
	for len(all)%4 != 0 { // connections prepare statements of few sizes
		all = append(all, make([]any, len(all[0]))) // NULL is the id of no session
	}
	// The statement assigns from left to right. So data has the number of the change until it gets its
	// own value at last.
	set, where, _ := strings.Cut(statement, " WHERE ")
	list := strings.Repeat(", ?", len(all))
	text = strings.Replace(strings.ReplaceAll(set, "?", "ELT(data"+list+")"), "SET ", "SET data = FIELD(id"+list+"), ", 1) +
		" WHERE " + where + strings.Repeat(" OR "+where, len(all)-1)
	columns := strings.Count(set, "?")
	for i := range columns + 1 {
		for _, change := range all {
			args = append(args, change[(i+columns)%(columns+1)]) // the id, then the new values
		}
	}
	for _, change := range all {
		args = append(args, change[columns:]...)
	}
	return text, args
}
