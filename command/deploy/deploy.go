package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Command is `rondel deploy`.
type Command struct {
	flags.Base
	to             api.Deployment
	timeout, drain time.Duration
}

// New returns the command.
func New(streams term.Streams) *Command {
	c := &Command{timeout: 30 * time.Second, drain: 30 * time.Second, Base: flags.NewBase(streams, flags.Usage{
		Name: "deploy", Synopsis: "Switch a service to its new version without downtime",
		Operands: "SERVICE", Min: 1, Max: 1, Args: "the service, or the id of its instance,",
		Text: "Replaces this machine's instance of a service by a new version, which you have started on another port or socket. " +
			"It waits until the new version is healthy, switches all proxies to it, and waits for the old version's requests. Users keep their sessions.\n\n" +
			"After exit code 0, stop the old version. If the new one is not healthy in time, or you interrupt that wait, nothing changes and the exit code is 1.\n\n" +
			"The switch survives reloads and restarts of the agent, until you change the instance's address, port or socket in the configuration.",
		Examples: []string{"rondel deploy shop -port=8081", "rondel deploy shop -socket=/run/shop/green.sock -check=/health -timeout=5m"},
	})}
	c.Int(&c.to.Port, "port", "N", "port of the new version")
	c.String(&c.to.Socket, "socket", "PATH", "unix socket of the new version")
	c.String(&c.to.Address, "address", "HOST", "address of the new version, if it has another one")
	c.String(&c.to.Check, "check", "PATH", "a path that must respond with 200 to 399, in addition to the instance's checks")
	c.Duration(&c.timeout, "timeout", "time for the new version to become healthy (default 30s)")
	c.Duration(&c.drain, "drain-timeout", "time for the old version's requests to finish (default 30s)")
	c.WithAgent(c.run)
	return c
}

func (c *Command) run(ctx context.Context, client *api.Client, args []string) (err error) {
	switch {
	case c.Given("port") == (c.to.Socket != ""):
		return flags.Misuse("say where the new version listens, with either -port or -socket")
	case c.to.Socket != "":
		if c.to.Socket, err = filepath.Abs(strings.TrimPrefix(c.to.Socket, "unix:")); err != nil {
			return err
		}
	case c.to.Port < 1 || c.to.Port > 65535:
		return flags.Misuse("option -port must be between 1 and 65535")
	}
	agent := client.Agent()
	instance, err := find(ctx, agent, args[0])
	if err != nil {
		return err
	}
	c.say("Waiting until the new version of %s is healthy.", instance.ID)
	done, err := c.switchWhenHealthy(ctx, agent, instance)
	if err != nil {
		return err
	}
	for _, warning := range done.Warnings {
		c.say("Warning: %s.", warning)
	}
	result := fmt.Sprintf("%s is at %s already.", instance.ID, done.To)
	if done.From != done.To {
		c.say("Switched to %s. Draining %s.", done.To, done.From)
		result = fmt.Sprintf("Deployed %s at %s. You can stop the old version at %s.", instance.ID, done.To, done.From)
	}
	// This is no failure: after one, a script would stop the version that has the traffic.
	if err := c.awaitDrained(ctx, agent, instance.ID); err != nil {
		c.say("Warning: %v. Stopping the old version may cut requests, event streams or WebSockets.", err)
		result = fmt.Sprintf("Deployed %s at %s.", instance.ID, done.To)
	}
	_, err = fmt.Fprintln(c.Out, term.Clean(result))
	return err
}

func (c *Command) say(format string, args ...any) {
	_, _ = fmt.Fprintln(c.Err, term.Clean(fmt.Sprintf(format, args...)))
}

// find returns the agent's instance with an id, or its only one of a service.
func find(ctx context.Context, agent api.Agent, name string) (found api.Service, err error) {
	all, err := agent.Services(ctx)
	if err != nil {
		return found, err
	}
	var ids, matches []string
	for _, s := range all {
		if s.ID == name {
			return s, nil
		}
		if ids = append(ids, s.ID); s.Name == name {
			found, matches = s, append(matches, s.ID)
		}
	}
	switch len(matches) {
	case 0:
		err = fmt.Errorf("this agent has no instance of %q to replace (it has %s): add the first one to the configuration, or with `rondel services register`", name, cmp.Or(strings.Join(ids, ", "), "none"))
	case 1:
	default:
		err = fmt.Errorf("%s has several instances here: name one of %s", name, strings.Join(matches, ", "))
	}
	return found, err
}

// switchWhenHealthy switches once the new version has been healthy for as long as its checks demand.
func (c *Command) switchWhenHealthy(ctx context.Context, agent api.Agent, instance api.Service) (*api.DeployResult, error) {
	var rise time.Duration
	for _, check := range instance.Checks {
		rise = max(rise, time.Duration(check.Rise-1)*check.Interval.Std())
	}
	waiting, cancel := context.WithTimeout(ctx, c.timeout+rise)
	defer cancel()
	var done *api.DeployResult
	why, outcome, failed := "the new version does not respond", "nothing was changed", time.Now()
	err := c.Await(waiting, 0, func(ctx context.Context) (string, error) {
		_, err := agent.Deploy(ctx, instance.ID, c.to, true)
		if err == nil && time.Since(failed) < rise {
			return fmt.Sprintf("it is healthy, and has to stay so for %s", rise), nil
		}
		if err == nil {
			// An interrupt must not hide whether the switch has happened.
			done, err = agent.Deploy(context.WithoutCancel(ctx), instance.ID, c.to, false)
			if api.IsUnreachable(err) && !errors.Is(err, syscall.ECONNREFUSED) {
				outcome = "the agent went away during the switch: keep both versions running, and repeat this command"
			}
		}
		if ctx.Err() != nil || !api.IsUnreachable(err) && !api.HasCode(err, api.CodeUnavailable) {
			return "", err
		}
		why, failed = err.Error(), time.Now()
		if response := (*api.Error)(nil); errors.As(err, &response) {
			why = response.Message
		}
		return why, nil
	})
	switch {
	case done != nil:
		return done, nil
	case ctx.Err() == nil && waiting.Err() != nil:
		return nil, fmt.Errorf("after %s %s; %s", c.timeout, why, outcome)
	}
	return nil, fmt.Errorf("%w; %s", err, outcome)
}

func (c *Command) awaitDrained(ctx context.Context, agent api.Agent, id string) error {
	return c.Await(ctx, c.drain, func(ctx context.Context) (string, error) {
		traffic, err := agent.ServiceTraffic(ctx, id)
		switch {
		case err != nil: // the agent may be restarting
			return err.Error(), nil
		case traffic.Replaced == nil:
			return "", nil
		}
		return fmt.Sprintf("the old version may still have requests from %s; running: %d", strings.Join(traffic.Replaced.Members, ", "), traffic.Replaced.InFlight), nil
	})
}
