package redis

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/redis/merge/history"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Each step names a connection and a command about one key. A, B and C are at one agent, X is at another.
func TestMerge_scenarios(t *testing.T) {
	t.Parallel()
	const django, php = ":1:django.contrib.sessions.cacheabc", "PHPREDIS_SESSION:abc"
	const reread = `C SET {"a":1}; B GET; A GET; A GET; A SET {"a":2}; B GET; B SET {"a":1,"b":1}`
	const between = `C SET {}; A GET; B GET; A SET {"a":1}; C GET; B SET {"b":1}`
	for name, c := range map[string]struct {
		key, steps, want string
		lost, lostIfOff  uint64
	}{
		"a removal after a read without a write": {"k", `A SET {"n":1}; A GET; A GET; A SET {"n":1,"user":"ann"}; A GET; A SET {"n":2}`, `{"n":2}`, 0, 0},
		"a counter is reset":                     {"k", `A SET 0; A INCR; A SET 0`, `0`, 0, 0},
		"a flag at two agents":                   {"k", `A SET true; X SET false; A SET true`, `true`, 0, 0},
		"writes without reads":                   {"k", `A SET {}; X SET {"a":1}; A SET {}`, `{}`, 0, 0},
		"deleted and written again":              {"k", `A SET {"a":1}; A GET; A DEL; A SET {"a":1}`, `{"a":1}`, 0, 0},
		"renamed and written again":              {"k", `A SET {"a":1}; A GET; A RENAME other; A GET; A SET {"a":1}`, `{"a":1}`, 0, 0},
		"a pool in turn":                         {"k", `A SET [1]; B GET; C SET [2]; A GET; B SET [3]; C GET; A SET [4]`, `[4]`, 0, 0},
		"three requests":                         {"k", `C SET []; A GET; B GET; X GET; A SET [1]; X SET [2]; B SETEX 99 [3]`, `[1,2,3]`, 0, 2},
		"a whole request in between":             {"k", `C SET []; A GET; B GET; B SET [1]; C GET; C SET [1,2]; A SET [3]`, `[1,2,3]`, 0, 1},
		"written back unchanged":                 {"k", `C SET {}; A GET; B GET; A SET {"a":1}; B SET {}`, `{"a":1}`, 0, 1},
		"a conflict":                             {"k", `C SET {}; A GET; B GET; A SET {"a":1,"b":1}; B SET {"a":2}`, `{"a":2,"b":1}`, 1, 1},
		"another format":                         {"k", `C SET x; A GET; X GET; X SET y; A SET z`, `z`, 1, 1},
		"a logout":                               {"k", `C SET {"user":1}; A GET; B GET; A DEL; B SET {"user":1,"seen":1}`, `{"seen":1}`, 0, 1},
		"a logout and no change":                 {"k", `C SET {"user":1}; B GET; X DEL; B SET {"user":1}`, ``, 0, 1},
		"two fill a cache":                       {"k", `A GET; B GET; A SET [1]; B SET [2]`, `[2]`, 1, 1},
		"a shared connection":                    {"k", `C SET []; A GET; A GET; A SET [1]; A SET [2]`, `[2]`, 1, 1},
		"a shared connection and a reader":       {"k", `C SETEX 99 []; A GET; A GET; A SETEX 99 [1]; A GET; A SETEX 99 [2]; A EXPIRE 99`, `[2]`, 1, 1},
		"a pool at the same time":                {"k", `A SET []; A GET; B GET; C SET [1]; A SET [2]`, `[2]`, 1, 1},
		"a read in between":                      {"k", between, `{"b":1}`, 1, 1},
		"a read in between in PHP":               {php, between, `{"a":1,"b":1}`, 0, 1},
		"a second read":                          {"k", reread, `{"a":1,"b":1}`, 1, 0},
		"a second read in Django":                {django, reread, `{"a":1,"b":1}`, 1, 1},
		"Django in turn":                         {django, `A SET x; A GET; A GET; A GET; A SET y; B GET; B GET; B SET x; A GET; A GET; A SET y`, `y`, 0, 0},
		"a second write after a merge":           {"k", `C SET []; A GET; B GET; A SET [1]; B SET [2]; B SET [2,3]`, `[2,3]`, 1, 1},
		"a forgotten read":                       {"k", `C SET []; A GET; B GET; A SET [1]; B waits; B SET [2]`, `[2]`, 1, 1},
		"GETEX and XX":                           {"k", `C SET []; A GETEX; X GETEX; X SET [1] XX; A SET [2] XX`, `[2]`, 1, 1},
	} {
		for merging, lost := range map[bool]uint64{true: c.lost, false: c.lostIfOff} {
			t.Run(fmt.Sprint(name, "/", merging), func(t *testing.T) {
				all := serveAgents(t, merging)
				conns := map[string]*peer{"A": all.dial(t, 0), "B": all.dial(t, 0), "C": all.dial(t, 0), "X": all.dial(t, 1)}
				for step := range strings.SplitSeq(c.steps, "; ") {
					words := strings.Fields(step)
					if words[1] == "waits" {
						all[0].reads.Find(history.AllConns, session.KeyID(0, []byte(c.key)), time.Now().Add(time.Minute))
					} else if reply := conns[words[0]].exchange(append([]string{words[1], c.key}, words[2:]...)...); strings.HasPrefix(reply, "-") {
						t.Fatalf("%s: %s", step, reply)
					}
				}
				if got := conns["X"].value(c.key); merging && got != c.want {
					t.Errorf("the value is %s, want %s", got, c.want)
				}
				if got := all.overwritten(); got != lost {
					t.Errorf("%d losses were counted, want %d", got, lost)
				}
			})
		}
	}
}

