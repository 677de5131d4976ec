package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"
	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/scripts/bench/report"
)

// The traffic of the soak test.
const (
	users           = 10_000
	visitsPerSecond = 100 // so each login is idle for 100 s
	namesPerSecond  = 5000
	pagesPerSecond  = 500
	pageSize        = 8 << 10
)

// The test has ten periods. One agent is away for the fourth.
const periods, awayPeriod = 10, 4

// site sends the traffic. It stops at the first error or lost login.
type site struct {
	*servers
	names, pages, visits atomic.Int64 // done in this period
	longest              atomic.Int64 // visit in this period, in nanoseconds
}

func (r setup) soak(ctx context.Context, length time.Duration) (string, error) {
	servers, err := r.agents("256MiB")
	if err != nil {
		return "", err
	}
	s := &site{servers: servers}
	defer s.Close()
	if err := s.Start(ctx); err != nil {
		return "", err
	}
	if err := s.use(0, logins, func(c redis.Conn) error { return setAll(c, 0, users, cart(0), 1800) }); err != nil {
		return "", err
	}
	running, stop := context.WithCancel(ctx)
	clients, running := errgroup.WithContext(running)
	s.startClients(running, clients)
	table, err := s.watch(running, length/periods)
	stop()
	return table, cmp.Or(clients.Wait(), err)
}

func (s *site) startClients(ctx context.Context, clients *errgroup.Group) {
	// repeat has do called for so many commands a second. After a delay it catches up.
	repeat := func(server, database, perSecond, together int, done *atomic.Int64, do func(c redis.Conn, from int) error) {
		clients.Go(func() error {
			return s.use(server, database, func(c redis.Conn) (err error) {
				began, gap := time.Now(), time.Second/time.Duration(perSecond)
				for n := 0; err == nil && sleep(ctx, time.Until(began.Add(time.Duration(n)*gap))); n += together {
					err = do(c, n)
					done.Add(int64(together))
				}
				return err
			})
		})
	}
	page := strings.Repeat("p", pageSize)
	repeat(0, names, namesPerSecond, pipeline, &s.names, func(c redis.Conn, from int) error { return setAll(c, from, pipeline, "1", 2) })
	repeat(1, cache, pagesPerSecond, 10, &s.pages, func(c redis.Conn, from int) error { return setAll(c, from, 10, page, 86400) })
	repeat(0, logins, visitsPerSecond, 1, &s.visits, s.visit)
}

// cart is the session of a user after some visits.
func cart(visits int) string { return fmt.Sprintf("%01024d", visits) }

// visit has the next user read and change their session.
func (s *site) visit(c redis.Conn, n int) error {
	began, user, visits := time.Now(), n%users, n/users
	switch found, err := redis.String(c.Do("GET", fmt.Sprintf("key:%012d", user))); {
	case err != nil:
		return fmt.Errorf("user %d is logged out: %w", user, err)
	case found != cart(visits):
		return fmt.Errorf("user %d has lost a write", user)
	}
	err := setAll(c, user, 1, cart(visits+1), 1800)
	s.longest.Store(max(s.longest.Load(), int64(time.Since(began))))
	return err
}

// watch kills an agent and starts it again. It returns a table with a row for each period.
func (s *site) watch(ctx context.Context, period time.Duration) (table string, err error) {
	table = report.Header("minute", "agents", "highest RSS, MiB", "names/s", "pages/s", "visits/s", "longest visit, ms")
	for i := 1; i <= periods && err == nil; i++ {
		began, peak := time.Now(), 0.0
		switch i {
		case awayPeriod:
			s.killLast()
		case awayPeriod + 1:
			err = s.refill(ctx)
		}
		for now := 0.0; err == nil && time.Since(began) < period && sleep(ctx, time.Second); peak = max(peak, now) {
			now, err = s.rss()
		}
		rate := func(done *atomic.Int64) string {
			return report.Count(float64(done.Swap(0)) / time.Since(began).Seconds())
		}
		table += report.Row(fmt.Sprint((time.Duration(i) * period).Minutes()), fmt.Sprint(len(s.PIDs())), report.Count(peak/(1<<20)),
			rate(&s.names), rate(&s.pages), rate(&s.visits), report.Count(float64(s.longest.Swap(0))/1e6))
		err = cmp.Or(err, ctx.Err())
	}
	return table, err
}
