package agent_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/store/backend/backendtest"
)

func (p portClient) eval(text string, args ...any) string {
	return replyText(p.Do("EVAL", append([]any{text}, args...)...))
}

func (p portClient) wantEval(want, text string, args ...any) {
	p.t.Helper()
	if got := p.eval(text, args...); !strings.Contains(got, want) || len(want) < 8 && got != want {
		p.t.Fatalf("%.100s: %.300q, want %q", text, got, want)
	}
}

func setUnsharded(c *agenttest.Cluster, list string) agenttest.Response {
	return c.Other().Do(http.MethodPut, "/v1/operator/settings", attrs{"redis.unsharded": list})
}

// Clients move units between two keys while their owner fails. Nobody sees one that is missing or there twice.
func TestRedis_keysOfOneSlotChangeTogether(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 3, withRedisPort(nil))
		tag := "{k}"
		for c.Owner("key:0:"+tag) != "m3" {
			tag = "{k" + tag[1:]
		}
		from, to := tag+"from", tag+"to"
		for _, name := range c.Names() {
			c.Slow(name, time.Millisecond)
		}
		const clients, each = 6, 15
		const move = `return redis.call("DECR", KEYS[1]) + redis.call("INCR", KEYS[2])`
		var moving sync.WaitGroup
		for i := range clients {
			p := dialPort(t, c, fmt.Sprint("m", 1+i%2))
			moving.Go(func() {
				for j := range each {
					switch i % 3 {
					case 0:
						p.wantEval("0", move, 2, from, to)
					case 1:
						p.wantEval("0", "for i = 1, 21000 do end "+move, 2, from, to)
					default:
						var a, b int
						if _, err := fmt.Sscanf(p.do("MULTI; DECR %s; INCR %s; EXEC", from, to), "OK; QUEUED; QUEUED; [%d %d]", &a, &b); err != nil || a+b != 0 {
							t.Errorf("a transaction has seen %d and %d: %v", a, b, err)
						}
					}
					if i == 0 && j == 3 {
						c.CutOneWay("m3", "m1") // it applies writes, and its answers are lost
						time.AfterFunc(100*time.Millisecond, func() { c.Unplug("m3") })
					}
				}
			})
		}
		moving.Wait()
		dialPort(t, c, "m2").want("MGET "+from+" "+to, fmt.Sprint([]int{-clients * each, clients * each}))
	})
}

func TestRedis_scriptsAndTransactionsOfOneSlot(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 3, withRedisPort(nil))
		p, other := dialPort(t, c, "m1"), dialPort(t, c, "m2")
		p.wantEval("[1 2]", `redis.call("MSET", KEYS[1], 1, KEYS[2], 2) return redis.call("MGET", unpack(KEYS))`, 2, "{t}a", "{t}b")
		p.wantEval("[0 2]", `redis.call("RENAME", "{t}b", "{t}c") return {redis.call("EXISTS", "{t}b"), redis.call("GET", "{t}c")}`, 0)
		p.wantEval("1", `return redis.call("INCR", "elsewhere")`, 2, "{t}a", "{t}b")
		p.wantEval("redis.unsharded", `return redis.call("DEL", KEYS[1], KEYS[2])`, 2, "{t}a", "elsewhere")
		p.wantEval("redis.unsharded", `return redis.call("SCAN", 0)`, 0)
		p.want("MULTI; INCR {t}a; EVAL return(redis.call('INCR',KEYS[2])) 2 {t}c {t}a; INCR elsewhere; INCR {t}a; EXEC", "OK; QUEUED; QUEUED; QUEUED; QUEUED; [2 3 2 4]")

		const transaction = "MULTI; INCR {t}a; INCR {t}b; EXEC"
		p.want("WATCH {t}a {t}w; "+transaction, "OK; OK; QUEUED; QUEUED; [5 1]")
		p.want("WATCH {t}w", "OK")
		other.want("SET {t}w 1", "OK")
		p.want(transaction+"; GET {t}a", "OK; QUEUED; QUEUED; <nil>; 5")
		p.want("WATCH {t}x; MULTI; SET {t}x 7; RENAME {t}x {t}y; EXEC; MGET {t}x {t}y", "OK; OK; QUEUED; QUEUED; [OK OK]; [<nil> 7]")
		if got := p.do("WATCH elsewhere; %s", transaction); !strings.Contains(got, "redis.unsharded") {
			t.Error(got)
		}
	})
}

