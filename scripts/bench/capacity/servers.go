package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

// The databases.
const logins, cache, names = 0, 1, 2

// rig starts servers.
type rig struct {
	bin, dir  string
	unsharded bool // the database of the cache
}

// servers are three agents, or a Redis with two replicas.
type servers struct {
	programs []agents.Program
	runs     []*agents.Process
	addrs    []string
	// hasAll reports whether the last server is a complete replica.
	hasAll func(context.Context) bool
}

// last is the server that is killed. Clients use the others.
const last = 2

func (r rig) agents(maxMemory string) (*servers, error) {
	cluster, err := agents.New(r.bin, r.dir, 3, "-bootstrap-expect=3")
	s := &servers{hasAll: func(ctx context.Context) bool {
		health, err := cluster[last].API.Health().Agent(ctx)
		return err == nil && health.Healthy // as a rolling restart asks
	}}
	for _, a := range cluster {
		if a.Env = append(a.Env, "RONDEL_SESSION_MAX_MEMORY="+maxMemory, fmt.Sprint("RONDEL_SESSION_MAX_COUNT=", 2*keys)); r.unsharded {
			a.Env = append(a.Env, fmt.Sprint("RONDEL_REDIS_UNSHARDED=", cache))
		}
		s.programs, s.addrs = append(s.programs, a.Program), append(s.addrs, a.Place.Redis())
	}
	return s, err
}

func (r rig) redis() (*servers, error) {
	places, err := agents.FreePlaces(3)
	s := &servers{}
	for i, p := range places {
		name := fmt.Sprint("redis", i)
		host, port, _ := net.SplitHostPort(p.Redis())
		args := []string{"--bind", host, "--port", port, "--save", "", "--dir", r.dir, "--repl-diskless-sync-delay", "0", "--repl-diskless-load", "on-empty-db"}
		if i > 0 {
			host, port, _ = net.SplitHostPort(s.addrs[0])
			args = append(args, "--replicaof", host, port)
		}
		s.programs = append(s.programs, agents.Program{Name: name, Path: "redis-server", Log: filepath.Join(r.dir, name+".log"), Args: args})
		s.addrs = append(s.addrs, p.Redis())
	}
	s.hasAll = func(context.Context) bool {
		var info string
		err := s.use(last, logins, func(c redis.Conn) (err error) {
			info, err = redis.String(c.Do("INFO", "replication"))
			return err
		})
		return err == nil && strings.Contains(info, "master_link_status:up")
	}
	return s, err
}

// start starts the servers that do not run, and waits until the last one has all keys.
func (s *servers) start(ctx context.Context) error {
	for _, p := range s.programs[len(s.runs):] {
		run, err := p.Start()
		if err != nil {
			return err
		}
		s.runs = append(s.runs, run)
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for !s.hasAll(ctx) {
		if !sleep(ctx, 100*time.Millisecond) {
			return fmt.Errorf("%s does not get all keys: %w", s.programs[last].Name, ctx.Err())
		}
	}
	return nil
}

// killFrom kills the servers from one on.
func (s *servers) killFrom(first int) {
	for _, run := range s.runs[first:] {
		_ = run.End(context.Background(), os.Kill) // it fails only for one that has ended
	}
	s.runs = s.runs[:first]
}

// rss returns the mean of the running servers, in bytes.
func (s *servers) rss() (float64, error) {
	var pids []int
	for _, run := range s.runs {
		pids = append(pids, run.Pid)
	}
	sum, err := peers.RSS(pids)
	return float64(sum) / float64(len(pids)), err
}

// use calls f with a connection to a server.
func (s *servers) use(server, database int, f func(redis.Conn) error) error {
	c, err := redis.Dial("tcp", s.addrs[server], redis.DialDatabase(database), redis.DialReadTimeout(15*time.Second))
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
