package sessions_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

// BenchmarkRedis compares agents with Redis and two replicas, as Redis clients see them. It is
// `make bench-redis`, and has the knobs of BenchmarkPeers.
//
// The load is redis-benchmark, except where writes have to reach two replicas: it cannot send a
// WAIT after each SET. There both sides have the same load from this process. A second Redis has TLS
// between its servers, as agents have.
func BenchmarkRedis(b *testing.B) {
	o := readOptions(b)
	redis, encrypted := startRedis(b, false), startRedis(b, true)
	addr := redis.addr
	only, other := []string{addr}, []string{encrypted.addr}
	const set, sets = "Redis SET + WAIT 2", "Redis 16 SET + WAIT 2"
	cases := []peerCase{
		{name: set, pids: redis.PIDs, run: setsAt(only, nil, 1, true, false)},
		{name: sets, pids: redis.PIDs, run: setsAt(only, nil, 16, true, false)},
		{name: set + ", TLS between servers", to: set, pids: encrypted.PIDs, run: setsAt(other, nil, 1, true, false)},
		{name: sets + ", TLS between servers", to: sets, pids: encrypted.PIDs, run: setsAt(other, nil, 16, true, false)},
		{name: "Redis GET", pids: redis.PIDs, run: getsAt(addr, 1, false)},
		{name: "Redis 16 GET", pids: redis.PIDs, run: getsAt(addr, 16, false)},
	}
	rondel := startAgents(b, os.Args[0], "", "")
	now := rondel.redisCases(b, "")
	if o.against != "" {
		for i, before := range startAgents(b, o.against, "", "").redisCases(b, "before: ") {
			now[i].to = before.name
			cases = append(cases, now[i], before)
		}
	} else {
		cases = append(cases, now...)
	}
	if os.Getenv("ONLY") == "" { // before the loads, whose garbage would be more than the connections
		idleConnections(b, os.Stdout, "Redis", addr, func() uint64 {
			rss, err := residentOf(redis.Cluster[0].Run.Pid)
			if err != nil {
				b.Fatal(err)
			}
			return rss
		})
		p := rondel.procs[0]
		idleConnections(b, os.Stdout, "an agent", p.redis, func() uint64 {
			p.ask(b, order{Do: "memory"}) // pools are empty after the second collection
			return p.ask(b, order{Do: "memory"}).RSS
		})
	}
	publish(b, "redis", compare(b, o, cases), peers.RedisVersion())
}

// redisCases are the loads of Redis clients on agents. Some clients know the owner of each key, as
// those of Redis Cluster do; the others ask the first agent for all.
func (s *rondelPeers) redisCases(b *testing.B, prefix string) []peerCase {
	var owners []string
	keys := map[string][]string{}
	for _, p := range s.procs {
		owners = append(owners, p.redis)
		keys[p.redis] = p.ask(b, order{Do: "keys"}).Keys
	}
	const set, get, sets, gets = "Redis SET + WAIT 2", "Redis GET", "Redis 16 SET + WAIT 2", "Redis 16 GET"
	cases := []peerCase{
		{name: "SET, at the owner", to: set, run: setsAt(owners, keys, 1, false, false)},
		{name: "SET, one owner of all keys", to: set, run: setsAt(owners[:1], keys, 1, false, false)},
		{name: "SET, at any agent", to: set, run: setsAt(owners[:1], nil, 1, false, false)},
		{name: "SET of the same value, at the owner", to: set, run: setsAt(owners, keys, 1, false, true)},
		{name: "GET, at the owner", to: get, run: getsAt(owners[0], 1, true)},
		{name: "GET, at any agent", to: get, run: getsAt(owners[0], 1, false)},
		{name: "16 SET, at the owner", to: sets, run: setsAt(owners, keys, 16, false, false)},
		{name: "16 SET, one owner of all keys", to: sets, run: setsAt(owners[:1], keys, 16, false, false)},
		{name: "16 GET, at the owner", to: gets, run: getsAt(owners[0], 16, true)},
	}
	if socket := s.procs[0].socket; socket != "" {
		cases = append(cases,
			peerCase{name: "SET, at any agent, `redis.socket`", to: prefix + "SET, at any agent", run: setsAt([]string{socket}, nil, 1, false, false)},
			peerCase{name: "GET, at any agent, `redis.socket`", to: prefix + "GET, at any agent", run: getsAt(socket, 1, false)})
	}
	for i := range cases {
		cases[i].name, cases[i].agents, cases[i].pids = prefix+cases[i].name, s, s.PIDs
	}
	return cases
}

// redisKeys is the number of keys: as many as a Redis Cluster has slots.
const redisKeys = 16384

func redisKey(i int) string { return fmt.Sprintf("{session:%020d}", i) }

// ownKeys returns the keys that this agent owns.
func (p *agentProcess) ownKeys() (keys []string) {
	v := p.a.Sessions.View()
	for i := range redisKeys {
		slot, _ := session.KeyID(0, []byte(redisKey(i))).Slot()
		if v.Table.Slots[slot].Owner == v.Self.Num {
			keys = append(keys, redisKey(i))
		}
	}
	return keys
}

