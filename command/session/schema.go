package session

import (
	"context"
	"fmt"

	"github.com/rondel-project/rondel/agent/store/backend/sql"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Schema prints the tables of the store in a database.
type Schema struct{ flags.Base }

// NewSchema returns the command.
func NewSchema(streams term.Streams) *Schema {
	return &Schema{Base: flags.NewBase(streams, flags.Usage{
		Name: "session schema", Synopsis: "Print the SQL that creates the tables for sessions",
		Operands: "[postgres|mysql]", Max: 1,
		Text: "Prints the statements that create the tables in which `session.backend = \"sql\"` keeps sessions: for PostgreSQL, or with mysql for MySQL and MariaDB. " +
			"Agents create the tables themselves. If their user may not do that, let somebody run the statements who may, and grant the user SELECT, INSERT, UPDATE and DELETE on the tables.\n\n" +
			"The command needs no agent.",
		Examples: []string{"rondel session schema | psql shop", "rondel session schema mysql | mysql shop"},
	})}
}

// Run executes the command.
func (c *Schema) Run(args []string) int {
	return c.Execute(args, func(_ context.Context, args []string) error {
		database := "postgres"
		if len(args) > 0 {
			database = args[0]
		}
		text, err := sql.Schema(database)
		if err != nil {
			return flags.Misuse("%s", err)
		}
		_, err = fmt.Fprint(c.Out, text)
		return err
	})
}
