package command_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/rondel-project/rondel/agent/store/session"
)

// builtinScripts say in Lua what the built-in scripts have to do.
var builtinScripts = func() map[string]string {
	const (
		prelude = `local a, b, c, d = unpack(ARGV) local function run(name, ...) return redis.call(name, KEYS[1], ...) end `
		release = prelude + `return run("get") == a and run("del") or 0`
		cache   = prelude + `run("hset", "absexp", a, "sldexp", b, "data", d) return c == "-1" or run("expire", c)`
	)
	return map[string]string{
		"b70c2384248f88e6b75b9f89241a180f856ad852": release,
		"c3f8721cbb97f72bc19e972846bd7aaf91901658": release,
		"3915ee22fda531a1d5661f2523d0443fd35ff0a4": cache,
		"2cf3a5ca51adf9b3b3500002e73e176dc3c54e26": cache,
		"d5f94f1848f0c54fff99d99dbc4d54184a157c02": prelude + `return run("get") ~= a and 0 or b + 0 > 0 and run("expire", b) or run("persist") and 1`,
		"a08c9c69b7c07ae2485190873b90d128a23e502d": prelude + `return run("set", a, "NX", "EX", run("exists") == 0 and b or 1)`,
		"3fd750e0b43af99dbd223e5523718f18cded3664": prelude + `return b == "" and run("pexpire", a) or run("pexpire", a, b)`,
	}
}()

// unstable matches the commands whose replies depend on the time, on chance, or on an order that Redis leaves open.
var unstable = regexp.MustCompile(`(?i)ttl|time|rand|scan|spop|hgetall|smembers`)

// drawScript draws a script that calls some commands, and returns their replies.
func drawScript(t *rapid.T, draw func(*rapid.T, string) []string) []string {
	text := oneOf("", "redis.setresp(3) ")(t) + "local all = {}\n"
	var args []string
	for range rapid.IntRange(1, 5).Draw(t, "calls") {
		words := draw(t, "k")
		if builtinScripts[words[0]] != "" || strings.Contains(words[0], "|") {
			continue
		}
		call := fmt.Sprintf(oneOf("redis.pcall(%s)", "redis.call(%s)", "select(2, pcall(redis.call, %s))")(t),
			fmt.Sprintf("unpack(ARGV, %d, %d)", len(args)+1, len(args)+len(words)))
		if unstable.MatchString(words[0]) {
			call = "type(" + call + ")"
		}
		text, args = text+"all[#all + 1] = {"+call+"}\n", append(args, words...)
	}
	return append([]string{oneOf("EVAL", "eval", "Eval", "EVAL_RO")(t), text + "return all", "1", "k"}, args...)
}

func newKeys(version int) *keys {
	return &keys{version: version, records: map[string]*session.Record{}, ends: map[string]time.Time{}}
}

// Each line of the file is a script. Its reply is that of a real Redis, byte by byte.
func TestScripts_likeRedis(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile("testdata/scripts.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, version := range []int{2, 3} {
		real := connect(t, version)
		for text := range strings.Lines(string(file)) {
			real.do(t, "FLUSHDB")
			words := []string{"EVAL", strings.ReplaceAll(text, "¶", "\n"), "1", "k", "010", "a\xffé"}
			if got, want := newKeys(version).do(t, "k", words), real.do(t, words...); got != want {
				t.Errorf("version %d: %s got %.600q\nwant %.600q", version, text, got, want)
			}
		}
	}
}

