package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/gomodule/redigo/redis"
	"golang.org/x/sync/errgroup"
)

// probes is the number of keys that are read, and of those that are written. With so many, the
// frozen agent owns some of both.
const probes = 48

// startTime is longer than the replicas of a new cluster abstain from polls.
const startTime = 4 * time.Second

// measureFrozen freezes another agent of a new cluster in each round, and a second one as soon as the
// first is back. Replicas are more careful then.
func (b *bench) measureFrozen(ctx context.Context, hosts int, like site) error {
	var reads, writes [2][]float64
	run := func(round int) (err error) {
		s := &site{name: fmt.Sprint(like.name, " ", round), bin: like.bin}
		defer func() { err = errors.Join(err, s.close()) }()
		if err := s.start(ctx, hosts); err != nil {
			return err
		}
		time.Sleep(startTime)
		for i := range reads {
			if err := s.cluster.AwaitAll(ctx); err != nil {
				return err
			}
			waits, err := s.freeze((round + i) % hosts)
			if err != nil {
				return err
			}
			reads[i], writes[i] = append(reads[i], slices.Max(waits[:probes])), append(writes[i], slices.Max(waits[probes:]))
		}
		return nil
	}
	for round := range b.Rounds {
		if err := run(round); err != nil {
			return err
		}
	}
	for i, what := range []string{"one frozen", "then another"} {
		b.results.addFrozen(fmt.Sprintf("%d hosts, %s: %s", hosts, what, like.name), reads[i], writes[i])
	}
	return nil
}

// freeze stops the agent of a host. At the other hosts it then reads and writes keys for two seconds, and
// returns the longest wait for each key in seconds: first the reads, then the writes.
func (s *site) freeze(victim int) ([]float64, error) {
	others := slices.Delete(slices.Clone(s.hosts), victim, victim+1)
	conns := make([]redis.Conn, 2*probes)
	for i := range conns {
		conn, err := redis.Dial("tcp", redisPort, redis.DialContextFunc(others[i%len(others)].Dial), redis.DialReadTimeout(time.Minute))
		if err != nil {
			return nil, err
		}
		defer func() { _ = conn.Close() }()
		conns[i] = conn
		if err := probe(conn, i, true); err != nil {
			return nil, err
		}
	}
	if err := s.servers[victim].Signal(syscall.SIGSTOP); err != nil {
		return nil, err
	}
	var group errgroup.Group
	waits, end := make([]float64, len(conns)), time.Now().Add(2*time.Second)
	for i, conn := range conns {
		group.Go(func() (err error) {
			for ; err == nil && time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
				began := time.Now()
				err = probe(conn, i, i >= probes)
				waits[i] = max(waits[i], time.Since(began).Seconds())
			}
			return err
		})
	}
	return waits, errors.Join(group.Wait(), s.servers[victim].Signal(syscall.SIGCONT))
}

func probe(conn redis.Conn, i int, write bool) (err error) {
	key := fmt.Sprint("probe:", i)
	if write {
		_, err = conn.Do("SET", key, time.Now().UnixNano(), "EX", sessionTTL)
	} else {
		_, err = redis.Int64(conn.Do("GET", key)) // a missing key is an error
	}
	return err
}