// A key that expires while a request runs is not one that another request has deleted.
func TestMerge_expired(t *testing.T) {
	t.Parallel()
	o := &owner{}
	_, addr := serve(t, o, func(o *Options) { o.Merge = true })
	c := dial(t, addr)
	c.exchange("SET", "k", `{"user":1}`, "PX", "1")
	c.exchange("GET", "k")
	o.mu.Lock()
	clear(o.records)
	o.mu.Unlock()
	c.exchange("SET", "k", `{"user":1,"n":1}`)
	if got := c.value("k"); got != `{"user":1,"n":1}` {
		t.Errorf("the value is %s", got)
	}
}

// Requests that a user makes at the same time each add something to the cart. All of it is there afterwards.
func TestMerge_parallelAdditions(t *testing.T) {
	t.Parallel()
	all := serveAgents(t, true)
	all.dial(t, 0).exchange("SET", "k", `{"cart":[]}`)
	var apps []*peer
	for i := range 30 {
		apps = append(apps, all.dial(t, i%2))
		apps[i].value("k")
	}
	for i, app := range apps {
		app.send(encode("SET", "k", fmt.Sprintf(`{"cart":["%d"]}`, i)))
	}
	for _, app := range apps {
		app.want("+OK\r\n")
	}
	cart := apps[0].value("k")
	for i := range apps {
		if strings.Count(cart, fmt.Sprintf(`"%d"`, i)) != 1 {
			t.Errorf("%d is not once in %s", i, cart)
		}
	}
	if n := all[0].merged.Load() + all[1].merged.Load(); n != 29 || all.overwritten() != 0 {
		t.Errorf("%d writes were merged and %d counted as losses, want 29 and 0", n, all.overwritten())
	}
}

// What one user does step by step has the same result as without merging, over one connection or a pool.
func TestMerge_oneAfterTheOther(t *testing.T) {
	t.Parallel()
	for _, conns := range []int{1, 3} {
		_, addr := serve(t, &owner{}, func(o *Options) { o.Merge = true })
		var pool []*peer
		for range conns {
			pool = append(pool, dial(t, addr))
		}
		last, used := "", 0
		send := func(want string, args ...string) {
			t.Helper()
			c := pool[used%conns]
			used++
			c.send(encode(args...))
			c.want(want + "\r\n")
		}
		for i, value := range []string{`[]`, `[1]`, `[1,2]`, `[1,2,3]`, `[]`, `[4]`, `[4,5]`, `[4,6]`, `[6]`, `{"a":1}`, `{"a":1,"b":1}`, `{"b":1}`, `{}`} {
			if last != "" {
				bulk := fmt.Sprintf("$%d\r\n%s", len(last), last)
				if i%2 == 0 { // a request that only reads
					send(bulk, "GET", "k")
					send(":1", "EXPIRE", "k", "1000")
				}
				send(bulk, "GET", "k")
			}
			if i%3 == 0 { // some applications save twice
				send("+OK", "SET", "k", `{"saved":"early"}`)
			}
			send("+OK", "SET", "k", value, "EX", "900")
			last = value
		}
		send("$2\r\n{}", "GET", "k")
	}
}

// Without merging, the last write counts. Writes that are lost by that are counted.
func TestMerge_off(t *testing.T) {
	t.Parallel()
	s, addr := serve(t, &owner{})
	a, b := dial(t, addr), dial(t, addr)
	a.send(encode("SET", "k", "0"))
	a.want("+OK\r\n")
	for _, app := range []*peer{a, b} {
		app.send(encode("GET", "k"))
		app.want("$1\r\n0\r\n")
	}
	a.send(encode("SET", "k", "1"))
	a.want("+OK\r\n")
	b.send(encode("SET", "k", "2"))
	b.want("+OK\r\n")
	b.send(encode("SET", "k", "3")) // this client knows its own write
	b.want("+OK\r\n")
	if n := s.overwritten.Load(); n != 1 {
		t.Errorf("%d writes were counted, want 1", n)
	}
}

// What a connection itself does to a key between its read and its write is no change of another request,
// whichever way the command takes.
func TestMerge_ownChanges(t *testing.T) {
	t.Parallel()
	const script = `return redis.call("SET", "k", "[1,2]")`
	for _, between := range [][][]string{
		{{"RENAME", "k", "other"}},
		{{"MSET", "other", "1", "k", "[1,2]"}},
		{{"MULTI"}, {"SET", "other", "1"}, {"SET", "k", "[1,2]"}, {"EXEC"}},
		{{"EVAL", script, "1", "k"}},
		{{"EVAL", script, "2", "other", "k"}},
	} {
		c := serveAgents(t, true).dial(t, 0)
		c.exchange("SET", "k", "[1]")
		c.value("k")
		for _, args := range between {
			if reply := c.exchange(args...); reply[0] == '-' {
				t.Fatalf("%q: %s", args, reply)
			}
		}
		c.exchange("SET", "k", "[1,3]")
		if got := c.value("k"); got != "[1,3]" {
			t.Errorf("after %q the value is %s", between, got)
		}
	}
}
