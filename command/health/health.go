package health

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Command asks an agent about its health.
type Command struct {
	flags.Base
	wait, serving bool
}

// New returns the command.
func New(streams term.Streams) *Command {
	c := &Command{Base: flags.NewBase(streams, flags.Usage{
		Name: "health", Synopsis: "Show whether the next agent may be restarted, or wait until then",
		Text: "Shows whether it is safe to restart the next agent. A restart is safe if no session would be lost and a majority of the voters (the members that elect the leader) would keep running. If it is not safe, the command shows the reason and fails.\n\n" +
			"With -wait the command waits until a restart is safe, even if the agent has not started yet. This restarts all agents, one after the other:\n\n" +
			"  for m in web1 web2 web3; do\n    ssh -t $m 'sudo systemctl restart rondel && sudo rondel health -wait' || break\n  done",
		Examples: []string{"rondel health", "rondel health -wait", "rondel health -serving"},
	})}
	c.Bool(&c.wait, "wait", "wait until the next agent may be restarted, with progress on stderr")
	c.Bool(&c.serving, "serving", "check only whether this agent can create a session for a new visitor; use it as a load balancer's health check")
	c.WithAgent(c.run)
	return c
}

func (c *Command) run(ctx context.Context, client *api.Client, _ []string) error {
	usersGetErrors, moving, warned := false, 0, map[string]bool{}
	ask := func(ctx context.Context) (string, error) {
		question := client.Health().Agent
		if c.serving {
			question = client.Health().Serving
		}
		h, err := question(ctx)
		var lookup *net.DNSError
		switch {
		case errors.As(err, &lookup) && lookup.IsNotFound:
			return "", fmt.Errorf("there is no host named %s: check -http-addr and RONDEL_HTTP_ADDR", lookup.Name)
		case c.wait && lookup != nil:
			return "Not yet: the name " + lookup.Name + " cannot be resolved", nil
		case c.wait && api.IsUnreachable(err):
			return fmt.Sprintf("Not yet: %v", err), nil
		case err != nil:
			return "", fmt.Errorf("read the agent's health: %w", err)
		}
		for _, w := range h.Warnings {
			if !warned[withoutNumbers(w)] {
				fmt.Fprintf(c.Err, "Warning: %s\n", term.Clean(w))
			}
		}
		for _, w := range h.Warnings { // only now, since those of one response may differ in just a number
			warned[withoutNumbers(w)] = true
		}
		if h.Healthy {
			usersGetErrors, moving = h.UsersGetErrors, h.Moving
			return "", nil
		}
		return "Not yet: " + strings.Join(h.Reasons, "; "), nil
	}
	if c.wait {
		if err := c.Await(ctx, 0, withoutRepeats(ask)); err != nil {
			return err
		}
	} else if left, err := ask(ctx); err != nil {
		return err
	} else if left != "" {
		return errors.New(left)
	}
	if c.serving {
		_, err := fmt.Fprintln(c.Out, "Healthy: the agent serves requests.")
		return err
	}
	members, err := client.Agent().Members(ctx)
	if err != nil {
		return fmt.Errorf("list the members: %w", err)
	}
	result := "Healthy: the next agent may be restarted."
	if usersGetErrors {
		result = "The next agent may be restarted, but users get errors."
	}
	if moving > 0 {
		fmt.Fprintf(c.Err, "Note: not every member has its share yet. Slots that still have to move: %d.\n", moving)
	}
	if names := notUpgraded(members); len(names) > 0 {
		fmt.Fprintf(c.Err, "Note: an upgrade is under way. New features wait until these members are upgraded or have left: %s.\n", term.Clean(strings.Join(names, ", ")))
	}
	_, err = fmt.Fprintln(c.Out, result)
	return err
}

// repeatAfter is how long a reason is not shown again with other numbers.
const repeatAfter = 30 * time.Second

// numbers matches counts and ports, but not the digits in a name.
var numbers = regexp.MustCompile(`\b\d+\b`)

func withoutNumbers(text string) string { return numbers.ReplaceAllString(text, "#") }

// withoutRepeats keeps the last text while ask returns one that was shown lately, numbers aside.
func withoutRepeats(ask func(context.Context) (string, error)) func(context.Context) (string, error) {
	last, shown := "", map[string]time.Time{}
	return func(ctx context.Context) (string, error) {
		text, err := ask(ctx)
		if kind := withoutNumbers(text); text == "" || time.Since(shown[kind]) >= repeatAfter {
			last, shown[kind] = text, time.Now()
		}
		return last, err
	}
}
