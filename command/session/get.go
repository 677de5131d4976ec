package session

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Get shows a session.
type Get struct {
	flags.Base
	stale bool
}

// NewGet returns the command.
func NewGet(streams term.Streams) *Get {
	c := &Get{Base: flags.NewBase(streams, flags.Usage{
		Name: "session get", Synopsis: "Show a session",
		Operands: "ID", Min: 1, Max: 1, Args: "the id of a session",
		Text:     "Shows a session with its attributes, as its owner has it. ID may be the whole value of the browser's cookie. Reading does not extend its idle time.",
		Examples: []string{"rondel session get 5bYx…", "rondel session get -stale -format=json 5bYx…"},
	})}
	c.Bool(&c.stale, "stale", "read from any member with a replica; the result may be out of date")
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Get) run(ctx context.Context, client *api.Client, args []string) error {
	var opts []api.Option
	if c.stale {
		opts = append(opts, api.WithStale())
	}
	s, err := client.Sessions().Get(ctx, flags.SessionID(args[0]), opts...)
	if err != nil {
		return fmt.Errorf("get the session: %w", err)
	}
	return c.Show(s, func(w io.Writer) error { return write(w, s) })
}

func write(w io.Writer, s *api.Session) error {
	t := term.NewTable()
	t.Row("ID", shownID(s.ID))
	t.Row("Version", s.Version)
	t.Row("Created", s.Created.Format(time.RFC3339))
	t.Row("Accessed", s.Accessed.Format(time.RFC3339))
	t.Row("Expires", s.Expires.Format(time.RFC3339))
	t.Row("TTL", s.TTL)
	t.Row("MaxAge", s.MaxAge)
	t.Row("Group", s.Group)
	t.Row("Principal", s.Principal)
	t.Row("Owner", s.Owner)
	t.Row("Replicas", replicas(s.Replicas, s.Missing))
	if err := t.Write(w); err != nil || len(s.Attributes)+len(s.Encoded) == 0 {
		return err
	}
	if _, err := fmt.Fprintln(w); err != nil {
		return err
	}
	t = term.NewTable("Attribute", "Value")
	for _, name := range slices.Sorted(maps.Keys(s.Attributes)) {
		shown := name
		if name == "" || term.Clean(name) != name {
			shown = strconv.Quote(name)
		}
		t.Row(shown, string(s.Attributes[name]))
	}
	for _, a := range s.Encoded {
		if _, isShown := s.Attributes[string(a.Name)]; !isShown {
			t.Row(strconv.Quote(string(a.Name)), strconv.Quote(string(a.Value)))
		}
	}
	return t.Write(w)
}
