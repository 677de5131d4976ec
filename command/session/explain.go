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

// Explain shows where a session is and what happened to its last request.
type Explain struct{ flags.Base }

// NewExplain returns the command "session explain".
func NewExplain(streams term.Streams) *Explain {
	c := &Explain{Base: flags.NewBase(streams, flags.Usage{
		Name: "session explain", Synopsis: "Show where a session is, and why its last request went where it went", Operands: "ID", Min: 1, Max: 1, Args: "the id of a session, or its cookie",
		Text: "Shows which member serves a session, which members have replicas and of which version, when the session has moved, and where its last request went. " +
			"Agents remember the last requests of about 4,000 sessions.",
		Examples: []string{"rondel session explain 5bYx…"},
	})}
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Explain) run(ctx context.Context, client *api.Client, args []string) error {
	s, err := client.Sessions().Explain(ctx, flags.SessionID(args[0]))
	if err != nil {
		return fmt.Errorf("explain the session: %w", err)
	}
	return c.Show(s, func(w io.Writer) error {
		fmt.Fprintf(w, "%s.\n\n", term.Clean(s.Summary))
		t := term.NewTable("Member", "State", "Version")
		for _, held := range s.Copies {
			t.Row(held.Member, held.State, held.Version)
		}
		if err := t.Write(w); err != nil {
			return err
		}
		if s.Last != nil {
			fmt.Fprintf(w, "\nLast request, %s: %s.\n", s.Last.Time.Local().Format(time.DateTime), term.Clean(s.Last.Text))
		}
		if len(s.Moves) == 0 {
			return nil
		}
		fmt.Fprintln(w)
		t = term.NewTable()
		for _, m := range s.Moves {
			t.Row(m.Time.Local().Format(time.DateTime), fmt.Sprintf("%s took over from %s", m.To, m.From))
		}
		return t.Write(w)
	})
}
