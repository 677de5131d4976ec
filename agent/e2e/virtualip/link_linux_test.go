package virtualip

import (
	"net/http"
	"sync"
	"testing"
	"time"
)

// Gossip finds no failure, since the third member reaches both. The shops listen on loopback, so requests to
// them cross the link between the agents.
func TestBrokenLinkLeavesNoVisitorHanging(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, "")
	s.start()
	a, b := s.machines[0], s.machines[1]
	s.prints(a, []string{program, "top"}, "3 of 3")
	visit := func() {
		var users sync.WaitGroup
		for range 12 {
			users.Go(func() {
				user := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DialContext: s.users.Dial, DisableKeepAlives: true}}
				if _, err := fetch(user, "GET", "http://"+a.Addr+"/?takes=100ms", ""); err != nil {
					t.Error(err)
				}
			})
		}
		users.Wait()
	}
	visit()
	const nobody = " lladdr 02:00:00:00:00:01 dev eth0"
	s.must(a.IP("neighbour replace " + b.Addr + nobody))
	s.must(b.IP("neighbour replace " + a.Addr + nobody))
	visit()
}
