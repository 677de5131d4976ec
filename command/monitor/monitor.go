package monitor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Command streams a log.
type Command struct {
	flags.Base
	level string
}

// New returns the command.
func New(streams term.Streams) *Command {
	c := &Command{level: "info", Base: flags.NewBase(streams, flags.Usage{
		Name: "monitor", Synopsis: "Show an agent's log as it is written",
		Text:     "Shows the agent's log as it is written, until you interrupt the command or the agent stops. -log-level applies only to this output, not to the agent's own log.",
		Examples: []string{"rondel monitor", "rondel monitor -log-level=debug"},
	})}
	c.String(&c.level, "log-level", "LEVEL", "trace, debug, info, warn or error")
	c.WithAgent(c.run)
	return c
}

func (c *Command) run(ctx context.Context, client *api.Client, _ []string) error {
	if err := flags.Choose(&c.level, "log-level", "trace", "debug", "info", "warn", "error"); err != nil {
		return err
	}
	log, err := client.Agent().Monitor(ctx, c.level)
	if err != nil {
		return fmt.Errorf("open the log: %w", err)
	}
	defer log.Close()
	_, err = io.Copy(c.Out, log)
	if ctx.Err() != nil {
		return nil // interrupted, which is how this command ends
	}
	if denied := c.denial(ctx, client); denied != nil {
		return fmt.Errorf("the agent closed its log: %w", denied)
	}
	if err == nil || errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the agent closed its log; it has probably stopped")
	}
	return fmt.Errorf("read the log: %w", err)
}

// denial returns why this client may no longer read the log, or nil. A stream ends without a reason,
// so it asks again.
func (c *Command) denial(ctx context.Context, client *api.Client) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	log, err := client.Agent().Monitor(ctx, c.level)
	if err == nil {
		_ = log.Close() // nothing was read
	}
	if api.HasStatus(err, http.StatusUnauthorized) || api.HasStatus(err, http.StatusForbidden) {
		return err
	}
	return nil
}
