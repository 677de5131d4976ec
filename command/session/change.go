package session

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// holders names the members that have a change.
func holders(m *api.Mutation) string {
	return "held by " + replicas(append([]string{m.Owner}, m.Replicas...), m.Missing)
}

// replicas names the members that hold replicas, and says how many others should.
func replicas(names []string, missing int) string {
	if missing > 0 {
		names = append(slices.Clone(names), fmt.Sprintf("%d missing", missing))
	}
	return strings.Join(names, ", ")
}

// Put changes attributes.
type Put struct {
	flags.Base
	replace, text bool
}

// NewPut returns the command.
func NewPut(streams term.Streams) *Put {
	c := &Put{Base: flags.NewBase(streams, flags.Usage{
		Name: "session put", Synopsis: "Change a session's attributes",
		Operands: "ID NAME=VALUE...", Min: 1, Max: -1, Args: "the id of a session",
		Text: "Sets attributes of a session and leaves the others as they are; null removes one. " + valueHelp + "\n\n" +
			"The command returns when the owner and the replicas have the change, and shows these members.",
		Examples: []string{"rondel session put 5bYx… user=ada visits=3", "rondel session put 5bYx… cart=null", "rondel session put -replace 5bYx… user=ada"},
	})}
	c.Bool(&c.replace, "replace", "remove all attributes that are not given")
	c.Bool(&c.text, "text", "store every VALUE as text")
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Put) run(ctx context.Context, client *api.Client, args []string) error {
	values, err := attributes(args[1:], c.text)
	if err != nil {
		return err
	}
	if len(values) == 0 && !c.replace {
		return flags.Misuse("a NAME=VALUE to set is missing")
	}
	change := client.Sessions().Patch
	if c.replace {
		change = client.Sessions().Put
	}
	m, err := change(ctx, flags.SessionID(args[0]), values)
	if err != nil {
		return fmt.Errorf("change the session: %w", err)
	}
	return c.Show(m, func(w io.Writer) error {
		_, err := fmt.Fprintln(w, term.Clean(fmt.Sprintf("Version %d, %s.", m.Version, holders(m))))
		return err
	})
}

// Delete ends a session, or all of one user.
type Delete struct {
	flags.Base
	of api.SessionList
}

// NewDelete returns the command.
func NewDelete(streams term.Streams) *Delete {
	c := &Delete{Base: flags.NewBase(streams, flags.Usage{
		Name: "session delete", Synopsis: "Delete a session",
		Operands: "ID", Min: 0, Max: 1, Args: "the id of a session",
		Text:     "Deletes a session on all members. With -principal instead of an id, it deletes all sessions of one user.",
		Examples: []string{"rondel session delete 5bYx…", "rondel session delete -principal=ada -group=shop"},
	})}
	c.String(&c.of.Principal, "principal", "NAME", "delete all sessions of this principal")
	c.String(&c.of.Group, "group", "NAME", "with -principal: only those of this group")
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Delete) deleteAll(ctx context.Context, client *api.Client) error {
	list, err := listSessions(ctx, client, c.of, 0)
	if err != nil {
		return err
	}
	for _, s := range list {
		if _, err := client.Sessions().Delete(ctx, s.ID); err != nil && !api.IsNotFound(err) {
			return fmt.Errorf("delete a session: %w", err)
		}
	}
	return c.Show(struct{ Deleted int }{len(list)}, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "Deleted sessions: %d.\n", len(list))
		return err
	})
}

func (c *Delete) run(ctx context.Context, client *api.Client, args []string) error {
	switch {
	case len(args) == 0 && c.of.Principal != "":
		return c.deleteAll(ctx, client)
	case len(args) == 0 || c.of != api.SessionList{}:
		return flags.Misuse("give either the id of a session or -principal")
	}
	m, err := client.Sessions().Delete(ctx, flags.SessionID(args[0]))
	if err != nil {
		return fmt.Errorf("delete the session: %w", err)
	}
	return c.Show(m, func(w io.Writer) error {
		_, err := fmt.Fprintln(w, "Deleted.")
		return err
	})
}