// grammar describes Lua programs: $S is a statement, $N a number, $T a text, $B a condition, $V any
// value and $P a part of a pattern. The first four rules of each have no further symbols.
var grammar = map[string][]string{
	"$S": {
		"x, y = y, x", "t[1], t[2], x = t[2], x, t[1]", "s = s .. x", "pcall(error)",
		"x = $N", "s = $T", "x, s, y = $N, $T, $N", "local x = $N", "local y, s = $N, $T", "put($V)", "put($V, $V)", "t[1] = $N", "t[77] = $N", "t.f, y = $V, $N",
		"if $B then $S else $S end", "for i = 1, 3 do $S; if $B then break end end", "$S; $S", "repeat local z = $B; $S until z or true",
		"for _, y in ipairs({$N, $N}) do $S end", "local function f() $S; return $V end put(f())", "put((pcall(function() $S; error('e') end)))",
		"put((function(x, s) $S; $S; return x, s end)($N, $T))", "put((function(s, x, ...) $S; return x, ... end)($T, $N, $V))",
		"local a, b, c = $V, $V; a = b and $V or a; put(a, b, c)", "local n = 0 while n < 2 and $B do n = n + 1; $S end",
		"if $B then $S elseif $B then $S end", "put((function(a) local b; b, a = $V; return a or b end)($V))",
		"table.insert(t, $N)", "table.insert(t, 1, $N)", "table.sort(t)", "for a, b in s:gmatch('$P$P') do put(a, b) end",
	},
	"$N": {
		"x", "y", "3", "0.1", "1e15", "t[1]", "#t", "($N + $N)", "($N - $N)", "($N * 7)", "($N / 4)", "(math.floor($N) % 4)", "($N % 0.3 > 0.1 and 1 or 2)", "(t[77] or 6)", "#($T)",
		"math.max($N, $N)", "($B and $N or $N)", "(tonumber($T) or 5)", "bit.bxor(#($T), 77)", "(ARGV[1] + $N)",
	},
	"$T": {
		"s", "'ab (c) 12'", "''", "ARGV[2]", "'0x1f'", "($T .. $T)", "($N .. '/' .. $T)", "tostring($N)", "($T):upper()", "($T):rep(2)", "($T):reverse()",
		"($T):sub(2, -2)", "($T):sub(-3)", "string.format('%5.2f|%-4s|%g|%q', $N, $T, $N, $T)", "table.concat(t, $T)", "(($T):gsub('$P$P', '<%1>'))",
		"cjson.encode({$N, {a = $T}})", "cjson.decode(cjson.encode($T))", "type(($V))",
	},
	"$B": {"x < y", "true", "nil", "t.f", "$N <= $N", "$T == $T", "not ($B)", "($B and $B)", "($B or $B)"},
	"$V": {"x", "s", "false", "unpack(t)", "$N", "$T", "$B", "($B or $V)", "($B and $V)", "{$V, $V}", "($T):find('$P$P$P')", "($T):match('^$P$P', 2)", "($T):match('$P$')"},
	"$P": {"a", ".-", "%w+", "%s*", "b?", "[^a-c]", "[%d(]+", "%A", "()", "($P)", "$P$P", "%b()", "%f[%w]", ".*"},
}

var symbol = regexp.MustCompile(`\$[A-Z]`)

func expand(t *rapid.T, text string, depth int) string {
	return symbol.ReplaceAllStringFunc(text, func(name string) string {
		rules := grammar[name]
		if depth == 0 {
			rules = rules[:4]
		}
		// Multiplied, since rapid prefers small numbers.
		return expand(t, rules[rapid.IntRange(0, 1<<16).Draw(t, name)*31%len(rules)], depth-1)
	})
}

func TestGeneratedScripts_likeRedis(t *testing.T) {
	t.Parallel()
	real := connect(t, 2)
	rapid.Check(t, func(t *rapid.T) {
		text := "local x, y, s, t, out = 1, 2.5, 'aab 1', {4, 2}, {} local function put(...) out[#out + 1] = {...} end\n" +
			expand(t, "$S; $S; $S; put($V); $S\n", 4) + "return {out, tostring(x), tostring(y), s, t, t.f}"
		words := []string{"EVAL", text, "1", "k", "010", "a\xffé"}
		compare(t, words, newKeys(2).do(t, "k", words), real.do(t, words...))
	})
}

// Random commands choose each member sooner or later, and SPOP removes what it returns.
func TestRandom(t *testing.T) {
	t.Parallel()
	const text = `local seen = {}
		for i = 1, 200 do
			redis.call("sadd", "k", 1, 2, 3)
			local shown, one = redis.call("srandmember", "k", -1)[1], redis.call("spop", "k")
			local two = redis.call("spop", "k", 1)[1]
			assert(one * two * redis.call("srandmember", "k") == 6 and redis.call("scard", "k") == 1)
			seen[one + 0], seen[shown + 3] = "x", "y"
		end
		return table.concat(seen, "", 1, 6)`
	if got := newKeys(2).do(t, "k", []string{"EVAL", text, "1", "k"}); got != "$6\r\nxxxyyy\r\n" {
		t.Error(got)
	}
}
