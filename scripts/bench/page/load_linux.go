package main

import (
	"context"
	"errors"
	"fmt"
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

// load is a number of users, each of whom asks for the next page as soon as they have one.
type load struct {
	name      string
	users     int
	returning bool
}

// measure lets the sites take turns under a load, after a warm-up.
func (b *bench) measure(ctx context.Context, l load, sites []*site) error {
	samples := make([]samples, len(sites))
	for round := range 1 + b.Rounds {
		if round > 0 && l.returning {
			time.Sleep(returningPause)
		}
		for k := range sites {
			i := (k + round) % len(sites) // a site's place in the order changes its result
			s := sites[i]
			var err error
			if round == 0 {
				_, err = s.browse(ctx, l, time.Second)
			} else {
				err = b.round(ctx, l, s, &samples[i])
			}
			if err == nil && round == b.Rounds && b.Profile != "" {
				err = b.record(ctx, l, s)
			}
			if err != nil {
				return fmt.Errorf("%s, %d users: %w", s.name, l.users, err)
			}
		}
	}
	for i, s := range sites {
		b.results.addPage(l.name+": "+s.name, &samples[i], &samples[0])
	}
	return nil
}

func (b *bench) round(ctx context.Context, l load, s *site, into *samples) error {
	servers, others, err := s.cpuTime()
	if err != nil {
		return err
	}
	began := time.Now()
	latencies, err := s.browse(ctx, l, b.Length)
	if err != nil {
		return err
	}
	seconds, pages := time.Since(began).Seconds(), float64(len(latencies))
	serversAfter, othersAfter, err := s.cpuTime()
	into.cpu = append(into.cpu, float64((serversAfter-servers).Microseconds())/pages)
	into.latency = append(into.latency, median(latencies))
	into.rate = append(into.rate, pages/seconds)
	b.results.others = append(b.results.others, (othersAfter-others).Seconds()/seconds)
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

// browse returns the latency of each page in milliseconds.
func (s *site) browse(ctx context.Context, l load, d time.Duration) ([]float64, error) {
	if l.returning {
		return s.browseReturning(ctx, l.users)
	}
	group, ctx := errgroup.WithContext(ctx)
	latencies, end := make([][]float64, l.users), time.Now().Add(d)
	for i := range l.users {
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

// record profiles the site's servers in a round of its own, since perf costs CPU time.
func (b *bench) record(ctx context.Context, l load, s *site) error {
	var pids []string
	for _, p := range s.servers {
		pids = append(pids, strconv.Itoa(p.Pid))
	}
	file := filepath.Join(b.Profile, strings.NewReplacer(" + ", "-", " ", "-", ",", "").Replace(l.name+" "+s.name)+".perf")
	perf := exec.CommandContext(ctx, "perf", "record", "-q", "-F", "1999", "-g", "-o", file, "-p", strings.Join(pids, ","), "--", "sleep", fmt.Sprint(b.Length.Seconds()))
	perf.Stderr = os.Stderr
	if err := perf.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- perf.Wait() }()
	var err error
	for err == nil && len(ended) == 0 { // perf takes a while to begin
		_, err = s.browse(ctx, l, time.Second/2)
	}
	return errors.Join(err, <-ended)
}
