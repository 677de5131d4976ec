package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/internal/needtest"
	"github.com/rondel-project/rondel/internal/programtest"
)

// redisUser writes and reads one key, and expects the value that it has written. It stops
// at the first error: its library does not retry, like those of many applications.
func redisUser(key string, rounds *atomic.Int64, stop <-chan struct{}, connect func() (redis.Conn, error)) error {
	for i := 1; ; i++ {
		select {
		case <-stop:
			return nil
		default:
		}
		c, err := connect()
		if err != nil {
			return fmt.Errorf("connect: %w", err)
		}
		_ = c.Send("SET", key, i, "EX", 1000) // Do returns the error
		got, err := redis.Int(c.Do("GET", key))
		if err == nil && got != i {
			err = fmt.Errorf("read %d, want %d", got, i)
		}
		c.Close()
		if err != nil {
			return fmt.Errorf("round %d: %w", i, err)
		}
		rounds.Add(1)
	}
}

// loadRedis runs users until the test function has returned and they have continued for a
// while.
func loadRedis(t *testing.T, connect func() (redis.Conn, error), disturb func()) {
	t.Helper()
	var users sync.WaitGroup
	stop := make(chan struct{})
	rounds := make([]atomic.Int64, 8)
	errs := make([]atomic.Pointer[error], len(rounds))
	for i := range rounds {
		users.Go(func() {
			if err := redisUser(fmt.Sprintf("sess:%d", i), &rounds[i], stop, connect); err != nil {
				errs[i].Store(&err)
			}
		})
	}
	more := func() {
		for i := range rounds {
			from := rounds[i].Load()
			until(t, soon, fmt.Sprintf("user %d goes on", i), func(context.Context) error {
				if n := rounds[i].Load(); n < from+20 && errs[i].Load() == nil {
					return fmt.Errorf("it has done %d rounds since", n-from)
				}
				return nil
			})
		}
	}
	more()
	disturb()
	more()
	close(stop)
	users.Wait()
	for i := range errs {
		if err := errs[i].Load(); err != nil {
			t.Errorf("user %d: %v", i, *err)
		}
	}
}

// When the owner of a session dies, Redis clients of other agents wait for a moment,
// without an error.
func TestRedis_ownerIsKilled(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	loadRedis(t, pooled(t, c[0].Place.Redis()), func() { c[1].kill(t) })
}

// pooled returns connections that are reused.
func pooled(t *testing.T, addr string) func() (redis.Conn, error) {
	pool := &redis.Pool{MaxIdle: 100, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", addr) }}
	t.Cleanup(func() { pool.Close() })
	return func() (redis.Conn, error) { c := pool.Get(); return c, c.Err() }
}

// If the service manager keeps the port open, clients that connect during a restart of the
// agent wait.
func TestRedis_restartRefusesNobody(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	n := c[0]
	n.signal(t, syscall.SIGTERM)
	l, err := net.Listen("tcp", n.Place.Redis())
	if err != nil {
		t.Fatal(err)
	}
	file, err := l.(*net.TCPListener).File()
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	t.Cleanup(func() { file.Close() })
	n.Open, n.Env = []*os.File{file}, []string{"LISTEN_FDS=1"}
	n.Args = append([]string{"-c", `LISTEN_PID=$$ exec "$0" "$@"`, n.Path}, n.Args...)
	n.Path = "/bin/sh"
	n.start(t)
	c.whole(t)
	connect := func() (redis.Conn, error) { return redis.Dial("tcp", n.Place.Redis()) }
	loadRedis(t, connect, func() {
		n.signal(t, syscall.SIGTERM)
		n.start(t)
	})
	if log, _ := os.ReadFile(n.Log); strings.Count(string(log), "agent starting") != 3 {
		t.Errorf("the agent was not restarted:\n%s", log)
	}
}

// The commands of session libraries for Java, .NET and PHP were recorded. They get the
// expected responses, here from an agent that owns only some of the keys.
func TestRedis_recordedLibraries(t *testing.T) {
	t.Parallel()
	needtest.Language(t, "python")
	c := newCluster(t)
	const dir = "../../scripts/clients/redis/"
	programtest.Uses(t, dir)
	var recorded []string
	for _, language := range []string{"dotnet", "java", "php"} {
		found, err := filepath.Glob(dir + language + "/*.txt")
		if err != nil || len(found) == 0 {
			t.Fatalf("no records for %s: %v", language, err)
		}
		recorded = append(recorded, found...)
	}
	replay := exec.CommandContext(t.Context(), "python3", append([]string{dir + "replay.py", c[1].Place.Redis()}, recorded...)...)
	if out, err := replay.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// A client that supports Redis Cluster finds the owner of each key, also after a death.
func TestRedis_cluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, withConfig(t, "redis {\n  cluster = true\n}\n"))
	ownerOf := func(n *node, key string) (addr string, err error) {
		conn, err := redis.Dial("tcp", n.Place.Redis())
		if err != nil {
			return "", err
		}
		defer conn.Close()
		slot, err := redis.Int(conn.Do("CLUSTER", "KEYSLOT", key))
		if err != nil {
			return "", err
		}
		ranges, err := redis.Values(conn.Do("CLUSTER", "SLOTS"))
		if err != nil {
			return "", err
		}
		covered := 0
		for _, r := range ranges {
			var from, to, port int
			var owner []any
			var host string
			if _, err := redis.Scan(r.([]any), &from, &to, &owner); err != nil {
				return "", err
			}
			if _, err := redis.Scan(owner, &host, &port); err != nil {
				return "", err
			}
			if covered += to - from + 1; from <= slot && slot <= to {
				addr = net.JoinHostPort(host, strconv.Itoa(port))
			}
		}
		if covered != 16384 {
			return "", fmt.Errorf("%d of 16384 slots have an owner", covered)
		}
		return addr, nil
	}
	right := func(n *node) {
		t.Helper()
		until(t, soon, "the owner that "+n.Name+" names is the one in the ring", func(context.Context) error {
			for i := range 30 {
				key := fmt.Sprintf("sess:%d", i)
				addr, err := ownerOf(n, key)
				if err != nil {
					return err
				}
				var at api.RingLocate
				rondelJSON(t, &at, "ring", "locate", "-http-addr="+n.url(), "key:0:"+key)
				if at.Owner == "" || c.named(t, at.Owner).Place.Redis() != addr {
					return fmt.Errorf("%s is at %s by CLUSTER SLOTS, at %s by the ring", key, addr, at.Owner)
				}
			}
			return nil
		})
	}
	right(c[0])
	c[1].kill(t)
	right(c[2])
}
