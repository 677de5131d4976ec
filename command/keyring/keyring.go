package keyring

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Command is one of the commands: all of them print the keyring.
type Command struct {
	flags.Base
	do func(ctx context.Context, o api.Operator, args []string) (*api.Keyring, error)
}

func newCommand(streams term.Streams, u flags.Usage, synopsis string, do func(context.Context, api.Operator, []string) (*api.Keyring, error)) *Command {
	u.Name, u.Synopsis = "keyring "+u.Name, synopsis
	c := &Command{Base: flags.NewBase(streams, u), do: do}
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

const idArgument = "the id of a secret, as `rondel keyring list` shows it,"

// NewList returns the command that lists secrets.
func NewList(streams term.Streams) *Command {
	return newCommand(streams, flags.Usage{
		Name:     "list",
		Text:     "Lists the secrets that members accept, by id, and which one they use. The ids reveal nothing about the secrets.",
		Examples: []string{"rondel keyring list"},
	}, "List the secrets that members accept", func(ctx context.Context, o api.Operator, _ []string) (*api.Keyring, error) {
		return o.Keyring(ctx)
	})
}

// NewInstall returns the command that installs a secret.
func NewInstall(streams term.Streams) *Command {
	return newCommand(streams, flags.Usage{
		Name: "install", Operands: "FILE", Min: 1, Max: 1, Args: "a file that `rondel keygen` has written",
		Text: "Makes all members accept one more secret. To change the secret of a running cluster, install a new one, use it, and remove the old one; no request fails meanwhile.\n\n" +
			"Members store it in their data directories, so you can change their configurations later, but do so before a new member joins or a failed one returns.",
		Examples: []string{"(umask 077; rondel keygen > new.hcl) && rondel keyring install new.hcl"},
	}, "Make all members accept one more secret", func(ctx context.Context, o api.Operator, args []string) (*api.Keyring, error) {
		list, err := secret.ReadFile(args[0])
		if err != nil {
			return nil, err
		}
		return o.InstallSecret(ctx, list[0].Text())
	})
}

// NewUse returns the command that changes the secret in use.
func NewUse(streams term.Streams) *Command {
	return newCommand(streams, flags.Usage{
		Name: "use", Operands: "ID", Min: 1, Max: 1, Args: idArgument,
		Text:     "Makes all members encrypt and sign with a secret that all of them accept.",
		Examples: []string{"rondel keyring use 3f9a61c2"},
	}, "Encrypt and sign with another secret", func(ctx context.Context, o api.Operator, args []string) (*api.Keyring, error) {
		return o.UseSecret(ctx, args[0])
	})
}

// NewRemove returns the command that removes a secret.
func NewRemove(streams term.Streams) *Command {
	return newCommand(streams, flags.Usage{
		Name: "remove", Operands: "ID", Min: 1, Max: 1, Args: idArgument,
		Text:     "Makes all members reject a secret that none of them uses. API tokens that were signed with it become invalid.",
		Examples: []string{"rondel keyring remove 00ff61c2"},
	}, "Make all members reject a secret", func(ctx context.Context, o api.Operator, args []string) (*api.Keyring, error) {
		return o.RemoveSecret(ctx, args[0])
	})
}

func (c *Command) run(ctx context.Context, client *api.Client, args []string) error {
	k, err := c.do(ctx, client.Operator(), args)
	if err != nil {
		return fmt.Errorf("keyring: %w", err)
	}
	return c.Show(k, func(w io.Writer) error {
		table := term.NewTable("Secret", "Accepted by", "Used by")
		for _, s := range k.Secrets {
			table.Row(s.ID, fmt.Sprintf("%d of %d", s.AcceptedBy, k.Members), fmt.Sprintf("%d of %d", s.UsedBy, k.Members))
		}
		if err := table.Write(w); err != nil || len(k.Away) == 0 {
			return err
		}
		_, err := fmt.Fprintf(w, "\nFailed members: %s. Before they return, write the secret in use into their configurations.\n", term.Clean(strings.Join(k.Away, ", ")))
		return err
	})
}
