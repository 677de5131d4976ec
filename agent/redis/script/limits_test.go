package script

import (
	"errors"
	"math"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/redis/resp"
)

func echo(args [][]byte) ([]byte, error) { return resp.AppendBulk(nil, args[len(args)-1]), nil }

func runText(t *testing.T, limits *Limits, text string) (string, error) {
	t.Helper()
	p, err := Compile([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	reply, err := p.Run(t.Context(), limits, echo, nil, nil)
	return string(reply), err
}

func wantLimit(t *testing.T, limits *Limits, text, cause string) {
	t.Helper()
	if reply, err := runText(t, limits, text); !errors.Is(err, ErrLimit) || !strings.Contains(err.Error(), cause) {
		t.Errorf("%s: %.100q, %v; want the limit on %s", text, reply, err, cause)
	}
}

// The test counts all allocations of the process, so it does not run in parallel.
func TestLimits_memory(t *testing.T) {
	limits := &Limits{Time: time.Minute, Steps: math.MaxInt, Memory: 2 << 20, Calls: 200}
	each := func(value string) string { return "for i = 1, 1e9 do t[i] = " + value + " end" }
	for _, text := range []string{
		`return s:rep(1e9)`, `while true do s = s .. s end`, `for i = 1, 1e9 do t[2 * i] = 1 end`, `for i = 1e5, 1, -1 do t[i] = 1 end`,
		each(`cjson.new()`), each(`struct.pack("sc0", s, s)`), each(`(function(...) return arg end)(s:byte(1, 5000))`),
		`while true do t = {t} end`, `while true do t = {t} t.a = 1 end`, `while true do local p = t t = function() return p end end`,
		`for i = 1, 1e9 do t[-i] = 1 t[-i] = nil end`, `while true do pcall(string.rep, s, 1e9) end`,
		`return s:gsub(".", s)`, `return table.concat({s:byte(1, 5000)}, s)`, `for i = 1, 60 do t = {t, t} end return t`,
		`for i = 1, 60 do t = {t, t, s} end return cjson.encode(t)`, `return cjson.decode("[" .. ("[],"):rep(1e5))`,
		each(`i`), each(`s:upper()`), each(`("%s%q"):format(s, s)`), each(`{s:byte(1, 5000)}`), each(`{unpack({}, 1, 5000)}`),
		each(`redis.call("echo", s)`), each(`redis.error_reply(s)`), each(`s:gmatch(s:sub(1, 5000))`),
		each(`select(2, pcall(function() return t.x[s] end))`),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		wantLimit(t, limits, `local s, t = ("x"):rep(1e5), {} `+text, "memory")
		runtime.ReadMemStats(&after)
		if n := after.TotalAlloc - before.TotalAlloc; n > uint64(8*limits.Memory) {
			t.Errorf("%s: allocates %d MiB", text, n>>20)
		}
	}
}

func TestRun_sparseKeysTakeNoRoom(t *testing.T) {
	t.Parallel()
	limits := &Limits{Time: time.Minute, Steps: 1000, Memory: 16 << 10, Calls: 200}
	for _, text := range []string{
		`t[9e5] = 7`, `t.a, t[9e5] = 1, 7`, `t = {[9e5] = 7}`, `rawset(t, 9e5, 7)`, `table.insert(t, 9e5, 7)`, `setmetatable({}, {__newindex = t})[9e5] = 7`,
	} {
		if reply, err := runText(t, limits, `local t = {} `+text+` return t[9e5] + #t`); reply != ":7\r\n" || err != nil {
			t.Errorf("%s: %q, %v", text, reply, err)
		}
	}
}

func TestLimits_time(t *testing.T) {
	t.Parallel()
	for _, limits := range []*Limits{
		{Time: 20 * time.Millisecond, Steps: math.MaxInt, Memory: math.MaxInt, Calls: 200},
		{Time: time.Hour, Steps: 10_000, Memory: math.MaxInt, Calls: 200},
	} {
		for _, text := range []string{
			`spin()`, `while true do pcall(spin) end`, `xpcall(spin, spin) return 1`, `return pcall(spin)`, `table.sort({1, 2}, spin)`,
			`return ("a"):rep(99):find(("a*"):rep(30) .. "b")`, `return ("a"):rep(1e5):gsub(".-.-b", "")`, `while true do redis.pcall("ping") end`,
		} {
			wantLimit(t, limits, `local function spin() while true do end end `+text, "time")
		}
	}
}

func TestLimits_stack(t *testing.T) {
	t.Parallel()
	limits := &Limits{Time: time.Minute, Steps: math.MaxInt, Memory: 64 << 20, Calls: 200}
	for _, body := range []string{
		`return 1 + f()`, `return f()`, `pcall(f) pcall(f)`, `string.gsub("a", ".", f)`, `return setmetatable({}, {__index = f}).x`, `f(unpack({}, 1, 7000))`,
	} {
		wantLimit(t, limits, `local function f(...) `+body+` end f()`, "stack overflow")
	}
	wantLimit(t, limits, `return ("x"):rep(9e6)`, "reply")
}

func TestCompile_limits(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		strings.Repeat(" ", MaxText+1):                        "longer than",
		"return " + strings.Repeat("not ", 20_000) + "1":      "syntax levels",
		strings.Repeat("do local function f() end end ", 501): "functions",
		"\x1bLua": "Error compiling",
	} {
		if _, err := Compile([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", text, err, want)
		}
	}
}

// Interpreters are used again, so no table that a script can reach but its own may be writable.
func TestRun_leavesNothingBehind(t *testing.T) {
	t.Parallel()
	reply, err := runText(t, Full, `local seen, n = {[KEYS] = true, [ARGV] = true}, 0
		local function visit(t)
			if type(t) ~= "table" or seen[t] then return end
			seen[t], n = true, n + 1
			assert(not pcall(rawset, t, "x", 1))
			visit(getmetatable(t))
			for _, v in pairs(t) do visit(v) visit(getmetatable(v)) end
		end
		visit(_G)
		return n > 8`)
	if reply != ":1\r\n" || err != nil {
		t.Errorf("%q, %v", reply, err)
	}
}

func TestRun_stopsAtAnUnsupportedLibrary(t *testing.T) {
	t.Parallel()
	_, err := runText(t, Full, `pcall(function() cmsgpack.pack(1) end)`)
	if err == nil || !strings.Contains(err.Error(), "'cmsgpack' is not supported") {
		t.Error(err)
	}
}

func TestLibrary_keepsLoadedScripts(t *testing.T) {
	t.Parallel()
	var l Library
	l.Load(t.Context(), []byte("return 1"))
	for i := range 2 * cacheSize() / MaxText {
		l.Answer(Message{Texts: [][]byte{make([]byte, MaxText-i)}})
	}
	if _, ok := l.Text([]byte(Sum([]byte("return 1")))); !ok || l.evaluated.size > cacheSize() {
		t.Errorf("%d loaded scripts, and %d bytes of others", len(l.loaded.entries), l.evaluated.size)
	}
}

// Whatever a script and its argument are, there is one whole reply, and no fault of Go's.
func FuzzRun(f *testing.F) {
	f.Add(`return cjson.encode(cjson.decode(ARGV[1]))`, `{"a": [1, "\u00e9"]}`)
	f.Add(`return {ARGV[1]:gsub(ARGV[1], ARGV[1])}`, `(%b())[^%d-z]-%1%f[a]$`)
	f.Add(`return {struct.unpack(ARGV[1], struct.pack(ARGV[1], 2, "ab", 3, "c"))}`, `>!4bc0i3xs`)
	f.Add(`return ARGV[1]:format(1, 2)`, `%-5.2s%q`)
	f.Add("#!lua flags=no-writes\nlocal t = {} t.a, t[2] = ... return {map = t}", "")
	f.Fuzz(func(t *testing.T, text, arg string) {
		p, err := Compile([]byte(text))
		if err != nil {
			return
		}
		reply, err := p.Run(t.Context(), Quick, echo, nil, [][]byte{[]byte(arg)})
		if first, rest := resp.Cut(reply); err == nil && (len(first) == 0 || len(rest) > 0 || strings.HasPrefix(string(first), "-ERR runtime error")) {
			t.Fatalf("%q", reply)
		}
	})
}
