package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/harness"
)

// The databases.
const logins, cache, names = 0, 1, 2

// setup says how agents run.
type setup struct {
	bin, dir  string
	unsharded bool // the database of the cache
}

// servers are three agents, or a Redis with two replicas.
type servers struct {
	agents.Cluster
	killed bool // the last one
}

// last is the server that is killed. Clients use the others.
const last = 2

// refillLimit is how long that server may take to get all keys again.
const refillLimit = 5 * time.Minute

func (r setup) agents(maxMemory string) (*servers, error) {
	cluster, err := agents.New(r.bin, r.dir, 3)
	for _, a := range cluster {
		a.Env = []string{"RONDEL_SESSION_MAX_MEMORY=" + maxMemory, fmt.Sprint("RONDEL_SESSION_MAX_COUNT=", 2*keys)}
		if r.unsharded {
			a.Env = append(a.Env, fmt.Sprint("RONDEL_REDIS_UNSHARDED=", cache))
		}
	}
	return &servers{Cluster: cluster}, err
}

func (s *servers) killLast() {
	s.Cluster[last].Close()
	s.killed = true
}

// refill starts the server that was killed, and waits until it has all keys.
func (s *servers) refill(ctx context.Context) error {
	server := s.Cluster[last]
	if err := server.Start(); err != nil {
		return err
	}
	s.killed = false
	if err := agents.Await(ctx, refillLimit, server.Healthy, server.Run); err != nil {
		return fmt.Errorf("refill %s: %w", server.Name, err)
	}
	return nil
}

// rss returns the mean of the running servers, in bytes. It fails if one has exited by itself.
func (s *servers) rss() (float64, error) {
	for i, a := range s.Cluster {
		if wasKilled := s.killed && i == last; !wasKilled && !a.Alive() {
			return 0, fmt.Errorf("%s has ended (%s)", a.Name, a.Run.State())
		}
	}
	pids := s.PIDs()
	sum, err := harness.RSS(pids)
	return float64(sum) / float64(len(pids)), err
}

// use calls f with a connection to a server.
func (s *servers) use(server, database int, f func(redis.Conn) error) error {
	c, err := redis.Dial("tcp", s.Cluster[server].Place.Redis(), redis.DialDatabase(database), redis.DialReadTimeout(15*time.Second))
	if err != nil {
		return err
	}
	return errors.Join(f(c), c.Close())
}

// setAll writes the keys of some numbers in one pipeline.
func setAll(c redis.Conn, from, count int, value string, seconds int) error {
	for i := from; i < from+count; i++ {
		if err := c.Send("SET", fmt.Sprintf("key:%012d", i), value, "EX", seconds); err != nil {
			return err
		}
	}
	_, err := c.Do("PING") // it reports the first error of all
	return err
}
