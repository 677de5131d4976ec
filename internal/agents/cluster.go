package agents

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/rondel-project/rondel/api"
)

// Cluster is all agents of a cluster on this machine.
type Cluster []*Agent

// New returns n agents at free places, called m1, m2 and so on. See [NewAt].
func New(program, dir string, n int, flags ...string) (Cluster, error) {
	places, err := FreePlaces(n)
	if err != nil {
		return nil, err
	}
	return NewAt(places, "m", program, dir, flags...)
}

// NewGrowing is like [New], but the first agents form the cluster, and the others join through
// those whenever they start.
func NewGrowing(program, dir string, founders, n int) (Cluster, error) {
	places, err := FreePlaces(n)
	if err != nil {
		return nil, err
	}
	return newCluster(places, founders, "m", program, dir, nil)
}

// NewAt returns an agent for each place, which has yet to be started. Their names are the prefix
// and a number from 1 on. All have these flags. Their data and logs go to dir.
func NewAt(places []Place, prefix, program, dir string, flags ...string) (Cluster, error) {
	return newCluster(places, len(places), prefix, program, dir, flags)
}

func newCluster(places []Place, founders int, prefix, program, dir string, flags []string) (Cluster, error) {
	var c Cluster
	for i, at := range places {
		name := fmt.Sprint(prefix, i+1)
		args := append([]string{"agent", "-node=" + name, "-data-dir=" + filepath.Join(dir, name), fmt.Sprintf("-bootstrap-expect=%d", founders)}, at.Flags()...)
		args = append(args, flags...)
		for j, other := range places[:founders] {
			if j != i {
				args = append(args, "-retry-join="+other.Gossip())
			}
		}
		client, err := api.NewClient(api.Config{Address: "http://" + at.HTTP()})
		if err != nil {
			return nil, err
		}
		c = append(c, &Agent{Program: Program{Name: name, Path: program, Args: args, Log: filepath.Join(dir, name+".log")}, Place: at, API: client})
	}
	return c, nil
}

// Find returns the agent of that name, or nil.
func (c Cluster) Find(name string) *Agent {
	for _, a := range c {
		if a.Name == name {
			return a
		}
	}
	return nil
}

// Close ends all agents.
func (c Cluster) Close() {
	for _, a := range c {
		a.Close()
	}
}

// PIDs returns the process ids of the agents that run.
func (c Cluster) PIDs() (pids []int) {
	for _, a := range c {
		if a.Alive() {
			pids = append(pids, a.Run.Pid)
		}
	}
	return pids
}

// Start starts the agents that do not run, and calls [Cluster.AwaitAll].
func (c Cluster) Start(ctx context.Context) error {
	for _, a := range c {
		if a.Alive() {
			continue
		}
		if err := a.Start(); err != nil {
			return err
		}
	}
	return c.AwaitAll(ctx)
}

// AwaitAll waits until all agents are healthy at the same time. All must have been started, and
// one that has exited is an error.
func (c Cluster) AwaitAll(ctx context.Context) error {
	var runs []*Process
	for _, a := range c {
		runs = append(runs, a.Run)
	}
	return Await(ctx, StartLimit, func(ctx context.Context) error {
		for _, a := range c {
			if err := a.Healthy(ctx); err != nil {
				return a.withLog(err)
			}
		}
		return nil
	}, runs...)
}

// AwaitHealthy waits until all agents that run agree on which are up, and every session has all the
// copies that they can hold.
func (c Cluster) AwaitHealthy(ctx context.Context) error {
	for _, a := range c {
		for a.Alive() {
			err := c.isHealthyFor(ctx, a)
			if err == nil {
				break
			}
			select {
			case <-a.Run.Ended():
				return a.Run.exitError()
			case <-ctx.Done():
				return a.withLog(err)
			case <-time.After(pollEvery):
			}
		}
	}
	return nil
}

// LacksOnlyVoters reports whether an agent is unhealthy only because no voter can be spared, as
// while one of three is down.
func LacksOnlyVoters(reasons string) bool {
	reasons, _, _ = strings.Cut(reasons, "; users get errors: ")
	return strings.HasPrefix(reasons, "another restart would cost the majority") && !strings.Contains(reasons, "; ")
}

func (c Cluster) isHealthyFor(ctx context.Context, a *Agent) error {
	ring, _, err := a.API.Ring().Get(ctx, api.Wait{})
	if err != nil {
		return err
	}
	for _, m := range ring.Members {
		if other := c.Find(m.Name); other != nil && other.Alive() != (m.State == "up") {
			return fmt.Errorf("in its ring %s is %s", m.Name, m.State)
		}
	}
	h, err := a.API.Health().Agent(ctx)
	if err != nil {
		return err
	}
	if why := strings.Join(h.Reasons, "; "); !h.Healthy && !LacksOnlyVoters(why) {
		return errors.New(why)
	}
	return nil
}
