package sessions_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// BenchmarkPeers measures three agents against Redis with two replicas, all of
// them processes of their own on this machine, interleaved round by round. It is
// `make bench-sessions`; the knobs are ROUNDS and SECS in the environment, ONLY, a
// pattern for the names of cases, PROFILE, a directory for CPU profiles, and
// AGAINST, the test program of this package at another commit (go test -c): then the
// ratios of this commit's agents are to that one's.
//
// What counts is the processor time of the server processes alone, and there
// are 64 clients with one operation in flight each on either side. For Redis and
// HTTP they are connections from this process. Nobody but agents speaks the
// agents' own protocol: there they are in a fourth agent, a witness that holds
// no sessions and forwards each write to its owner. That agent is not counted.
// Only "clients inside" has them in the owners, and counted with those.
func BenchmarkPeers(b *testing.B) {
	o := readOptions(b)
	redis := startRedis(b, false)
	rondel := startAgents(b, os.Args[0], "", "").startClient(b, os.Args[0])
	cases := []peerCase{
		{name: "Redis SET + WAIT 2", pids: redis.PIDs, run: redis.set},
		{name: "Redis GET", pids: redis.PIDs, run: redis.get},
	}
	now := rondel.cases(b, "")
	if o.against != "" {
		for i, before := range startAgents(b, o.against, "", "").startClient(b, o.against).cases(b, "before: ") {
			now[i].to = before.name
			cases = append(cases, now[i], before) // one after the other, so that both meet the same machine
		}
	} else {
		cases = append(cases, now...)
	}
	publish(b, "sessions", compare(b, o, cases), peers.RedisVersion())
	if os.Getenv("ONLY") == "" {
		rondel.touches(b, os.Stdout)
	}
}

// BenchmarkMemory measures the memory of idle sessions. It is `make bench-memory`.
func BenchmarkMemory(b *testing.B) {
	publish(b, "memory", startAgents(b, os.Args[0], "", "").idleMemory(b))
}

// publish prints a table, and writes it into the page that REPORT names.
func publish(b *testing.B, section, table string, versions ...string) {
	fmt.Print("\n", table, "\n")
	if err := report.Write(os.Getenv("REPORT"), section, table, versions...); err != nil {
		b.Fatal(err)
	}
}

// compare measures cases in interleaved rounds, and returns a table of them.
func compare(b *testing.B, o options, cases []peerCase) string {
	var names []string
	for _, c := range cases {
		names = append(names, c.name)
	}
	must(b, harness.NeedMatch("ONLY", o.only, names))
	cases = slices.DeleteFunc(cases, func(c peerCase) bool { return !o.only.MatchString(c.name) })
	results := map[string][]peerResult{}
	for round := range o.rounds + 1 {
		for _, c := range cases {
			profiled := o.profile != "" && round == o.rounds && c.agents != nil
			if profiled {
				c.agents.profile(b, o.profile+"/"+strings.ReplaceAll(c.name, " ", "-"))
			}
			if r := c.measure(b, time.Duration(o.seconds)*time.Second); round > 0 { // the first warms up
				results[c.name] = append(results[c.name], r)
			}
			if profiled {
				c.agents.profile(b, "")
			}
		}
	}
	cpu := func(name string) string {
		return report.Decimal(median(results[name], func(r peerResult) float64 { return r.cpu }))
	}
	table := report.Header("case", "CPU time, µs", "range", "CPU ratio", "operations/s", "latency p50/p99, ms")
	var all []peerResult
	for _, c := range cases {
		rs, ratio := results[c.name], ""
		if results[c.to] != nil && c.to != c.name {
			ratio = report.Ratio(cpu(c.name), cpu(c.to))
		}
		low, high := rs[0].cpu, rs[0].cpu
		for _, r := range rs {
			low, high = min(low, r.cpu), max(high, r.cpu)
		}
		table += report.Row(c.name, cpu(c.name), report.Decimal(low)+"–"+report.Decimal(high), ratio,
			report.Count(median(rs, func(r peerResult) float64 { return r.rate })),
			report.Decimal(median(rs, func(r peerResult) float64 { return r.p50 }))+"/"+report.Decimal(median(rs, func(r peerResult) float64 { return r.p99 })))
		all = append(all, rs...)
	}
	return table + report.Rounds(o.rounds, float64(o.seconds), median(all, func(r peerResult) float64 { return r.others }))
}

