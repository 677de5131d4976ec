package agent_test

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/internal/needtest"
)

// startBesideRedis starts two agents, "a" and "b", and a real Redis, "redis". It returns a function that connects to one.
func startBesideRedis(t *testing.T) (dial func(name string) portClient) {
	dir, s := t.TempDir(), &site{}
	server := exec.CommandContext(t.Context(), needtest.Program(t, "redis-server", "redis-server"),
		"--port", "0", "--unixsocket", filepath.Join(dir, "redis"), "--save", "", "--dir", dir)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // the context has killed it
	var agents []*agenttest.Local
	for _, name := range []string{"a", "b"} {
		agents = append(agents, agenttest.Start(t, name, 2, agents, func(cfg *config.Runtime) { cfg.Redis.Socket = filepath.Join(dir, name) }))
	}
	s.await(t, "a cluster", func() bool { return len(agents[0].Status.Unready())+len(agents[1].Status.Unready()) == 0 })
	return func(name string) portClient {
		p := portClient{t: t}
		s.await(t, name, func() bool {
			var err error
			p.Conn, err = redis.Dial("unix", filepath.Join(dir, name), redis.DialReadTimeout(time.Minute))
			return err == nil
		})
		t.Cleanup(func() { _ = p.Close() })
		return p
	}
}

// A client at one agent and another at a second one get the replies that a real Redis gives.
func TestRedis_asRedis(t *testing.T) {
	t.Parallel()
	s, dial := &site{}, startBesideRedis(t)
	ours, theirs := [2]portClient{dial("a"), dial("b")}, [2]portClient{dial("redis"), dial("redis")}
	both := func(client int, commands string) {
		t.Helper()
		ours[client].want(commands, theirs[client].do("%s", commands))
	}

	for _, before := range []string{"PING", "SET k 1", "SET k 1 EX 100", "HSET k f 1", "SADD k 1", "ZADD k 1 a", "RPUSH k 1"} {
		for _, write := range []string{
			"GET k", "SET other 1", "SET k 1", "SET k 1 EX 100", "SET k 1 KEEPTTL", "SET k 2 NX", "INCRBY k 0", "EXPIRE k 100", "PERSIST k", "DEL k",
			"SET k 1; DEL k", "MULTI; SET k 1; DEL k; EXEC", "HSET k f 1", "HINCRBY k f 0", "HDEL k g", "SADD k 1", "ZADD k 1 a", "GETEX k", "FLUSHDB",
			"SET j 1; RENAME j k", "LSET k 0 1", "LTRIM k 0 -1", "SETRANGE k 0 1", "EVAL redis.call('set',KEYS[1],1) 1 k",
		} {
			for _, last := range []string{"SET k mine", "PING", "EVAL redis.call('set',KEYS[1],2)redis.call('publish','c','m') 1 k"} {
				both(0, "DEL k; "+before+"; WATCH k")
				both(1, write)
				both(0, fmt.Sprintf("ECHO %s; MULTI; %s; EXEC", strings.NewReplacer(" ", "_", ";", "").Replace(before+","+write), last))
			}
		}
	}

	random := rand.New(rand.NewPCG(1, 2))
	forms := []string{
		"SET @ 1", "SETEX @ 100 x", "INCR @", "GET @", "HSET @ f 1", "HGETALL @", "EXPIRE @ 100", "MSET @ 1 @ 2", "MGET @ @ @", "DEL @ @", "EXISTS @ @",
		"PING", "ECHO a", "SELECT 0", "SELECT 1", "SELECT 99", "PUBLISH c m", "UNWATCH", "DBSIZE", "FLUSHDB", "RENAME @ @",
		"RPUSH @ a b", "LPOP @ 2", "EVAL return(redis.call('del',KEYS[1])) 1 @", "EVAL return(1) 0",
	}
	for range 300 {
		commands := "MULTI"
		for range random.IntN(10) {
			commands += "; " + forms[random.IntN(len(forms))]
		}
		for strings.Contains(commands, "@") {
			commands = strings.Replace(commands, "@", fmt.Sprint("k", random.IntN(4)), 1)
		}
		both(random.IntN(2), commands+"; EXEC; MGET k0 k1 k2 k3; SELECT 0")
	}
	for _, bad := range []string{"ECHO", "GET", "MSET a", "NOSUCH a", "MULTI", "WATCH a"} {
		both(0, "MULTI; "+bad+"; INCR q; EXEC; GET q")
	}
	both(0, "WATCH q; EXEC; INCR q; MULTI; EXEC; FLUSHDB x; WAIT a 0; WAIT 0 a; WAIT 0 -1; FLUSHALL ASYNC; SET a 1; INFO keyspace")

	both(1, "CONFIG SET notify-keyspace-events KEg; CONFIG GET notify-keyspace-events; SUBSCRIBE news; PSUBSCRIBE __key*:a")
	both(0, "PUBSUB NUMSUB news none news; PUBSUB NUMSUB; PUBSUB CHANNELS; PUBSUB CHANNELS x*; PUBSUB NUMPAT; PUBSUB NUMPAT a; PUBSUB x")
	s.await(t, "an event", func() bool { // the owner may not know of the subscriber at once
		ours[0].do("SET a 1; DEL a")
		return strings.Contains(ours[1].do("PING"), "pmessage __key*:a __keyspace@0__:a del")
	})

	ours[1], theirs[1] = dial("a"), dial("redis")
	both(1, "MONITOR")
	for _, command := range []string{"SET k \"\xff\\\a", "GET k", "GET a", "AUTH user secret"} {
		var lines [2]string
		for i, clients := range [][2]portClient{ours, theirs} {
			clients[0].do("%s", command)
			_, lines[i], _ = strings.Cut(replyText(clients[1].Receive()), "] ")
		}
		if lines[0] != lines[1] || lines[0] == "" {
			t.Errorf("MONITOR shows %s, want %s", lines[0], lines[1])
		}
	}
}
