package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// settleTime is how long a key must have had its owner before users follow it.
const settleTime = 10 * time.Second

// bench is one run of the benchmark.
type bench struct {
	bin, against, profile string
	rounds                int
	length                time.Duration
	only                  *regexp.Regexp

	dir, cert, key string
	results        results
}

func main() {
	peers.Main("bench-page", func(args []string) error {
		if len(args) == 3 && args[0] == "application" {
			return serveApplication(args[1], args[2])
		}
		return run(args)
	})
}

func run(args []string) (err error) {
	var b bench
	flags := flag.NewFlagSet("bench-page", flag.ContinueOnError)
	flags.StringVar(&b.bin, "bin", "bin/rondel", "Rondel's binary")
	flags.StringVar(&b.against, "against", "", "another binary of Rondel to measure")
	flags.StringVar(&b.profile, "profile", "", "write profiles of perf into this directory")
	flags.IntVar(&b.rounds, "rounds", 5, "number of rounds")
	secs := flags.Int("secs", 4, "length of a round, in seconds")
	only := flags.String("only", ".", "a regular expression that selects cases, such as '3 hosts, 48 users' or 'frozen'")
	page := flags.String("report", "", "write the tables into this page")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() > 0 || *secs < 1 || b.rounds < 1 {
		return errors.New("no arguments are allowed, and -rounds and -secs must be above 0")
	}
	b.length = time.Duration(*secs) * time.Second
	if b.only, err = regexp.Compile(*only); err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := b.run(ctx); err != nil {
		return err
	}
	tables := b.results.tables(b.rounds, b.length)
	if tables == "" {
		return fmt.Errorf("no case matches %q", *only)
	}
	fmt.Print(tables)
	haproxy, _ := peers.Find("haproxy") // without it the version is unknown
	return report.Write(*page, "page", tables, report.Version("HAProxy", haproxy, "-v"), report.Version("Redis", "redis-server", "--version"))
}

func (b *bench) run(ctx context.Context) error {
	runner, err := peers.New()
	if err != nil {
		return err
	}
	defer runner.Close()
	b.dir = runner.Dir
	if b.cert, b.key, err = peers.Certificate(runner, false); err != nil {
		return err
	}
	for _, hosts := range []int{3, 6} {
		if err := b.compare(ctx, hosts); err != nil {
			return fmt.Errorf("%d hosts: %w", hosts, err)
		}
	}
	return nil
}

// compare runs the selected cases for one number of hosts.
func (b *bench) compare(ctx context.Context, hosts int) (err error) {
	var loads []load
	for _, l := range []load{{"48 returning users", 48, true}, {"48 users", 48, false}, {"3 users", 3, false}} {
		if l.name = fmt.Sprintf("%d hosts, %s", hosts, l.name); b.only.MatchString(l.name) {
			loads = append(loads, l)
		}
	}
	frozen := fmt.Sprintf("%d hosts, one frozen", hosts)
	if len(loads) == 0 && !b.only.MatchString(frozen) {
		return nil
	}
	sites := []*site{{name: "HAProxy + Redis"}, {name: "Rondel", bin: b.bin}}
	if b.against != "" {
		sites = append(sites, &site{name: "other build", bin: b.against})
	}
	for _, s := range sites {
		defer func() { err = errors.Join(err, s.close()) }()
		if err := b.start(ctx, s, hosts); err != nil {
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
	if !b.only.MatchString(frozen) {
		return nil
	}
	for _, s := range sites[1:] { // Redis without Sentinel has no failover
		if err := b.measureFrozen(ctx, s); err != nil {
			return fmt.Errorf("%s with a frozen host: %w", s.name, err)
		}
	}
	return nil
}
