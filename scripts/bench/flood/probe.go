package main

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"
	"golang.org/x/sync/errgroup"
)

const (
	probeEvery = time.Millisecond
	probeKeys  = 300 // so that every agent owns some
	probeConns = 256
	patience   = time.Minute
)

// probe sends SET and GET in turn until stop is closed, and returns their latencies in rising order. Each
// command leaves on time, on a connection that is free, so that a stall counts for all that it delays.
func probe(addr string, stop <-chan struct{}) (took []time.Duration, err error) {
	pool := &redis.Pool{MaxIdle: probeConns, MaxActive: probeConns, Wait: true, Dial: func() (redis.Conn, error) {
		return redis.Dial("tcp", addr, redis.DialReadTimeout(patience))
	}}
	var mu sync.Mutex // guards took
	var commands errgroup.Group
	for i, start := 0, time.Now(); ; i++ {
		commands.Go(func() error {
			began := time.Now()
			err := send(pool, i)
			mu.Lock()
			defer mu.Unlock()
			took = append(took, time.Since(began))
			return err
		})
		select {
		case <-time.After(time.Until(start.Add(time.Duration(i) * probeEvery))):
		case <-stop:
			err = commands.Wait()
			slices.Sort(took)
			return took, errors.Join(err, pool.Close())
		}
	}
}

// send sends the probe's command with number i.
func send(pool *redis.Pool, i int) error {
	key := fmt.Sprint("session:", i/2%probeKeys)
	name, args := "GET", []any{key}
	if i%2 == 1 {
		name, args = "SET", []any{key, i}
	}
	conn := pool.Get()
	_, err := conn.Do(name, args...)
	if err = errors.Join(err, conn.Close()); err != nil {
		return fmt.Errorf("%s %s: %w", name, key, err)
	}
	return nil
}
