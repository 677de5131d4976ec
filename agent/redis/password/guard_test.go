package password

import (
	"context"
	"fmt"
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
		var guesses, sent atomic.Int64
		var all sync.WaitGroup
		for i := range 500 {
			all.Go(func() {
				for from := address(i % networks); ctx.Err() == nil; {
					text := fmt.Append(nil, sent.Add(1))
					if g.Try(from, text) == Wrong || g.Await(ctx, from, true, text) == Wrong {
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

func TestGuard_rejectsARepeatWithoutATurn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, from, began := guard(), address(0), time.Now()
		for time.Since(began) < 2*memory {
			now := time.Now()
			if g.Try(from, wrong) != Wrong || g.Await(t.Context(), from, false, wrong) != Wrong ||
				g.Await(t.Context(), from, false, right) != Right || time.Since(now) > 0 {
				t.Fatalf("after %s, a repeat takes a turn", now.Sub(began))
			}
			<-time.After(time.Second)
		}
		if g.Try(from, right) != Right {
			t.Error("repeats keep their network in the queue")
		}
		g.Try(address(1), []byte("a guess"))
		if g.Try(address(1), wrong) != Unchecked {
			t.Error("a guesser learns without a turn what another network has sent")
		}
	})
}

func TestGuard_rejectsRepeatsThatWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, from, began := guard(), address(0), time.Now()
		var all sync.WaitGroup
		send := func(text []byte, want Verdict, within time.Duration) {
			all.Go(func() {
				if got := g.Await(t.Context(), from, false, text); got != want || time.Since(began) > within {
					t.Errorf("%q: verdict %d after %s, want %d within %s", text, got, time.Since(began), want, within)
				}
			})
			synctest.Wait()
		}
		send([]byte("first"), Wrong, pause)
		send(wrong, Wrong, 2*pause)
		send([]byte("third"), Wrong, 3*pause)
		for range 20 {
			send(wrong, Wrong, pause)
		}
		send(right, Right, 3*pause)
		all.Wait()
	})
}

func TestGuard_forgetsWrongPasswordsAtAChange(t *testing.T) {
	t.Parallel()
	g, from := guard(), address(0)
	g.Try(from, wrong)
	if g.Set(string(right)); g.Try(from, wrong) != Wrong {
		t.Error("a reload without a change forgets a wrong password")
	}
	if g.Set(string(wrong)); g.Await(t.Context(), from, false, wrong) != Right {
		t.Error("the new password is rejected")
	}
}

func TestGuard_remembersALimitedNumberOfPasswords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guard()
		for i := range maxRejected + 10 {
			g.Await(t.Context(), address(0), true, fmt.Append(nil, i))
		}
		if len(g.rejected) > maxRejected || len(g.waiting) > 0 {
			t.Errorf("%d wrong passwords and %d waiting ones are remembered", len(g.rejected), len(g.waiting))
		}
	})
}
