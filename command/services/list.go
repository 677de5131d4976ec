package services

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// List lists instances.
type List struct {
	flags.Base
	local bool
}

// NewList returns the command.
func NewList(streams term.Streams) *List {
	c := &List{Base: flags.NewBase(streams, flags.Usage{
		Name: "services list", Synopsis: "List instances and their health",
		Text: "Lists the instances of applications that get traffic, on all members, with their health. " +
			"New sessions and running requests are those from the agent that you ask.",
		Examples: []string{"rondel services list", "rondel services list -local -format=json"},
	})}
	c.Bool(&c.local, "local", "only instances of the agent that you ask")
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *List) run(ctx context.Context, client *api.Client, _ []string) error {
	member := ""
	if c.local {
		self, err := client.Agent().Self(ctx)
		if err != nil {
			return fmt.Errorf("read the agent's name: %w", err)
		}
		member = self.Member.Name
	}
	all, _, err := client.Catalog().Services(ctx, api.Wait{})
	if err != nil {
		return fmt.Errorf("list the services: %w", err)
	}
	var list []api.CatalogInstance
	for _, service := range all {
		for _, i := range service.Instances {
			if !c.local || i.Member == member {
				list = append(list, i)
			}
		}
	}
	return c.Show(list, func(w io.Writer) error {
		t := term.NewTable("Service", "ID", "Member", "Address", "State", "Weight", "Backup", "Load", "InFlight", "Queued", "NewSessions", "Tags", "Reason")
		for _, i := range list {
			t.Row(i.Name, i.ID, i.Member, cmp.Or(i.Socket, net.JoinHostPort(i.Address, strconv.Itoa(i.Port))), state(i), i.Weight, i.Backup, fmt.Sprintf("%.0f%%", i.Load*100), i.InFlight, i.Queued, i.NewSessions, strings.Join(i.Tags, ","), cmp.Or(i.Reason, i.Errors))
		}
		return t.Write(w)
	})
}

// state returns the instance's health, or the reason why it gets less traffic.
func state(i api.CatalogInstance) string {
	switch {
	case i.Maintenance:
		return "maintenance"
	case i.Health == "critical":
	case !i.EjectedUntil.IsZero():
		return "ejected"
	case i.Drain:
		return "drain"
	}
	return i.Health
}
