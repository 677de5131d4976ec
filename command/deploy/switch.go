package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/term"
)

// deploy takes one instance through all steps.
func (c *Command) deploy(ctx context.Context, t target) error {
	verb, version, replaced := "Deployed", "new", "old"
	if c.to.Rollback {
		verb, version, replaced = "Rolled back", "previous", "replaced"
	}
	c.say("Waiting until the %s version of %s is healthy.", version, t)
	done, before, err := c.switchWhenHealthy(ctx, t, c.to)
	if err != nil {
		return err
	}
	for _, warning := range done.Warnings {
		c.say("Warning: %s.", warning)
	}
	result := fmt.Sprintf("%s is at %s already.", t, done.To)
	if done.From != done.To {
		c.say("Switched to %s. Draining %s.", done.To, done.From)
		if why := c.watchResponses(ctx, t, before); why != "" {
			return c.switchBack(ctx, t, done, why)
		}
		result = fmt.Sprintf("%s %s at %s. You can stop the %s version at %s.", verb, t, done.To, replaced, done.From)
	}
	// This is no failure: after one, a script would stop the version that has the traffic.
	if err := c.awaitDrained(ctx, t); err != nil {
		c.say("Warning: %v. Stopping the %s version may cut requests, event streams or WebSockets.", err, replaced)
		result = fmt.Sprintf("%s %s at %s.", verb, t, done.To)
	}
	_, err = fmt.Fprintln(c.Out, term.Clean(result))
	return err
}

// switchBack undoes a deployment, and returns the command's error.
func (c *Command) switchBack(ctx context.Context, t target, done *api.DeployResult, why string) error {
	c.say("Switching back: %s.", why)
	if _, _, err := c.switchWhenHealthy(context.WithoutCancel(ctx), t, api.Deployment{Rollback: true}); err != nil {
		return fmt.Errorf("%s, and it still has the users, because the old version at %s cannot take them back: %w", why, done.From, err)
	}
	if err := c.awaitDrained(ctx, t); err != nil {
		c.say("Warning: %v.", err)
	}
	return fmt.Errorf("%s; %s is back at %s", why, t, done.From)
}

// switchWhenHealthy switches once a version has been healthy for as long as its checks demand. It also returns what
// users have got from the version before.
func (c *Command) switchWhenHealthy(ctx context.Context, t target, to api.Deployment) (done *api.DeployResult, before api.Responses, err error) {
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	began := time.Now()
	limit := time.AfterFunc(c.timeout, cancel)
	defer limit.Stop()
	why, outcome, failed := "the new version does not respond", "nothing was changed", began
	from := ""
	err = c.Await(waiting, 0, func(ctx context.Context) (string, error) {
		plan, err := t.agent.DeployAt(ctx, t.node, t.id, to, true)
		if err == nil && !to.Rollback && time.Since(failed) < plan.Rise.Std() {
			limit.Reset(time.Until(began.Add(c.timeout + plan.Rise.Std())))
			return fmt.Sprintf("it is healthy, and has to stay so for %s", plan.Rise), nil
		}
		if err == nil {
			if plan.From != plan.To { // otherwise an earlier attempt may have switched, and lost its reply
				from, before = plan.From, responses(ctx, t)
			}
			// An interrupt must not hide whether the switch has happened.
			done, err = t.agent.DeployAt(context.WithoutCancel(ctx), t.node, t.id, to, false)
			if api.IsUnreachable(err) && !errors.Is(err, syscall.ECONNREFUSED) || t.node != "" && api.HasCode(err, api.CodeUnavailable) {
				outcome = "the agent went away during the switch: keep both versions running, and repeat this command"
			}
		}
		if ctx.Err() != nil || !api.IsUnreachable(err) && !api.HasCode(err, api.CodeUnavailable) {
			return "", err
		}
		why, failed = messageOf(err), time.Now()
		return why, nil
	})
	switch {
	case done != nil:
		done.From = cmp.Or(from, done.From)
		return done, before, nil
	case ctx.Err() == nil && waiting.Err() != nil:
		return nil, before, fmt.Errorf("after %s %s; %s", c.timeout, why, outcome)
	}
	return nil, before, fmt.Errorf("%w; %s", err, outcome)
}

// messageOf returns the agent's own words, if the error has any.
func messageOf(err error) string {
	if response, ok := errors.AsType[*api.Error](err); ok {
		return response.Message
	}
	return err.Error()
}

func (c *Command) awaitDrained(ctx context.Context, t target) error {
	return c.Await(ctx, c.drain, func(ctx context.Context) (string, error) {
		traffic, err := t.agent.ServiceTrafficAt(ctx, t.node, t.id)
		switch {
		case err != nil: // the agent may be restarting
			return err.Error(), nil
		case traffic.Replaced == nil:
			return "", nil
		}
		left := "the replaced version is still in use by the proxy on " + strings.Join(traffic.Replaced.Members, ", ")
		if n := traffic.Replaced.InFlight; n > 0 {
			left += fmt.Sprintf(" (running requests: %d)", n)
		}
		return left, nil
	})
}
