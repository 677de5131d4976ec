package redis

import (
	"bytes"
	"slices"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/store/session"
)

// maxJoined bounds the commands under way that have joined the call of an earlier one.
const maxJoined = 1024

// joined are the writes of a pipeline to one key, which share a call. It is in Conn.calls once for each of them.
//
// They go to the owner as one command.Pipeline, so they cost one round trip and one replication. The owner may
// run only the first few. The others are sent again when those have replied, so at most one response waits for the client.
type joined struct {
	commands [][][]byte // that have not replied
	sent     int        // the first of them are in the request
	answered int        // the first of them have their outcome in response
	ran      int        // how many that were at first
	response session.Response
	replies  []byte // of the answered ones; nil: each gets response as it is
}

// mayJoin reports whether a command may share a request with others. A value that may have to be merged does not.
func (c *Conn) mayJoin(cmd *command.Command, id session.ID) bool {
	mayMerge := c.s.o.Merge && setters[cmd.Name] > 0 && c.s.reads.Has(id)
	return cmd.MayJoin() && !mayMerge
}

// join adds a write to the call for the same key that has not started, and reports whether it did.
func (c *Conn) join(cmd *command.Command, args [][]byte) bool {
	x, bytes := c.lastUnstarted(args[1]), size(args)+argumentMemory*cap(args)
	if x == nil || x.caching || c.joined >= maxJoined || c.bytes+bytes > maxBytes {
		return false
	}
	first := &x.one[0]
	if !c.mayJoin(cmd, first.req.ID) || x.joined == nil && !c.mayJoin(first.cmd, first.req.ID) {
		return false
	}
	if x.joined == nil {
		x.joined = &joined{commands: append(make([][][]byte, 0, maxTogether), first.args)}
	}
	x.joined.commands = append(x.joined.commands, args)
	x.bytes, x.memory = x.bytes+bytes, x.memory+int32(bytes)
	c.bytes, c.arguments = c.bytes+bytes, c.arguments+bytes
	c.calls, c.joined = append(c.calls, x), c.joined+1
	return true
}

// lastUnstarted returns the last call for a key that has not started. It returns nil if there is none, or if a later call
// may concern that key too. All have the same database, since SELECT waits for the calls before it.
func (c *Conn) lastUnstarted(key []byte) *call {
	for _, x := range slices.Backward(c.unstarted) {
		if x.several != nil || x.parts[0].cmd.Script {
			break
		}
		if bytes.Equal(x.parts[0].args[1], key) {
			return x
		}
	}
	return nil
}

// followsWrite reports whether a call that cannot start could have joined one that has started.
func (c *Conn) followsWrite(p *part) bool {
	return c.mayJoin(p.cmd, p.req.ID) && slices.ContainsFunc(c.calls, func(x *call) bool {
		return len(x.parts) == 1 && x.parts[0].req.ID == p.req.ID && x.parts[0].cmd.Writes
	})
}

// prepare makes a request for at most n commands the part of the call.
func (j *joined) prepare(x *call, n int) {
	j.sent, x.parts = min(n, len(j.commands)), make([]part, 1)
	p := &x.parts[0]
	cmd, args := command.Pipeline(j.commands[:j.sent])
	p.prepare(x, cmd, args)
	p.req.ID = x.one[0].req.ID
	p.req.Timed = slices.ContainsFunc(j.commands[:j.sent], func(args [][]byte) bool { return command.Lookup(args[0]).IsTimed(args) })
}

// send starts a further request.
func (j *joined) send(x *call, n int) {
	x.release()
	j.prepare(x, n)
	if x.conn.s.life.Err() != nil {
		j.sent, x.parts[0].resp = len(j.commands), session.Fail(session.Unavailable, "", "the agent is stopping")
		return
	}
	x.left.Store(2)
	x.conn.launch([]*call{x})
}

// hasUnanswered reports whether commands may still have to run.
func (j *joined) hasUnanswered() bool { return j != nil && j.answered < len(j.commands) }

// proceed adds the reply to the next command. It reports false if that has to wait for a response.
func (j *joined) proceed(x *call) bool {
	for j.answered == 0 {
		if !x.isDone() {
			return false
		}
		if j.collect(x.parts[0].resp); j.answered == 0 {
			j.send(x, 1)
		}
	}
	if c := x.conn; !c.closed {
		from := len(c.out)
		c.add(j.next(x).reply)
		c.lastReply = len(c.out) - from
	}
	j.commands, j.answered = j.commands[1:], j.answered-1
	if j.answered == 0 && len(j.commands) > 0 {
		j.send(x, j.window())
	}
	return true
}

// collect finds out which commands a response is for. If it is for none, the first one has to be sent alone.
func (j *joined) collect(r *session.Response) {
	j.response, j.replies = *r, nil
	switch {
	case r.Status == session.OK && len(r.Value) > 0 && r.Value[0] == '*':
		var array resp.Item
		array, j.replies = resp.Next(r.Value)
		j.answered = array.Elements
	case r.Status == session.OK, r.Code == codeDropped: // the reply is lost, which happens only to that of a single command
		j.answered = 1
	case r.IsTransient(), j.sent == 1:
		j.answered = j.sent
	default: // the owner has rejected the request because of some command, and has run none
	}
	j.ran = j.answered
}

// window returns how many commands the next request has. The owner may stop as early as it has before.
func (j *joined) window() int {
	switch {
	case j.response.Status == session.OK:
		return maxTogether + 2*j.ran
	case j.response.IsTransient():
		return len(j.commands)
	}
	return 1
}

// next returns the next command as a part that has had a request of its own.
func (j *joined) next(x *call) *part {
	if j.replies != nil {
		j.response.Value, j.replies = resp.Cut(j.replies)
	}
	p, args := &x.one[0], j.commands[0]
	p.cmd, p.args, p.list[0], p.resp = command.Lookup(args[0]), args, args, &j.response
	return p
}
