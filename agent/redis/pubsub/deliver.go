package pubsub

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/redis/glob"
)

// The steps that the patterns of all subscribers may take for one message. A step takes a few nanoseconds.
const (
	quickSteps = 1 << 16 // at once; each subscriber gets minSteps
	minSteps   = 1 << 8
	maxSteps   = 1 << 24 // in a turn, for the subscribers that need more
)

// longChannel is the length from which the channel's name is to blame if patterns take too long.
const longChannel = 1 << 10

// matcher has the patterns of one subscriber.
type matcher struct {
	patterns map[string]struct{}      // guarded by Hub.mu
	list     atomic.Pointer[[]string] // the same, to compare without the lock; nil: out of date
	dropped  atomic.Bool              // they took too long
}

func (x *matcher) add(pattern string) {
	x.patterns[pattern] = struct{}{}
	x.list.Store(nil)
}

// remove returns how many patterns are left.
func (x *matcher) remove(pattern string) int {
	delete(x.patterns, pattern)
	x.list.Store(nil)
	return len(x.patterns)
}

// snapshot returns the patterns. The caller has the hub's lock.
func (x *matcher) snapshot() []string {
	if list := x.list.Load(); list != nil {
		return *list
	}
	list := slices.AppendSeq(make([]string, 0, len(x.patterns)), maps.Keys(x.patterns))
	x.list.Store(&list)
	return list
}

// receiver is a subscriber that gets a message.
type receiver struct {
	Subscriber
	pattern string
}

// candidate is a subscriber whose patterns may match a message.
type candidate struct {
	Subscriber
	*matcher
	rest []string // the patterns that were not compared yet
}

// match compares patterns until the budget is spent, and appends those that match.
func (c *candidate) match(b *glob.Budget, channel string, to []receiver) []receiver {
	for ; len(c.rest) > 0; c.rest = c.rest[1:] {
		if b.Compare(c.rest[0], channel) {
			to = append(to, receiver{c.Subscriber, c.rest[0]})
		} else if b.Spent() {
			break
		}
	}
	return to
}

// deliver gives a message to this agent's subscribers. It compares patterns without the lock, for which event
// loops wait, and serves those with few and simple patterns first.
func (h *Hub) deliver(ctx context.Context, m Message) (receivers int) {
	channel := string(m.Channel)
	to, candidates := h.audience(channel)
	share := max(quickSteps/max(len(candidates), 1), minSteps)
	for i := range candidates {
		b := glob.Within(share)
		to = candidates[i].match(&b, channel, to)
	}
	receivers = send(to, m)
	if candidates = slices.DeleteFunc(candidates, func(c candidate) bool { return len(c.rest) == 0 }); len(candidates) == 0 {
		return receivers
	}
	end := h.costly.Take(ctx, time.Duration(len(channel))*10*time.Microsecond)
	if end == nil {
		return receivers
	}
	defer end()
	return receivers + send(h.matchCostly(candidates, channel), m)
}

// audience returns the subscribers of a channel, and those of patterns.
func (h *Hub) audience(channel string) (to []receiver, candidates []candidate) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	for s := range h.channels[channel] {
		to = append(to, receiver{Subscriber: s})
	}
	for s, x := range h.matchers {
		if !x.dropped.Load() {
			candidates = append(candidates, candidate{s, x, x.snapshot()})
		}
	}
	return to, candidates
}

// matchCostly shares maxSteps equally; what one subscriber leaves is for those with more patterns. One that
// exceeds its share loses its patterns, so that the next message does not pay for them again.
func (h *Hub) matchCostly(candidates []candidate, channel string) (to []receiver) {
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Compare(len(a.rest), len(b.rest)) })
	left := maxSteps
	for i, c := range candidates {
		if c.dropped.Load() {
			continue
		}
		share := left / (len(candidates) - i)
		b := glob.Within(share)
		to = c.match(&b, channel, to)
		left -= share - b.Left()
		if s, ok := c.Subscriber.(Evictable); ok && b.Spent() && len(channel) <= longChannel {
			c.dropped.Store(true)
			s.Evict()
		}
	}
	return to
}

func send(to []receiver, m Message) int {
	m.Others = len(to) - 1
	for _, r := range to {
		r.Deliver(r.pattern, m)
	}
	return len(to)
}
