package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/lan"
	"github.com/rondel-project/rondel/scripts/bench/harness"
)

const (
	// writersPerHost is so large that every agent owns some of their keys.
	writersPerHost = 10
	writePause     = 200 * time.Millisecond
	retryPause     = 50 * time.Millisecond

	// redisTimeout is short, so that a client does not wait for a primary that has been replaced.
	redisTimeout = 250 * time.Millisecond
	// rondelTimeout is the one that the manual recommends.
	rondelTimeout = 15 * time.Second

	localRedis    = "127.0.0.1:6379"
	localSentinel = "127.0.0.1:26379"
)

// writer is a client that appends unique words to one key, so that the value shows which writes were kept.
type writer struct {
	host       *lan.Host
	name, key  string
	shared     bool // a client on each other host writes the same key
	ofSentinel bool
	conns      map[string]redis.Conn // by address

	acknowledged []string
	longestWait  time.Duration
}

// writers are the clients on one host. Read their results only after stop.
type writers struct {
	all     []*writer
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func (s *site) startWriters(ctx context.Context, h *lan.Host) *writers {
	ws := &writers{}
	ctx, ws.cancel = context.WithCancel(ctx)
	for i := range writersPerHost {
		name := fmt.Sprint(h.Addr, "/", i)
		w := &writer{host: h, name: name, key: name, shared: i%2 == 1, ofSentinel: s.bin == "", conns: map[string]redis.Conn{}}
		if w.shared {
			w.key = fmt.Sprint("shared/", i)
		}
		ws.all = append(ws.all, w)
		ws.running.Go(func() { w.run(ctx, writePause*time.Duration(i)/writersPerHost) })
	}
	return ws
}

func (ws *writers) stop() {
	ws.cancel()
	ws.running.Wait()
}

func (ws *writers) longestWait() (longest time.Duration) {
	for _, w := range ws.all {
		longest = max(longest, w.longestWait)
	}
	return longest
}

// run writes after a first pause until ctx ends. It repeats each write until that is acknowledged.
func (w *writer) run(ctx context.Context, pause time.Duration) {
	defer w.disconnect()
	for ; harness.Sleep(ctx, pause) == nil; pause = writePause {
		word, began := fmt.Sprint(w.name, "/", len(w.acknowledged)), time.Now()
		err := w.write(ctx, word)
		for err != nil && harness.Sleep(ctx, retryPause) == nil {
			err = w.write(ctx, word)
		}
		w.longestWait = max(w.longestWait, time.Since(began))
		if err == nil {
			w.acknowledged = append(w.acknowledged, word)
		}
	}
}

// write asks Sentinel for the primary each time, so it follows a failover as soon as a client that subscribes to them.
func (w *writer) write(ctx context.Context, word string) (err error) {
	address := redisPort
	if w.ofSentinel {
		if address, err = w.primary(ctx); err != nil {
			return err
		}
	}
	_, err = w.do(ctx, address, "APPEND", w.key, word+" ")
	return err
}

func (w *writer) primary(ctx context.Context) (string, error) {
	hostAndPort, err := redis.Strings(w.do(ctx, localSentinel, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "shop"))
	return strings.Join(hostAndPort, ":"), err
}

func askForPrimary(ctx context.Context, h *lan.Host) (string, error) {
	w := writer{host: h, conns: map[string]redis.Conn{}}
	defer w.disconnect()
	return w.primary(ctx)
}

// do sends a command to a server, and keeps the connection unless the command fails.
func (w *writer) do(ctx context.Context, address, command string, args ...any) (any, error) {
	timeout := rondelTimeout
	if w.ofSentinel {
		timeout = redisTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if w.conns[address] == nil {
		conn, err := redis.DialContext(ctx, "tcp", address, redis.DialContextFunc(w.host.Dial))
		if err != nil {
			return nil, err
		}
		w.conns[address] = conn
	}
	reply, err := redis.DoContext(w.conns[address], ctx, command, args...)
	if err != nil {
		_ = w.conns[address].Close() // the command's error is the cause
		delete(w.conns, address)
	}
	return reply, err
}

func (w *writer) disconnect() {
	for _, conn := range w.conns {
		_ = conn.Close() // no reply is pending
	}
}

// countLosses waits until the hosts agree on all keys, and counts the acknowledged writes that these lack.
func (o *outage) countLosses(ctx context.Context, s *site, hosts []*lan.Host, all []*writer) error {
	var values map[string]string
	if err := agents.Await(ctx, agents.StartLimit, func(ctx context.Context) (err error) {
		if values, err = s.readKeys(ctx, hosts[0], all); err != nil {
			return err
		}
		for _, h := range hosts[1:] {
			if other, err := s.readKeys(ctx, h, all); err != nil || !maps.Equal(values, other) {
				return errors.Join(err, fmt.Errorf("%s and %s do not agree on the keys", hosts[0].Addr, h.Addr))
			}
		}
		return nil
	}); err != nil {
		return err
	}
	for _, w := range all {
		if len(w.acknowledged) == 0 {
			return fmt.Errorf("no write of the client %s was acknowledged", w.name)
		}
		into, kept := &o.own, strings.Fields(values[w.key])
		if w.shared {
			into = &o.shared
		}
		into.acknowledged += len(w.acknowledged)
		for _, word := range w.acknowledged {
			if !slices.Contains(kept, word) {
				into.lost++
			}
		}
	}
	return nil
}

// readKeys returns the values that a host's own server has for the writers' keys. A missing key is empty.
func (s *site) readKeys(ctx context.Context, h *lan.Host, all []*writer) (map[string]string, error) {
	address := redisPort
	if s.bin == "" {
		address = localRedis
	}
	reader, values := writer{host: h, conns: map[string]redis.Conn{}}, map[string]string{}
	defer reader.disconnect()
	for _, w := range all {
		value, err := redis.String(reader.do(ctx, address, "GET", w.key))
		if err != nil && !errors.Is(err, redis.ErrNil) {
			return nil, err
		}
		values[w.key] = value
	}
	return values, nil
}
