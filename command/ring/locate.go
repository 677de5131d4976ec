package ring

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Locate prints the members that hold a session. It is also the command "session locate".
type Locate struct{ flags.Base }

// NewLocate returns the command "ring locate".
func NewLocate(streams term.Streams) *Locate {
	return newLocate(streams, flags.Usage{
		Name: "ring locate", Synopsis: "Show which members hold a session", Operands: "KEY", Min: 1, Max: 1, Args: "the id of a session",
		Text:     "Shows the slot of a session, the member that is its home, the owner that serves it now, and the members that hold replicas. It works for Redis keys, written as key:DATABASE:NAME, and for ids that this cluster issued.",
		Examples: []string{"rondel ring locate 5bYx…"},
	})
}

// NewSessionLocate returns the command "session locate".
func NewSessionLocate(streams term.Streams) *Locate {
	return newLocate(streams, flags.Usage{
		Name: "session locate", Synopsis: "Show which members hold a session", Operands: "ID", Min: 1, Max: 1, Args: "the id of a session",
		Text:     "Shows which member serves a session and which members hold replicas. It does not check that the session exists.",
		Examples: []string{"rondel session locate 5bYx…"},
	})
}

func newLocate(streams term.Streams, u flags.Usage) *Locate {
	c := &Locate{Base: flags.NewBase(streams, u)}
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Locate) run(ctx context.Context, client *api.Client, args []string) error {
	at, err := client.Ring().Locate(ctx, flags.SessionID(args[0]))
	if err != nil {
		return fmt.Errorf("locate the session: %w", err)
	}
	return c.Show(at, func(w io.Writer) error {
		t := term.NewTable()
		t.Row("Slot", at.Slot)
		t.Row("Home", at.Home)
		t.Row("Owner", at.Owner)
		t.Row("Successors", strings.Join(at.Successors, ", "))
		return t.Write(w)
	})
}
