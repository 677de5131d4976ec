package drain

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/handover"
	"github.com/rondel-project/rondel/command/term"
)

// Command drains a member.
type Command struct {
	flags.Base
	enable, disable, wait bool
	node                  string
	deadline              time.Duration
}

// New returns the command.
func New(streams term.Streams) *Command {
	c := &Command{Base: flags.NewBase(streams, flags.Usage{
		Name: "drain", Synopsis: "Drain a member: move all its sessions to other members",
		Text: "Drains a member, which remains in the cluster: it gets no new sessions, and its instances get no new clients if others can serve them. It hands its sessions over to other members, a few slots at a time, " +
			"and serves them until then. When it stops afterwards, no session has to move, and the users of its instances continue at others. " +
			"Its virtual IPs move too, which breaks WebSockets to them, and requests that run for more than another 6 s. " +
			"It stays drained until -disable, also after a restart.\n\n" +
			"With -wait the command returns when the member holds no session and no replica that is needed. If -deadline is over before that, the command shows what remains and exits with 1; " +
			"the drain continues, and `rondel drain -wait` waits for it again.",
		Option:   "node",
		Examples: []string{"rondel drain -enable -wait", "rondel drain -enable -wait -deadline=10m -node=web3", "rondel drain -disable -node=web3"},
	})}
	c.Bool(&c.enable, "enable", "begin")
	c.Bool(&c.disable, "disable", "stop draining: the member gets new sessions again, and its share of the slots")
	c.Bool(&c.wait, "wait", "return when the last session has moved, with progress on stderr")
	c.Duration(&c.deadline, "deadline", "how long -wait waits, e.g. 10m (default: until it is done)")
	c.String(&c.node, "node", "NODE", "the member to drain (default: the agent that gets the command)")
	c.WithAgent(c.run)
	return c
}

func (c *Command) check() error {
	switch {
	case c.enable && c.disable, !c.enable && !c.disable && !c.wait:
		return flags.Misuse("use either -enable or -disable, or -wait alone for a running drain")
	case c.disable && c.wait:
		return flags.Misuse("option -wait does not work with -disable: there is nothing to wait for")
	case c.deadline > 0 && !c.wait:
		return flags.Misuse("option -deadline needs -wait: it ends the waiting, not the drain")
	}
	return nil
}

func (c *Command) run(ctx context.Context, client *api.Client, _ []string) error {
	if err := c.check(); err != nil {
		return err
	}
	name := c.node
	switch {
	case c.enable || c.disable:
		out, err := client.Agent().DrainMember(ctx, c.node, c.enable)
		if err != nil {
			return fmt.Errorf("drain: %w", err)
		}
		name = out.Node
	case name == "":
		self, err := client.Agent().Self(ctx)
		if err != nil {
			return fmt.Errorf("read the agent's name: %w", err)
		}
		name = self.Member.Name
	}
	if c.disable {
		_, err := fmt.Fprintf(c.Out, "%s gets sessions again.\n", term.Clean(name))
		return err
	}
	if c.enable {
		c.warn(ctx, client, name)
	}
	if !c.wait {
		_, err := fmt.Fprintf(c.Out, "%s is draining: it gets no new sessions and hands over its own. `rondel drain -wait -node=%s` waits for the end.\n", term.Clean(name), term.Clean(name))
		return err
	}
	return c.follow(ctx, client, name)
}

// warn warns if fewer members remain than a session has copies.
func (c *Command) warn(ctx context.Context, client *api.Client, name string) {
	info, _, err := client.Ring().Get(ctx, api.Wait{})
	if err != nil {
		return // the next request fails as well, and reports it
	}
	left := 0
	for _, m := range info.Members {
		if m.Name != name && !m.Draining && m.State == "up" {
			left++
		}
	}
	if left == 1 {
		fmt.Fprintln(c.Err, "Only one other member can hold sessions now: they have no second copy until another member joins.")
	}
}

func (c *Command) follow(ctx context.Context, client *api.Client, name string) error {
	if c.deadline > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.deadline)
		defer cancel()
	}
	w := handover.Watcher{Client: client, Err: c.Err}
	last, err := w.Until(ctx, func(info *api.RingInfo) string { return handover.Left(info, name) }, func(info *api.RingInfo) (bool, error) {
		m := handover.Find(info, name)
		switch {
		case m == nil:
			return false, fmt.Errorf("wait for %s: %w; `rondel ring` lists the members that are", name, handover.ErrGone)
		case !m.Draining:
			return false, fmt.Errorf("%s is not draining; `rondel drain -enable -node=%s` starts that", name, name)
		}
		return m.Owned+m.Copies == 0, nil
	})
	switch {
	case err == nil:
		_, err = fmt.Fprintf(c.Out, "%s is drained: it has no sessions left.\n", term.Clean(name))
		return err
	case errors.Is(err, context.DeadlineExceeded) && last != nil:
		return fmt.Errorf("after %s %s; the drain continues, `rondel drain -wait -node=%s` waits for it again", c.deadline, handover.Left(last, name), name)
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("interrupted; the drain of %s continues, `rondel drain -disable -node=%s` ends it", name, name)
	}
	return err
}
