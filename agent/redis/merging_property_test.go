package redis

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/internal/needtest"
)

var mergeSeeds = flag.Uint64("merge.seeds", 200, "number of seeds for the property tests of merging")

// agents are two servers with the same keys.
type agents [2]struct {
	*Server
	addr string
}

func serveAgents(t *testing.T, merging bool) (all agents) {
	t.Helper()
	o := &owner{}
	for i := range all {
		all[i].Server, all[i].addr = serve(t, o, func(o *Options) { o.Merge = merging })
	}
	return all
}

func (a agents) dial(t *testing.T, i int) *peer { return dial(t, a[i].addr) }

func (a agents) overwritten() uint64 { return a[0].overwritten.Load() + a[1].overwritten.Load() }

// pools returns n connections to each agent.
func (a agents) pools(t *testing.T, n int) (pools [2][]*peer) {
	for i := range 2 * n {
		pools[i%2] = append(pools[i%2], a.dial(t, i%2))
	}
	return pools
}

// exchange sends a command and returns its reply.
func (p *peer) exchange(args ...string) string {
	if err := p.SetDeadline(time.Now().Add(soon)); err != nil {
		p.t.Fatal(err)
	}
	p.send(encode(args...))
	return p.nextReply()
}

func (p *peer) nextReply() string {
	reply, err := p.in.ReadString('\n')
	if err != nil {
		p.t.Fatal(err)
	}
	n, _ := strconv.Atoi(strings.TrimSpace(reply[1:]))
	if reply[0] == '$' && n >= 0 {
		value := make([]byte, n+2)
		if _, err := io.ReadFull(p.in, value); err != nil {
			p.t.Fatal(err)
		}
		return reply + string(value)
	}
	for ; reply[0] == '*' && n > 0; n-- {
		reply += p.nextReply()
	}
	return reply
}

// value returns the value of a key, or "" if there is none.
func (p *peer) value(key string) string {
	_, value, _ := strings.Cut(p.exchange("GET", key), "\r\n")
	return strings.TrimSuffix(value, "\r\n")
}

// dialControl starts a real Redis and connects to it.
func dialControl(t *testing.T) *peer {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s")
	server := exec.CommandContext(t.Context(), needtest.Program(t, "redis-server", "redis-server"), "--port", "0", "--unixsocket", socket, "--save", "")
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // the test's context kills it
	var nc net.Conn
	await(t, func() bool {
		var err error
		nc, err = net.Dial("unix", socket)
		return err == nil
	})
	t.Cleanup(func() { _ = nc.Close() })
	return &peer{t, nc, bufio.NewReader(nc)}
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// mutate adds, changes or removes something at any depth. With so few names, earlier states often return.
func mutate(r *rand.Rand, value any) any {
	switch v := value.(type) {
	case map[string]any:
		if name := oneOf(r, "a", "b", "c"); r.IntN(4) == 0 {
			delete(v, name)
		} else {
			v[name] = mutate(r, v[name])
		}
		return v
	case []any:
		i := r.IntN(len(v) + 1)
		if i == len(v) {
			return append(v, mutate(r, nil))
		}
		if v[i] = mutate(r, v[i]); r.IntN(2) == 0 {
			return slices.Delete(v, i, i+1)
		}
		return v
	}
	return oneOf[any](r, 0, 1, "x", map[string]any{}, []any{})
}

func asJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// asPHP is PHP's serialize. Maps begin with head, which makes them arrays or objects.
func asPHP(value any, head string) (text string) {
	switch v := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			text += asPHP(name, head) + asPHP(v[name], head)
		}
		return fmt.Sprintf("%s:%d:{%s}", head, len(v), text)
	case []any:
		for i, x := range v {
			text += asPHP(i, head) + asPHP(x, head)
		}
		return fmt.Sprintf("a:%d:{%s}", len(v), text)
	case string:
		return fmt.Sprintf(`s:%d:"%s";`, len(v), v)
	}
	return fmt.Sprintf("i:%d;", value)
}

var sessionFormats = []func(any) string{
	asJSON,
	func(v any) string { return asPHP(v, "a") },
	func(v any) string { return asPHP(v, `O:1:"T"`) },
	func(v any) string { return "s|" + asPHP(v, "a") },
	func(v any) string { return asPHP(asPHP(v, "a"), "") },
	func(v any) string { return asPHP(asJSON(v), "") },
	func(v any) string { return "\x80\x05" + asJSON(v) },
}