// setsAt has clients that set keys of their own, depth of them with each request, at addrs. With
// owned, these are keys that the address owns. wait has Redis wait for its replicas. Each value
// differs from the last one unless same is set.
func setsAt(addrs []string, owned map[string][]string, depth int, wait, same bool) func(*testing.B, time.Duration) tally {
	if owned == nil {
		owned = map[string][]string{}
		for i := range redisKeys {
			owned[addrs[0]] = append(owned[addrs[0]], redisKey(i))
		}
	}
	var workers []func() error
	return func(b *testing.B, d time.Duration) tally {
		for i := len(workers); i < clients; i++ {
			addr := addrs[i%len(addrs)]
			keys := owned[addr][i/len(addrs):]
			if same { // no other load writes these; the braces decide on the owner
				keys = slices.Clone(keys[:len(keys)/8])
				for k := range keys {
					keys[k] += ":same"
				}
			}
			workers = append(workers, setter(dialLine(b, addr), keys, clients/len(addrs)+1, depth, wait, same))
		}
		lats, err := drive(d, workers)
		if err != nil {
			b.Fatal("redis client: ", err)
		}
		t := tallyOf(lats)
		t.count *= depth
		return t
	}
}

// setter returns a client that sets every step-th key.
func setter(l *line, keys []string, step, depth int, wait, same bool) func() error {
	var request []byte
	var names, ends []int // places of the keys, and of the ends of values
	for range depth {
		set := command("SET", keys[0], text(1024))
		names = append(names, len(request)+bytes.Index(set, []byte(keys[0])))
		request = append(request, set...)
		ends = append(ends, len(request)-len("12345678\r\n"))
	}
	replies := depth
	if wait {
		request = append(request, command("WAIT", "2", "1000")...)
		replies++
	}
	at := 0
	return func() error {
		now := uint64(time.Now().UnixNano())
		for i := range depth {
			if at += step; at >= len(keys) {
				at = 0
			}
			copy(request[names[i]:], keys[at])
			if !same {
				binary.BigEndian.PutUint64(request[ends[i]:], now)
			}
		}
		return l.resp(request, replies)
	}
}

// getsAt has redis-benchmark read. With cluster, it asks the owner of each key.
func getsAt(addr string, depth int, cluster bool) func(*testing.B, time.Duration) tally {
	key, options := "key:__rand_int__", []string{"-r", strconv.Itoa(redisKeys)}
	if cluster {
		key, options = "key:{tag}", []string{"--cluster"} // {tag} becomes a name for each slot
	}
	var rate float64 // of the last run
	return func(b *testing.B, d time.Duration) tally {
		if rate == 0 {
			redisBenchmark(b, addr, clients, 16, 20*redisKeys, append(options, "SET", key, text(1024)))
			rate = 50_000
		}
		t := tally{count: int(rate * d.Seconds())}
		rate, t.p50, t.p99 = redisBenchmark(b, addr, clients, depth, t.count, append(options, "GET", key))
		return t
	}
}

// redisBenchmark returns operations in a second, and latencies.
func redisBenchmark(b *testing.B, addr string, clients, depth, count int, options []string) (rate float64, p50, p99 time.Duration) {
	server := []string{"-s", addr}
	if host, port, err := net.SplitHostPort(addr); err == nil {
		server = []string{"-h", host, "-p", port}
	}
	args := slices.Concat(server, []string{"-c", strconv.Itoa(clients), "-P", strconv.Itoa(depth), "-n", strconv.Itoa(count), "--csv"}, options)
	bin, err := harness.Find("redis-benchmark")
	must(b, err)
	out, err := exec.Command(bin, args...).CombinedOutput()
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	f := strings.Split(strings.Trim(lines[len(lines)-1], `"`), `","`) // test, rate, mean, least, p50, p95, p99, most
	if err != nil || len(f) != 8 {
		b.Fatalf("redis-benchmark: %v\n%s", err, out)
	}
	number := func(i int) float64 {
		n, err := strconv.ParseFloat(f[i], 64)
		if err != nil {
			b.Fatalf("redis-benchmark: %v\n%s", err, out)
		}
		return n
	}
	return number(1), time.Duration(number(4) * 1e6), time.Duration(number(6) * 1e6)
}

// idleConnections prints what clients cost that have connected and wait. There are fewer of them
// if agents may open few files: Redis clients get a sixteenth of these.
func idleConnections(b *testing.B, out io.Writer, name, addr string, resident func() uint64) {
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		b.Fatal(err)
	}
	count := min(10_000, int(files.Cur/32))
	before := resident()
	for range count {
		l := dialLine(b, addr)
		defer l.conn.Close()
		if err := l.resp(command("PING"), 1); err != nil {
			b.Fatal(err)
		}
	}
	per := float64(int64(resident())-int64(before)) / float64(count)
	fmt.Fprintf(out, "\n%d idle connections to %s: %.2f KiB each, %.1f MiB for 10,000\n", count, name, per/1024, per*10_000/(1<<20))
}

// residentOf returns the resident memory of a process.
func residentOf(pid int) (uint64, error) {
	n, err := harness.RSS([]int{pid})
	return uint64(n), err
}
