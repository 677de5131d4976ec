package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// settleTime is how long a key must have had its owner before users follow it.
const settleTime = 10 * time.Second

// bench is one run of the benchmark.
type bench struct {
	harness.Options
	results results
}

var applicationRole = harness.Role{Name: "application", Run: serveApplication}

func main() { harness.Main("bench-page", run, applicationRole) }

// sizes are the numbers of hosts.
var sizes = []int{3, 6}

func loadsOf(hosts int) []load {
	loads := []load{{"48 returning users", 48, true}, {"48 users", 48, false}, {"3 users", 3, false}}
	for i, l := range loads {
		loads[i].name = fmt.Sprintf("%d hosts, %s", hosts, l.name)
	}
	return loads
}

func frozenCase(hosts int) string { return fmt.Sprintf("%d hosts, one frozen", hosts) }

func caseNames() (names []string) {
	for _, hosts := range sizes {
		for _, l := range loadsOf(hosts) {
			names = append(names, l.name)
		}
		names = append(names, frozenCase(hosts))
	}
	return names
}

func run(ctx context.Context, o harness.Options) error {
	if err := errors.Join(harness.NeedMatch("ONLY", o.Only, caseNames()), harness.NeedNamespaces(), harness.Need("haproxy", "redis-server")); err != nil {
		return err
	}
	b := bench{Options: o}
	for _, hosts := range sizes {
		if err := b.compare(ctx, hosts); err != nil {
			return fmt.Errorf("%d hosts: %w", hosts, err)
		}
	}
	tables := b.results.tables(o.Rounds, o.Length)
	fmt.Print(tables)
	haproxy, _ := harness.Find("haproxy") // it has run
	return report.Write(o.Report, "page", tables, report.Version("HAProxy", haproxy, "-v"), peers.RedisVersion())
}

// compare runs the selected cases for one number of hosts.
func (b *bench) compare(ctx context.Context, hosts int) (err error) {
	loads := slices.DeleteFunc(loadsOf(hosts), func(l load) bool { return !b.Only.MatchString(l.name) })
	frozen := frozenCase(hosts)
	if len(loads) == 0 && !b.Only.MatchString(frozen) {
		return nil
	}
	sites := []*site{{name: "HAProxy + Redis"}, {name: "Rondel", bin: b.Bin}}
	if b.Against != "" {
		sites = append(sites, &site{name: "other build", bin: b.Against})
	}
	for _, s := range sites {
		defer func() { err = errors.Join(err, s.close()) }()
		if err := s.start(ctx, hosts); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	if hosts > 3 && len(loads) > 0 {
		time.Sleep(settleTime)
	}
	for _, l := range loads {
		if err := b.measure(ctx, l, sites); err != nil {
			return err
		}
	}
	if !b.Only.MatchString(frozen) {
		return nil
	}
	for _, s := range sites[1:] { // Redis without Sentinel has no failover
		if err := b.measureFrozen(ctx, s); err != nil {
			return fmt.Errorf("%s with a frozen host: %w", s.name, err)
		}
	}
	return nil
}
