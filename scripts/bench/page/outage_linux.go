package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/internal/lan"
	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// Clients write before, during and after an outage.
const (
	beforeOutage = 5 * time.Second
	outageTime   = 45 * time.Second // longer than Sentinel's default failover
	afterOutage  = 15 * time.Second
)

// outage is a fault of the machine that has the primary or the leader, with its results in all rounds.
type outage struct {
	like site
	dies bool // false: the machine is only cut off, and returns

	waits       []float64 // the longest of each round, in seconds
	own, shared losses    // by the kind of key
}

type losses struct{ lost, acknowledged int }

func (l losses) String() string {
	return report.Count(float64(l.lost)) + " of " + report.Count(float64(l.acknowledged))
}

func (o *outage) name() string {
	if o.dies {
		return "dies: " + o.like.name
	}
	return "is cut off: " + o.like.name
}

func (b *bench) outages() (all []*outage) {
	sites := b.builds()
	for _, d := range []time.Duration{defaultDownAfter, 5 * time.Second, time.Second} {
		sites = append(sites, site{name: fmt.Sprintf("Sentinel, %.0f s", d.Seconds()), downAfter: d})
	}
	for _, dies := range []bool{true, false} {
		for _, s := range sites {
			all = append(all, &outage{like: s, dies: dies})
		}
	}
	return all
}

func (b *bench) outageCases() (names []string) {
	for _, o := range b.outages() {
		names = append(names, o.name())
	}
	return names
}

// compareOutages runs the selected cases, and returns their table.
func (b *bench) compareOutages(ctx context.Context) (string, error) {
	outages := slices.DeleteFunc(b.outages(), func(o *outage) bool { return !b.Only.MatchString(o.name()) })
	for range b.Rounds {
		if err := runOutages(ctx, outages); err != nil {
			return "", err
		}
	}
	table := report.Header("the machine", "longest wait, s", "range", "writes lost, own keys", "writes lost, shared keys")
	for _, o := range outages {
		table += report.Row(o.name(), formatWait(median(o.waits)), formatWait(slices.Min(o.waits))+"–"+formatWait(slices.Max(o.waits)), o.own.String(), o.shared.String())
	}
	return table + fmt.Sprintf("\nWaits are the median of %d rounds, and writes are their sum.\n", b.Rounds), nil
}

// formatWait gives no number for a wait that lasted as long as the outage, as after a tied election of Sentinels.
func formatWait(seconds float64) string {
	if seconds > outageTime.Seconds()-1 {
		return "no failover"
	}
	return report.Decimal(seconds)
}

// runOutages runs one round. Each case has a new site, and all run at once, since they use little CPU time.
func runOutages(ctx context.Context, outages []*outage) (err error) {
	sites := make([]site, len(outages))
	for i, o := range outages {
		sites[i] = o.like
		defer func() { err = errors.Join(err, sites[i].close()) }()
	}
	each := func(step func(context.Context, *outage, *site) error) error {
		group, ctx := errgroup.WithContext(ctx)
		for i, o := range outages {
			group.Go(func() error {
				if err := step(ctx, o, &sites[i]); err != nil {
					return fmt.Errorf("%s: %w", o.name(), err)
				}
				return nil
			})
		}
		return group.Wait()
	}
	if err := each(func(ctx context.Context, _ *outage, s *site) error { return s.start(ctx, 3) }); err != nil {
		return err
	}
	return each(func(ctx context.Context, o *outage, s *site) error {
		// Each case begins a second after the last, so that their failovers do not compete for the cores.
		if err := harness.Sleep(ctx, settleTime+time.Duration(slices.Index(outages, o))*time.Second); err != nil {
			return err
		}
		return o.run(ctx, s)
	})
}

// run causes the outage while clients write on all hosts, and adds the results.
func (o *outage) run(ctx context.Context, s *site) error {
	clients := map[*lan.Host]*writers{}
	for _, h := range s.hosts {
		clients[h] = s.startWriters(ctx, h)
		defer clients[h].stop()
	}
	if err := harness.Sleep(ctx, beforeOutage); err != nil {
		return err
	}
	victim, err := s.leader(ctx)
	if err != nil {
		return err
	}
	if err := o.cause(ctx, s, victim, clients[victim]); err != nil {
		return err
	}
	var all []*writer
	var longest time.Duration
	for h, c := range clients {
		c.stop()
		all = append(all, c.all...)
		if h != victim {
			longest = max(longest, c.longestWait())
		}
	}
	o.waits = append(o.waits, longest.Seconds())
	return o.countLosses(ctx, s, slices.DeleteFunc(slices.Clone(s.hosts), func(h *lan.Host) bool { return o.dies && h == victim }), all)
}

// cause makes a host fail, and returns when the clients have written for long enough.
func (o *outage) cause(ctx context.Context, s *site, victim *lan.Host, itsClients *writers) error {
	unplug := func() error { return s.bridge.Switch.IP("link set " + victim.Port + " nomaster") }
	if o.dies {
		// Unplugging takes milliseconds. Meanwhile the host must neither acknowledge writes nor close its connections.
		itsClients.cancel()
		if err := errors.Join(s.signal(victim, syscall.SIGSTOP), unplug(), s.signal(victim, syscall.SIGKILL)); err != nil {
			return err
		}
		return harness.Sleep(ctx, outageTime+afterOutage)
	}
	if err := unplug(); err != nil {
		return err
	}
	if err := errors.Join(harness.Sleep(ctx, outageTime), s.bridge.Switch.IP("link set "+victim.Port+" master br0")); err != nil {
		return err
	}
	if err := harness.Sleep(ctx, afterOutage); err != nil {
		return err
	}
	return s.cluster.AwaitAll(ctx)
}

// signal sends a signal to all processes of a host.
func (s *site) signal(h *lan.Host, signal syscall.Signal) (err error) {
	processes := slices.Clone(s.group.Processes)
	for _, a := range s.cluster {
		processes = append(processes, a.Run)
	}
	signalled := 0
	for _, p := range processes {
		if slices.Contains(p.Args, h.Namespace) {
			err = errors.Join(err, p.Signal(signal))
			signalled++
		}
	}
	if signalled == 0 {
		return fmt.Errorf("no process runs on %s", h.Addr)
	}
	return err
}

// leader returns the host of Rondel's leader, or of the primary of Redis.
func (s *site) leader(ctx context.Context) (*lan.Host, error) {
	ask := askForLeader
	if s.bin == "" {
		ask = askForPrimary
	}
	address, err := ask(ctx, s.hosts[0])
	if err != nil {
		return nil, err
	}
	for _, h := range s.hosts {
		if strings.Contains(address, h.Addr+":") {
			return h, nil
		}
	}
	return nil, fmt.Errorf("the leader %q is none of the hosts", address)
}

func askForLeader(ctx context.Context, h *lan.Host) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://127.0.0.1:8700/v1/status/leader", nil)
	if err != nil {
		return "", err
	}
	response, err := (&http.Transport{DialContext: h.Dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(response.Body)
	return string(text), errors.Join(err, response.Body.Close())
}
