package session

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Create creates a session.
type Create struct {
	flags.Base
	in   api.SessionCreate
	text bool
}

// NewCreate returns the command.
func NewCreate(streams term.Streams) *Create {
	c := &Create{Base: flags.NewBase(streams, flags.Usage{
		Name: "session create", Synopsis: "Create a session",
		Operands: "[NAME=VALUE...]", Max: -1,
		Text:     "Creates a session, with the given attributes, and prints its id. " + valueHelp,
		Examples: []string{"rondel session create", `rondel session create -ttl=1h user=ada 'cart=["tea"]'`},
	})}
	c.Duration((*time.Duration)(&c.in.TTL), "ttl", "idle time after which it expires (default: session.ttl of the agent)")
	c.Duration((*time.Duration)(&c.in.MaxAge), "max-age", "time after which it expires in any case (default: session.max_age of the agent)")
	c.String(&c.in.Group, "group", "NAME", "a group that it belongs to")
	c.String(&c.in.Principal, "principal", "NAME", "the user that it belongs to")
	c.Bool(&c.text, "text", "store every VALUE as text")
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Create) run(ctx context.Context, client *api.Client, args []string) (err error) {
	if c.in.Attributes, err = attributes(args, c.text); err != nil {
		return err
	}
	s, err := client.Sessions().Create(ctx, c.in)
	if err != nil {
		return fmt.Errorf("create a session: %w", err)
	}
	return c.Show(s, func(w io.Writer) error {
		_, err := fmt.Fprintln(w, term.Clean(s.ID))
		return err
	})
}
