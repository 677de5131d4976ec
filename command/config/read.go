package config

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Read prints an entry.
type Read struct{ flags.Base }

// NewRead returns the command.
func NewRead(streams term.Streams) *Read {
	c := &Read{flags.NewBase(streams, flags.Usage{
		Name: "config read", Synopsis: "Print an entry of the configuration that all agents share",
		Operands: "KIND NAME", Min: 2, Max: 2, Args: "an entry (its kind and name, as `rondel config list` shows them)",
		Text:     "Prints an entry as a block that you can edit and give to `rondel config write`. With -format=json it includes the version.",
		Examples: []string{"rondel config read route shop", "rondel config read route shop >shop.hcl"},
	})}
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Read) run(ctx context.Context, client *api.Client, args []string) error {
	e, err := client.ConfigEntries().Read(ctx, args[0], args[1])
	if err != nil {
		return fmt.Errorf("read %s %s: %w", args[0], args[1], err)
	}
	return c.Show(e, func(w io.Writer) error {
		text, err := config.Entry{Kind: e.Kind, Name: e.Name, Options: e.Options}.HCL()
		if err != nil {
			return err
		}
		_, err = io.WriteString(term.Escaping{To: w}, text)
		return err
	})
}

// List lists entries.
type List struct{ flags.Base }

// NewList returns the command.
func NewList(streams term.Streams) *List {
	c := &List{flags.NewBase(streams, flags.Usage{
		Name: "config list", Synopsis: "List the entries of the configuration that all agents share",
		Operands: "[KIND]", Max: 1, Args: "route, service or session",
		Text:     "Lists the entries of the cluster's configuration with their versions.",
		Examples: []string{"rondel config list", "rondel config list route"},
	})}
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *List) run(ctx context.Context, client *api.Client, args []string) error {
	kind := ""
	if len(args) > 0 {
		if kind = args[0]; !slices.Contains([]string{config.KindRoute, config.KindService, config.KindSession}, kind) {
			return flags.Misuse("%q is not a kind of entries: use route, service or session", kind)
		}
	}
	list, err := client.ConfigEntries().List(ctx, kind)
	if err != nil {
		return fmt.Errorf("list entries: %w", err)
	}
	return c.Show(list, func(w io.Writer) error {
		t := term.NewTable("Kind", "Name", "Version", "Written")
		for _, e := range list {
			t.Row(e.Kind, e.Name, e.Version, e.Written.Format(time.RFC3339))
		}
		return t.Write(w)
	})
}

// Versions lists the versions of an entry.
type Versions struct{ flags.Base }

// NewVersions returns the command.
func NewVersions(streams term.Streams) *Versions {
	c := &Versions{flags.NewBase(streams, flags.Usage{
		Name: "config versions", Synopsis: "List the last versions of an entry",
		Operands: "KIND NAME", Min: 2, Max: 2, Args: "an entry (its kind and name)",
		Text:     "Lists the last versions of an entry with their options, the newest first. The cluster keeps ten, also of a deleted entry. `rondel config restore` returns to one of them.",
		Examples: []string{"rondel config versions route shop"},
	})}
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Versions) run(ctx context.Context, client *api.Client, args []string) error {
	list, err := client.ConfigEntries().Versions(ctx, args[0], args[1])
	if err != nil {
		return fmt.Errorf("read the versions of %s %s: %w", args[0], args[1], err)
	}
	return c.Show(list, func(w io.Writer) error {
		t := term.NewTable("Version", "Written", "Options")
		for _, e := range list {
			options := string(e.Options)
			if e.Deleted {
				options = "deleted"
			}
			t.Row(e.Version, e.Written.Format(time.RFC3339), options)
		}
		return t.Write(w)
	})
}
