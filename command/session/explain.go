package session

import (
	"context"
	"fmt"
	"io"
	"strings"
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
		Name: "session explain", Synopsis: "Show where a session is, and why its last request went where it went", Operands: "TEXT", Min: 1, Max: 1,
		Args: "the id of a session, a Cookie header, a Redis key, or a user's name",
		Text: "Shows which member serves a session, which members have replicas and of which version, when the session has moved, and where its last request went. " +
			"Agents remember the last requests of about 4,000 sessions.\n\n" +
			"TEXT is a session's id, a whole Cookie header or one cookie, a Redis key, or a user's name. Only an operator may look for an application's cookie, a key or a name.",
		Examples: []string{"rondel session explain 5bYx…", "rondel session explain 'theme=dark; PHPSESSID=k2f8…'", "rondel session explain ada@example.com"},
	})}
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Explain) run(ctx context.Context, client *api.Client, args []string) error {
	s, err := client.Sessions().Explain(ctx, args[0])
	if err != nil {
		return fmt.Errorf("explain the session: %w", err)
	}
	return c.Show(s, func(w io.Writer) error {
		fmt.Fprintf(w, "%s.\n\n", term.Clean(s.Summary))
		if s.ID != flags.SessionID(args[0]) {
			fmt.Fprintf(w, "Its id is %s\n\n", term.Clean(s.ID))
		}
		if len(s.Others) > 0 {
			fmt.Fprintf(w, "Also found: %s\n\n", term.Clean(strings.Join(s.Others, " ")))
		}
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
