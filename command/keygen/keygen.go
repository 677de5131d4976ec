package keygen

import (
	"context"
	"fmt"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Command creates a secret.
type Command struct{ flags.Base }

// New returns the command.
func New(streams term.Streams) *Command {
	return &Command{Base: flags.NewBase(streams, flags.Usage{
		Name: "keygen", Synopsis: "Create the secret that protects a cluster",
		Text: "Prints a new random secret, as a line for the configuration. All agents of a cluster need the same secret: it encrypts the traffic between them and signs API tokens.\n\n" +
			"The command needs no agent.",
		Examples: []string{"rondel keygen", "(umask 077; rondel keygen > secret.hcl) && sudo install -o rondel -m 600 secret.hcl /etc/rondel.d/"},
	})}
}

// Run executes the command.
func (c *Command) Run(args []string) int {
	return c.Execute(args, func(context.Context, []string) error {
		_, err := fmt.Fprintln(c.Out, secret.New().Line())
		return err
	})
}
