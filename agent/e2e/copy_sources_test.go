package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/internal/agents"
)

// fill writes a collection at a real server. Element is a Lua expression for the arguments with the number i.
func (s *server) fill(t *testing.T, command, key string, elements int, element string) {
	t.Helper()
	c, err := redis.Dial("unix", s.socket)
	if err == nil {
		defer func() { _ = c.Close() }()
		_, err = c.Do("EVAL", fmt.Sprintf("for i = 1, %d do redis.call('%s', KEYS[1], %s) end", elements, command, element), 1, key)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Each collection exceeds a transaction of an agent, by its bytes or by its elements.
func TestCopy_largeCollections(t *testing.T) {
	t.Parallel()
	n, s := newSingle(t, ""), startServer(t, "redis")
	real, ours := s.end(t), redisAt(t, "tcp", n.Place.Redis())
	s.fill(t, "HSET", "hash", 2000, "i, string.rep('h', 4000)")
	s.fill(t, "SADD", "set", 1<<18+1, "i")
	s.fill(t, "ZADD", "z\xff%41", 200, "(i - 100) / 10, string.rep('z', 40000) .. i")
	// Redis estimates its memory from the first elements, at many times 64 MiB.
	s.fill(t, "RPUSH", "list", 300, "i <= 8 and string.rep('\\255', 1e6) or string.rep('l', 9000) .. i")
	real.do(t, "EXPIRE hash 5000", "ZADD z\xff%41 -inf lowest")
	ours("SET hash old")
	if out := n.sessionCommand(t, 0, "import", "-replace", s.url()); !strings.Contains(out, "Imported 4 keys; deleted: 0.") {
		t.Error(out)
	}
	ttl, _ := strconv.Atoi(ours("TTL hash"))
	got := fmt.Sprintln(ours("HLEN hash"), ours("SCARD set"), ours("TTL set"), ours("ZCOUNT z\xff%41 -inf 0"), ours("RPUSH list last"), ours("LPUSH list first"),
		ours("LINDEX list -1"), ours("LINDEX list 0"), ours("LINDEX list -2")[9000:])
	if got != "2000 262145 -1 101 301 302 last first 300\n" || ttl < 4000 || ttl > 5000 {
		t.Errorf("got %s with a TTL of %d", got, ttl)
	}

	// A command that is killed while it sends a large key leaves nothing of it.
	ours("FLUSHDB")
	real.do(t, "DEL set list z\xff%41")
	r := newRelay(t, "unix", filepath.Join(n.dataDir(), "api.sock"))
	r.holdAfter(5 << 20)
	p := n.startCopy(t, "import", "-http-addr="+r.url(), s.url())
	if r.interfere(t, p, p.Close); ours("DBSIZE") != "0" {
		t.Errorf("the agent has %s", ours("KEYS *"))
	}
}

// The store remembers that the old key was deleted, and has a lower limit.
func TestCopy_largeCollectionsInADirectory(t *testing.T) {
	t.Parallel()
	n, s := newSingle(t, storeSection(t, "file")), startServer(t, "redis")
	ours := redisAt(t, "tcp", n.Place.Redis())
	s.fill(t, "SADD", "fits", 1<<15+1, "i")
	s.fill(t, "RPUSH", "exceeds", 5, "string.rep('x', 1e6)")
	ours("SET fits old")
	wantAll(t, n.sessionCommand(t, 1, "import", "-replace", s.url()), `"exceeds"`, "session.max_size", "1 key left out")
	if got := ours("SCARD fits") + " " + ours("EXISTS exceeds"); got != "32769 0" {
		t.Error(got)
	}
}

func TestCopy_sentinelsAndClusterNodes(t *testing.T) {
	t.Parallel()
	eachServer(t, func(t *testing.T, product string) {
		n, conf := newSingle(t, ""), t.TempDir()+"/sentinel.conf"
		bus, err := agents.FreePort()
		if err == nil {
			err = os.WriteFile(conf, []byte("sentinel monitor shop 127.0.0.1 1 1\n"), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		sentinel := startServer(t, product, conf, "--sentinel")
		wantAll(t, n.sessionCommand(t, 1, "import", "-follow", sentinel.url()), "is a Sentinel", "127.0.0.1:1")
		node := startServer(t, product, "--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(bus))
		node.end(t).do(t, "ACL SETUSER blind on >word ~* +@all -@dangerous")
		for _, url := range []string{node.url(), "unix://blind:word@" + node.socket} {
			wantAll(t, n.sessionCommand(t, 0, "import", url), "Import each primary")
			wantAll(t, n.sessionCommand(t, 1, "export", url), "node of Redis Cluster")
		}
	})
}

func TestCopy_usersWithoutInfo(t *testing.T) {
	t.Parallel()
	eachServer(t, func(t *testing.T, product string) {
		n, s := newSingle(t, ""), startServer(t, product)
		real, ours := s.end(t), n.end(t)
		real.do(t, "SET a 1", "SELECT 9", "HSET b f 1", "ACL SETUSER safe on >word ~* +@all -@dangerous",
			"ACL SETUSER reader on >word ~* +@read +@connection", "ACL SETUSER least on >word ~* +@read")
		for _, user := range []string{"safe", "reader"} {
			ours.do(t, "FLUSHALL")
			wantAll(t, n.sessionCommand(t, 0, "import", "unix://"+user+":word@"+s.socket), "Imported 2 keys")
		}
		wantAll(t, n.sessionCommand(t, 0, "export", "-prune", "unix://safe:word@"+s.socket), "Exported 2 keys")
		wantAll(t, n.sessionCommand(t, 1, "import", "unix://least:word@"+s.socket), "name the database")
		wantAll(t, n.sessionCommand(t, 0, "import", "-replace", "unix://least:word@"+s.socket+"?db=0"), "Imported 1 key")

		for _, user := range []string{"reader", "reader:"} {
			p := n.copyProgram(t, "import", "unix://"+user+"@"+s.socket)
			p.Env = []string{"REDISCLI_AUTH=word"}
			run, err := p.Start()
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(run.Close)
			awaitExit(t, run, 0)
		}

		p := n.startCopy(t, "import", "-follow", "unix://reader:word@"+s.socket)
		awaitOutput(t, p, "Following")
		real.do(t, "CLIENT KILL USER reader", "FLUSHALL") // as a restart looks to that user
		if wantAll(t, awaitExit(t, p, 1), "only INFO could rule out a restart"); ours.do(t, "GET a") != "1" {
			t.Error("the copy was deleted")
		}
	})
}

func TestCopy_followsSwappedDatabases(t *testing.T) {
	t.Parallel()
	eachServer(t, func(t *testing.T, product string) {
		n, s := newSingle(t, ""), startServer(t, product)
		real, ours := s.end(t), redisAt(t, "tcp", n.Place.Redis())
		real.do(t, "MSET both 0 first 0", "SELECT 1", "MSET both 1 second 1", "ACL SETUSER blind on >word ~* +@read +@connection +subscribe &__redis__:invalidate")
		p := n.follow(t, s.socket)
		awaitOutput(t, p, "Following")
		real.do(t, "SWAPDB 0 1")
		awaitReply(t, ours, "EXISTS first", "0")
		if interrupt(t, p, 0); ours("MGET both second") != "[1 1]" {
			t.Errorf("got %s", ours("MGET both second"))
		}

		// For this user, only the comparison shows it.
		p = n.startCopy(t, "import", "-follow", "unix://blind:word@"+s.socket)
		awaitOutput(t, p, "Following")
		real.do(t, "SWAPDB 0 5")
		if out := interrupt(t, p, 0); strings.Contains(out, "does not report") || ours("DBSIZE")+ours("SELECT 5", "MGET both second") != "0[1 1]" {
			t.Errorf("got %s: %s", ours("MGET both second"), p.Tail(5))
		}
	})
}

func TestCopy_namesFieldsWithDeadlines(t *testing.T) {
	t.Parallel()
	n, s := newSingle(t, ""), startServer(t, "valkey")
	s.fill(t, "HSET", "wide", 5000, "i, i")
	s.end(t).do(t, "HSET plain a 1", "HSET timed a 1 b 2", "HEXPIRE timed 5000 FIELDS 1 b", "HEXPIRE wide 5000 FIELDS 1 4999")
	out := n.sessionCommand(t, 1, "import", s.url())
	wantAll(t, out, `"timed" in database 0: the deadlines of its fields`, `"wide"`, "Imported 3 keys", "2 keys copied without")
	if strings.Contains(out, "plain") {
		t.Error(out)
	}
}

// A Redis that has restarted without its keys must not look like one whose users have all logged out.
func TestCopy_namesAnEmptySourceBeforeItPrunes(t *testing.T) {
	t.Parallel()
	n, s := newSingle(t, ""), startServer(t, "redis")
	n.end(t).do(t, "SET a 1", "SET b 2")
	wantAll(t, n.sessionCommand(t, 0, "import", "-prune", s.url()), "deleted: 0", "they stay, since it is empty at")
	wantAll(t, n.sessionCommand(t, 0, "import", "-prune", s.url()+"?db=0"), "has no keys to copy, so this deletes the 2 keys", "deleted: 2")
}
