package redis

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/resp"
)

// combiner makes one reply of several, in pieces. It may change replies.
type combiner func(replies [][]byte) (pieces [][]byte)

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

// maxWrites is how many keys of one command are written at a time. As many are read as in a pipeline.
const maxWrites = 256

// several is a command about several keys under way. Its call has some of the keys at a time, so that the
// memory, and the work that others wait for, do not grow with the command.
type several struct {
	multiKey
	cmd     *command.Command // for each key
	args    [][]byte
	next    int      // the first key that has not been a part yet
	replies [][]byte // of the parts that have ended
	bytes   int      // of replies
}

// newCall returns the call for a command, with its first keys.
func (s multiKey) newCall(c *Conn, args [][]byte) *call {
	m := &several{multiKey: s, cmd: command.Lookup([]byte(s.each)), args: args}
	n := m.window(c)
	x := c.newCall(args, n)
	if x.several = m; !m.cmd.Writes {
		x.bytes += (n - 1) * c.lastReply
	}
	m.prepare(x, n)
	return x
}

// window returns how many keys are next.
func (m *several) window(c *Conn) int {
	n := maxWrites
	if !m.cmd.Writes { // each may fetch its whole value
		n = min(max(maxBytes/max(c.lastReply, 1), 1), maxCalls)
	}
	return min(n, m.keys(m.args)-m.next)
}

// prepare makes the next keys the parts of the call.
func (m *several) prepare(x *call, n int) {
	x.parts = make([]part, n)
	for i := range x.parts {
		x.parts[i].prepare(x, m.cmd, m.single(m.args, m.next+i))
	}
	m.next += n
}

// hasMore reports whether keys have not begun. The commands before and behind it do not run meanwhile.
func (m *several) hasMore() bool { return m != nil && m.next < m.keys(m.args) }

// proceed takes the replies of the parts, and goes on with the next keys. It reports whether it has added the
// command's reply. Writes are completed also if the client has gone.
func (m *several) proceed(x *call) bool {
	c := x.conn
	for x.isDone() {
		if !c.afford(len(x.parts)*maxEffort/maxWrites/2 + int(x.held.Load())/1024) {
			return false
		}
		switch failure := m.collect(x); {
		case failure != nil:
			m.replies = [][]byte{failure}
		case !m.hasMore(), c.closed && (!m.cmd.Writes || c.s.life.Err() != nil):
		case c.isEvicted():
			m.replies = [][]byte{resp.AppendError(nil, "ERR the command was stopped after some keys: "+(*c.evicted.Load()).Error())}
		default:
			m.prepare(x, m.window(c))
			x.left.Store(int32(len(x.parts)) + 1)
			c.launch([]*call{x})
			continue
		}
		if !c.closed {
			c.addAll(m.join(m.replies))
		}
		return true
	}
	return false
}

// collect takes the replies of the parts. It returns the error with which the command ends early, or nil.
func (m *several) collect(x *call) (failure []byte) {
	c, largest := x.conn, 0
	space := make([]byte, 0, 16*len(x.parts))
	for i := range x.parts {
		p := &x.parts[i]
		reply := p.reply(space)
		space = reply[len(reply):]
		m.replies, m.bytes = append(m.replies, reply), m.bytes+len(reply)
		largest = max(largest, responseSize(p.resp))
		if p.resp.IsTransient() { // each further attempt could take as long
			return reply
		} else if m.bytes > maxReply {
			return resp.AppendError(nil, errLargeReply)
		}
	}
	c.lastReply = largest
	if m.hasMore() {
		x.hold(m.bytes + argumentMemory*cap(m.replies) - int(x.held.Load()))
	}
	return nil
}

func (s multiKey) keys(args [][]byte) int { return (len(args) - 1) / s.step }

// single returns the command for one of the keys.
func (s multiKey) single(args [][]byte, i int) [][]byte {
	return append([][]byte{[]byte(s.each)}, args[1+i*s.step:][:s.step]...)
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

// maxReply bounds the reply to a command about several keys.
const maxReply = 64 << 20

const errLargeReply = "ERR the reply would be larger than 64 MiB: read fewer keys at once"

// list lists the replies. A key that is no string has no value.
func list(replies [][]byte) [][]byte {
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
