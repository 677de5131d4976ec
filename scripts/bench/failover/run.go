package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

// trial is one run of one proxy with three instances, one of which is killed.
type trial struct {
	plan
	group     *agents.Group
	addrs     []string
	instances []*agents.Process
	keys      []*keys
	front     string
	cluster   agents.Cluster
}

// victim is the number of the instance that is killed.
const victim = 1

// runTrial runs a trial.
func runTrial(ctx context.Context, p plan, proxy contender) (*results, error) {
	group, err := agents.NewGroup()
	if err != nil {
		return nil, err
	}
	defer group.Close()
	s := &trial{plan: p, group: group}
	defer func() { s.cluster.Close() }()
	ports, err := agents.FreeAddrs(4)
	if err != nil {
		return nil, err
	}
	s.addrs, s.front = ports[:3], ports[3]
	if proxy.rondel != "" {
		err = s.startCluster(ctx, proxy.rondel)
	} else {
		err = s.startPeer(ctx, proxy.peer)
	}
	if err != nil {
		return nil, err
	}
	clients, homes, err := s.createClients(ctx)
	if err != nil {
		return nil, err
	}
	defer func() {
		for _, c := range clients {
			c.close()
		}
	}()
	out := &results{homes: homes, dead: peers.InstanceName(victim), runs: map[string]int{}}
	if err := s.send(ctx, proxy, clients, out); err != nil {
		return nil, err
	}
	if proxy.rondel != "" {
		if out.counters, err = s.readCounters(ctx, clients); err != nil {
			return nil, err
		}
	}
	for i, k := range s.keys {
		s.instances[i].Close() // then all of its log has been read
		k.addTo(out.runs)
	}
	return out, nil
}

// startInstance starts instance i.
func (s *trial) startInstance(ctx context.Context, i int, api string) error {
	program, err := instanceRole.Program(peers.InstanceName(i), s.addrs[i], s.work.String(), api)
	if err != nil {
		return err
	}
	k := &keys{}
	program.Stdout = k
	p, err := s.group.Start(program)
	if err != nil {
		return err
	}
	s.instances, s.keys = append(s.instances, p), append(s.keys, k)
	return p.AwaitListener(ctx, "tcp", s.addrs[i])
}

// startPeer starts a peer in front of instances without sessions.
func (s *trial) startPeer(ctx context.Context, p peers.Peer) error {
	for i := range s.addrs {
		if err := s.startInstance(ctx, i, ""); err != nil {
			return err
		}
	}
	_, err := p.Start(ctx, s.group, peers.Setting{Addr: s.front, Instances: s.addrs, Threads: 2, CPU: -1})
	return err
}

// startCluster starts three agents with an instance each. The first agent's proxy receives
// the requests.
func (s *trial) startCluster(ctx context.Context, path string) (err error) {
	if s.cluster, err = agents.New(path, s.group.Dir, len(s.addrs), "-log-level=warn"); err != nil {
		return err
	}
	s.front = s.cluster[0].Place.Proxy()
	for i, a := range s.cluster {
		if err := s.startInstance(ctx, i, a.Place.HTTP()); err != nil {
			return err
		}
		file, err := s.group.Write(a.Name+".hcl", peers.Service(i, s.addrs[i], "  check {\n    http = \"/health\"\n  }\n"))
		if err != nil {
			return err
		}
		a.Args, a.Env = append(a.Args, "-config-file="+file), []string{"RONDEL_INSECURE=true"}
	}
	return s.cluster.Start(ctx)
}

// createClients creates the clients. Each is bound to an instance, and together they use all
// instances.
func (s *trial) createClients(ctx context.Context) (out []*client, homes []string, err error) {
	seen := map[string]bool{}
	for end := time.Now().Add(30 * time.Second); len(out) < s.plan.clients || len(seen) < len(s.addrs); {
		if len(out) == s.plan.clients { // not all instances are known yet
			for _, c := range out {
				c.close()
			}
			out, homes, seen = nil, nil, map[string]bool{}
			select {
			case <-time.After(100 * time.Millisecond):
			case <-ctx.Done():
				return nil, nil, ctx.Err()
			}
			if time.Now().After(end) {
				return nil, nil, errors.New("new clients do not use all instances")
			}
		}
		c := &client{addr: s.front, cookies: map[string]string{}}
		home := ""
		for range 3 {
			name, _, failure := c.do(ctx, "")
			if failure != "" {
				return nil, nil, errors.New("a new client: " + failure)
			}
			if home != "" && name != home {
				return nil, nil, fmt.Errorf("not sticky: a client of %s was sent to %s", home, name)
			}
			home = name
		}
		out, homes, seen[home] = append(out, c), append(homes, home), true
	}
	return out, homes, nil
}

// send sends all requests at their times, and kills the victim at the planned time.
func (s *trial) send(ctx context.Context, proxy contender, clients []*client, out *results) error {
	requests := s.requests()
	out.outcomes = make([]outcome, len(requests))
	began := time.Now()
	killed := make(chan time.Time, 1)
	go func() {
		<-time.After(s.kill)
		if proxy.machine {
			// Both at the same time, as when a machine fails.
			done := make(chan struct{})
			go func() { defer close(done); s.cluster[victim].Close() }()
			s.instances[victim].Close()
			<-done
		} else {
			s.instances[victim].Close()
		}
		killed <- time.Now()
	}()
	var all sync.WaitGroup
	for i, q := range requests {
		if d := time.Until(began.Add(q.at)); d > 0 {
			select {
			case <-time.After(d):
			case <-ctx.Done():
			}
		}
		if ctx.Err() != nil {
			break
		}
		all.Go(func() {
			c := clients[q.client]
			o := outcome{planned: q, floor: c.floor(), began: time.Now()}
			o.name, o.counter, o.failure = c.do(ctx, q.key)
			o.ended = time.Now()
			out.outcomes[i] = o
		})
	}
	all.Wait()
	out.gone = <-killed
	return ctx.Err()
}

// readCounters reads the clients' sessions at a live agent.
func (s *trial) readCounters(ctx context.Context, clients []*client) ([]int, error) {
	out := make([]int, len(clients))
	api := &http.Client{Timeout: 5 * time.Second}
	defer api.CloseIdleConnections()
	for i, c := range clients {
		n, err := readCounter(ctx, api, sessionURL(s.cluster[0].Place.HTTP(), sessionOf(c.cookies)))
		if err != nil {
			return nil, err
		}
		if out[i] = n; n == 0 && c.floor() > 0 {
			out[i] = -1
		}
	}
	return out, nil
}
