package command_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/redis/script"
	"github.com/rondel-project/rondel/agent/store/session"
)

// filled returns the command that adds n elements to the key k.
func filled(name string, n int) []string {
	words := []string{name, "k"}
	for i := range n {
		switch element := fmt.Sprint("member:", i); name {
		case "HSET":
			words = append(words, element, "1")
		case "ZADD":
			words = append(words, strconv.Itoa(i/3-50), element)
		default:
			words = append(words, element)
		}
	}
	return words
}

// In these commands, # is an index and @ an element.
var largeCommands = map[string][]string{
	"ZADD": {
		"ZADD k # @", "ZINCRBY k -7 @", "ZREM k @", "ZRANK k @", "ZREVRANK k @", "ZREVRANGE k # # WITHSCORES", "ZRANGE k -9 -1", "ZCOUNT k (# +inf", "ZPOPMIN k", "ZPOPMAX k 2",
		"ZRANGEBYSCORE k # +inf LIMIT # 5", "ZREVRANGEBYSCORE k (# -inf WITHSCORES LIMIT # 5", "ZREMRANGEBYSCORE k -inf -5000", "ZREMRANGEBYRANK k 7 8", "ZCARD k",
	},
	"RPUSH": {"LPUSH k @", "RPUSH k @ @", "LPOP k", "RPOP k 2", "LINDEX k #", "LSET k # @", "LRANGE k 50 59", "LRANGE k -3 -1", "LTRIM k 1 -2", "LINSERT k AFTER member:99 x", "LREM k 1 x", "LPOS k member:99"},
	"HSET":  {"HSET k @ #", "HDEL k @", "HINCRBY k @ 1", "HMGET k @ @", "HLEN k"},
	"SADD":  {"SADD k @", "SREM k @", "SISMEMBER k @"},
}

func draw(rng *rand.Rand, text string, n int) []string {
	words := strings.Fields(text)
	for i, w := range words {
		at := strconv.Itoa(rng.IntN(n))
		words[i] = strings.NewReplacer("#", at, "@", "member:"+at).Replace(w)
	}
	return words
}

// inScript returns a script that runs a command twice.
func inScript(words []string) []string {
	return append([]string{"EVAL", "return {redis.pcall(unpack(ARGV)), redis.pcall(unpack(ARGV))}", "1", "k"}, words...)
}

func TestLargeKeys_likeRedis(t *testing.T) {
	t.Parallel()
	real, rng := connect(t, 2), rand.New(rand.NewPCG(1, 2))
	for name, commands := range largeCommands {
		ours := newKeys(2)
		ours.removed = true
		real.do(t, "FLUSHDB")
		for i, words := 0, filled(name, 3000); i < 1000; i++ {
			if got, want := ours.do(t, "k", words), real.do(t, words...); got != want {
				t.Fatalf("%.200q: %.200q, want %.200q", words, got, want)
			}
			if words = draw(rng, commands[rng.IntN(len(commands))], 3000); i%3 == 0 {
				words = inScript(words)
			}
		}
	}
}

// The test counts all allocations of the process, so it does not run in parallel.
func TestLargeKeys_commandsCostWhatTheyTouch(t *testing.T) {
	// A script that runs out of time costs a new interpreter, which would make this a test of the machine's speed.
	limit := script.Quick.Time
	script.Quick.Time = time.Minute
	t.Cleanup(func() { script.Quick.Time = limit })

	more := map[string][]string{
		"ZADD": {"ZSCAN k 0", "ZRANDMEMBER k 3", "ZRANGEBYLEX k [@ + LIMIT 0 5"}, "HSET": {"HSCAN k 0", "HRANDFIELD k -3", "MEMORY USAGE k"}, "SADD": {"SSCAN k 0", "SPOP k", "OBJECT ENCODING k"},
	}
	for name, commands := range largeCommands {
		small, large := newKeys(2), newKeys(2)
		small.do(t, "k", filled(name, 2000))
		large.do(t, "k", filled(name, 20_000))
		for _, text := range append(more[name], commands...) {
			a, b := allocated(t, small, text), allocated(t, large, text)
			if 2*b > 3*a {
				t.Errorf("%s allocates %d bytes in a key of 2,000, and %d in one of 20,000", text, a, b)
			}
		}
	}
}

