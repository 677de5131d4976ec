package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"
	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/internal/wan"
	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

const (
	zones          = 3
	storedKeys     = 10_000
	pagesPerSecond = 30
	month          = 30 * 24 * time.Hour

	// zoneSessions take turns. With so many, close to a third have their key's owner in each zone.
	zoneSessions = 3 * browsers
	// repairPeriod is how often agents compare their replicas. Traffic is counted for whole periods.
	repairPeriod = 30 * time.Second
)

// roundTrips are those between zones. Traffic is counted at the first.
var roundTrips = []time.Duration{time.Millisecond, 10 * time.Millisecond, 40 * time.Millisecond}

const idleCase = "idle traffic, GB a month"

func bytesCase(local bool) string { return "traffic of a page, bytes: " + preference(local) }

func latencyCase(local bool, roundTrip time.Duration) string {
	return fmt.Sprintf("mean latency of a page, ms: %s, round trip of %d ms", preference(local), roundTrip.Milliseconds())
}

func preference(local bool) string {
	if local {
		return "local instances"
	}
	return "any instance"
}

// zoneCases returns the names of the table's rows.
func zoneCases() []string {
	names := []string{idleCase, bytesCase(false), bytesCase(true)}
	for _, local := range []bool{false, true} {
		for _, roundTrip := range roundTrips {
			names = append(names, latencyCase(local, roundTrip))
		}
	}
	return names
}

// zonedSite is a site with one host in each zone.
type zonedSite struct {
	site
	bytes    atomic.Int64       // that its hosts have sent to each other
	visitors *visitors          // nil until they have logged in
	pages    int                // that the visitors have requested
	results  map[string]float64 // by case

	// These are its selected cases.
	countsIdle, countsPages bool
	roundTrips              []time.Duration
}

// compareZones runs the selected cases, and returns their table.
func (b *bench) compareZones(ctx context.Context) (table string, err error) {
	columns := append([]site{{name: "HAProxy + Redis + Sentinel", downAfter: defaultDownAfter}}, b.builds()...)
	sites := b.zonedSites(columns)
	for _, s := range sites {
		defer func() { err = errors.Join(err, s.close()) }()
	}
	// The window is the same for idle and busy sites. The idle case gets a longer one, since nothing is subtracted from it.
	window := repairPeriod
	if b.Only.MatchString(idleCase) {
		window *= 2
	}
	for _, s := range sites { // one at a time, since starting costs much CPU time
		if err := s.prepare(ctx); err != nil {
			return "", s.named(err)
		}
	}
	if err := harness.Sleep(ctx, settleTime); err != nil {
		return "", err
	}
	group, counting := errgroup.WithContext(ctx)
	for _, s := range sites { // bytes do not depend on what else the machine does
		group.Go(func() error { return s.named(s.countTraffic(counting, window)) })
	}
	if err := group.Wait(); err != nil {
		return "", err
	}
	for _, s := range sites {
		if err := s.measureLatency(ctx); err != nil {
			return "", s.named(err)
		}
	}
	return zoneTable(columns, sites), nil
}

// zonedSites returns the sites that the selected cases need, which have yet to be started.
func (b *bench) zonedSites(columns []site) (sites []*zonedSite) {
	for _, local := range []bool{false, true} {
		for _, column := range columns {
			s := &zonedSite{site: column, results: map[string]float64{}}
			s.zoned, s.local = true, local
			s.countsIdle, s.countsPages = !local && b.Only.MatchString(idleCase), b.Only.MatchString(bytesCase(local))
			s.roundTrips = slices.DeleteFunc(slices.Clone(roundTrips), func(d time.Duration) bool { return !b.Only.MatchString(latencyCase(local, d)) })
			if s.countsIdle || s.countsPages || len(s.roundTrips) > 0 {
				sites = append(sites, s)
			}
		}
	}
	return sites
}

// named adds the site's name and the end of its agents' logs to an error.
func (s *zonedSite) named(err error) error {
	if err == nil {
		return nil
	}
	for _, a := range s.cluster {
		err = fmt.Errorf("%w\nthe end of the log of %s:\n%s", err, a.Name, a.Tail(8))
	}
	return fmt.Errorf("%s, %s: %w", s.name, preference(s.local), err)
}

