package services

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Balance shows how services are spread over their instances, and evens them out.
type Balance struct {
	flags.Base
	fix bool
}

// How long -fix moves only clients that were idle, and how long it works on one service.
const (
	idleFor = 30 * time.Second
	fixFor  = 15 * time.Minute
)

// NewBalance returns the command.
func NewBalance(streams term.Streams) *Balance {
	c := &Balance{Base: flags.NewBase(streams, flags.Usage{
		Name: "services balance", Synopsis: "Show how clients and requests are spread over instances, and why",
		Operands: "[SERVICE...]", Max: -1, Args: "a service (default: all)",
		Text: "Shows for each service how its clients and requests are spread over its instances, and the reasons if they are not spread evenly. " +
			"Clients and requests are those of the present minute and the one before, on all members; clients are estimated.\n\n" +
			"With -fix it evens out the clients. They go to another instance with their next request, and keep their sessions: in the first half minute only clients that were idle for a minute or more, then others too. " +
			"You can interrupt it at any time: clients that have moved stay there, the others stay where they are.",
		Examples: []string{"rondel services balance", "rondel services balance -fix shop"},
	})}
	c.Bool(&c.fix, "fix", "even out the clients, with progress on stderr")
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Balance) run(ctx context.Context, client *api.Client, names []string) error {
	if len(names) == 0 {
		all, _, err := client.Catalog().Services(ctx, api.Wait{})
		if err != nil {
			return fmt.Errorf("list the services: %w", err)
		}
		for _, s := range all {
			names = append(names, s.Name)
		}
	}
	list := []api.ServiceBalance{}
	for _, name := range names {
		b, err := client.Catalog().Balance(ctx, name)
		if err == nil && c.fix && !b.Even {
			b, err = c.evenOut(ctx, client, b)
		}
		if err != nil {
			return fmt.Errorf("balance of %s: %w", name, err)
		}
		list = append(list, *b)
	}
	return c.Show(list, func(w io.Writer) error {
		if len(list) == 0 {
			_, err := fmt.Fprintln(w, "No application is registered: `rondel services register -h` shows how.")
			return err
		}
		for i := range list {
			if i > 0 {
				fmt.Fprintln(w)
			}
			if err := show(w, &list[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

func show(w io.Writer, b *api.ServiceBalance) error {
	fmt.Fprintf(w, "%s: clients %d, requests %d since %s\n\n", term.Clean(b.Name), b.Clients, b.Requests, b.Since.Format(time.TimeOnly))
	columns, zones := []string{"ID", "Member", "Share", "Clients", "Requests", "InFlight", "NewSessions", "TopClient", "Slots", "Since"}, b.HasZones()
	if zones {
		columns = append(columns, "Zone", "CrossZone")
	}
	t := term.NewTable(columns...)
	for _, i := range b.Instances {
		since := ""
		if !i.Since.IsZero() {
			since = i.Since.Format(time.RFC3339)
		}
		row := []any{i.ID, i.Member, percent(i.Share), i.Clients, i.Requests, i.InFlight, i.NewSessions, percent(i.TopClient), i.Slots, since}
		if zones {
			row = append(row, i.Zone, i.CrossZone)
		}
		t.Row(row...)
	}
	if err := t.Write(w); err != nil {
		return err
	}
	fmt.Fprintln(w)
	for _, m := range b.Silent {
		fmt.Fprintf(w, "%s does not respond: what it sends to the instances is not counted.\n", term.Clean(m))
	}
	for _, reason := range b.Reasons {
		fmt.Fprintln(w, term.Clean(reason))
	}
	switch {
	case b.Clients == 0 && b.Requests > 0:
		fmt.Fprintln(w, "No client is counted, because no request had the proxy's cookie: browsers send it from their second request on.")
	case b.Clients == 0:
		fmt.Fprintln(w, "No client has sent a request lately. Clients move only with a request: run the command again when there are some.")
	case b.Even && b.HasZones():
		fmt.Fprintln(w, "Within each zone, the clients that arrive there are evenly spread.")
	case b.Even:
		fmt.Fprintln(w, "The clients are evenly spread.")
	}
	return nil
}

func percent(share float64) string { return fmt.Sprintf("%.0f%%", share*100) }

// evenOut moves clients until the service is even.
func (c *Balance) evenOut(ctx context.Context, client *api.Client, b *api.ServiceBalance) (*api.ServiceBalance, error) {
	if b.Rebalance {
		fmt.Fprintln(c.Err, "The members serve different numbers of slots, and clients follow their sessions: every member gets its share, as with `rondel ring rebalance`.")
		if _, err := client.Ring().Rebalance(ctx); err != nil {
			return nil, fmt.Errorf("rebalance the ring: %w", err)
		}
	}
	fmt.Fprintf(c.Err, "%s: clients to move: %d of %d. They move with their next request and keep their sessions: first those that were idle, after %s all.\n",
		term.Clean(b.Name), surplus(b), b.Clients, idleFor)
	began, last := time.Now(), surplus(b)
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for time.Since(began) < fixFor {
		next, err := client.Catalog().EvenOut(ctx, b.Name, time.Since(began) > idleFor)
		switch {
		case ctx.Err() != nil:
			return nil, errors.New("interrupted; clients that have moved stay at their new instance")
		case err != nil || next.Even:
			return next, err
		}
		if left := surplus(next); left != last {
			last = left
			fmt.Fprintf(c.Err, "%s: clients to move: %d\n", term.Clean(b.Name), left)
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	return nil, fmt.Errorf("after %s there are still %d clients to move; run the command again to continue", fixFor, last)
}

// surplus returns how many clients instances have above their shares.
func surplus(b *api.ServiceBalance) (n int) {
	for _, i := range b.Instances {
		n += max(b.Surplus(i), 0)
	}
	return n
}
