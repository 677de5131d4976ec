package sessions_test

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// BenchmarkKeys measures how costs grow with the number of keys and the size of a set. It is
// `make bench-keys`.
func BenchmarkKeys(b *testing.B) {
	o := readOptions(b)
	rondel := startAgents(b, os.Args[0], "", "")
	ours := measureKeys(b, o.rounds, rondel.procs[0].redis, rondel.PIDs())
	redis := startRedis(b, false)
	theirs := measureKeys(b, o.rounds, redis.addr, redis.PIDs())
	table := report.Header("case", "Rondel", "Redis", "ratio")
	for i, row := range ours {
		table += report.Row(row.name, row.value, theirs[i].value, report.Ratio(row.value, theirs[i].value))
	}
	publish(b, "keys", table, peers.RedisVersion())
}

type keysRow struct{ name, value string }

func measureKeys(b *testing.B, rounds int, addr string, pids []int) (rows []keysRow) {
	c, err := redigo.Dial("tcp", addr)
	must(b, err)
	defer func() { must(b, c.Close()) }()
	// add appends a row with the median of all rounds.
	add := func(format string, n int, measure func(round int) float64) {
		values := make([]float64, rounds)
		for round := range values {
			values[round] = measure(round)
		}
		slices.Sort(values)
		rows = append(rows, keysRow{fmt.Sprintf(format, report.Count(float64(n))), report.Decimal(values[len(values)/2])})
	}
	// pipeline sends commands 100 at a time, and returns the servers' CPU time for one in µs.
	pipeline := func(from, to int, name string, args func(i int) []any) float64 {
		before := cpuOf(b, pids)
		for i := from; i < to; i++ {
			must(b, c.Send(name, args(i)...))
			if i%100 == 99 {
				_, err := c.Do("PING") // it reports the first error of all
				must(b, err)
			}
		}
		return float64((cpuOf(b, pids) - before).Microseconds()) / float64(to-from)
	}
	for _, n := range []int{500, 50_000} {
		const sets = 10
		// sadd adds some members to each set in turn.
		sadd := func(members int) func(int) []any {
			return func(i int) []any {
				args := []any{fmt.Sprint(n, ":", i%sets)}
				for m := range members {
					args = append(args, fmt.Sprint(m, ":", i))
				}
				return args
			}
		}
		add("CPU time of `SADD`, from %s members on, µs", n, func(int) float64 {
			pipeline(0, 100*sets, "SADD", sadd(n/100))
			cost := pipeline(100*sets, 2100*sets, "SADD", sadd(1))
			_, err := c.Do("FLUSHDB")
			must(b, err)
			return cost
		})
	}
	rest, keys := text(500-12), 0
	for _, n := range []int{100_000, 1_000_000} {
		// Each value is new: to set the one that a key has is no write.
		set := func(i int) []any {
			return []any{fmt.Sprintf("key:%012d", i%n), fmt.Sprintf("%012d%s", i, rest), "EX", 3600}
		}
		pipeline(keys, n, "SET", set)
		keys = n
		add("CPU time of `SET`, %s keys, µs", n, func(round int) float64 {
			const writes = 100_000
			return pipeline(round*writes, (round+1)*writes, "SET", func(i int) []any { return set(n + i*2003) })
		})
		add("latency of `SCAN … COUNT 100`, %s keys, µs", n, func(int) float64 {
			const pages = 500
			began, cursor := time.Now(), any(0)
			for range pages {
				page, err := redigo.Values(c.Do("SCAN", cursor, "COUNT", 100))
				must(b, err)
				cursor = page[0]
			}
			return float64(time.Since(began).Microseconds()) / pages
		})
	}
	return rows
}