// allocated returns the bytes that three draws of a command allocate, alone and in a script. The key stays as it is.
func allocated(t *testing.T, k *keys, text string) (sum uint64) {
	rng, rec := rand.New(rand.NewPCG(1, 2)), k.records["k"]
	for range 3 {
		// Any run may need a new interpreter: with the race detector, a sync.Pool drops a quarter of them at random.
		words, least := draw(rng, text, 1000), ^uint64(0)
		for range 20 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			k.do(t, "k", words)
			k.do(t, "k", inScript(words))
			runtime.ReadMemStats(&after)
			least, k.records["k"] = min(least, after.TotalAlloc-before.TotalAlloc), rec
		}
		sum += least
	}
	return sum
}

// A scan returns each element that is there all the time, whatever is added and removed between its pages.
func TestScan_pages(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		add, scan, remove string
		step              int
	}{{"HSET", "HSCAN", "HDEL", 2}, {"SADD", "SSCAN", "SREM", 1}, {"ZADD", "ZSCAN", "ZREM", 2}} {
		k, seen, pages := newKeys(2), map[string]int{}, 0
		k.do(t, "k", filled(c.add, 3000))
		for cursor := "0"; cursor != "0" || pages == 0; pages++ {
			var names []string
			cursor, names = readPage(k.do(t, "k", []string{c.scan, "k", cursor, "COUNT", "50"}), c.step)
			if len(names) > 50 || pages > 100 {
				t.Fatalf("%s: page %d has %d elements", c.scan, pages, len(names))
			}
			for _, name := range names {
				seen[name]++
			}
			k.do(t, "k", append([]string{c.remove, "k", "none"}, names[:len(names)/2]...))
			k.do(t, "k", append([]string{c.add, "k"}, fmt.Sprint(pages), fmt.Sprint("a", pages)))
		}
		for i := range 3000 {
			if n := seen[fmt.Sprint("member:", i)]; n != 1 {
				t.Fatalf("%s: element %d came %d times in %d pages", c.scan, i, n, pages)
			}
		}
	}
}

func readPage(reply string, step int) (cursor string, names []string) {
	_, rest := resp.Next([]byte(reply))
	first, rest := resp.Next(rest)
	_, rest = resp.Next(rest)
	for i := 0; len(rest) > 0; i++ {
		var item resp.Item
		if item, rest = resp.Next(rest); i%step == 0 {
			names = append(names, string(item.Text))
		}
	}
	return string(first.Text), names
}

func TestExecute_briefYieldsToALongRead(t *testing.T) {
	t.Parallel()
	k := newKeys(2)
	k.do(t, "k", filled("ZADD", 20_000))
	key := session.AsKey(k.records["k"], time.Minute)
	key.Brief = true
	for text, yields := range map[string]bool{
		"ZRANGE k 0 -1": true, "ZRANGE k 0 9": false, "ZRANGEBYSCORE k -inf +inf": true, "ZRANGEBYSCORE k -inf +inf LIMIT 9000 9": false,
		"ZSCAN k 0 COUNT 9000": true, "ZSCAN k 0": false, "ZRANDMEMBER k -9000": true, "ZRANDMEMBER k": false, "ZCOUNT k -inf +inf": false,
	} {
		if reply, ch := command.Execute(key, bytes.Fields([]byte(text)), time.Now(), nil); ch.Yield != yields || (len(reply) == 0) != yields {
			t.Errorf("%s: yields %v with %.40q", text, ch.Yield, reply)
		}
	}
}
