package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

const (
	founders   = 3
	slots      = 1024
	startEvery = 200 * time.Millisecond
	giveUp     = 4 * time.Minute
	// A starved agent runs for one slice, and is then stopped for a random time up to longestStop.
	starveFor   = 20 * time.Second
	slice       = 50 * time.Millisecond
	longestStop = 3 * time.Second
	idleAfter   = 10 * time.Second
	idleFor     = 10 * time.Second
)

var errUnhealthy = errors.New("the cluster stays unhealthy")

// cluster has all agents, also those that have not started yet.
type cluster struct{ agents.Cluster }

func (c cluster) running() []*agents.Agent {
	return slices.DeleteFunc(slices.Clone(c.Cluster), func(a *agents.Agent) bool { return !a.Alive() })
}

// found starts the first agents, and writes the keys.
func (c cluster) found(ctx context.Context) error {
	if err := c.Cluster[:founders].Start(ctx); err != nil {
		return err
	}
	return writeKeys(c.Cluster[0].Place.Redis())
}

// grow starts agents until so many run. Those that were killed return.
func (c cluster) grow(size int) error {
	for _, a := range c.Cluster[:size] {
		if !a.Alive() {
			if err := a.Start(); err != nil {
				return err
			}
			time.Sleep(startEvery)
		}
	}
	return nil
}

// growUnderLoad grows the cluster while a client writes. It returns the time from the last start until every member has
// its share of slots, and how many writes have failed.
func (c cluster) growUnderLoad(ctx context.Context, size int) (took time.Duration, failed int, err error) {
	ctx, cancel := context.WithTimeout(ctx, giveUp)
	defer cancel()
	first := c.running()[0]
	var both errgroup.Group
	both.Go(func() (err error) {
		failed, err = rewriteKeys(ctx, first.Place.Redis())
		return err
	})
	both.Go(func() error {
		defer cancel()
		if err := c.grow(size); err != nil {
			return err
		}
		began := time.Now()
		for !hasEvenShares(ctx, first, size) {
			select {
			case <-ctx.Done():
				return fmt.Errorf("%w: slots are still moving after the growth to %d", errUnhealthy, size)
			case <-time.After(500 * time.Millisecond):
			}
		}
		took = time.Since(began)
		_, _ = fmt.Fprintf(os.Stderr, "even shares %.1f s after the growth to %d\n", took.Seconds(), size)
		return nil
	})
	err = both.Wait()
	return took, failed, err
}

func hasEvenShares(ctx context.Context, a *agents.Agent, size int) bool {
	ring, _, err := a.API.Ring().Get(ctx, api.Wait{})
	return err == nil && len(ring.Members) == size && !slices.ContainsFunc(ring.Members, func(m api.RingMember) bool { return m.Owned < slots/size })
}

// recover returns how long it takes until all agents are healthy at once: the ring does not change while they are asked.
// The members are those that should run.
func (c cluster) recover(ctx context.Context, members agents.Cluster, after string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, giveUp)
	defer cancel()
	began, first := time.Now(), members[0]
	for epoch, since := uint64(0), began; ; since = time.Now() {
		if err := c.AwaitHealthy(ctx); ctx.Err() != nil {
			return 0, errors.Join(fmt.Errorf("%w after %s", errUnhealthy, after), err)
		} else if err != nil {
			return 0, fmt.Errorf("after %s: %w", after, err)
		}
		for _, a := range members {
			if !a.Alive() {
				return 0, fmt.Errorf("after %s: %s has ended (%s); the end of its log:\n%s", after, a.Name, a.Run.State(), a.Tail(12))
			}
		}
		_, now, err := first.API.Ring().Get(ctx, api.Wait{})
		if err == nil && now == epoch {
			_, _ = fmt.Fprintf(os.Stderr, "healthy %.1f s after %s\n", since.Sub(began).Seconds(), after)
			return since.Sub(began), nil
		}
		epoch = now
	}
}

// measure takes the cluster through all steps at one size, and returns its row of the table.
func (c cluster) measure(ctx context.Context, size int) (string, error) {
	members := c.Cluster[:size]
	shared, failed, err := c.growUnderLoad(ctx, size)
	if err != nil {
		return "", err
	}
	grown, err := c.recover(ctx, members, fmt.Sprint("the growth to ", size))
	if err != nil {
		return "", err
	}
	idle, err := harness.MeasureIdle(ctx, c.PIDs(), idleAfter, idleFor)
	if err != nil {
		return "", err
	}
	_, _ = fmt.Fprintf(os.Stderr, "idle: %.1f %% of a core\n", idle.Mean)
	var killed time.Duration
	for n := range max(1, size/10) {
		victim := c.victim(ctx, n == 0)
		victim.Close()
		members = slices.DeleteFunc(slices.Clone(members), func(a *agents.Agent) bool { return a == victim })
		d, err := c.recover(ctx, members, "the kill of "+victim.Name)
		if err != nil {
			return "", err
		}
		killed = max(killed, d)
	}
	c.starve()
	starved, err := c.recover(ctx, members, "the starvation")
	if err != nil {
		return "", err
	}
	lost, err := countLost(c.running()[0].Place.Redis())
	seconds := func(d time.Duration) string { return report.Decimal(d.Seconds()) }
	return report.Row(strconv.Itoa(size), seconds(shared), strconv.Itoa(failed), seconds(shared+grown), seconds(killed), seconds(starved), strconv.Itoa(lost), report.Decimal(idle.Mean), strconv.Itoa(idle.MiB)), err
}

// victim returns the leader, or any running agent.
func (c cluster) victim(ctx context.Context, leader bool) *agents.Agent {
	running := c.running()
	if ring, _, err := running[0].API.Ring().Get(ctx, api.Wait{}); leader && err == nil && c.Find(ring.Leader) != nil {
		return c.Find(ring.Leader)
	}
	return running[rand.N(len(running))]
}

// starve gives each agent about 3 % of the time, as a host does that is far overcommitted.
func (c cluster) starve() {
	end := time.Now().Add(starveFor)
	var all sync.WaitGroup
	for _, a := range c.running() {
		all.Go(func() {
			for time.Now().Before(end) {
				_ = a.Run.Signal(syscall.SIGSTOP) // recover notices an agent that has exited
				time.Sleep(min(rand.N(longestStop), time.Until(end)))
				_ = a.Run.Signal(syscall.SIGCONT)
				time.Sleep(slice)
			}
		})
	}
	all.Wait()
}
