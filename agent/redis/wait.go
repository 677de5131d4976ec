package redis

import (
	"context"
	"strconv"
	"time"

	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// maxLagging bounds lagging. Further keys share the empty id, which only the next WAIT counts.
const maxLagging = 64

// lagging has the keys that a connection has written without all replicas since its last successful WAIT,
// with the number of those that have acknowledged. As a rule a write replies when all have.
type lagging map[session.ID]int

func (l *lagging) add(t *ring.Table, id session.ID, replicas int) {
	if h, _ := id.Slot(); replicas >= len(t.Slots[h].InSync)-1 {
		return // the others have it when the table says that they are in sync
	}
	if *l == nil {
		*l = lagging{}
	}
	if len(*l) >= maxLagging {
		id = ""
	}
	if before, ok := (*l)[id]; !ok || replicas < before {
		(*l)[id] = replicas
	}
}

// replicas returns how many replicas have all of a connection's writes.
func (s *Server) replicas(l lagging) int {
	t := s.o.Sessions.View().Table
	n := t.Replicas()
	for h := range t.Slots {
		n = min(n, len(t.Slots[h].InSync)-1)
	}
	for id := range l {
		if _, key, ok := id.Key(); ok && l[id] < n {
			// Unlike a Get, a Run also names the replicas of a deleted key.
			r := s.do(session.Request{Kind: session.Run, ID: id, Commands: [][][]byte{{[]byte("EXISTS"), []byte(key)}}})
			l[id] = max(l[id], len(r.Replicas))
		}
		n = min(n, l[id])
	}
	return max(n, 0)
}

// runWait is WAIT. It waits for at most laterTime, and not for more replicas than the cluster keeps.
func runWait(c *Conn, args [][]byte) {
	want, err := strconv.Atoi(string(args[1]))
	ms, errTime := strconv.ParseInt(string(args[2]), 10, 64)
	switch {
	case err != nil:
		c.refuse("ERR value is not an integer or out of range")
		return
	case errTime != nil:
		c.refuse("ERR timeout is not an integer or out of range")
		return
	case ms < 0:
		c.refuse("ERR timeout is negative")
		return
	case c.executing != nil:
		want = 0
	}
	all, timeout := c.s.o.Sessions.View().Table.Replicas(), laterTime
	if ms > 0 && ms < laterTime.Milliseconds() {
		timeout = time.Duration(ms) * time.Millisecond
	}
	l := c.lagging
	c.later(func(ctx context.Context) func([]byte) []byte {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		n := c.s.replicas(l)
		for n < min(want, all) && pause(ctx) {
			n = c.s.replicas(l)
		}
		if delete(l, ""); n == all {
			clear(l)
		}
		return func(out []byte) []byte { return resp.AppendInt(out, int64(n)) }
	})
}