func TestRedis_unshardedDatabase(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 3, withRedisPort(nil))
		p := dialPort(t, c, "m2")
		refused := func(list, why string) {
			t.Helper()
			if r := setUnsharded(c, list); r.Status != http.StatusConflict || !strings.Contains(string(r.Raw), why) {
				t.Fatalf("%s: %d %s", list, r.Status, r.Raw)
			}
		}
		p.want("SET login 1; SELECT 1; SET a 1", "OK; OK; OK")
		refused("[1]", "redis-cli -p PORT -n 1 FLUSHDB")
		p.want("FLUSHDB", "OK")
		ok(t, "the change", setUnsharded(c, "[1]"))
		c.Await("the change", 5*time.Second, func() bool { return p.eval(`return #redis.call("KEYS", "*")`, 0) == "0" })

		p.wantEval("3000", `for i = 1, 3000 do redis.call("SET", (i % 2 == 0 and "even:" or "odd:") .. i, i) end return #redis.call("KEYS", "*")`, 0)
		c.Crash(c.Owner("key:1:odd:1"))
		p = dialPort(t, c, c.Names()[0])
		p.want("SELECT 1; DBSIZE", "OK; 3000")
		p.wantEval("1500", `local cursor, n = 0, 0
			repeat
				local page = redis.call("SCAN", cursor, "MATCH", "even:*")
				for _, key in ipairs(page[2]) do n = n + redis.call("DEL", key) end
				cursor = tonumber(page[1])
			until cursor == 0
			return n`, 0)
		p.want("MGET even:2 odd:3; KEYS odd:299; DBSIZE", "[<nil> 3]; [odd:299]; 1500")
		m := c.Member(c.Names()[0])
		for _, path := range []string{"/v1/sessions/key:1:odd:299", "/v1/sessions?prefix=key:1:odd:29&after=key:1:odd:298"} {
			if r := ok(t, path, m.Get(path)); !strings.Contains(string(r.Raw), `"key:1:odd:299"`) || strings.Contains(string(r.Raw), "odd:297") {
				t.Errorf("%s: %.300s", path, r.Raw)
			}
		}
		p.want("FLUSHDB; DBSIZE; SELECT 0; GET login", "OK; 0; OK; 1")
		refused("[]", "is away")
	})
}

func TestRedis_clustersThatCannotCommitSeveralKeysSaySo(t *testing.T) {
	const why = "cannot commit several keys at once"
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 2, withRedisPort(nil), agenttest.InStore(backendtest.NewMemory()))
		p := dialPort(t, c, "m1")
		p.wantEval(why, `return redis.call("MSET", KEYS[1], 1, KEYS[2], 2)`, 2, "{t}a", "{t}b")
		p.want("EXISTS {t}a", "0")
		if r := setUnsharded(c, "1"); r.Status != http.StatusConflict || !strings.Contains(string(r.Raw), why) {
			t.Errorf("%d %s", r.Status, r.Raw)
		}
		if _, err := p.Do("SET", "a", make([]byte, 2<<20)); err == nil || !strings.Contains(err.Error(), "session.max_size") {
			t.Errorf("a large value: %v", err)
		}
	})
}

func TestRedis_largeKeys(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 3, withRedisPort(nil), agenttest.OnDisk(t.TempDir()))
		p, value := dialPort(t, c, "m1"), strings.Repeat("0123456789abcdef", 7<<16)
		wantError := func(text string, reply any, err error) {
			t.Helper()
			if err == nil || !strings.Contains(err.Error(), text) {
				t.Fatalf("%.100v, %v; want an error with %q", reply, err, text)
			}
		}
		p.want("SET text "+value, "OK")
		reply, err := p.Do("APPEND", "text", "x")
		wantError("the limit is 7 MiB", reply, err)
		for i := range 9 {
			p.want(fmt.Sprint("HSET hash ", i, " ", value), "1")
		}
		reply, err = p.Do("HSET", "hash", 9, value)
		wantError("the limits are 64 MiB", reply, err)

		c.Crash("m3")
		c.Restart("m3", false)
		c.WaitHealthy(time.Minute)
		c.Crash("m2")
		p = dialPort(t, c, "m3")
		p.want("HLEN hash; STRLEN text", fmt.Sprint("9; ", len(value)))
		if got, err := redis.String(p.Do("HGET", "hash", 8)); got != value {
			t.Errorf("a field has %d bytes: %v", len(got), err)
		}
	})
}
