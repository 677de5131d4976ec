package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/load"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

// runningPeer is a running peer.
type runningPeer struct {
	peer peers.Peer
	addr string
	tls  string
	proc *agents.Process
}

// fleet is a set of peers that run at the same time, with their instances.
type fleet struct {
	settings
	group     *agents.Group
	instances []*agents.Process
	load      int // the processor of the load; -1: any
	threads   int
	res       *results
}

func bench(ctx context.Context, s settings) error {
	res := &results{settings: s}
	for _, how := range []setup{{}, {grpc: true}, {rsa: true}, {free: true}} {
		if err := s.compare(ctx, how, res); err != nil {
			return err
		}
	}
	if err := s.site(ctx, res); err != nil {
		return err
	}
	if err := s.rules(ctx, res); err != nil {
		return err
	}
	if err := s.idleConnections(ctx, res); err != nil {
		return err
	}
	fmt.Print("\n", res.text())
	if s.Report != "" {
		if err := res.page(s.Report); err != nil {
			return err
		}
	}
	if bad := res.incomplete(); len(bad) > 0 {
		return fmt.Errorf("no figures because of wrong responses: %q", bad)
	}
	return nil
}

// newFleet returns an empty fleet. The caller closes its group.
func (s *settings) newFleet(free bool, res *results) (*fleet, error) {
	group, err := agents.NewGroup()
	if err != nil {
		return nil, err
	}
	f := &fleet{settings: *s, group: group, load: 0, threads: 1, res: res}
	if free {
		f.load, f.threads = -1, 2
	}
	return f, nil
}

// cpu returns the processor for the proxies.
func (f *fleet) cpu() int {
	if f.load < 0 {
		return -1
	}
	return 1
}

// startInstances starts n instances.
func (f *fleet) startInstances(ctx context.Context, n int) ([]string, error) {
	addrs, err := agents.FreeAddrs(n)
	if err != nil {
		return nil, err
	}
	p, err := peers.StartInstances(f.group, addrs, f.load)
	if err != nil {
		return nil, err
	}
	f.instances = append(f.instances, p)
	return addrs, p.AwaitListener(ctx, "tcp", addrs[n-1])
}

// start starts a peer, with a TLS port if there are a certificate and a key.
func (f *fleet) start(ctx context.Context, p peers.Peer, s peers.Setting) (*runningPeer, error) {
	ports, err := agents.FreeAddrs(2)
	if err != nil {
		return nil, err
	}
	s.Addr, s.Threads, s.CPU = ports[0], f.threads, f.cpu()
	if s.Cert != "" {
		s.TLS = ports[1]
	}
	proc, err := p.Start(ctx, f.group, s)
	if err != nil {
		return nil, err
	}
	return &runningPeer{peer: p, addr: s.Addr, tls: s.TLS, proc: proc}, nil
}

// startAll starts the first peer, which is the base, and the others that PEERS selects.
func (f *fleet) startAll(ctx context.Context, list []peers.Peer, s peers.Setting) (in []*runningPeer, err error) {
	for i, p := range list {
		if i > 0 && !f.Peers.MatchString(p.Name) {
			continue
		}
		st, err := f.start(ctx, p, s)
		if err != nil {
			return nil, err
		}
		in = append(in, st)
	}
	return in, nil
}

// compare measures the cases with one setup.
func (s *settings) compare(ctx context.Context, how setup, res *results) error {
	var mine []benchCase
	for _, c := range cases {
		if c.setup == how && s.Only.MatchString(c.name) {
			mine = append(mine, c)
		}
	}
	if len(mine) == 0 {
		return nil
	}
	f, err := s.newFleet(how.free, res)
	if err != nil {
		return err
	}
	defer f.group.Close()
	start := f.startInstances
	if how.grpc {
		start = f.startEchoInstances
	}
	at, err := start(ctx, 3)
	if err != nil {
		return err
	}
	cert, key, err := peers.Certificate(f.group.Dir, how.rsa)
	if err != nil {
		return err
	}
	splice := slices.ContainsFunc(mine, func(c benchCase) bool { return c.splice })
	running, err := f.startAll(ctx, s.proxies(splice), peers.Setting{Instances: at, Cert: cert, Key: key, H2C: how.grpc})
	if err != nil {
		return err
	}
	for _, c := range mine {
		if err := f.measure(ctx, c, running); err != nil {
			return err
		}
	}
	return nil
}

// measure runs the rounds of one case, after a round that only warms up. Each round
// begins with another peer.
func (f *fleet) measure(ctx context.Context, c benchCase, running []*runningPeer) error {
	var in []*runningPeer
	plans := map[*runningPeer]load.Plan{}
	for _, st := range running {
		if st.peer.Name == spliced && !c.splice {
			continue
		}
		clients, err := st.clients(ctx, c.plan.TLS, 24, 3)
		if err != nil {
			return fmt.Errorf("%s: %s: %w", c.name, st.peer.Name, err)
		}
		p := c.plan
		if !c.fresh {
			p.Clients = clients
		}
		in, plans[st] = append(in, st), p
	}
	return f.runRounds(ctx, c.name, in, plans)
}

func (f *fleet) runRounds(ctx context.Context, name string, in []*runningPeer, plans map[*runningPeer]load.Plan) error {
	for _, st := range in {
		f.res.addPeer(name, st.peer.Name)
	}
	for round := range f.Rounds + 1 {
		for i := range in {
			st := in[(i+round)%len(in)]
			p := plans[st]
			p.Addr, p.Threads, p.For = st.addr, f.threads, f.Length
			if p.Conns == 0 {
				p.Conns = conns
			}
			if p.TLS {
				p.Addr = st.tls
			}
			if round == 0 {
				p.For = time.Second
			}
			profile := ""
			if f.Profile != "" && round == f.Rounds {
				profile = f.profileFile(name, st)
			}
			row, err := f.measureOnce(ctx, st, p, profile)
			if err != nil {
				return fmt.Errorf("%s: %s: %w", name, st.peer.Name, err)
			}
			if round > 0 || len(row.errors) > 0 {
				f.res.add(name, st.peer.Name, row)
			}
			if round > 0 {
				fmt.Fprintf(os.Stderr, "%s, round %d: %-16s %s\n", name, round, st.peer.Name, row)
			}
		}
	}
	return nil
}

// measureOnce measures one peer once; profile is a file for a profile of it, or empty.
func (f *fleet) measureOnce(ctx context.Context, st *runningPeer, p load.Plan, profile string) (r row, err error) {
	t, err := f.runTask(ctx, task{Plan: p, Peer: harness.PIDs(st.proc), Beside: harness.PIDs(f.instances...), Profile: profile})
	if err != nil {
		return r, err
	}
	ms := func(d time.Duration) float64 { return float64(d) / 1e6 }
	each := func(d time.Duration) float64 { return ms(d) / float64(max(t.Tally.Requests, 1)) * 1000 }
	r = row{
		cpu: each(t.Peer), rate: float64(t.Tally.Requests) / t.Tally.Took.Seconds(),
		p50: ms(t.Tally.Latencies.Quantile(0.5)), p99: ms(t.Tally.Latencies.Quantile(0.99)),
		rss: float64(t.RSS) / (1 << 20), others: t.Others.Seconds() / t.Tally.Took.Seconds(), load: each(t.Own),
		errors: t.Tally.Errors,
	}
	if t.Tally.Requests == 0 && len(t.Tally.Errors) == 0 {
		r.errors = map[string]int{"no request was answered": 1}
	}
	return r, nil
}
