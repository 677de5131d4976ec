package password

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var right, wrong = []byte("open sesame"), []byte("open barley")

func guard() *Guard {
	g := New()
	g.Set(string(right))
	return g
}

func address(i int) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 32)
}

func TestCompare(t *testing.T) {
	t.Parallel()
	g := guard()
	for text, want := range map[string]Verdict{"open sesame": Right, "open sesam": Wrong, "open sesame ": Wrong, "": Wrong} {
		if got := g.Compare([]byte(text)); got != want {
			t.Errorf("%q: verdict %d, want %d", text, got, want)
		}
	}
	if g.Set(""); g.IsSet() || g.Compare(nil) != Wrong || g.Compare(right) != Wrong {
		t.Error("without a password, something is accepted")
	}
}

func TestGuard_slowsParallelGuessesAndAdmitsOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const networks, during = 5, 10 * time.Second
		g := guard()
		ctx, cancel := context.WithTimeout(t.Context(), during)
		defer cancel()
		var guesses atomic.Int64
		var all sync.WaitGroup
		for i := range 500 {
			all.Go(func() {
				for from := address(i % networks); ctx.Err() == nil; {
					if g.Try(from, wrong) == Wrong || g.Await(ctx, from, true, wrong) == Wrong {
						guesses.Add(1)
					}
				}
			})
		}
		time.Sleep(during / 2)
		if g.Try(address(networks), right) != Right {
			t.Error("a client in another network has to wait")
		}
		if g.Try(address(0), right) != Unchecked {
			t.Error("a guesser learns of the right password without a turn")
		}
		began := time.Now()
		if got := g.Await(ctx, address(0), false, right); got != Right || time.Since(began) > time.Second {
			t.Errorf("a new connection from a guesser's address gets verdict %d after %s", got, time.Since(began))
		}
		all.Wait()
		if n, limit := guesses.Load(), int64(during/pause)+networks+2; n > limit || n < limit/2 {
			t.Errorf("%d guesses were checked, want about %d", n, limit)
		}
		time.Sleep(memory)
		if g.Try(address(0), right) != Right {
			t.Error("a wrong password is never forgotten")
		}
	})
}

func TestGuard_remembersALimitedNumberOfNetworks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, free := guard(), 0
		g.Try(address(0), right)
		for i := range 2 * maxNetworks {
			if g.Try(address(i+1), wrong) == Wrong {
				free++
			}
		}
		if free >= maxNetworks || len(g.networks) != maxNetworks {
			t.Errorf("%d guesses needed no turn, and %d networks are remembered", free, len(g.networks))
		}
		late := address(3 * maxNetworks)
		if g.Try(address(0), right) != Right || g.Await(t.Context(), late, false, right) != Right {
			t.Error("the right password is rejected")
		}
		time.Sleep(memory)
		if g.Try(late, right) != Right || len(g.networks) != 1 {
			t.Errorf("%d networks are still remembered", len(g.networks))
		}
	})
}