// prepare starts the site and stores its keys.
func (s *zonedSite) prepare(ctx context.Context) error {
	if err := s.start(ctx, zones); err != nil {
		return err
	}
	store := redisPort
	if s.bin == "" {
		store = localRedis
	}
	conn, err := redis.Dial("tcp", store, redis.DialContextFunc(s.hosts[0].Dial), redis.DialReadTimeout(time.Minute))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	const batch = 100
	for first := 0; first < storedKeys; first += batch {
		for i := range batch {
			_ = conn.Send("SET", fmt.Sprint("stored:", first+i), make([]byte, sessionSize), "EX", sessionTTL) // Do returns its error
		}
		if _, err := redis.Strings(conn.Do("")); err != nil {
			return fmt.Errorf("store the keys: %w", err)
		}
	}
	s.setRoundTrip(roundTrips[0])
	return nil
}

// setRoundTrip delays and counts the packets between zones. Those of browsers are neither delayed nor counted.
func (s *zonedSite) setRoundTrip(d time.Duration) {
	for a := range zones {
		for b := range a {
			s.links.Set(a, b, wan.Link{Delay: d / 2, Bytes: &s.bytes}, false)
		}
	}
}

// countTraffic counts the bytes between zones for a time without pages, and then for as long with them.
func (s *zonedSite) countTraffic(ctx context.Context, window time.Duration) error {
	if !s.countsIdle && !s.countsPages {
		return nil
	}
	idle, err := s.bytesPerSecond(func() error { return harness.Sleep(ctx, window) })
	if s.countsIdle {
		s.results[idleCase] = idle * month.Seconds() / 1e9
	}
	if err != nil || !s.countsPages {
		return err
	}
	if err := s.warmUp(ctx); err != nil {
		return err
	}
	busy, err := s.bytesPerSecond(func() error {
		_, err := s.arrive(ctx, int(window.Seconds())*pagesPerSecond)
		return err
	})
	s.results[bytesCase(s.local)] = (busy - idle) / pagesPerSecond
	return err
}

func (s *zonedSite) bytesPerSecond(during func() error) (float64, error) {
	before, began := s.bytes.Load(), time.Now()
	err := during()
	return float64(s.bytes.Load()-before) / time.Since(began).Seconds(), err
}

// measureLatency lets each visitor load one page at each selected round trip.
func (s *zonedSite) measureLatency(ctx context.Context) error {
	defer s.setRoundTrip(roundTrips[0])
	for _, roundTrip := range s.roundTrips {
		s.setRoundTrip(roundTrip)
		if err := s.warmUp(ctx); err != nil {
			return err
		}
		mean, err := s.arrive(ctx, zoneSessions)
		if err != nil {
			return err
		}
		s.results[latencyCase(s.local, roundTrip)] = mean.Seconds() * 1000
	}
	return nil
}

// warmUp logs the visitors in if they have no sessions yet, and loads pages for a second.
func (s *zonedSite) warmUp(ctx context.Context) (err error) {
	if s.visitors == nil {
		if err := s.logIn(ctx); err != nil {
			return err
		}
		if s.visitors, err = s.invite(ctx, load{sessions: zoneSessions}); err != nil {
			return err
		}
	}
	_, err = s.arrive(ctx, pagesPerSecond)
	return err
}

// arrive requests pages at a steady rate, without waiting for earlier ones. It returns their mean latency.
func (s *zonedSite) arrive(ctx context.Context, pages int) (time.Duration, error) {
	group, running := errgroup.WithContext(ctx)
	var total atomic.Int64
	start := time.Now()
	for i := 1; i <= pages; i++ {
		if harness.Sleep(running, time.Until(start.Add(time.Duration(i)*time.Second/pagesPerSecond))) != nil {
			break
		}
		b := s.visitors.browsers[s.pages%zoneSessions]
		s.pages++
		group.Go(func() error {
			began := time.Now()
			err := b.view()
			total.Add(int64(time.Since(began)))
			return err
		})
	}
	err := errors.Join(group.Wait(), ctx.Err())
	return time.Duration(total.Load() / int64(pages)), err
}

// zoneTable has a row for each case that was measured. The first column is the peer, and the second is Rondel.
func zoneTable(columns []site, sites []*zonedSite) string {
	var names []string
	for _, column := range columns {
		names = append(names, column.name)
	}
	table := report.Header("three zones", append(names, "Rondel ÷ peer")...)
	for _, name := range zoneCases() {
		format := report.Decimal
		if name == bytesCase(false) || name == bytesCase(true) {
			format = func(n float64) string { return fmt.Sprintf("%.0f", n) }
		}
		var cells []string
		for _, s := range sites {
			if result, ok := s.results[name]; ok {
				cells = append(cells, format(result))
			}
		}
		if len(cells) > 0 {
			table += report.Row(name, append(cells, report.Ratio(cells[1], cells[0]))...)
		}
	}
	return table
}
