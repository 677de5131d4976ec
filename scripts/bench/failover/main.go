//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// contender is a proxy in one configuration.
type contender struct {
	name    string
	peer    peers.Peer
	rondel  string // the program: three agents instead of a peer
	machine bool   // the agent beside the instance is killed too
	bound   bool   // it must keep Rondel's promises
}

// contenders returns all proxies, each with the options that its manual offers for
// this case. HAProxy checks every 2 s unless configured otherwise.
func contenders(bin string) []contender {
	haproxy := func(name, server string, backend ...string) contender {
		name = "HAProxy, " + name
		return contender{name: name, peer: peers.HAProxy(name, peers.HAProxyOptions{Backend: backend, Server: server})}
	}
	caddy := func(name string, options ...string) contender {
		return contender{name: name, peer: peers.Caddy(name, options...)}
	}
	const redispatch, retries = "option redispatch", "retries 3"
	return []contender{
		{name: "Rondel", rondel: bin, bound: true},
		haproxy("`check`", "check"),
		haproxy("`redispatch`", "check", redispatch, retries),
		haproxy("`redispatch`, `retry-on all-retryable-errors`", "check", redispatch, retries, "retry-on all-retryable-errors"),
		haproxy("`redispatch 1`, `observe layer4`, `on-error mark-down`", "check inter 500 fall 1 observe layer4 error-limit 1 on-error mark-down", redispatch+" 1", retries, "timeout connect 1s"),
		{name: "nginx", peer: peers.Nginx("nginx")},
		caddy("Caddy"),
		caddy("Caddy, `lb_try_duration 5s`, `fail_duration 10s`", "lb_try_duration 5s", "fail_duration 10s"),
		{name: "httputil", peer: peers.Reverse("httputil")},
		{name: "Rondel, agent killed as well", rondel: bin, machine: true},
	}
}

const instanceRole = "instance"

func main() { peers.Main("bench-failover", run) }

func run(args []string) error {
	if len(args) > 0 {
		switch args[0] {
		case instanceRole:
			return serveInstance(args[1:])
		case peers.ReverseRole:
			return peers.ServeReverse(args[1:])
		}
	}
	flags := flag.NewFlagSet("bench-failover", flag.ContinueOnError)
	bin, only := flags.String("bin", "bin/rondel", "the program of Rondel"), flags.String("peers", ".", "the proxies whose name matches")
	rounds, secs := flags.Int("rounds", 5, "how often each is tried"), flags.Int("secs", 14, "how long one try lasts, in seconds")
	page := flags.String("report", "", "write the table into this page")
	if err := flags.Parse(args); err != nil {
		return err
	}
	which, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	if flags.NArg() > 0 || *rounds < 1 || *secs < 4 {
		return errors.New("no arguments are allowed, and times must be above 3 s")
	}
	path, err := filepath.Abs(*bin)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	p := plan{rate: 500, clients: 60, each: time.Duration(*secs) * time.Second, kill: 3 * time.Second, work: 10 * time.Millisecond}
	return bench(ctx, p, path, which, *rounds, *page)
}

func bench(ctx context.Context, p plan, bin string, which *regexp.Regexp, rounds int, page string) error {
	runs := map[string][]count{}
	var names, broken []string
	for round := range rounds {
		for _, proxy := range contenders(bin) {
			if !which.MatchString(proxy.name) {
				continue
			}
			s, err := runTrial(ctx, p, proxy)
			if errors.Is(err, peers.ErrMissing) {
				if round == 0 {
					fmt.Fprintln(os.Stderr, proxy.name, "is left out:", err)
				}
				continue
			}
			if err != nil {
				return fmt.Errorf("%s: %w", proxy.name, err)
			}
			c := summarize(s)
			if round == 0 {
				names = append(names, proxy.name)
			}
			runs[proxy.name] = append(runs[proxy.name], c)
			fmt.Fprintf(os.Stderr, "round %d: %s: %s\n", round+1, proxy.name, &c)
			if bad := c.brokenPromises(); proxy.bound && len(bad) > 0 {
				broken = append(broken, fmt.Sprintf("round %d: %q", round+1, bad))
			}
		}
	}
	if len(names) == 0 {
		return errors.New("no proxy of that name")
	}
	text := table(names, runs)
	fmt.Print("\n", text)
	if err := report.Write(page, "failover", text, peers.Versions()...); err != nil {
		return err
	}
	if len(broken) > 0 {
		return fmt.Errorf("promises of Rondel that were not kept: %v", broken)
	}
	return nil
}
