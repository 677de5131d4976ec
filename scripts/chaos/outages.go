//go:build linux

package main

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/internal/wan"
)

const (
	// blipTime is the longest outage through which a cluster acts as one.
	blipTime = 3 * time.Second
	// longOutage is longer than a Redis command waits, and than the TTL of an active user's login.
	longOutage = 14 * time.Second
)

// outages are faults between agents that run. Clients reach all of them.
func outages() []fault {
	const follower, leader, alone, together = false, true, false, true
	return []fault{
		{name: "blip: a follower, 3 s", redis: seamless, strike: blip(follower, alone)},
		{name: "blip: the leader, 3 s", redis: seamless, strike: blip(leader, alone)},
		{name: "blip: two followers, 3 s", agents: 5, redis: seamless, strike: blip(follower, together)},
		{name: "blip: the leader and a follower, 3 s", agents: 5, redis: seamless, strike: blip(leader, together)},
		{name: "pause: a follower, 3 s", redis: seamless, strike: pauses(follower, 1, blipTime)},
		{name: "pause: the leader, 3 s", redis: seamless, strike: pauses(leader, 1, blipTime)},
		{name: "pause: a follower, 5 times 0.35 s", redis: seamless, strike: pauses(follower, 5, 350*time.Millisecond)},
		{name: "broken link: two followers, 14 s", agents: 3, redis: seamless, strike: brokenLink(follower)},
		{name: "broken link: the leader and a follower, 14 s", agents: 3, redis: seamless, strike: brokenLink(leader)},
		{name: "partition: a follower, 14 s", redis: merged, strike: partition(follower, alone)},
		{name: "partition: the leader, 14 s", redis: merged, strike: partition(leader, alone)},
		{name: "partition: two followers, 14 s", agents: 5, redis: merged, strike: partition(follower, together)},
	}
}

// side chooses an owner, alone or together with a successor.
func (r *run) side(ctx context.Context, leads, together bool) ([]*agent, error) {
	err := r.choose(ctx, leads)
	if together {
		return []*agent{r.victim, r.successor}, err
	}
	return []*agent{r.victim}, err
}

func blip(leads, together bool) strikeFunc {
	return func(ctx context.Context, r *run) error {
		side, err := r.side(ctx, leads, together)
		if err != nil {
			return err
		}
		r.c.split(side)
		sleep(ctx, blipTime)
		r.c.net.Heal()
		return nil
	}
}

func pauses(leads bool, times int, each time.Duration) strikeFunc {
	return func(ctx context.Context, r *run) error {
		err := r.choose(ctx, leads)
		for i := 0; i < times && err == nil; i++ {
			err = r.victim.Run.Signal(syscall.SIGSTOP)
			sleep(ctx, each)
			err = errors.Join(err, r.victim.Run.Signal(syscall.SIGCONT))
			sleep(ctx, time.Second)
		}
		return err
	}
}

func brokenLink(leads bool) strikeFunc {
	return func(ctx context.Context, r *run) error {
		if err := r.choose(ctx, leads); err != nil {
			return err
		}
		r.c.net.Set(r.victim.i, r.successor.i, wan.Link{Cut: true}, false)
		sleep(ctx, longOutage)
		r.c.net.Heal()
		return nil
	}
}

// partition cuts a side off. With serve, Redis clients change the same keys on both sides.
func partition(leads, together bool) strikeFunc {
	return func(ctx context.Context, r *run) error {
		side, err := r.side(ctx, leads, together)
		if err != nil {
			return err
		}
		r.w.avoid(side...)
		sleep(ctx, 2*tryTimeout) // their writes must not conflict
		if r.redis == merged {
			if r.conflicts, err = prepareConflicts(ctx, r.c, side); err != nil {
				return err
			}
		}
		r.c.split(side)
		end := time.Now().Add(longOutage)
		if r.conflicts != nil {
			r.conflicts.cause(ctx)
		}
		sleep(ctx, time.Until(end))
		r.c.net.Heal()
		return nil
	}
}
