package redis

import (
	"context"

	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/session"
)

const notRun = "LOADING the command was not run, because an earlier part of the transaction timed out"

// execution is a transaction after EXEC. The connection does nothing else until it has ended.
type execution struct {
	steps    []step
	next     int // the step that replies next
	watched  map[session.ID]watch
	call     *call // of the first batches that the next step needs
	received int   // bytes of replies
	aborted  bool  // a watched key was written
	gaveUp   bool  // a batch has timed out, and each further call could take as long
	caching  bool  // the client wants to keep what it reads
}

func runExec(c *Conn, _ [][]byte) {
	t, watched := c.transaction, c.watched
	if t == nil {
		c.refuse("ERR EXEC without MULTI")
		return
	}
	c.transaction, c.watched = nil, nil
	if t.refused {
		c.refuse("EXECABORT Transaction discarded because of previous errors.")
		return
	}
	e := &execution{steps: t.steps, watched: watched, aborted: anyExpired(watched), caching: c.caching}
	c.executing, c.caching = e, false
	if len(watched) > 0 && len(t.open) == 0 {
		c.later(func(context.Context) func([]byte) []byte {
			e.aborted = e.aborted || !c.s.areUnwritten(watched)
			return func(out []byte) []byte { return out }
		})
	}
}

// proceed takes the next step. It reports false if that has to wait for a call.
func (e *execution) proceed(c *Conn) bool {
	switch {
	case len(c.calls) > 0:
		return false
	case e.call != nil:
		e.collect()
	case e.aborted:
		c.add(resp.AppendNullArray)
		c.executing = nil
	case e.next < len(e.steps) && len(e.steps[e.next].needs) > 0:
		e.start(c)
	default:
		if e.next == 0 {
			c.add(func(out []byte) []byte { return resp.AppendArray(out, len(e.steps)) })
		}
		if e.next < len(e.steps) {
			e.steps[e.next].reply(c, e.gaveUp)
			e.next++
		} else {
			e.finish(c)
		}
	}
	return true
}

// start starts as many batches as a pipeline may have under way.
func (e *execution) start(c *Conn) {
	x := &call{conn: c, join: func(_ []part, out []byte) []byte { return out }}
	needs, n := e.steps[e.next].needs, 0
	if e.gaveUp {
		reply := resp.AppendError(nil, notRun)
		for _, b := range needs {
			b.replies, b.failed = reply, true
		}
		e.steps[e.next].needs = nil
		return
	}
	for ; n < min(len(needs), maxCalls) && x.bytes < maxBytes; n++ {
		x.bytes += needs[n].bytes
	}
	x.parts = make([]part, n)
	for i, b := range needs[:n] {
		b.prepare(x, &x.parts[i])
		if w, ok := e.watched[b.id]; ok {
			w.guard(&x.parts[i].req)
		}
	}
	e.call = x
	c.start(x) // no other call is under way
	c.startCalls()
}

// collect takes the replies of the call. A batch that has failed gives each of its commands the error:
// after one error in place of EXEC's array, phpredis waits for the elements until its timeout.
func (e *execution) collect() {
	s := &e.steps[e.next]
	for i := range e.call.parts {
		p, b := &e.call.parts[i], s.needs[i]
		b.replies, b.failed = p.reply(nil), p.resp.Status != session.OK || len(p.resp.Value) == 0
		if e.received += len(b.replies); e.received > maxReply && !b.failed {
			b.replies, b.failed = resp.AppendError(nil, "ERR the command was done, but the replies are larger than 64 MiB"), true
		}
		e.gaveUp = e.gaveUp || isTransient(p.resp)
		e.aborted = len(e.watched) > 0 && p.resp.Status == session.VersionMismatch
	}
	s.needs, e.call = s.needs[len(e.call.parts):], nil
}

func (s *step) reply(c *Conn, gaveUp bool) {
	if gaveUp && isBarrier(lower(s.args[0])) {
		c.refuse(notRun)
		return
	}
	if len(s.batches) == 0 {
		o, _ := lookupLocal(lower(s.args[0]))
		o.run(c, s.args)
		return
	}
	replies := make([][]byte, len(s.batches))
	for i, b := range s.batches {
		if replies[i] = b.replies; !b.failed {
			replies[i], b.replies = resp.Cut(b.replies)
		}
	}
	c.add(func(out []byte) []byte {
		if s.join == nil {
			return append(out, replies[0]...)
		}
		return s.join(len(replies), func(i int, out []byte) []byte { return append(out, replies[i]...) }, out)
	})
}

func (e *execution) finish(c *Conn) {
	c.executing = nil
	if !e.caching || c.version == 2 {
		return
	}
	told := map[*batch]bool{} // as in Conn.invalidate
	for _, s := range e.steps {
		for _, b := range s.batches {
			if !told[b] {
				told[b] = true
				c.add(func(out []byte) []byte { return resp.AppendInvalidate(out, b.commands[0][1]) })
			}
		}
	}
}
