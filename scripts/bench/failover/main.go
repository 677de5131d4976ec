package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/harness"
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

var instanceRole = harness.Role{Name: "instance", Run: serveInstance}

func main() { harness.Main("bench-failover", run, instanceRole, peers.ReverseRole) }

// selectContenders returns those that PEERS selects. All of them must be installed.
func selectContenders(o harness.Options) (selected []contender, err error) {
	var names []string
	for _, c := range contenders(o.Bin) {
		names = append(names, c.name)
		if !o.Peers.MatchString(c.name) {
			continue
		}
		if err := c.peer.Need(); err != nil {
			return nil, err
		}
		selected = append(selected, c)
	}
	return selected, harness.NeedMatch("PEERS", o.Peers, names)
}

func run(ctx context.Context, o harness.Options) error {
	selected, err := selectContenders(o)
	if err != nil {
		return err
	}
	p := plan{rate: 500, clients: 60, each: 14 * time.Second, kill: 3 * time.Second, work: 10 * time.Millisecond}
	runs := map[string][]count{}
	var names, broken []string
	for round := range o.Rounds {
		for _, proxy := range selected {
			s, err := runTrial(ctx, p, proxy)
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
	text := table(names, runs)
	fmt.Print("\n", text)
	if err := report.Write(o.Report, "failover", text, peers.Versions()...); err != nil {
		return err
	}
	if len(broken) > 0 {
		return fmt.Errorf("promises of Rondel that were not kept: %v", broken)
	}
	return nil
}
