package sessions_test

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// manyKeys is the name by which ONLY selects BenchmarkKeys.
const manyKeys = "many keys"

// BenchmarkKeys measures how costs grow with the number of keys. It is part of `make bench-keys`.
func BenchmarkKeys(b *testing.B) {
	o := readKeysOptions(b)
	if !o.only.MatchString(manyKeys) {
		return
	}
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

// readKeysOptions is readOptions for the benchmarks of `make bench-keys`. ONLY has to select a case of one of them.
func readKeysOptions(b *testing.B) options {
	o := readOptions(b)
	names := []string{pipelineCase, manyKeys}
	for _, c := range commandCases {
		names = append(names, c.name)
	}
	must(b, harness.NeedMatch("ONLY", o.only, names))
	return o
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
	rest, keys := text(500-12), 0
	for _, n := range []int{100_000, 1_000_000} {
		// Each value is new: to set the one that a key has is no write.
		set := func(i int) []any {
			return []any{fmt.Sprintf("key:%012d", i%n), fmt.Sprintf("%012d%s", i, rest), "EX", 3600}
		}
		pipeline(b, c, pids, keys, n, "SET", set)
		keys = n
		add("CPU time of `SET`, %s keys, µs", n, func(round int) float64 {
			const writes = 100_000
			return pipeline(b, c, pids, round*writes, (round+1)*writes, "SET", func(i int) []any { return set(n + i*2003) })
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
