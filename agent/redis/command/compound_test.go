package command_test

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/script"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// noKeys is an empty keyvalue.Space.
type noKeys struct{}

func (noKeys) Open(string) (keyvalue.Key, error)     { return session.AsKey(nil, 0), nil }
func (noKeys) Scan(uint64) ([]string, uint64, error) { return nil, 0, nil }

// slot has the keys of one slot.
type slot struct{ *command.Drafts }

func newSlot() slot { return slot{command.NewDrafts(noKeys{})} }

func asArgs(words []string) (args [][]byte) {
	for _, w := range words {
		args = append(args, []byte(w))
	}
	return args
}

// one runs a command about one key.
func (s slot) one(args [][]byte) []byte {
	d, _ := s.Draft(args[1])
	reply, change := command.Execute(d.Key, args, time.Now(), nil)
	d.Apply(change)
	return reply
}

// together runs a compound command as a batch does, whose changes are then applied.
func (s slot) together(args [][]byte, limits *script.Limits) ([]byte, error) {
	inner := command.NewDrafts(s.Drafts)
	e := command.Compounds[strings.ToLower(string(args[0]))].AsScript(args, 0)
	reply, err := e.Run(context.Background(), limits, command.Scope{Open: inner.Draft, Now: time.Now()})
	s.Adopt(inner)
	return reply, err
}

// apart runs one that only reads as if its keys were in several slots.
func (s slot) apart(k *command.Compound, args [][]byte) []byte {
	m, keys := k.Gather(args)
	replies := make([][]byte, m.Keys(keys))
	for i := range replies {
		replies[i] = s.one(m.Single(keys, i))
	}
	return bytes.Join(m.Join(replies), nil)
}

// compoundArguments returns what follows the name of each command. Most keys have the type that the first one of
// the names says.
func compoundArguments(key sample) map[string][]sample {
	counted := func(t *rapid.T) string {
		keys := some(key)(t)
		n := strconv.Itoa(strings.Count(keys, separator) + 1)
		return oneOf(n, n, n, n, n, n, "1", "0", "-1", "9", "x")(t) + separator + keys
	}
	weight := oneOf("1", "2", "0.1", "-1", "0", "inf", "-inf", "1e308", "x")
	weights := func(t *rapid.T) string { return "WEIGHTS" + separator + some(weight)(t) }
	option := func(t *rapid.T) string {
		return rapid.SampledFrom([]sample{phrase(""), weights, weights, withScores,
			phrase("AGGREGATE MIN", "aggregate max", "AGGREGATE Sum", "AGGREGATE x", "AGGREGATE", "LIMIT 1")}).Draw(t, "option")(t)
	}
	scored := []sample{counted, option, phrase("", "", "AGGREGATE MAX", "AGGREGATE MIN"), withScores}
	stored := []sample{key, counted, option}
	limited := []sample{counted, phrase("", "LIMIT 1", "limit 0", "LIMIT 2 LIMIT 9", "LIMIT -1", "LIMIT x", "LIMIT", "WITHSCORES")}
	popped, side := phrase("", "COUNT 2", "count 100", "COUNT 0", "COUNT x", "COUNT", "COUNT 1 COUNT 1"), oneOf("LEFT", "right", "LEFT", "right", "x")
	return map[string][]sample{
		"sunion": {some(key)}, "sinter": {some(key)}, "sdiff": {some(key)}, "sintercard": limited,
		"sunionstore": {key, some(key)}, "sinterstore": {key, some(key)}, "sdiffstore": {key, some(key)},
		"zunion": scored, "zinter": scored, "zdiff": scored, "zintercard": limited,
		"zunionstore": stored, "zinterstore": stored, "zdiffstore": stored,
		"zrangestore": {key, key, index, index, options("REV", "BYSCORE", "WITHSCORES"), limit},
		"smove":       {key, key, field}, "lmove": {key, key, side, side}, "rpoplpush": {key, key},
		"lmpop": {counted, side, popped}, "zmpop": {counted, oneOf("MIN", "max", "x"), popped},
		"msetnx": {some(key, value), phrase("", "", "a")}, "rename": {key, key}, "renamenx": {key, key},
		"copy": {key, key, phrase("", "REPLACE", "replace REPLACE", "x", "DB", "DB x")},
	}
}

