package redis

import (
	"bytes"
	"strconv"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/resp"
)

// joiner makes one reply of those of a call's parts.
type joiner func(parts []part, out []byte) []byte

// combiner makes one reply of n, which reply appends.
type combiner func(n int, reply func(i int, out []byte) []byte, out []byte) []byte

// multiKey is a command about several keys that is treated as one command for each.
type multiKey struct {
	each string // the command for one key
	step int    // arguments for each
	join combiner
}

var multiKeys = map[string]multiKey{
	"del":    {"del", 1, sum},
	"unlink": {"del", 1, sum},
	"exists": {"exists", 1, sum},
	"touch":  {"exists", 1, sum},
	"mget":   {"get", 1, list},
	"mset":   {"set", 2, all},
}

// parts makes the parts of a call.
func (s multiKey) parts(x *call, args [][]byte) {
	cmd := command.Lookup([]byte(s.each))
	x.parts = make([]part, s.keys(args))
	x.join = func(parts []part, out []byte) []byte {
		return s.join(len(parts), func(i int, out []byte) []byte { return parts[i].reply(out) }, out)
	}
	for i := range x.parts {
		x.parts[i].prepare(x, cmd, s.single(args, i))
	}
}

func (s multiKey) keys(args [][]byte) int { return (len(args) - 1) / s.step }

// single returns the command for one of the keys.
func (s multiKey) single(args [][]byte, i int) [][]byte {
	return append([][]byte{[]byte(s.each)}, args[1+i*s.step:][:s.step]...)
}

// sum adds the numbers.
func sum(n int, replyOf func(int, []byte) []byte, out []byte) []byte {
	total := 0
	for i := range n {
		reply := replyOf(i, nil)
		if reply[0] == '-' {
			return append(out, reply...)
		}
		count, _ := strconv.Atoi(string(reply[1 : len(reply)-2]))
		total += count
	}
	return resp.AppendInt(out, int64(total))
}

// all replies with the first error, or OK.
func all(n int, replyOf func(int, []byte) []byte, out []byte) []byte {
	for i := range n {
		if reply := replyOf(i, nil); reply[0] == '-' {
			return append(out, reply...)
		}
	}
	return resp.AppendStatus(out, "OK")
}

// maxReply bounds the reply to a command about several keys.
const maxReply = 64 << 20

// list lists the replies. A key that is no string has no value.
func list(n int, replyOf func(int, []byte) []byte, out []byte) []byte {
	from := len(out)
	out = resp.AppendArray(out, n)
	for i := range n {
		at := len(out)
		out = replyOf(i, out)
		if bytes.HasPrefix(out[at:], []byte("-WRONGTYPE")) {
			out = resp.AppendNull(out[:at])
		} else if out[at] == '-' {
			return append(out[:from], out[at:]...)
		}
		if len(out)-from > maxReply {
			return resp.AppendError(out[:from], "ERR the reply would be larger than 64 MiB: read fewer keys at once")
		}
	}
	return out
}
