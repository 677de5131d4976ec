package ring

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/handover"
	"github.com/rondel-project/rondel/command/term"
)

// Rebalance gives every member its share of slots.
type Rebalance struct{ mover }

// mover is what rebalance and move share.
type mover struct {
	flags.Base
	wait bool
}

func (m *mover) declare(run flags.Action) {
	m.Bool(&m.wait, "wait", "return when the sessions have moved, with progress on stderr")
	m.WithAgent(run)
}

// NewRebalance returns the command.
func NewRebalance(streams term.Streams) *Rebalance {
	c := &Rebalance{mover{Base: flags.NewBase(streams, flags.Usage{
		Name: "ring rebalance", Synopsis: "Give every member its share of slots now",
		Text: "Gives every member its share of the 1,024 slots. A new member gets its share automatically, so you need this command mainly to undo `rondel ring move`. " +
			"Sessions move a few slots at a time, and no request fails.",
		Examples: []string{"rondel ring rebalance", "rondel ring rebalance -wait"},
	})}}
	c.declare(c.run)
	return c
}

func (c *Rebalance) run(ctx context.Context, client *api.Client, _ []string) error {
	out, err := client.Ring().Rebalance(ctx)
	if err != nil {
		return fmt.Errorf("rebalance: %w", err)
	}
	if len(out.Joining) > 0 {
		fmt.Fprintf(c.Err, "These members are still joining and have no share yet: %s. Run the command again when they are up.\n", term.Clean(strings.Join(out.Joining, ", ")))
	}
	if out.Moved == 0 {
		if _, err := fmt.Fprintln(c.Out, "Every member has its share."); err != nil {
			return err
		}
		return c.follow(ctx, client, "")
	}
	return c.follow(ctx, client, fmt.Sprintf("%d of 1,024 slots have another home now.", out.Moved))
}

// Move gives slots of one member to another.
type Move struct {
	mover
	slots int
}

// NewMove returns the command.
func NewMove(streams term.Streams) *Move {
	c := &Move{mover: mover{Base: flags.NewBase(streams, flags.Usage{
		Name: "ring move", Synopsis: "Give slots of one member to another",
		Operands: "FROM TO", Min: 2, Max: 2, Args: "the member that gives slots, or the member that gets them,",
		Text: "Moves slots from one member to another: empty slots first, then idle ones, then those in use. Their sessions follow, a few slots at a time, and no request fails.\n\n" +
			"The shares then stay the same until a member joins, leaves, drains or is removed, or until `rondel ring rebalance`.",
		Examples: []string{"rondel ring move -slots=50 web1 web2"},
	})}}
	c.Int(&c.slots, "slots", "N", "how many slots, 1 to 1024")
	c.declare(c.run)
	return c
}

func (c *Move) run(ctx context.Context, client *api.Client, args []string) error {
	switch {
	case c.slots < 1 || c.slots > 1024:
		return flags.Misuse("set the number of slots to move with -slots=N, 1 to 1024")
	case args[0] == args[1]:
		return flags.Misuse("%s cannot move slots to itself", args[0])
	}
	out, err := client.Ring().Move(ctx, c.slots, args[0], args[1])
	if err != nil {
		return fmt.Errorf("move slots: %w", err)
	}
	if out.Moved < c.slots {
		fmt.Fprintf(c.Err, "%s had only %d slots.\n", term.Clean(args[0]), out.Moved)
	}
	return c.follow(ctx, client, fmt.Sprintf("%s is now home to %d slots of %s.", term.Clean(args[1]), out.Moved, term.Clean(args[0])))
}

// follow prints what the cluster has agreed on, and with -wait when it is done.
func (m *mover) follow(ctx context.Context, client *api.Client, agreed string) error {
	if !m.wait {
		if agreed == "" {
			return nil
		}
		_, err := fmt.Fprintln(m.Out, agreed+" Their sessions are moving; `rondel ring` shows the progress.")
		return err
	}
	w := handover.Watcher{Client: client, Err: m.Err}
	_, err := w.Until(ctx,
		func(info *api.RingInfo) string {
			return fmt.Sprintf("slots still moving: %d", info.Moving+info.Stalled)
		},
		func(info *api.RingInfo) (bool, error) { return info.Moving+info.Stalled == 0, nil })
	if errors.Is(err, context.Canceled) {
		return errors.New("interrupted; the sessions continue to move, `rondel ring` shows the progress")
	}
	if err != nil || agreed == "" {
		return err
	}
	_, err = fmt.Fprintln(m.Out, agreed+" Their sessions have moved.")
	return err
}
