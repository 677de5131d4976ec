//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

const (
	// keysPerRule are enough for owners on both sides, with each side as the first.
	keysPerRule = 12
	// renewal is how an active user keeps a login, which would otherwise expire during the partition.
	renewal = "EXPIRE KEY 10"
)

// mergeRule says what becomes of a key that both sides of a partition change. The second side acts
// after the first has its replies.
type mergeRule struct {
	name                  string
	before, first, second string
	read, want            string
	copies                copies
}

// copies says which sides have a copy of the key's slot when the partition begins.
type copies int

const (
	anySide copies = iota
	bothSides
	firstSide  // at least
	secondOnly // so the first creates keys blind
)

func (c copies) fits(first, second bool) bool {
	return c == anySide || c == bothSides && first && second || c == firstSide && first || c == secondOnly && !first
}

const login = "SET KEY old EX 3600"

var mergeRules = []mergeRule{
	{"a logout stays", login, "DEL KEY", "", "GET KEY", null, anySide},
	{"a logout beats an earlier write", login, "SET KEY new EX 3600", "DEL KEY", "GET KEY", null, anySide},
	{"a logout beats a later write", login, "DEL KEY", "SET KEY new EX 3600", "GET KEY", null, anySide},
	{"a logout beats a renewal", login, "DEL KEY", "EXPIRE KEY 7200", "GET KEY", null, anySide},
	{"a logout beats a field", "HSET KEY a 0", "DEL KEY", "HSET KEY b 1", "HMGET KEY a b", "[nil nil]", anySide},
	{"a login after a logout stays", login, "DEL KEY; SET KEY again EX 3600", "SET KEY new EX 3600", "GET KEY", "again", firstSide},
	{"a new user stays logged in", "", "SET KEY new EX 3600", "", "GET KEY", "new", anySide},
	{"an active user stays logged in", "SET KEY old EX 10", renewal, "", "GET KEY", "old", firstSide},
	{"the later write wins", login, "SET KEY first EX 3600; SET KEY again EX 3600", "SET KEY second EX 3600", "GET KEY", "second", bothSides},
	{"the later write wins with an unchanged value", login, "SET KEY first EX 3600", login, "GET KEY", "old", bothSides},
	{"the later write wins by field", "HSET KEY a 0 b 0 c 0 d 0 e 0", "HSET KEY a 1 c 1 e 1; HDEL KEY d", "HSET KEY b 2 c 2; HDEL KEY e", "HMGET KEY a b c d e", "[1 2 2 nil nil]", bothSides},
	{"sets merge by member", "SADD KEY a b", "SADD KEY c; SREM KEY a", "SADD KEY d", "SMISMEMBER KEY a b c d", "[0 1 1 1]", bothSides},
	{"counters do not add up", "SET KEY 10", "INCRBY KEY 5", "INCR KEY", "GET KEY", "11", bothSides},
	{"the later deadline wins", login, "EXPIRE KEY 34200", "EXPIRE KEY 9000", "EVAL hours 1 KEY", "2", bothSides},
	{"a blind key loses", login, "SET KEY blind EX 3600", "", "GET KEY", "old", secondOnly},
}

// conflict is one key under a rule, with an agent of each side.
type conflict struct {
	*mergeRule
	key               string
	atFirst, atSecond *agent
	err               error
}

// conflicts are users on both sides of a partition.
type conflicts struct {
	c        *cluster
	all      []*conflict
	cancel   context.CancelFunc
	renewals sync.WaitGroup
}

// prepareConflicts creates the keys, before a side is cut off.
func prepareConflicts(ctx context.Context, c *cluster, side []*agent) (*conflicts, error) {
	s := &conflicts{c: c, cancel: func() {}}
	sides := [2][]*agent{side, c.except(side)}
	for i := range mergeRules {
		for k := range keysPerRule {
			first, second := sides[k%2], sides[1-k%2]
			x := &conflict{mergeRule: &mergeRules[i], key: newKey("conflict"), atFirst: first[rand.IntN(len(first))], atSecond: second[rand.IntN(len(second))]}
			owner, successors, err := c.locate(ctx, "key:0:"+x.key)
			if err != nil {
				return nil, err
			}
			holds := func(a *agent) bool { return a == owner || slices.Contains(successors, a) }
			if x.copies.fits(slices.ContainsFunc(first, holds), slices.ContainsFunc(second, holds)) {
				s.all = append(s.all, x)
			}
		}
	}
	s.each(func(x *conflict) { x.do(x.atSecond, x.before) })
	return s, nil
}

// each calls f for all conflicts at once.
func (s *conflicts) each(f func(*conflict)) {
	var work sync.WaitGroup
	for _, x := range s.all {
		work.Go(func() { f(x) })
	}
	work.Wait()
}

// do sends commands, unless earlier ones have failed.
func (x *conflict) do(at *agent, commands string) {
	if commands == "" || x.err != nil {
		return
	}
	reply, err := ask(at, x.key, commands)
	if err != nil {
		x.err = fmt.Errorf("%s at %s: %w", commands, at.Name, err)
	} else if commands == renewal && reply != "1" {
		x.err = fmt.Errorf("%s at %s: %s", commands, at.Name, reply)
	}
}

// cause changes the keys on both sides. Active users go on until stop.
func (s *conflicts) cause(ctx context.Context) {
	ctx, s.cancel = context.WithCancel(ctx)
	s.each(func(x *conflict) {
		if x.first != renewal {
			x.do(x.atFirst, x.first)
			sleep(ctx, 100*time.Millisecond) // more than the agents' clocks differ
			x.do(x.atSecond, x.second)
			return
		}
		s.renewals.Go(func() {
			for ; ctx.Err() == nil; sleep(ctx, time.Second) {
				x.do(x.atFirst, renewal)
			}
		})
	})
}

func (s *conflicts) stop() {
	s.cancel()
	s.renewals.Wait()
}

// check reads each key at each agent of a healthy cluster.
func (s *conflicts) check(ctx context.Context, t *redisTally) {
	s.stop()
	deadline := time.Now().Add(agreeWithin)
	s.each(func(x *conflict) {
		if x.first == renewal {
			x.do(x.atFirst, "EXPIRE KEY 3600") // or it would expire while it is checked
		}
		if x.err == nil {
			x.err = untilRight(ctx, deadline, func() error { return x.readEverywhere(s.c.agents) })
		}
	})
	for i := range mergeRules {
		var wrong []error
		for _, x := range s.all {
			if x.mergeRule == &mergeRules[i] && x.err != nil {
				wrong = append(wrong, fmt.Errorf("%s (first at %s, then at %s): %w", x.key, x.atFirst.Name, x.atSecond.Name, x.err))
			}
		}
		addBroken(t, fmt.Sprintf("keys against %q", mergeRules[i].name), wrong)
	}
}

func (x *conflict) readEverywhere(agents []*agent) error {
	for _, a := range agents {
		got, err := ask(a, x.key, x.read)
		if err != nil {
			return fmt.Errorf("%s at %s: %w", x.read, a.Name, err)
		}
		if got != x.want {
			return fmt.Errorf("%s at %s: %s, want %s", x.read, a.Name, got, x.want)
		}
	}
	return nil
}
