package ratelimit

import (
	"net/netip"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/route"
)

func TestLimiter_allowsABurstAndThenTheRate(t *testing.T) {
	t.Parallel()
	start, a, b := time.Now(), netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	l := New(route.RateLimit{Requests: 6, Per: time.Minute, Burst: 2}, start)
	for i, step := range []struct {
		client   netip.Addr
		at, wait int // seconds
	}{{a, 0, 0}, {a, 0, 0}, {a, 0, 10}, {b, 0, 0}, {a, 9, 1}, {a, 10, 0}, {a, 10, 10}, {a, 900, 0}, {a, 900, 0}, {a, 900, 10}} {
		if got := l.Take(step.client, start.Add(time.Duration(step.at)*time.Second)); got != time.Duration(step.wait)*time.Second {
			t.Errorf("request %d waits %s, want %ds", i, got, step.wait)
		}
	}
}

func TestLimiter_isBoundedAndRemembersActiveClients(t *testing.T) {
	t.Parallel()
	now, greedy, other := time.Now(), netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("10.0.0.0")
	l := New(route.RateLimit{Requests: 1, Per: time.Hour}, now)
	l.Take(greedy, now)
	for i := range 3 * generation {
		if other = other.Next(); l.Take(other, now) != 0 {
			t.Fatalf("the first request of %s is rejected", other)
		}
		if i%1000 == 0 && l.Take(greedy, now) == 0 {
			t.Fatalf("forgotten after %d other clients", i)
		}
	}
	if n := len(l.recent) + len(l.old); n > 2*generation {
		t.Errorf("%d clients are kept", n)
	}
}
