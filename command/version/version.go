package version

import (
	"context"
	"fmt"
	"io"

	stamped "github.com/rondel-project/rondel/agent/version"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Command shows the version.
type Command struct{ flags.Base }

// New returns the command.
func New(streams term.Streams) *Command {
	c := &Command{Base: flags.NewBase(streams, flags.Usage{
		Name: "version", Synopsis: "Show the version of this binary",
		Text:     "Shows the version of this binary and the commit it was built from. `rondel members` shows the versions of running agents.",
		Examples: []string{"rondel version", "rondel version -format=json"},
	})}
	c.WithFormat()
	return c
}

// Run executes the command.
func (c *Command) Run(args []string) int {
	return c.Execute(args, func(context.Context, []string) error {
		info := stamped.Get()
		return c.Show(info, func(w io.Writer) error {
			_, err := fmt.Fprintln(w, info)
			return err
		})
	})
}
