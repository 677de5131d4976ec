package redis

import (
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/script"
)

// All commands go out in one pipeline, so each must wait for those that it depends on.
func TestScript(t *testing.T) {
	t.Parallel()
	_, addr := serve(t, externalStore())
	const (
		count    = `return redis.call("incr", KEYS[1] or "a")`
		noScript = "-NOSCRIPT No matching script. Please use EVAL.\r\n"
	)
	sum, several := script.Sum([]byte(count)), "-"+command.ErrExternalStore.Error()+"\r\n"
	steps := []struct{ command, reply string }{
		{encode("EVAL", count, "1", "a"), ":1\r\n"},
		{encode("EVALSHA", strings.ToUpper(sum), "1", "b"), ":1\r\n"},
		{encode("EVALSHA", sum, "0"), ":2\r\n"},
		{encode("EVALSHA", sum, "2", "a", "b"), ":3\r\n"},
		{encode("EVAL", `redis.call("del", "a") pcall(redis.call, "del", "b")`, "1", "a"), several},
		{encode("EVAL", `redis.call("del", "a", "b")`, "0"), several},
		{encode("EVAL", `redis.call("del", "a") string.rep("x", 1e9)`, "1", "a"), "-" + script.ErrLimit.Error() + ": it exceeds the memory limit of 128 MiB\r\n"},
		{encode("EVAL_RO", `return redis.pcall("del", "a")`, "1", "a"), "-ERR Write commands are not allowed from read-only scripts.\r\n"},
		{encode("EVAL", `for i = 1, 1e5 do end `+count, "1", "a"), ":4\r\n"},
		{encode("EVAL", `return redis.call("incr", KEYS[1] .. ":x")`, "1", "a"), ":1\r\n"},
		{"MULTI\r\nINCR a\r\n" + encode("EVALSHA", sum, "1", "a") + encode("EVALSHA", sum, "0") + "INCR a\r\nEXEC\r\n",
			"+OK\r\n" + strings.Repeat("+QUEUED\r\n", 4) + "*4\r\n:5\r\n:6\r\n:7\r\n:8\r\n"},
		{"MULTI\r\n" + encode("EVAL", `redis.call("del", "b")`, "1", "a") + "EXEC\r\n", "+OK\r\n+QUEUED\r\n*1\r\n" + several},
		{encode("EVAL", `redis.call("keys", "*")`, "1", "a"), several},
		{encode("SCRIPT", "FLUSH"), "+OK\r\n"},
		{encode("EVALSHA", sum, "1", "a"), noScript},
		{encode("SCRIPT", "LOAD", count), "$40\r\n" + sum + "\r\n"},
		{encode("SCRIPT", "EXISTS", sum, "x"), "*2\r\n:1\r\n:0\r\n"},
		{encode("SCRIPT", "KILL"), "-NOTBUSY No scripts in execution right now.\r\n"},
		{encode("EVALSHA", "del", "1", "a"), noScript},
		{encode("EVAL", count, "1"), "-ERR Number of keys can't be greater than number of args\r\n"},
		// These are built in, so they need no texts.
		{encode("EVALSHA", "a08c9c69b7c07ae2485190873b90d128a23e502d", "1", "lock", "mine", "60"), "+OK\r\n"},
		{encode("EVALSHA", "b70c2384248f88e6b75b9f89241a180f856ad852", "1", "lock", "other"), ":0\r\n"},
		{encode("EVALSHA", "b70c2384248f88e6b75b9f89241a180f856ad852", "1", "lock"), noScript},
		{encode("evalsha", "647C65A442733A1AA440F99908D249D13B4D6C4A", "1", "lock", "mine"), ":1\r\n"},
		{encode("OBJECT", "ENCODING", "lock"), "$-1\r\n"},
		{encode("OBJECT", "FREQ", "lock"), "-ERR unknown subcommand 'FREQ'. Try OBJECT HELP.\r\n"},
		{encode("MEMORY", "USAGE"), "-ERR wrong number of arguments for 'memory|usage' command\r\n"},
	}
	c := dial(t, addr)
	var all strings.Builder
	for _, x := range steps {
		all.WriteString(x.command)
	}
	c.send(all.String())
	for _, x := range steps {
		c.want(x.reply)
	}
}

func TestScript_thatLoopsStallsNoOtherKey(t *testing.T) {
	t.Parallel()
	s, addr := serve(t, externalStore())
	looping, other := dial(t, addr), dial(t, addr)
	looping.send(encode("EVAL", `redis.call("set", KEYS[1], 1) while true do pcall(error) end`, "1", "a"))
	await(t, func() bool {
		other.send(encode("EVAL", `return redis.call("set", KEYS[1], 1)`, "1", "b") + "EXISTS a\r\n")
		other.want("+OK\r\n:0\r\n")
		return s.scripts.Kill()
	})
	looping.want("-ERR Script killed by user with SCRIPT KILL\r\n")
	other.send("EXISTS a\r\n")
	other.want(":0\r\n")
}

// Redis would run each of these, and a client may swallow the error.
func TestReject_reportsWhatFailsWhileItRuns(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{
		{"EVAL", `redis.call("set", KEYS[1], 1) return cmsgpack.unpack(ARGV[1])`, "2", "jobs:1", "jobs:2"},
		{"EVAL", `redis.call("set", KEYS[1], 1) return loadstring("return 1")`, "1", "jobs:1"},
		{"EVAL", `return #string.rep("x", 2e8)`, "1", "jobs:1"},
		{"SETRANGE", "jobs:1", "100000000", "x"},
		{"SADD", "jobs:1", strings.Repeat("x", 70_000)},
	} {
		s, addr := serve(t, &owner{})
		c := dial(t, addr)
		c.send(encode(args...) + "EXISTS jobs:1\r\n")
		reply, _ := c.in.ReadString('\n')
		c.want(":0\r\n")
		if counts := s.rejected.Counts(); len(counts) != 1 {
			t.Errorf("%.80q: %q, reported as %v", args, reply, counts)
		}
	}
}
