package command

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/rondel-project/rondel/agent/redis/resp"
)

// Combiner makes one reply of several, in pieces. It may change replies.
type Combiner func(replies [][]byte) (pieces [][]byte)

// MultiKey is a command about several keys that is treated as one command for each.
type MultiKey struct {
	Each   string // the command for one key
	Step   int    // arguments for each
	Join   Combiner
	Parses bool // Join reads all that the replies contain.
}

// MultiKeys has these commands by their names in lower case.
var MultiKeys = map[string]MultiKey{
	"del":    {Each: "del", Step: 1, Join: sum},
	"unlink": {Each: "del", Step: 1, Join: sum},
	"exists": {Each: "exists", Step: 1, Join: sum},
	"touch":  {Each: "exists", Step: 1, Join: sum},
	"mget":   {Each: "get", Step: 1, Join: listOf},
	"mset":   {Each: "set", Step: 2, Join: all},
}

// Keys returns how many keys the command names.
func (m MultiKey) Keys(args [][]byte) int { return (len(args) - 1) / m.Step }

// JoinEffort estimates the work of Join for replies of some size, in the unit of Command.Effort.
func (m MultiKey) JoinEffort(bytes int) int {
	if m.Parses {
		return bytes / 4
	}
	return 0
}

// Single returns the command for one of the keys.
func (m MultiKey) Single(args [][]byte, i int) [][]byte {
	return append([][]byte{[]byte(m.Each)}, args[1+i*m.Step:][:m.Step]...)
}

// firstError returns the first error among replies as the only piece, or nil.
func firstError(replies [][]byte) [][]byte {
	if i := slices.IndexFunc(replies, func(reply []byte) bool { return reply[0] == '-' }); i >= 0 {
		return [][]byte{replies[i]}
	}
	return nil
}

// sum adds the numbers.
func sum(replies [][]byte) [][]byte {
	if failure := firstError(replies); failure != nil {
		return failure
	}
	total := 0
	for _, reply := range replies {
		count, _ := strconv.Atoi(string(reply[1 : len(reply)-2]))
		total += count
	}
	return [][]byte{resp.AppendInt(nil, int64(total))}
}

// all replies with the first error, or OK.
func all(replies [][]byte) [][]byte {
	if failure := firstError(replies); failure != nil {
		return failure
	}
	return replies[:1]
}

// listOf lists the replies. A key that is no string has no value.
func listOf(replies [][]byte) [][]byte {
	for i, reply := range replies {
		if bytes.HasPrefix(reply, []byte("-WRONGTYPE")) {
			replies[i] = resp.AppendNull(nil)
		}
	}
	if failure := firstError(replies); failure != nil {
		return failure
	}
	return slices.Insert(replies, 0, resp.AppendArray(nil, len(replies)))
}
