package command_test

import (
	"bufio"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/eval"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// keys has the records of some keys, as an owner of sessions has them.
type keys struct {
	version int // of the protocol
	removed bool
	yields  bool // the owner runs every script as a batch
	records map[string]*session.Record
	ends    map[string]time.Time
}

// do runs commands on one key as the owner does, and returns the replies.
func (k *keys) do(t fataler, key string, commands ...[]string) string {
	req := session.Request{Kind: session.Run, ID: session.KeyID(0, []byte(key))}
	for _, words := range commands {
		var args [][]byte
		for _, w := range words {
			args = append(args, []byte(w))
		}
		req.Commands = append(req.Commands, command.Resolve(args))
	}
	r := eval.New(eval.Options{
		Now:      time.Now,
		Do:       func(req session.Request) *session.Response { return k.apply(t, key, &req) },
		Executor: eval.NewExecutor(), Together: func() error { return errors.ErrUnsupported },
	}).Perform(context.Background(), req, eval.Fixed)
	if r.Status != session.OK {
		t.Fatalf("%q: %+v", commands, r)
	}
	return k.translate(r.Value)
}

// apply performs a request as the owner does.
func (k *keys) apply(t fataler, key string, req *session.Request) *session.Response {
	now, rec, commands := time.Now(), k.records[key], req.Commands
	env := session.Env{
		Gen: session.Gen{Epoch: 1}, Stamp: session.Stamp{HLC: uint64(now.UnixMilli()) << 16}, Now: now.UnixNano(), Wall: now.UnixMilli(),
		MaxSize: 1 << 20, FreeMemory: 1 << 20, MaxAge: 24 * time.Hour, Left: max(k.ends[key].Sub(now), 1), KeepRemoved: k.removed, KeepRemovedFor: time.Hour, MayCreate: true, Run: command.Execute,
	}
	c, r := session.Apply(rec, req, env)
	isScript := func(args [][]byte) bool { return command.Lookup(args[0]).Script }
	if r.Code == session.CodeYield || k.yields && slices.ContainsFunc(commands, isScript) {
		space := oneKey{key, session.AsKey(rec, env.Left)}
		effect := eval.NewExecutor().RunBatch(context.Background(), keyvalue.Batch{Commands: commands, Space: space, Now: now})
		c, r = nil, &session.Response{Status: session.OK}
		for _, change := range effect.Changes {
			c, r = session.ApplyChange(rec, req.ID, change.Change, env)
		}
		r.Value = effect.Replies
	}
	if c != nil {
		left := c.Left
		if c.Next != nil {
			k.checkCopy(t, rec, c)
			k.records[key] = c.Next
			if left == 0 {
				left = c.Next.TTL
			}
		} else if rec == nil || rec.Dead {
			t.Fatalf("%q: the deadline of a missing key moves", commands)
		}
		k.ends[key] = now.Add(left)
	}
	return r
}

// oneKey is a keyvalue.Space with one key.
type oneKey struct {
	name string
	key  keyvalue.Key
}

func (s oneKey) Open(name string) (keyvalue.Key, error) {
	if name != s.name {
		return keyvalue.Key{}, keyvalue.ErrOneKey
	}
	return s.key, nil
}

func (oneKey) Scan(uint64) ([]string, uint64, error) { return nil, 0, keyvalue.ErrOneKey }

func (k *keys) rename(t *rapid.T, from, to string) {
	var list [][]string
	for _, args := range command.Copy(session.AsKey(k.records[from], time.Until(k.ends[from])), []byte(to)) {
		var words []string
		for _, a := range args {
			words = append(words, string(a))
		}
		list = append(list, words)
	}
	k.do(t, to, list...)
	k.do(t, from, []string{"DEL", from})
}

// translate translates replies as a connection does, where they are alone or in an array.
func (k *keys) translate(list []byte) string {
	var out strings.Builder
	for _, r := range replies(string(list)) {
		reply := []byte(r)
		if k.version == 2 {
			reply = resp.ForVersion2(reply, 0)
		} else {
			resp.ForVersion3(reply)
		}
		out.Write(reply)
	}
	return out.String()
}

// checkCopy checks that a copy which receives only what the change names has the same record.
func (k *keys) checkCopy(t fataler, rec *session.Record, c *session.Change) {
	if c.Full {
		return
	}
	u := c.Delta(&rec.Header)
	if copied, err := u.ApplyTo(rec, k.removed, 0); err != nil || copied.Sum() != c.Next.Sum() {
		t.Fatalf("a copy has %+v, want %+v (%v)", copied, c.Next, err)
	}
}

// A sample draws one argument.
type sample func(*rapid.T) string

func oneOf(values ...string) sample {
	return func(t *rapid.T) string { return rapid.SampledFrom(values).Draw(t, "argument") }
}

var (
	numbers = []string{"0", "1", "-1", "25", "9223372036854775807", "-9223372036854775808", "9223372036854775808", "010", "-0", "+1", " 1", "1.5", "x", ""}
	value   = oneOf(append([]string{"a", "b\r\n$1\r\n", "\x00\xff", strings.Repeat("long", 30)}, numbers...)...)
	number  = oneOf(numbers...)
	field   = oneOf("f", "g", "h", "", "F", "12", "\r\n")
)

// moment draws the argument of an option or command that takes a time on a clock. Those in the
// future differ by more than a test lasts, or are equal if that does not matter.
func moment(unit time.Duration, absolute, unique bool) sample {
	return func(t *rapid.T) string {
		if n := rapid.IntRange(0, 9).Draw(t, "kind of time"); n == 0 {
			special := []string{"0", "-1", "-5000000", "-9223372036854775808", "-9223372036854775", "x", ""}
			if unit == time.Second || !absolute { // else it is far in the future
				special = append(special, "9223372036854775807")
			}
			return rapid.SampledFrom(special).Draw(t, "time")
		}
		d := time.Duration(rapid.IntRange(1, 5).Draw(t, "time")) * 1000 * time.Hour
		if unique {
			d += time.Duration(moments.Add(1)%6000) * 10 * time.Minute
		}
		if absolute {
			d = time.Duration(time.Now().Add(d).UnixNano())
		}
		return strconv.Itoa(int(d / unit))
	}
}

var moments atomic.Int64

var clocks = map[string]sample{
	"EX": moment(time.Second, false, false), "PX": moment(time.Millisecond, false, false),
	"EXAT": moment(time.Second, true, false), "PXAT": moment(time.Millisecond, true, false),
}

// options draws some options, in any case and order. Some of them do not go together.
func options(words ...string) sample {
	return func(t *rapid.T) string {
		list := []string{nothing}
		for range rapid.SampledFrom([]int{0, 0, 1, 1, 2, 3}).Draw(t, "options") {
			w := rapid.SampledFrom(words).Draw(t, "option")
			list = append(list, anyCase(t, w))
			if clocks[w] != nil && rapid.IntRange(0, 20).Draw(t, "complete") > 0 {
				list = append(list, clocks[w](t))
			}
		}
		return strings.Join(list, separator)
	}
}

// separator is between words of one sample, and nothing is no word.
const separator, nothing = "\x00\x01", "\x00\x02"

func anyCase(t *rapid.T, word string) string {
	return rapid.SampledFrom([]string{strings.ToUpper(word), strings.ToLower(word), word[:1] + strings.ToLower(word[1:])}).Draw(t, "case")
}

// some draws a few times what the samples draw together.
func some(samples ...sample) sample {
	return func(t *rapid.T) string {
		var list []string
		for range rapid.IntRange(1, 4).Draw(t, "number") {
			for _, s := range samples {
				list = append(list, s(t))
			}
		}
		return strings.Join(list, separator)
	}
}

var expireOptions = options("NX", "XX", "GT", "LT", "FOO")

var (
	scores = []string{"1", "2", "3.5", "-2", "1e3", "inf", "-inf", "0", "-0", "0.1", "1e17", "1_0", "nan", "x", ""}
	score  = oneOf(scores...)
	bound  = oneOf(append([]string{"(1", "(2", "(inf", "+inf"}, scores[:9]...)...)
	limit  = oneOf(nothing, nothing, "LIMIT"+separator+"0"+separator+"2", "limit"+separator+"1"+separator+"-1", "LIMIT"+separator+"-1"+separator+"1", "LIMIT"+separator+"1")
)

// phrase draws one of some sequences of words.
func phrase(texts ...string) sample {
	return func(t *rapid.T) string {
		return strings.Join(append(strings.Fields(oneOf(texts...)(t)), nothing), separator)
	}
}

var (
	index      = oneOf("0", "-1", "1", "2", "-2", "5", "-5", "13", "1000", "-1000", "9223372036854775807", "-9223372036854775808", "x")
	count      = phrase("", "1", "2", "0", "100", "-1", "x", "1 1")
	decimal    = oneOf("0.1", "0.2", "-0.3", "1", "1e20", "5.0e-3", "1e-20", "-0", ".5", "inf", "nan", "1e5000", " 1", "x", "")
	offset     = oneOf("0", "1", "7", "9", "30", "-1", "x")
	bit        = oneOf("0", "1", "2")
	bitType    = oneOf("u8", "i8", "u1", "i1", "i5", "u63", "i64", "u64", "x")
	bitRange   = phrase("", "0", "1", "0 -1", "1 2", "-3 -9", "-90 -80", "2 11 BIT", "-5 -2 bit", "0 0 BYTE", "0 0 x", "x 1", "0 0 BIT x")
	lex        = oneOf("-", "+", "[f", "(f", "[h", "(h", "[", "(", "f", "")
	withScores = phrase("", "WITHSCORES")
	scanning   = phrase("0 COUNT 1000", "0 COUNT 1000 MATCH [f-g]", "0 COUNT 0", "0 COUNT x", "0 MATCH", "x")
)

// families have what follows the key of each command. The first one is about keys of every type.
var families = []map[string][]sample{{
	"del": {}, "unlink": {}, "exists": {}, "touch": {}, "type": {}, "persist": {},
	"expire": {moment(time.Second, false, true), expireOptions}, "pexpire": {moment(time.Millisecond, false, true), expireOptions},
	"expireat": {moment(time.Second, true, true), expireOptions}, "pexpireat": {moment(time.Millisecond, true, true), expireOptions},
	"ttl": {}, "pttl": {}, "expiretime": {}, "pexpiretime": {}, "object|encoding": {}, "memory|usage": {},
}, {
	"get": {}, "mget": {}, "mset": {value}, "set": {value, options("NX", "XX", "GET", "KEEPTTL", "PERSIST", "EX", "PX", "EXAT", "PXAT", "FOO")},
	"setex": {clocks["EX"], value}, "psetex": {clocks["PX"], value}, "setnx": {value},
	"getex": {options("PERSIST", "EX", "PX", "EXAT", "PXAT", "NX", "GET", "KEEPTTL")}, "getdel": {}, "getset": {value},
	"append": {value}, "strlen": {}, "incr": {}, "decr": {}, "incrby": {number}, "decrby": {number},
	"incrbyfloat": {decimal}, "getrange": {index, index}, "substr": {index, index}, "setrange": {offset, value},
	"getbit": {offset}, "setbit": {offset, bit}, "bitcount": {bitRange}, "bitpos": {bit, bitRange},
	"bitfield":    {some(phrase("", "OVERFLOW SAT", "overflow fail", "OVERFLOW WRAP"), oneOf("SET", "INCRBY"), bitType, oneOf("0", "3", "#1"), oneOf("1", "-1", "100", "-200", "4611686018427387904"))},
	"bitfield_ro": {some(oneOf("GET"), bitType, offset), phrase("", "SET u8 0 1", "OVERFLOW x")},
	"b70c2384248f88e6b75b9f89241a180f856ad852": {value},               // delete if it is the value
	"c3f8721cbb97f72bc19e972846bd7aaf91901658": {value},               // the same
	"d5f94f1848f0c54fff99d99dbc4d54184a157c02": {value, clocks["EX"]}, // expire if it is the value
	"a08c9c69b7c07ae2485190873b90d128a23e502d": {value, clocks["EX"]}, // create
	"3fd750e0b43af99dbd223e5523718f18cded3664": {moment(time.Millisecond, false, true), oneOf("", "NX", "xx", "GT", "LT", "FOO")},
}, {
	"hset": {some(field, value)}, "hmset": {some(field, value)}, "hsetnx": {field, value}, "hincrby": {field, number},
	"hdel": {some(field)}, "hget": {field}, "hmget": {some(field)}, "hgetall": {}, "hkeys": {}, "hvals": {}, "hlen": {},
	"hexists": {field}, "hstrlen": {field},
	"hincrbyfloat": {field, decimal}, "hscan": {scanning}, "hrandfield": {count, phrase("", "WITHVALUES")},
	"3915ee22fda531a1d5661f2523d0443fd35ff0a4": {value, value, oneOf("-1", "3600000", "0"), value}, // set fields of a cache
	"2cf3a5ca51adf9b3b3500002e73e176dc3c54e26": {value, value, oneOf("-1", "3600000", "0"), value}, // the same
}, {
	"sadd": {some(field)}, "srem": {some(field)}, "smembers": {}, "scard": {}, "sismember": {field}, "smismember": {some(field)},
	"sscan": {scanning}, "srandmember": {count}, "spop": {phrase("0", "100", "-1", "x", "100 1")}, // others: TestRandom
}, {
	"zadd": {options("NX", "XX", "GT", "LT", "CH", "INCR"), some(score, field)}, "zrem": {some(field)}, "zcard": {},
	"zrangebyscore": {bound, bound, limit, withScores}, "zrevrangebyscore": {bound, bound, withScores, limit},
	"zrange": {index, index, options("REV", "BYSCORE", "WITHSCORES"), limit}, "zrevrange": {index, index, options("WITHSCORES", "REV")},
	"zincrby": {score, field}, "zscore": {field}, "zmscore": {some(field)}, "zrank": {field}, "zrevrank": {field},
	"zpopmin": {count}, "zpopmax": {count}, "zrandmember": {count, withScores}, "zscan": {scanning},
	"zcount": {bound, bound}, "zremrangebyscore": {bound, bound}, "zremrangebyrank": {index, index},
}, {
	"lpush": {some(field)}, "rpush": {some(field)}, "lpushx": {some(field)}, "rpushx": {some(field)}, "lpop": {count}, "rpop": {count},
	"llen": {}, "lindex": {index}, "lrange": {index, index}, "lset": {index, field}, "ltrim": {index, index}, "lrem": {index, field},
	"linsert": {oneOf("BEFORE", "after", "x"), field, field},
	"lpos":    {field, some(phrase("", "RANK 2", "RANK -1", "COUNT 0", "COUNT 2", "MAXLEN 3", "MAXLEN 0", "RANK 0", "COUNT -1", "MAXLEN x", "x"))},
}, { // Ranges by name are defined only if all scores are equal, so this family is not mixed with others.
	"zadd": {some(oneOf("0"), field)}, "zrangebylex": {lex, lex, limit}, "zrevrangebylex": {lex, lex, limit},
	"zlexcount": {lex, lex}, "zremrangebylex": {lex, lex}, "zrange": {lex, lex, oneOf("BYLEX"), options("REV", "WITHSCORES"), limit},
}}

// drawFamilies draws the commands of one test: all, or those that fit one type, so that values grow.
func drawFamilies(t *rapid.T) (names []string, arguments map[string][]sample) {
	arguments = maps.Clone(families[0])
	only := rapid.IntRange(0, len(families)-1).Draw(t, "family")
	for i, f := range families {
		if i == only || only == 0 && i < len(families)-1 {
			maps.Copy(arguments, f)
		}
	}
	names = slices.Sorted(maps.Keys(arguments))
	for _, name := range []string{"set", "hset", "sadd", "zadd", "rpush"} {
		if arguments[name] != nil { // rapid prefers the first ones
			names = slices.Insert(names, 0, name, name)
		}
	}
	return names, arguments
}

// drawCommand draws a command on a key. A few miss an argument.
func drawCommand(t *rapid.T, name, key string, arguments []sample) []string {
	words := []string{name, key}
	isScript := builtinScripts[name] != ""
	if !isScript {
		words[0] = anyCase(t, name)
	}
	for _, s := range arguments {
		words = append(words, strings.Split(s(t), separator)...)
	}
	words = slices.DeleteFunc(words, func(w string) bool { return w == nothing })
	if !isScript && name != "spop" && rapid.IntRange(0, 30).Draw(t, "complete") == 0 {
		return words[:len(words)-1]
	}
	return words
}

// Random commands get the same replies as from a real Redis, byte by byte, in both versions of the
// protocol. Only times may differ by as long as the test lasts, and the order of sets.
func TestCommands_likeRedis(t *testing.T) {
	t.Parallel()
	connections := map[int]*redis{2: connect(t, 2), 3: connect(t, 3)}
	rapid.Check(t, func(t *rapid.T) {
		version := rapid.SampledFrom([]int{2, 3}).Draw(t, "version")
		real := connections[version]
		real.do(t, "FLUSHDB")
		ours := &keys{version: version, removed: rapid.Bool().Draw(t, "keep removed"), records: map[string]*session.Record{}, ends: map[string]time.Time{}}
		names, arguments := drawFamilies(t)
		ours.yields = rapid.Bool().Draw(t, "yields")
		draw := func(t *rapid.T, key string) []string {
			name := rapid.SampledFrom(names).Draw(t, "name")
			return drawCommand(t, name, key, arguments[name])
		}
		t.Repeat(map[string]func(*rapid.T){
			"command": func(t *rapid.T) {
				key := rapid.SampledFrom([]string{"k", "l"}).Draw(t, "key")
				words := draw(t, key)
				want := real.do(t, forRedis(words)...)
				if c := command.Lookup([]byte(words[0])); !c.Accepts(len(words)) {
					if got := "-" + command.WrongNumber(c.Name) + "\r\n"; got != want {
						t.Fatalf("%q: %q, want %q", words, got, want)
					}
					return
				}
				compare(t, words, ours.do(t, key, words), want)
			},
			"script": func(t *rapid.T) {
				words := drawScript(t, draw)
				compare(t, words, ours.do(t, "k", words), real.do(t, words...))
			},
			"rename": func(t *rapid.T) {
				if real.do(t, "RENAME", "k", "l") == "+OK\r\n" {
					ours.rename(t, "k", "l")
				}
			},
			"pipeline": func(t *rapid.T) {
				var list [][]string
				for range rapid.IntRange(1, 30).Draw(t, "commands") {
					words := draw(t, "k")
					if c := command.Lookup([]byte(words[0])); c.MayJoin() && c.Accepts(len(words)) {
						list = append(list, words)
					}
				}
				for len(list) > 0 {
					for _, got := range ours.pipeline(t, list...) {
						compare(t, list[0], got, real.do(t, forRedis(list[0])...))
						list = list[1:]
					}
				}
				for _, words := range [][]string{{"ttl", "k"}, {"get", "k"}, {"hgetall", "k"}, {"smembers", "k"}, {"lrange", "k", "0", "-1"}, {"zrange", "k", "0", "-1", "WITHSCORES"}} {
					compare(t, words, ours.do(t, "k", words), real.do(t, words...))
				}
			},
			"transaction": func(t *rapid.T) {
				var list [][]string
				for range rapid.IntRange(1, 4).Draw(t, "commands") {
					words := draw(t, "k")
					if command.Lookup([]byte(words[0])).Accepts(len(words)) {
						list = append(list, words)
					}
				}
				if len(list) == 0 {
					return
				}
				real.do(t, "MULTI") // after all is drawn: that ends some tests
				for _, words := range list {
					real.do(t, forRedis(words)...)
				}
				_, want, _ := strings.Cut(real.do(t, "EXEC"), "\r\n")
				got, wants := replies(ours.do(t, "k", list...)), replies(want)
				if len(got) != len(list) || len(wants) != len(list) {
					t.Fatalf("%q: %q, want %q", list, got, want)
				}
				for i, words := range list {
					compare(t, words, got[i], wants[i])
				}
			},
		})
	})
}

// forRedis returns the words that the real Redis needs for a command.
func forRedis(words []string) []string {
	if text, is := builtinScripts[words[0]]; is {
		return append([]string{"EVAL", text, "1"}, words[1:]...)
	}
	return append(strings.Split(words[0], "|"), words[1:]...)
}

// replies splits replies that follow each other.
func replies(text string) (list []string) {
	r := &redis{in: bufio.NewReader(strings.NewReader(text))}
	for {
		var b strings.Builder
		if r.copyReply(&b) != nil {
			return list
		}
		list = append(list, b.String())
	}
}

// compare compares the replies to a command.
func compare(t *rapid.T, words []string, got, want string) {
	t.Helper()
	if builtinScripts[words[0]] != "" && got[0] == '-' && want[0] == '-' {
		return // Redis adds where in the script it was
	}
	switch name := strings.ToLower(words[0]); name {
	case "ttl", "pttl", "expiretime", "pexpiretime":
		minute := 60
		if name[0] == 'p' {
			minute *= 1000
		}
		a, b := parseNumber(got), parseNumber(want)
		if a > 0 && b > 0 && max(a, b)-min(a, b) <= minute {
			return
		}
	case "object|encoding", "memory|usage":
		got, want = got[:1], want[:1] // it is an estimate
	case "smembers", "spop":
		got, want = sorted(got), sorted(want)
	case "sscan":
		const cursor = "*2\r\n$1\r\n0\r\n"
		if strings.HasPrefix(got, cursor) && strings.HasPrefix(want, cursor) {
			got, want = sorted(got[len(cursor):]), sorted(want[len(cursor):])
		}
	case "hrandfield", "srandmember", "zrandmember":
		if len(words) > 2 && words[2] == "100" { // all of them
			got, want = sorted(got), sorted(want)
		} else {
			got, want = shapeOf(got), shapeOf(want)
		}
	}
	if got != want {
		t.Fatalf("%q: %q, want %q", words, got, want)
	}
}

func parseNumber(reply string) int {
	n, _ := strconv.Atoi(strings.Trim(reply, ":\r\n"))
	return n
}

// sorted sorts the strings of an array or a set.
func sorted(reply string) string {
	head, rest, _ := strings.Cut(reply, "\r\n")
	items := replies(rest)
	slices.Sort(items)
	return head + "\r\n" + strings.Join(items, "")
}

// shapeOf returns a reply without the values of its strings and scores.
func shapeOf(reply string) (shape string) {
	for rest := []byte(reply); len(rest) > 0; {
		var item resp.Item
		if item, rest = resp.Next(rest); item.Kind == '$' && item.Elements == 0 || item.Kind == ',' {
			item.Text = nil
		}
		shape += string(item.Kind) + string(item.Text)
	}
	return shape
}
