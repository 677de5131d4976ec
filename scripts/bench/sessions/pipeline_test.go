package sessions_test

import (
	"fmt"
	"os"
	"testing"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// pipelineCase is the name by which ONLY selects BenchmarkPipeline.
const pipelineCase = "one client's pipeline of `SADD`"

// BenchmarkPipeline measures one client that adds members to ten sets in turn. It is part of `make bench-keys`.
func BenchmarkPipeline(b *testing.B) {
	o := readKeysOptions(b)
	if !o.only.MatchString(pipelineCase) {
		return
	}
	rondel, redis := startAgents(b, os.Args[0], "", ""), startRedis(b, false)
	ours, theirs := dialServers(b, rondel.procs[0].redis, rondel.PIDs()), dialServers(b, redis.addr, redis.PIDs())
	table := report.Header(pipelineCase, "Rondel, µs", "Redis, µs", "ratio")
	for _, size := range []int{500, 50_000} {
		var us, them commandCost
		for range o.rounds {
			us.cpu, them.cpu = append(us.cpu, ours.addToSets(size)), append(them.cpu, theirs.addToSets(size))
		}
		table += report.Row("from "+report.Count(float64(size))+" members on", us.cpuTime(), them.cpuTime(), report.Ratio(us.cpuTime(), them.cpuTime()))
	}
	publish(b, "pipeline", table, peers.RedisVersion())
}

// addToSets creates sets of a size, and adds 2,000 members to each. It returns the CPU time for one in µs.
func (s *servers) addToSets(size int) float64 {
	const sets = 10
	sadd := func(members int) func(int) []any {
		return func(i int) []any {
			args := []any{fmt.Sprint(size, ":", i%sets)}
			for m := range members {
				args = append(args, fmt.Sprint(m, ":", i))
			}
			return args
		}
	}
	s.do("FLUSHDB")
	pipeline(s.b, s.conn, s.pids, 0, 100*sets, "SADD", sadd(size/100))
	return pipeline(s.b, s.conn, s.pids, 100*sets, 2100*sets, "SADD", sadd(1))
}

// pipeline sends commands 100 at a time, and returns the servers' CPU time for one in µs.
func pipeline(b *testing.B, c redigo.Conn, pids []int, from, to int, name string, args func(i int) []any) float64 {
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
