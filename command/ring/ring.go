package ring

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/handover"
	"github.com/rondel-project/rondel/command/term"
)

// Command shows the ring.
type Command struct{ flags.Base }

// New returns the command.
func New(streams term.Streams) *Command {
	c := &Command{Base: flags.NewBase(streams, flags.Usage{
		Name: "ring", Synopsis: "Show the ring: members, their slots, the leader",
		Text: "Shows the members in the order of the ring, the leader, and for each member how many of the 1,024 slots belong to it, how many it serves now, and how many sessions it serves. " +
			"It also shows how many slots are moving, and how many lack a replica. If a member does not hold all the replicas that it should, because it is down, slow or still gets them, " +
			"a line names it, the number of sessions, and since when.\n\n" +
			"The next two live members after a session's owner hold the replicas.",
		Below:    []string{"locate", "move", "rebalance"},
		Examples: []string{"rondel ring", "rondel ring locate 5bYx…", "rondel ring rebalance -wait"},
	})}
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Command) run(ctx context.Context, client *api.Client, _ []string) error {
	info, _, err := client.Ring().Get(ctx, api.Wait{})
	if err != nil {
		return fmt.Errorf("read the ring: %w", err)
	}
	switch {
	case info.Epoch == 0:
		fmt.Fprintln(c.Err, "There is no cluster yet: `rondel health -wait` shows what is missing, and waits for it.")
	case info.Leader == "":
		fmt.Fprintln(c.Err, "There is no leader now: the ring cannot change until a majority of voters is back.")
	}
	return c.Show(info, func(w io.Writer) error {
		leader := info.Leader
		if leader == "" {
			leader = "none"
		}
		under := ""
		if info.Moving > 0 {
			under = fmt.Sprintf(", moving slots: %d", info.Moving)
		}
		if info.Short > 0 {
			under += fmt.Sprintf(", slots without all copies: %d", info.Short)
		}
		if _, err := fmt.Fprintf(w, "Epoch %d, leader %s%s\n\n", info.Epoch, term.Clean(leader), under); err != nil {
			return err
		}
		t := term.NewTable("Position", "Name", "State", "Slots", "Serves", "Sessions")
		for _, m := range info.Members {
			t.Row(m.Position, m.Name, m.State, m.Slots, m.Owned, m.Sessions)
		}
		if err := t.Write(w); err != nil || len(info.Missing) == 0 {
			return err
		}
		fmt.Fprintln(w)
		for _, c := range info.Missing {
			state := ""
			if m := handover.Find(info, c.Member); m != nil {
				state = " (" + m.State + ")"
			}
			if _, err := fmt.Fprintln(w, term.Clean(fmt.Sprintf("%s%s: sessions without their copy there: %d, since %s", c.Member, state, c.Sessions, c.Since.Format(time.RFC3339)))); err != nil {
				return err
			}
		}
		return nil
	})
}
