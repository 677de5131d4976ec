package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// settleTime lets members that have joined get their slots before users log in.
const settleTime = 10 * time.Second

// bench is one run of the benchmark.
type bench struct {
	harness.Options
	results results
}

var applicationRole = harness.Role{Name: "application", Run: serveApplication}

var (
	zonesFlag  = flag.Bool("zones", false, "measure traffic and latency between three zones")
	outageFlag = flag.Bool("outage", false, "measure waits and lost writes when a machine fails")
	memoryFlag = flag.Bool("memory", false, `also measure Rondel with durability = "memory"`)
)

func main() { harness.Main("bench-page", run, applicationRole) }

// sizes are the numbers of hosts.
var sizes = []int{3, 6}

// manyUsers saturate the machine.
const manyUsers = 48

// loadsOf returns the loads for a number of hosts. A round of returning users has a number of pages instead of a length.
func (b *bench) loadsOf(hosts int) []load {
	seconds := int(b.Length.Seconds())
	loads := []load{{name: "48 returning users", users: manyUsers, sessions: 2000 * seconds}}
	if hosts == 3 {
		loads = append(loads,
			load{name: "1 returning user", users: 1, sessions: 750 * seconds},
			load{name: "hashed keys, 48 returning users", users: manyUsers, sessions: 2000 * seconds, hashed: true})
	}
	loads = append(loads, load{name: "48 users", users: manyUsers}, load{name: "3 users", users: 3})
	for i, l := range loads {
		loads[i].name = fmt.Sprintf("%d hosts, %s", hosts, l.name)
	}
	return loads
}

func (b *bench) pageCases() (names []string) {
	for _, hosts := range sizes {
		for _, l := range b.loadsOf(hosts) {
			names = append(names, l.name)
		}
	}
	return names
}

func run(ctx context.Context, o harness.Options) error {
	b := bench{Options: o}
	section, names, compare := "page", b.pageCases(), b.compareSizes
	switch {
	case *zonesFlag:
		section, names, compare = "zones", zoneCases(), b.compareZones
	case *outageFlag:
		section, names, compare = "outage", b.outageCases(), b.compareOutages
	}
	if err := errors.Join(harness.NeedMatch("ONLY", o.Only, names), harness.NeedNamespaces(), harness.Need("haproxy", "redis-server")); err != nil {
		return err
	}
	table, err := compare(ctx)
	if err != nil {
		return err
	}
	fmt.Println(table)
	if *outageFlag {
		return report.Write(b.Report, section, table, peers.RedisVersion())
	}
	haproxy, _ := harness.Find("haproxy") // Need has found it
	return report.Write(b.Report, section, table, report.Version("HAProxy", haproxy, "-v"), peers.RedisVersion())
}

// builds returns a site for each binary of Rondel, which has yet to be started.
func (b *bench) builds() []site {
	builds := []site{{name: "Rondel", bin: b.Bin}}
	if b.Against != "" {
		builds = append(builds, site{name: "other build", bin: b.Against})
	}
	if *memoryFlag {
		builds = append(builds, site{name: "Rondel without its log", bin: b.Bin, inMemory: true})
	}
	return builds
}

// compareSizes runs the selected loads for each number of hosts, and returns their table.
func (b *bench) compareSizes(ctx context.Context) (string, error) {
	for _, hosts := range sizes {
		loads := slices.DeleteFunc(b.loadsOf(hosts), func(l load) bool { return !b.Only.MatchString(l.name) })
		if len(loads) == 0 {
			continue
		}
		if err := b.comparePages(ctx, hosts, loads); err != nil {
			return "", fmt.Errorf("%d hosts: %w", hosts, err)
		}
	}
	return b.results.pageTable(b.Rounds, b.Length), nil
}

func (b *bench) comparePages(ctx context.Context, hosts int, loads []load) (err error) {
	sites := []*site{{name: "HAProxy + Redis"}, {name: "HAProxy + Redis, TLS and WAIT", encrypts: true}}
	for _, s := range b.builds() {
		sites = append(sites, &s)
	}
	for _, s := range sites {
		defer func() { err = errors.Join(err, s.close()) }()
		if err := s.start(ctx, hosts); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	if hosts > 3 {
		time.Sleep(settleTime)
	}
	for _, s := range sites {
		if err := s.logIn(ctx); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return b.measure(ctx, loads, sites)
}
