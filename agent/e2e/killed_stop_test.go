package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/internal/needtest"
)

var killSeeds = flag.Int("kill-seeds", 2, "how many seeds TestStop_killed runs for each size of cluster")

// account is a Redis key that one client changes and finally deletes, as a login and a logout do.
type account struct {
	name   string
	values []string // that it may have; "": it does not exist
}

// login writes accounts at an agent until that is gone.
func login(conn redis.Conn, prefix string, random *rand.Rand) (all []*account) {
	var open []*account
	pace := time.NewTicker(5 * time.Millisecond)
	defer pace.Stop()
	for n := 0; conn.Err() == nil; n++ {
		<-pace.C
		if len(open) < 20 {
			a := &account{name: fmt.Sprint(prefix, ":", n), values: []string{""}}
			all, open = append(all, a), append(open, a)
		}
		i := random.IntN(len(open))
		a, value := open[i], strconv.Itoa(n)
		var err error
		if random.IntN(4) == 0 {
			open, value = slices.Delete(open, i, i+1), ""
			_, err = conn.Do("DEL", a.name)
		} else {
			_, err = conn.Do("SET", a.name, value)
		}
		if err == nil {
			a.values = nil
		}
		a.values = append(a.values, value)
	}
	return all
}

// stoppedSlowly starts agents, and stops them while each serves a download that never ends and a client that logs
// users in and out. The function that it returns waits for the end of the agents.
func stoppedSlowly(t *testing.T, size int, durability string, seed uint64, before ...func(cluster)) (cluster, func() []*account) {
	t.Helper()
	downloading := make(chan struct{}, size)
	c := unstarted(t, size, withConfig(t, fmt.Sprintf("session { durability = %q }\n", durability)), withShop(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/download" {
			downloading <- struct{}{}
			<-r.Context().Done()
		}
	})).startAll(t)
	var work sync.WaitGroup
	accounts := make([][]*account, size)
	for i, n := range c {
		n.awaitVisit(t)
		n.insist(t, "SET", "before:"+n.Name, "1")
		conn, err := redis.Dial("tcp", n.Place.Redis())
		if err != nil {
			t.Fatal(err)
		}
		work.Go(func() { _ = n.visit(t.Context(), "/download") })
		work.Go(func() {
			accounts[i] = append(login(conn, n.Name, rand.New(rand.NewPCG(seed, uint64(i)))), &account{"before:" + n.Name, []string{"1"}})
			_ = conn.Close()
		})
		<-downloading
	}
	for _, f := range before {
		f(c)
	}
	for _, n := range c {
		if err := n.Run.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
	}
	return c, func() []*account {
		work.Wait()
		return slices.Concat(accounts...)
	}
}

// check compares the accounts with what was acknowledged. With mayLose they may be missing.
func (n *node) check(t *testing.T, accounts []*account, mayLose bool) {
	t.Helper()
	var conn redis.Conn
	until(t, later, n.Name+" opens its port", func(context.Context) (err error) {
		conn, err = redis.Dial("tcp", n.Place.Redis())
		return err
	})
	defer func() { _ = conn.Close() }()
	for _, a := range accounts {
		var got string
		until(t, later, "a reply for "+a.name, func(context.Context) (err error) {
			if got, err = redis.String(conn.Do("GET", a.name)); errors.Is(err, redis.ErrNil) {
				return nil
			}
			return err
		})
		if !slices.Contains(a.values, got) && (got != "" || !mayLose) {
			t.Errorf("%s is %q, want one of %q", a.name, got, a.values)
		}
	}
}

func TestStop_killedAfterTenSecondsLosesNothing(t *testing.T) {
	t.Parallel()
	for _, durability := range []string{"async", "memory"} {
		for _, size := range []int{1, 3} {
			t.Run(durability+" "+strconv.Itoa(size), func(t *testing.T) {
				t.Parallel()
				c, ended := stoppedSlowly(t, size, durability, 0)
				<-time.After(10 * time.Second)
				c.killAll(t)
				accounts := ended()
				c.startAll(t)[0].check(t, accounts, false)
			})
		}
	}
}

// Each agent is killed at a moment of its own, so some go on without the others.
func TestStop_killedEarlierRevivesNoLogout(t *testing.T) {
	t.Parallel()
	for seed := range uint64(*killSeeds) {
		for _, size := range []int{1, 3} {
			t.Run(fmt.Sprintf("%d agents, seed %d", size, seed), func(t *testing.T) {
				t.Parallel()
				random := rand.New(rand.NewPCG(seed, uint64(size)))
				c, ended := stoppedSlowly(t, size, "memory", seed)
				for _, i := range random.Perm(size) {
					<-time.After(time.Duration(random.IntN(1200)) * time.Millisecond)
					c[i].kill(t)
				}
				accounts := ended()
				for _, i := range random.Perm(size) {
					c[i].start(t)
				}
				c[0].check(t, accounts, true)
			})
		}
	}
}

// The agents that can save their sessions do not leave them to one that cannot.
func TestStop_killedBesideAFullDisk(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/dev/full"); err != nil {
		needtest.Missing(t, "/dev/full", "run the tests on Linux")
	}
	c, ended := stoppedSlowly(t, 3, "memory", 0, func(c cluster) {
		if err := os.Symlink("/dev/full", filepath.Join(c[2].dataDir(), "saved-sessions")); err != nil {
			t.Fatal(err)
		}
	})
	<-time.After(10 * time.Second)
	c[2].logs(t, "no space left")
	c.killAll(t)
	accounts := ended()
	c.startAll(t)[0].check(t, accounts, false)
}
