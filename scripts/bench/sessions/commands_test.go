package sessions_test

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// commandCase is a command that redis-benchmark sends. That replaces __rand_int__ by a number below 2,000.
type commandCase struct {
	name  string
	count int
	args  []string
}

const (
	random         = "__rand_int__"
	elements       = 10_000
	commandClients = 16
	rateLimit      = `local n = redis.call("INCR", KEYS[1]) if n == 1 then redis.call("EXPIRE", KEYS[1], 60) end return n <= tonumber(ARGV[1])`
)

var commandCases = []commandCase{
	{"`ZREVRANGE`, 10 of 10,000", 30_000, []string{"ZREVRANGE", "scores", "0", "9"}},
	{"`LRANGE`, 10 of 10,000", 30_000, []string{"LRANGE", "list", "0", "9"}},
	{"`ZREMRANGEBYSCORE` of none in 10,000", 30_000, []string{"ZREMRANGEBYSCORE", "scores", "-inf", "-1"}},
	{"`LPUSH` to 10,000", 30_000, []string{"LPUSH", "list", "x"}},
	{"`INCR` of one key", 30_000, []string{"INCR", "counter"}},
	{"`HSET` in one hash", 30_000, []string{"HSET", "hash", random, random}},
	{"a rate limit in Lua, 2,000 keys", 20_000, []string{"EVAL", rateLimit, "1", "limit:" + random, "100"}},
	{"a script that only reads", 20_000, []string{"EVAL", `return redis.call("GET", KEYS[1])`, "1", "page:" + random}},
	{"`MGET` of 20", 10_000, append([]string{"MGET"}, slices.Repeat([]string{"page:" + random}, 20)...)},
	{"`SET` of 100 kB", 2000, []string{"SET", "large:" + random, random + text(100_000)}},
}

// BenchmarkCommands measures what caches, counters and rate limits cost. It is part of `make bench-keys`.
func BenchmarkCommands(b *testing.B) {
	o := readKeysOptions(b)
	if !slices.ContainsFunc(commandCases, func(c commandCase) bool { return o.only.MatchString(c.name) }) {
		return
	}
	rondel, redis := startAgents(b, os.Args[0], "", ""), startRedis(b, false)
	ours, theirs := dialServers(b, rondel.procs[0].redis, rondel.PIDs()), dialServers(b, redis.addr, redis.PIDs())
	table := report.Header("command", "Rondel, µs", "Redis, µs", "ratio", "another client's wait, ms", "with Redis")
	for i, c := range commandCases {
		if !o.only.MatchString(c.name) {
			continue
		}
		var us, them commandCost
		for range o.rounds {
			ours.measure(c, &us)
			theirs.measure(c, &them)
		}
		if o.profile != "" {
			rondel.profile(b, fmt.Sprintf("%s/%d-%s", o.profile, i, c.args[0]))
			ours.measure(c, new(commandCost))
			rondel.profile(b, "")
		}
		table += report.Row(c.name, us.cpuTime(), them.cpuTime(), report.Ratio(us.cpuTime(), them.cpuTime()), us.wait(), them.wait())
	}
	publish(b, "commands", table, peers.RedisVersion())
}

// commandCost has the results of all rounds.
type commandCost struct {
	cpu   []float64 // µs for one command
	waits []time.Duration
}

func (c *commandCost) cpuTime() string {
	return report.Decimal(slices.Sorted(slices.Values(c.cpu))[len(c.cpu)/2])
}

// wait returns the 99.9th percentile.
func (c *commandCost) wait() string {
	return report.Decimal(slices.Sorted(slices.Values(c.waits))[len(c.waits)*999/1000].Seconds() * 1000)
}

// servers are three agents, or a Redis with two replicas.
type servers struct {
	b    *testing.B
	addr string
	pids []int
	conn redigo.Conn
}

func dialServers(b *testing.B, addr string, pids []int) *servers {
	conn, err := redigo.Dial("tcp", addr)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := conn.Close(); err != nil {
			b.Error(err)
		}
	})
	s := &servers{b, addr, pids, conn}
	for i := range 2000 {
		s.do("SET", fmt.Sprintf("page:%012d", i), text(100))
	}
	return s
}

func (s *servers) do(name string, args ...any) {
	if _, err := s.conn.Do(name, args...); err != nil {
		s.b.Fatal(err)
	}
}

// fill gives the collections their size again.
func (s *servers) fill() {
	scores, list := []any{"scores"}, []any{"list"}
	for i := range elements {
		scores, list = append(scores, i, "member:"+strconv.Itoa(i)), append(list, i)
	}
	s.do("DEL", "scores", "list", "hash")
	s.do("ZADD", scores...)
	s.do("RPUSH", list...)
}

// measure runs one round, while another client reads a key every 5 ms.
func (s *servers) measure(c commandCase, into *commandCost) {
	s.fill()
	done, ended := make(chan struct{}), make(chan error)
	go func() { ended <- s.readUntil(done, &into.waits) }()
	before := cpuOf(s.b, s.pids)
	redisBenchmark(s.b, s.addr, commandClients, 1, c.count, append([]string{"-r", "2000"}, c.args...))
	into.cpu = append(into.cpu, float64((cpuOf(s.b, s.pids)-before).Microseconds())/float64(c.count))
	close(done)
	if err := <-ended; err != nil {
		s.b.Fatal(err)
	}
}

func (s *servers) readUntil(done <-chan struct{}, waits *[]time.Duration) error {
	for i := 0; ; i++ {
		began := time.Now()
		if _, err := s.conn.Do("GET", fmt.Sprintf("page:%012d", i%2000)); err != nil {
			return err
		}
		*waits = append(*waits, time.Since(began))
		select {
		case <-done:
			return nil
		case <-time.After(5 * time.Millisecond):
		}
	}
}
