package e2e

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

func TestRestart_usersKeepTheirInstance(t *testing.T) {
	t.Parallel()
	c, shops := newShops(t, `route "shop" {
		sticky { follow = "instance" }
	}`)
	keepTheirInstance(t, c, shops, newBrowser)
}

const hashedByUser = `route "shop" {
	balance = "hash"
	hash_on = "header:User"
	sticky { follow = "instance" }
}`

func newUserWithoutCookies() *browser {
	b := newBrowser()
	b.Jar, b.user = nil, rand.Text()
	return b
}

func TestRestart_clientsWithoutCookiesKeepTheirInstance(t *testing.T) {
	t.Parallel()
	c, shops := newShops(t, hashedByUser)
	keepTheirInstance(t, c, shops, newUserWithoutCookies)
}

func TestRestart_nobodyWaitsForADrainedMember(t *testing.T) {
	t.Parallel()
	c, shops := newShops(t, hashedByUser)
	c[2].says(t, "drain -enable", 0)
	c.servedBy(t, shops[:2]...)
	c[2].signal(t, syscall.SIGTERM)
	for range 30 {
		b := newUserWithoutCookies()
		b.Timeout = 10 * time.Second // they would wait for 15 s
		if _, err := b.get(c[0]); err != nil {
			t.Fatal(err)
		}
	}
}

// keepTheirInstance restarts the agents in turn, while each instance has a user.
func keepTheirInstance(t *testing.T, c cluster, shops []*instance, newUser func() *browser) {
	users := map[string]*browser{}
	until(t, soon, "each instance has a user", func(context.Context) error {
		b := newUser()
		addr, err := b.get(c[0])
		if err == nil {
			users[addr] = b
		}
		if len(users) < len(shops) {
			return fmt.Errorf("%d have one: %w", len(users), err)
		}
		return nil
	})
	for i, n := range c {
		var visits sync.WaitGroup
		var back atomic.Bool
		stop := func() { back.Store(true); visits.Wait() }
		t.Cleanup(stop)
		visit := func(own string, b *browser, at *node) bool {
			got, err := b.get(at)
			if got != own || err != nil {
				t.Errorf("at the restart of %s, %s sends the user of %s to %q: %v", n.Name, at.Name, own, got, err)
			}
			return !t.Failed()
		}
		for own, b := range users {
			visits.Go(func() {
				for !back.Load() && visit(own, b, c[(i+1)%len(c)]) {
					<-time.After(20 * time.Millisecond)
				}
			})
		}
		n.signal(t, syscall.SIGTERM)
		n.start(t)
		n.awaitVisit(t)
		stop()
		for own, b := range users {
			visit(own, b, n) // it has only just heard of the others
		}
		c.whole(t)
	}
}

func TestHash_clientAddressDoesNotSpill(t *testing.T) {
	t.Parallel()
	n := unstarted(t, 1)[0]
	options := "route \"shop\" {\nbalance = \"hash\"\nhash_on = \"client_ip\"\n}\n"
	for port := 9001; port <= 9003; port++ {
		listenAt(t, fmt.Sprint(n.Place.Addr, ":", port), 200)
		options += fmt.Sprintf("service \"shop%d\" {\nname = \"shop\"\naddress = %q\nport = %[1]d\n}\n", port, n.Place.Addr)
	}
	n.Args = append(n.Args, withConfig(t, options))
	cluster{n}.startAll(t)
	n.says(t, "top", 0, "3 of 3")
	var calls sync.WaitGroup
	var seen sync.Map
	for range 32 {
		calls.Go(func() {
			for range 20 {
				addr, err := newBrowser().get(n)
				if first, _ := seen.LoadOrStore("first", addr); err != nil || first != addr {
					t.Errorf("one client has reached %s and %s: %v", first, addr, err)
					return
				}
			}
		})
	}
	calls.Wait()
}
