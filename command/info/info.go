package info

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Command shows an agent's figures.
type Command struct {
	flags.Base
	config bool
}

// New returns the command.
func New(streams term.Streams) *Command {
	c := &Command{Base: flags.NewBase(streams, flags.Usage{
		Name: "info", Synopsis: "Show the state and metrics of an agent",
		Text: "Shows the state of an agent's parts: Raft, gossip, the ring, sessions and the proxy. Use it to find the cause of a problem. With -format=json all values are strings.\n\n" +
			"With -config it shows every option that the agent runs with, and where the value comes from: a file and line, a variable of the environment, a flag, an entry or a setting of the cluster, or the default.",
		Examples: []string{"rondel info", "rondel info -format=json", "rondel info -config"},
	})}
	c.Bool(&c.config, "config", "show the configuration in force, and where each value comes from")
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Command) run(ctx context.Context, client *api.Client, _ []string) error {
	if c.config {
		return c.showConfig(ctx, client)
	}
	self, err := client.Agent().Self(ctx)
	if err != nil {
		return fmt.Errorf("read the agent's state: %w", err)
	}
	stats := self.Stats
	if stats == nil {
		stats = map[string]map[string]string{}
	}
	return c.Show(stats, func(w io.Writer) error {
		for _, part := range slices.Sorted(maps.Keys(stats)) {
			if _, err := fmt.Fprintf(w, "%s:\n", term.Clean(part)); err != nil {
				return err
			}
			t := term.NewTable()
			for _, name := range slices.Sorted(maps.Keys(stats[part])) {
				t.Row("  "+name, stats[part][name])
			}
			if err := t.Write(w); err != nil {
				return err
			}
		}
		return nil
	})
}

func (c *Command) showConfig(ctx context.Context, client *api.Client) error {
	options, err := client.ConfigEntries().Effective(ctx)
	if err != nil {
		return fmt.Errorf("read the agent's configuration: %w", err)
	}
	return c.Show(options, func(w io.Writer) error {
		t := term.NewTable("Option", "Value", "Origin")
		for _, o := range options {
			t.Row(o.Option, o.Value, o.Origin)
		}
		if err := t.Write(w); err != nil {
			return err
		}
		return noteDeployments(ctx, client.Agent(), w)
	})
}

// noteDeployments names the instances that `rondel deploy` has taken away from the addresses in the configuration.
func noteDeployments(ctx context.Context, agent api.Agent, w io.Writer) error {
	instances, err := agent.Services(ctx)
	if err != nil {
		return fmt.Errorf("list the instances: %w", err)
	}
	for _, s := range instances {
		if s.Overrides == "" {
			continue
		}
		at := cmp.Or(s.Socket, net.JoinHostPort(s.Address, strconv.Itoa(s.Port)))
		if _, err := fmt.Fprintln(w, term.Clean(fmt.Sprintf("Note: %s is at %s, not at %s: `rondel deploy` has switched it.", s.ID, at, s.Overrides))); err != nil {
			return err
		}
	}
	return nil
}
