package virtualip

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"
)

const (
	nobody   = " lladdr 02:00:00:00:00:01 dev eth0"
	visitors = 12
)

// visit starts one request for each visitor. All must succeed.
func visit(s *site, at *machine, method, takes string) *sync.WaitGroup {
	var users sync.WaitGroup
	for range visitors {
		users.Go(func() {
			user := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DialContext: s.users.Dial, DisableKeepAlives: true}}
			if _, err := fetch(user, method, "http://"+at.Addr+"/?takes="+takes, ""); err != nil {
				s.Error(err)
			}
		})
	}
	return &users
}

// Gossip finds no failure, since the third member reaches both. The shops listen on loopback, so requests to
// them cross the link between the agents.
func TestBrokenLinkLeavesNoVisitorHanging(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, "")
	s.start()
	a, b := s.machines[0], s.machines[1]
	s.prints(a, []string{program, "top"}, "3 of 3")
	visit(s, a, "GET", "100ms").Wait()
	s.must(a.IP("neighbour replace " + b.Addr + nobody))
	s.must(b.IP("neighbour replace " + a.Addr + nobody))
	visit(s, a, "GET", "100ms").Wait()
}

// A POST cannot be retried. After a 502 its user would go on, while the application still works on it.
func TestOutageOfALinkFailsNoPost(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, "")
	s.start()
	a, b := s.machines[0], s.machines[1]
	s.prints(a, []string{program, "top"}, "3 of 3")
	posts := visit(s, a, "POST", "2s")
	s.until(func() error {
		if n := s.slow.Load(); n < visitors {
			return fmt.Errorf("%d requests have arrived", n)
		}
		return nil
	})
	s.must(a.IP("neighbour replace " + b.Addr + nobody))
	gets := visit(s, a, "GET", "100ms") // TCP notices an outage only when it sends
	<-time.After(3 * time.Second)
	s.must(a.IP("neighbour del " + b.Addr + " dev eth0"))
	posts.Wait()
	gets.Wait()
}