// Commands that combine or move keys get the replies of a real Redis, and leave the same keys.
func TestCompounds_likeRedis(t *testing.T) {
	t.Parallel()
	connections := map[int]*redis{2: connect(t, 2), 3: connect(t, 3)}
	names := []string{"a", "b", "c", "d"}
	key := oneOf(names...)
	arguments := compoundArguments(key)
	if !slices.Equal(slices.Sorted(maps.Keys(arguments)), slices.Sorted(maps.Keys(command.Compounds))) {
		t.Fatal("some commands are not compared")
	}
	fillers := map[string][]sample{
		"sadd": {key, some(field)}, "zadd": {key, some(oneOf(scores[:11]...), field)}, "rpush": {key, some(field)}, "set": {key, value}, "hset": {key, field, value},
	}
	rapid.Check(t, func(t *rapid.T) {
		wire := &keys{version: rapid.SampledFrom([]int{2, 3}).Draw(t, "version")}
		real, ours := connections[wire.version], newSlot()
		real.do(t, "FLUSHDB")
		check := func(words []string, reply []byte, want string) {
			got := wire.translate(reply)
			if name := strings.ToLower(words[0]); name == "sunion" || name == "sinter" || name == "sdiff" {
				got, want = sorted(got), sorted(want)
			}
			compare(t, words, got, want)
		}
		single := func(words ...string) { check(words, ours.one(asArgs(words)), real.do(t, words...)) }
		draw := func(name string, samples []sample) []string {
			words := []string{anyCase(t, name)}
			for _, s := range samples {
				words = append(words, strings.Split(s(t), separator)...)
			}
			return slices.DeleteFunc(words, func(w string) bool { return w == nothing })
		}
		usual := rapid.SampledFrom([]string{"sadd", "zadd", "rpush"}).Draw(t, "type")
		for range 30 {
			for range rapid.IntRange(0, 3).Draw(t, "writes") {
				filler := oneOf(usual, usual, usual, usual, usual, usual, usual, "sadd", "set", "hset")(t)
				single(draw(filler, fillers[filler])...)
			}
			single("expire", key(t), oneOf("9000", "9000", "0")(t))
			name := oneOf(slices.Sorted(maps.Keys(arguments))...)(t)
			words, k := draw(name, arguments[name]), command.Compounds[name]
			want := real.do(t, words...)
			if !k.Writes {
				check(words, ours.apart(k, asArgs(words)), want)
			}
			reply, err := ours.together(asArgs(words), script.Full)
			if err != nil {
				t.Fatalf("%q: %v", words, err)
			}
			check(words, reply, want)
			for _, key := range names {
				d, _ := ours.Draft([]byte(key))
				single("ttl", key)
				single(slices.Insert(strings.Fields(readers[d.Type]), 1, key)...)
			}
		}
	})
}

var readers = map[command.Type]string{
	command.None: "type", command.String: "get", command.Hash: "hgetall", command.Set: "smembers", command.List: "lrange 0 -1", command.SortedSet: "zrange 0 -1 WITHSCORES",
}

func TestCompounds_limits(t *testing.T) {
	t.Parallel()
	s := newSlot()
	for _, key := range []string{"a", "b"} {
		words := []string{"sadd", key}
		for i := range command.MaxChanged/2 + 1 {
			words = append(words, key+strconv.Itoa(i))
		}
		s.one(asArgs(words))
	}
	s.one(asArgs([]string{"sadd", "small", "a1"}))
	for _, x := range []struct {
		command string
		limits  *script.Limits
		want    string
	}{
		{"SINTER a small", script.Quick, "~1\r\n$2\r\na1\r\n"},
		{"SINTERCARD 2 a a LIMIT 3", script.Quick, ":3\r\n"},
		{"SMOVE a b a2", script.Quick, ":1\r\n"},
		{"SDIFF a a" + strings.Repeat(" none small", 5000), script.Full, "~0\r\n"},
		{"SUNION a small", script.Quick, "stops"},
		{"COPY a small REPLACE", script.Quick, "stops"},
		{"SINTER" + strings.Repeat(" a", 1000), script.Brief, "stops"},
		{"SUNIONSTORE small a b", script.Full, "too large"},
		{"COPY a c", script.Full, ":1\r\n"},
		{"COPY a d", script.Full, ":1\r\n"},
		{"COPY a e", script.Full, ":1\r\n"},
		{"COPY b small REPLACE", script.Full, "stops"}, // the copies of one transaction add up
	} {
		reply, err := s.together(asArgs(strings.Fields(x.command)), x.limits)
		got := string(reply)
		if errors.Is(err, script.ErrLimit) {
			got = "stops"
		} else if command.IsTooLarge(strings.TrimPrefix(got, "-")) {
			got = "too large"
		}
		if left := s.one(asArgs([]string{"scard", "small"})); got != x.want || string(left) != ":1\r\n" {
			t.Errorf("%.30s: %.50q, %v; want %q. The target has %q", x.command, got, err, x.want, left)
		}
	}
}
