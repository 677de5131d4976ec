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

// Agent is a member of a cluster on this machine.
type Agent struct {
	Program
	Place Place
	API   *api.Client
	Run   *Process // the last one; nil before the first
}

// Alive reports whether the agent runs.
func (a *Agent) Alive() bool { return a.Run != nil && a.Run.Alive() }

// Start starts the agent.
func (a *Agent) Start() (err error) {
	a.Run, err = a.Program.Start()
	return err
}

// Close ends the agent if it runs.
func (a *Agent) Close() {
	if a.Run != nil {
		_ = a.Run.Kill() // it may have ended already
		<-a.Run.Ended()
	}
	if a.API != nil {
		a.API.Close()
	}
}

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

// NewAt returns an agent for each place, which has yet to be started. Their names are the prefix
// and a number from 1 on. All have these flags. Their data and logs go to dir.
func NewAt(places []Place, prefix, program, dir string, flags ...string) (Cluster, error) {
	var c Cluster
	for i, at := range places {
		name := fmt.Sprint(prefix, i+1)
		args := append([]string{"agent", "-node=" + name, "-data-dir=" + filepath.Join(dir, name), fmt.Sprintf("-bootstrap-expect=%d", len(places))}, at.Flags()...)
		args = append(args, flags...)
		for j, other := range places {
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

const pollEvery = 20 * time.Millisecond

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
				return fmt.Errorf("%s has ended (%s); the end of its log:\n%s", a.Name, a.Run.State(), a.Tail(12))
			case <-ctx.Done():
				return fmt.Errorf("%s: %w; the end of its log:\n%s", a.Name, err, a.Tail(12))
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
