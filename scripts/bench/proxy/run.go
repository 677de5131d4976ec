//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/load"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

// runningPeer is a running peer.
type runningPeer struct {
	peer  peers.Peer
	addr  string
	tls   string
	procs []*peers.Process
}

// fleet is a set of peers that run at the same time, with their instances.
type fleet struct {
	settings
	r         *peers.Runner
	instances []*peers.Process
	load      int // the processor of the load; -1: any
	threads   int
	res       *results
}

func bench(ctx context.Context, s settings) error {
	if s.profile != "" {
		if err := os.MkdirAll(s.profile, 0o755); err != nil { //nolint:gosec // measurements, readable by all users
			return err
		}
	}
	res := &results{settings: s}
	for _, how := range []setup{{}, {grpc: true}, {rsa: true}, {free: true}} {
		if err := s.compare(ctx, how, res); err != nil {
			return err
		}
	}
	for _, more := range []func(context.Context, *results) error{s.site, s.growth, s.idleConnections} {
		if err := more(ctx, res); err != nil {
			return err
		}
	}
	if len(res.rows) == 0 && len(res.idle) == 0 {
		return errors.New("no case or no peer has that name")
	}
	fmt.Print("\n", res.text())
	if s.report != "" {
		if err := res.page(s.report); err != nil {
			return err
		}
	}
	if bad := res.incomplete(); len(bad) > 0 {
		return fmt.Errorf("no figures because of wrong responses: %q", bad)
	}
	return nil
}

// newFleet returns an empty fleet. The caller closes its runner.
func (s *settings) newFleet(free bool, res *results) (*fleet, error) {
	r, err := peers.New()
	if err != nil {
		return nil, err
	}
	f := &fleet{settings: *s, r: r, load: 0, threads: 1, res: res}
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
	addrs, err := peers.Ports(n)
	if err != nil {
		return nil, err
	}
	p, err := peers.StartInstances(f.r, addrs, f.load)
	if err != nil {
		return nil, err
	}
	f.instances = append(f.instances, p)
	return addrs, p.AwaitPort(ctx, addrs[n-1])
}

// start starts a peer, with a TLS port if there are a certificate and a key.
func (f *fleet) start(ctx context.Context, p peers.Peer, s peers.Setting) (*runningPeer, error) {
	ports, err := peers.Ports(2)
	if err != nil {
		return nil, err
	}
	s.Addr, s.Threads, s.CPU = ports[0], f.threads, f.cpu()
	if s.Cert != "" {
		s.TLS = ports[1]
	}
	proc, err := p.Start(ctx, f.r, s)
	if err != nil {
		return nil, err
	}
	return &runningPeer{peer: p, addr: s.Addr, tls: s.TLS, procs: []*peers.Process{proc}}, nil
}

// startAll starts all peers, and HAProxy with splicing if wanted.
func (f *fleet) startAll(ctx context.Context, s peers.Setting, splice bool) (in []*runningPeer, err error) {
	for _, p := range f.allPeers() {
		if !f.peers.MatchString(p.Name) && p.Name != base || p.Name == spliced && !splice {
			continue
		}
		st, err := f.start(ctx, p, s)
		if errors.Is(err, peers.ErrMissing) {
			f.res.reportMissing(p.Name, err)
			continue
		}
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
		if c.setup == how && s.only.MatchString(c.name) {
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
	defer f.r.Close()
	start := f.startInstances
	if how.grpc {
		start = f.startEchoInstances
	}
	at, err := start(ctx, 3)
	if err != nil {
		return err
	}
	cert, key, err := peers.Certificate(f.r, how.rsa)
	if err != nil {
		return err
	}
	running, err := f.startAll(ctx, peers.Setting{Instances: at, Cert: cert, Key: key, H2C: how.grpc}, true)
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
	for round := range f.rounds + 1 {
		for i := range in {
			st := in[(i+round)%len(in)]
			p := plans[st]
			p.Addr, p.Threads, p.For = st.addr, f.threads, f.each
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
			if f.profile != "" && round == f.rounds {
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
	t, err := f.runTask(ctx, task{Plan: p, Peer: peers.PIDs(st.procs), Beside: peers.PIDs(f.instances), Profile: profile})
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
