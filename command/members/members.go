package members

import (
	"context"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Command lists members.
type Command struct {
	flags.Base
	status   string
	detailed bool
}

// New returns the command.
func New(streams term.Streams) *Command {
	c := &Command{Base: flags.NewBase(streams, flags.Usage{
		Name: "members", Synopsis: "List the members of the cluster",
		Text: "Lists the members of the cluster, as the agent that you ask knows them, including those that have failed or left.\n\n" +
			"The load is the share of a machine's cores that is in use.",
		Examples: []string{"rondel members", "rondel members -status='failed|left'", "rondel members -format=json"},
	})}
	c.String(&c.status, "status", "REGEX", "only members whose whole status matches: alive, failed, leaving, left")
	c.Bool(&c.detailed, "detailed", "also show ids, requests and tags")
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Command) run(ctx context.Context, client *api.Client, _ []string) error {
	wanted, err := regexp.Compile(c.status)
	if err != nil {
		return flags.Misuse("option -status: %v", err)
	}
	wanted.Longest() // so that a match is the whole status if it can be
	all, err := client.Agent().Members(ctx)
	if err != nil {
		return fmt.Errorf("list the members: %w", err)
	}
	var list []api.Member
	for _, m := range all {
		if c.status == "" || wanted.FindString(m.Status) == m.Status {
			list = append(list, m)
		}
	}
	return c.Show(list, func(w io.Writer) error { return c.table(list).Write(w) })
}

func (c *Command) table(list []api.Member) *term.Table {
	header := []string{"Name", "Address", "Status", "Role", "Version", "Load", "Sessions"}
	virtual := slices.ContainsFunc(list, func(m api.Member) bool { return len(m.VirtualIPs) > 0 })
	if virtual {
		header = append(header, "VirtualIP")
	}
	zones := slices.ContainsFunc(list, func(m api.Member) bool { return m.Zone != "" })
	if zones {
		header = append(header, "Zone")
	}
	if c.detailed {
		header = append(header, "InFlight", "Requests/s", "ID", "Tags")
	}
	t := term.NewTable(header...)
	for _, m := range list {
		status := m.Status
		if m.Draining {
			status += ", draining"
		}
		row := []any{m.Name, net.JoinHostPort(m.Addr, strconv.Itoa(m.Port)), status, m.Role, m.Version, fmt.Sprintf("%.0f%%", m.Load.CPU*100), m.Sessions}
		if virtual {
			row = append(row, strings.Join(m.VirtualIPs, ","))
		}
		if zones {
			row = append(row, m.Zone)
		}
		if c.detailed {
			row = append(row, m.Load.InFlight, fmt.Sprintf("%.1f", m.Load.RequestRate), m.ID, tagText(m.Tags))
		}
		t.Row(row...)
	}
	return t
}

func tagText(tags map[string]string) string {
	var parts []string
	for k, v := range tags {
		parts = append(parts, k+"="+v)
	}
	slices.Sort(parts)
	return strings.Join(parts, ",")
}
