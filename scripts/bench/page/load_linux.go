package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/scripts/bench/harness"
)

const (
	// warmUpTime is the load before each round, which opens the connections that were idle for too long.
	warmUpTime = 200 * time.Millisecond
	// afterTime counts for a round too, since agents send renewals to their replicas in batches.
	afterTime = 300 * time.Millisecond
)

// load is a number of users, each of whom asks for the next page as soon as they have one.
type load struct {
	name     string
	users    int
	sessions int  // that return in each round; 0: the same few sessions return at once
	hashed   bool // the application's keys are hashes of its cookies
}

// turn is one round of a load at a site.
type turn struct {
	load
	site     *site
	visitors *visitors // nil: users return at once
	into     *samples  // nil: the round is for a profile, since perf costs CPU time
}

// measure lets the sites take turns under the loads. All returning users get their sessions first, and
// are away while the other rounds run.
func (b *bench) measure(ctx context.Context, loads []load, sites []*site) (err error) {
	var atOnce, returning []turn
	all := make([][]samples, len(loads))
	for i, l := range loads {
		all[i] = make([]samples, len(sites))
		if turns := b.turns(l, sites, all[i]); l.sessions > 0 {
			returning = append(returning, turns...)
		} else {
			atOnce = append(atOnce, turns...)
		}
	}
	for i, t := range returning {
		if returning[i].visitors, err = t.site.invite(ctx, t.load); err != nil {
			return fmt.Errorf("%s: %s: %w", t.name, t.site.name, err)
		}
	}
	for _, t := range slices.Concat(atOnce, returning) {
		if err := b.take(ctx, t); err != nil {
			return fmt.Errorf("%s: %s: %w", t.name, t.site.name, err)
		}
	}
	for i, l := range loads {
		b.results.addPages(l.name, sites, all[i])
	}
	return nil
}

// turns returns the rounds of a load. into has an element for each site.
func (b *bench) turns(l load, sites []*site, into []samples) (turns []turn) {
	for round := range b.Rounds {
		for k := range sites {
			i := (k + round) % len(sites) // a site's place in the order changes its result
			turns = append(turns, turn{load: l, site: sites[i], into: &into[i]})
		}
	}
	if b.Profile != "" {
		for _, s := range sites {
			turns = append(turns, turn{load: l, site: s})
		}
	}
	return turns
}

func (b *bench) take(ctx context.Context, t turn) error {
	browse := func() ([]float64, error) { return t.site.browse(ctx, t.users, b.Length) }
	if v := t.visitors; v != nil {
		if err := harness.Sleep(ctx, time.Until(v.left.Add(absence))); err != nil {
			return err
		}
		b.results.absences = append(b.results.absences, time.Since(v.left).Seconds())
		browse = func() ([]float64, error) { return v.visit(ctx, t.users, (*browser).view) }
	}
	if _, err := t.site.browse(ctx, manyUsers, warmUpTime); err != nil {
		return err
	}
	if t.into == nil {
		return b.record(ctx, t, browse)
	}
	return b.round(ctx, t, browse)
}

func (b *bench) round(ctx context.Context, t turn, browse func() ([]float64, error)) error {
	servers, others, err := t.site.cpuTime()
	if err != nil {
		return err
	}
	began := time.Now()
	latencies, err := browse()
	if err != nil {
		return err
	}
	seconds, pages := time.Since(began).Seconds(), float64(len(latencies))
	if err := harness.Sleep(ctx, afterTime); err != nil {
		return err
	}
	serversAfter, othersAfter, err := t.site.cpuTime()
	t.into.cpu = append(t.into.cpu, float64((serversAfter-servers).Microseconds())/pages)
	t.into.latency = append(t.into.latency, median(latencies))
	t.into.rate = append(t.into.rate, pages/seconds)
	b.results.others = append(b.results.others, (othersAfter-others).Seconds()/time.Since(began).Seconds())
	return err
}

// cpuTime returns the CPU time of the site's servers, and of all processes that belong to neither
// the site nor its users.
func (s *site) cpuTime() (servers, others time.Duration, err error) {
	var measured []int
	for _, p := range s.servers {
		measured = append(measured, p.Pid)
	}
	all := append(s.cluster.PIDs(), os.Getpid())
	for _, p := range s.group.Processes {
		all = append(all, p.Pid)
	}
	servers, errServers := harness.CPU(measured)
	own, errOwn := harness.CPU(all)
	busy, err := harness.Busy()
	return servers, busy - own, errors.Join(errServers, errOwn, err)
}

// browse lets users return at once for a time. It returns the latency of each page in milliseconds.
func (s *site) browse(ctx context.Context, users int, d time.Duration) ([]float64, error) {
	group, ctx := errgroup.WithContext(ctx)
	latencies, end := make([][]float64, users), time.Now().Add(d)
	for i := range users {
		group.Go(func() (err error) {
			for more := true; more && err == nil; more = time.Now().Before(end) {
				b, began := <-s.browsers, time.Now()
				err = errors.Join(b.view(), ctx.Err())
				latencies[i] = append(latencies[i], time.Since(began).Seconds()*1000)
				s.browsers <- b
			}
			return err
		})
	}
	err := group.Wait()
	return slices.Concat(latencies...), err
}

// record profiles the site's servers.
func (b *bench) record(ctx context.Context, t turn, browse func() ([]float64, error)) error {
	var pids []string
	for _, p := range t.site.servers {
		pids = append(pids, strconv.Itoa(p.Pid))
	}
	file := filepath.Join(b.Profile, strings.NewReplacer(" + ", "-", " ", "-", ",", "").Replace(t.name+" "+t.site.name)+".perf")
	// The shell prints a line when perf has begun, and exits with its input.
	perf := exec.CommandContext(ctx, "perf", "record", "-q", "-F", "1999", "-g", "-o", file, "-p", strings.Join(pids, ","), "--", "sh", "-c", "echo; cat")
	perf.Stderr = os.Stderr
	in, errIn := perf.StdinPipe()
	out, errOut := perf.StdoutPipe()
	if err := errors.Join(errIn, errOut, perf.Start()); err != nil {
		return err
	}
	_, err := io.ReadFull(out, make([]byte, 1))
	if err == nil {
		_, err = browse()
	}
	return errors.Join(err, in.Close(), perf.Wait())
}