// Requests that do not overlap get the replies that Redis gives. One sequence is left out, because its
// commands are exactly those of two overlapping requests: a connection reads, another one changes the key,
// and the first one writes although nobody has read the key since.
func TestMerge_likeRedis(t *testing.T) {
	t.Parallel()
	control, all := dialControl(t), serveAgents(t, true)
	pools := all.pools(t, 3)
	requests := []string{
		"GET", "GET", "GET EXPIRE", "GET SET", "GET SET", "GET SETEX", "GET GET SET", "GET EXPIRE SET", "GET SET SET",
		"MGET MSET", "GETEX SET", "GETSET SET", "SET", "SET", "DEL", "GET DEL", "GET DEL SET", "GETDEL SET", "INCR", "EXISTS SETNX",
	}
	for seed := range *mergeSeeds {
		r := rand.New(rand.NewPCG(seed, 0))
		prefix := oneOf(r, "k", "k", ":1:django.contrib.sessions.cache", "PHPREDIS_SESSION:")
		key, format, depth := fmt.Sprint(prefix, seed), oneOf(r, sessionFormats...), oneOf(r, 0, 0, 0, 1, 5, 19, 25)
		members, conns, pooled := 1+r.IntN(2), 1+r.IntN(3), r.IntN(2) == 0 && prefix != "PHPREDIS_SESSION:"
		state := oneOf[any](r, map[string]any{}, map[string]any{}, []any{}, 0)
		next := func() string {
			state = mutate(r, state)
			value := state
			for range depth {
				value = map[string]any{"in": value}
			}
			return format(value)
		}
		var history []string
		overtaken := map[*peer]bool{} // for those whose last command was a read
		for range 30 {
			agent, conn, hasRead := r.IntN(members), r.IntN(conns), false
			for name := range strings.FieldsSeq(oneOf(r, requests...)) {
				if pooled {
					conn = r.IntN(conns)
				}
				c, args := pools[agent][conn], []string{name, key}
				if name == "EXPIRE" || name == "SETEX" {
					args = append(args, oneOf(r, "900", "1000"))
				}
				if strings.Contains(name, "SET") {
					if overtaken[c] && !hasRead {
						continue
					}
					args = append(args, next())
				}
				history = append(history, fmt.Sprint(agent, conn, args))
				if got, want := c.exchange(args...), control.exchange(args...); got != want || all[agent].merged.Load() > 0 {
					t.Fatalf("seed %d: %q after %d merges, want %q and none:\n%s", seed, got, all[agent].merged.Load(), want, strings.Join(history, "\n"))
				}
				switch name {
				case "GET", "MGET", "GETEX":
					overtaken[c], hasRead = false, true
				case "EXISTS", "EXPIRE":
				default:
					delete(overtaken, c)
					hasRead = strings.HasPrefix(name, "GET")
					for other := range overtaken {
						overtaken[other] = true
					}
				}
			}
		}
		if got, want := pools[0][0].value(key), control.value(key); got != want {
			t.Fatalf("seed %d: %q, want %q:\n%s", seed, got, want, strings.Join(history, "\n"))
		}
	}
}

// Requests overlap in any order, and each adds an article to a cart. No article is there twice, and none
// is lost without the counter moving. PHP's requests lose none.
func TestMerge_keptOrCounted(t *testing.T) {
	t.Parallel()
	all := serveAgents(t, true)
	const requests = 5
	pools := all.pools(t, requests)
	for seed := range *mergeSeeds {
		r := rand.New(rand.NewPCG(seed, 0))
		kind := oneOf(r, "own", "shared", "pooled", ":1:django.contrib.sessions.cache", "PHPREDIS_SESSION:")
		key, members, n := fmt.Sprint(kind, seed), 1+r.IntN(2), 2+r.IntN(requests-1)
		pools[0][0].exchange("SET", key, `["start"]`)
		before := all.overwritten()
		order := slices.Concat(r.Perm(n), r.Perm(n))
		r.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		carts := map[int]string{}
		for _, i := range order {
			conn := i
			switch kind {
			case "shared":
				conn = 0
			case "pooled":
				conn = r.IntN(3)
			}
			c := pools[i%members][conn]
			if carts[i] == "" {
				carts[i] = c.value(key)
				continue
			}
			if strings.Contains(kind, "django") {
				c.value(key)
			}
			c.exchange("SET", key, fmt.Sprintf(`%s,%d]`, strings.TrimSuffix(carts[i], "]"), i))
		}
		cart, counted := pools[0][0].value(key), all.overwritten()-before
		for i := range n {
			if times := strings.Count(cart, strconv.Itoa(i)); times > 1 || times == 0 && (counted == 0 || kind == "PHPREDIS_SESSION:") {
				t.Fatalf("seed %d, %s, order %v: the cart is %s, and %d losses were counted", seed, kind, order, cart, counted)
			}
		}
	}
}