// cases are the loads on agents, compared with Redis or with each other.
func (s *rondelPeers) cases(b *testing.B, prefix string) []peerCase {
	for _, p := range s.procs {
		p.create(b, "home", 512, "home", 1)
		p.create(b, "large", 64, "large", 100)
		p.create(b, "small", 64, "small", 1)
	}
	for _, p := range s.procs {
		p.ask(b, order{Do: "warm", IDs: p.ids["home"]})
	}
	const set, get, small = "Redis SET + WAIT 2", "Redis GET", "100 B in a session of 1 KiB"
	cases := []peerCase{
		{name: "own transport, three owners", to: set, run: s.own("home", 3)},
		{name: "own transport, one owner", to: set, run: s.own("home", 1)},
		{name: "own sessions, clients inside", to: set, run: s.inside("home")},
		{name: "HTTP PUT, at the owner", to: set, run: s.http("PUT", "home", 0)},
		{name: "HTTP PUT, at another agent", to: set, run: s.http("PUT", "home", 1)},
		{name: "HTTP GET, at the owner", to: get, run: s.http("GET", "home", 0)},
		{name: "HTTP GET, at another agent", to: get, run: s.http("GET", "home", 1)},
		{name: small, run: s.http("PATCH", "small", 0)},
		{name: "100 B in a session of 100 KiB", to: prefix + small, run: s.http("PATCH", "large", 0)},
	}
	for i := range cases {
		cases[i].name, cases[i].agents, cases[i].pids = prefix+cases[i].name, s, s.PIDs
	}
	return cases
}

// peerCase is one load and the processes that bear it.
type peerCase struct {
	name   string
	to     string       // the case it is compared with
	agents *rondelPeers // to profile
	pids   func() []int
	run    func(b *testing.B, d time.Duration) tally
}

// tally is what the clients of a load have seen.
type tally struct {
	count    int // of operations
	p50, p99 time.Duration
}

func tallyOf(lats []time.Duration) tally {
	if len(lats) == 0 {
		return tally{}
	}
	slices.Sort(lats)
	return tally{len(lats), lats[len(lats)/2], lats[len(lats)*99/100]}
}

type peerResult struct{ cpu, rate, p50, p99, others float64 }

func (c *peerCase) measure(b *testing.B, d time.Duration) peerResult {
	busy, cpu, own, began := machineBusy(b), cpuOf(b, c.pids()), cpuTime(), time.Now()
	t := c.run(b, d)
	took := time.Since(began)
	if c.agents != nil && len(c.agents.PIDs()) < len(c.agents.Cluster) {
		b.Fatalf("%s: an agent has exited", c.name)
	}
	cpu = cpuOf(b, c.pids()) - cpu
	others := machineBusy(b) - busy - cpu
	if !slices.Contains(c.pids(), os.Getpid()) {
		others -= cpuTime() - own
	}
	if t.count == 0 {
		b.Fatalf("%s: no operation ended", c.name)
	}
	ms := func(d time.Duration) float64 { return float64(d) / 1e6 }
	return peerResult{
		cpu: ms(cpu) / float64(t.count) * 1000, rate: float64(t.count) / took.Seconds(),
		p50: ms(t.p50), p99: ms(t.p99), others: others.Seconds() / took.Seconds(),
	}
}

func median(rs []peerResult, of func(peerResult) float64) float64 {
	var all []float64
	for _, r := range rs {
		all = append(all, of(r))
	}
	slices.Sort(all)
	return (all[len(all)/2] + all[(len(all)-1)/2]) / 2
}

// cpuOf returns the processor time of processes.
func cpuOf(b *testing.B, pids []int) time.Duration {
	d, err := harness.CPU(pids)
	if err != nil {
		b.Fatal(err)
	}
	return d
}

// machineBusy returns the processor time of the whole machine.
func machineBusy(b *testing.B) time.Duration {
	d, err := harness.Busy()
	if err != nil {
		b.Fatal(err)
	}
	return d
}

// drive runs each worker again and again until d is over.
func drive(d time.Duration, workers []func() error) (lats []time.Duration, err error) {
	type share struct {
		lats []time.Duration
		err  error
	}
	shares := make(chan share, len(workers))
	end := time.Now().Add(d)
	for _, work := range workers {
		go func() {
			s := share{lats: make([]time.Duration, 0, 1<<14)}
			for at := time.Now(); at.Before(end); {
				if s.err = work(); s.err != nil {
					break
				}
				now := time.Now()
				s.lats = append(s.lats, now.Sub(at))
				at = now
			}
			shares <- s
		}()
	}
	for range workers {
		s := <-shares
		lats = append(lats, s.lats...)
		if s.err != nil {
			err = s.err
		}
	}
	return lats, err
}

// text is what sessions hold: letters that JSON has no need to escape.
func text(n int) string { return strings.Repeat("abcdefghijklmnopqrstuvwxyz012345", n/32+1)[:n] }
