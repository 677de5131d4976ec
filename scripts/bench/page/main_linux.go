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

var zonesFlag = flag.Bool("zones", false, "measure traffic and latency between three zones")

func main() { harness.Main("bench-page", run, applicationRole) }

// sizes are the numbers of hosts.
var sizes = []int{3, 6}

// manyUsers saturate the machine.
const manyUsers = 48

func loadsOf(hosts int) []load {
	loads := []load{{name: "48 returning users", users: manyUsers, sessions: 8000}}
	if hosts == 3 {
		loads = append(loads,
			load{name: "1 returning user", users: 1, sessions: 3000},
			load{name: "hashed keys, 48 returning users", users: manyUsers, sessions: 8000, hashed: true})
	}
	loads = append(loads, load{name: "48 users", users: manyUsers}, load{name: "3 users", users: 3})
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
	names := caseNames()
	if *zonesFlag {
		names = zoneCases()
	}
	if err := errors.Join(harness.NeedMatch("ONLY", o.Only, names), harness.NeedNamespaces(), harness.Need("haproxy", "redis-server")); err != nil {
		return err
	}
	b := bench{Options: o}
	haproxy, _ := harness.Find("haproxy") // Need has found it
	versions := []string{report.Version("HAProxy", haproxy, "-v"), peers.RedisVersion()}
	if *zonesFlag {
		table, err := b.compareZones(ctx)
		if err != nil {
			return err
		}
		return b.publish("zones", table, versions...)
	}
	for _, hosts := range sizes {
		if err := b.compare(ctx, hosts); err != nil {
			return fmt.Errorf("%d hosts: %w", hosts, err)
		}
	}
	return errors.Join(
		b.publish("page", b.results.pageTable(o.Rounds, o.Length), versions...),
		b.publish("frozen", b.results.frozenTable()))
}

// publish prints a table and writes it into the report. Without rows, the report keeps the one that it has.
func (b *bench) publish(section, table string, versions ...string) error {
	if table == "" {
		return nil
	}
	fmt.Println(table)
	return report.Write(b.Report, section, table, versions...)
}

// builds returns a site for each binary of Rondel, which has yet to be started.
func (b *bench) builds() []site {
	builds := []site{{name: "Rondel", bin: b.Bin}}
	if b.Against != "" {
		builds = append(builds, site{name: "other build", bin: b.Against})
	}
	return builds
}

// compare runs the selected cases for one number of hosts.
func (b *bench) compare(ctx context.Context, hosts int) error {
	builds := b.builds()
	if loads := slices.DeleteFunc(loadsOf(hosts), func(l load) bool { return !b.Only.MatchString(l.name) }); len(loads) > 0 {
		if err := b.comparePages(ctx, hosts, loads, builds); err != nil {
			return err
		}
	}
	if !b.Only.MatchString(frozenCase(hosts)) {
		return nil
	}
	for _, s := range builds { // Redis without Sentinel has no failover
		if err := b.measureFrozen(ctx, hosts, s); err != nil {
			return fmt.Errorf("%s with a frozen host: %w", s.name, err)
		}
	}
	return nil
}

func (b *bench) comparePages(ctx context.Context, hosts int, loads []load, builds []site) (err error) {
	sites := []*site{{name: "HAProxy + Redis"}, {name: "HAProxy + Redis, TLS and WAIT", encrypts: true}}
	for _, s := range builds {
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
