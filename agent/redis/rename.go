package redis

import (
	"context"
	"fmt"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/merge/history"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/store/session"
)

// runRename is RENAME. The two keys may have different owners: the new one is written first, and the
// old one is deleted if it is still as it was read. So no change is lost, and a failure on the way
// leaves both.
func runRename(c *Conn, args [][]byte) {
	if max(len(args[1]), len(args[2])) > session.MaxKeyLen {
		c.refuse(longKey)
		return
	}
	from, to := c.s.keyID(c.db, args[1]), c.s.keyID(c.db, args[2])
	c.later(func(ctx context.Context) func([]byte) []byte {
		for {
			r := c.s.do(session.Request{Kind: session.Get, ID: from, Timed: true})
			switch {
			case r.Status == session.NotFound:
				return replyError("ERR no such key")
			case r.Status != session.OK:
				return replyError(refusal(r))
			case from == to:
				return replyOK
			case r.Record.Attrs.Len() > command.MaxChanged:
				return replyError(fmt.Sprintf("ERR renaming a key with more than %d elements is not supported", command.MaxChanged))
			}
			copies := command.Copy(session.AsKey(r.Record, r.Left), args[2])
			if w := c.s.do(session.Request{Kind: session.Run, ID: to, Commands: copies}); w.Status != session.OK {
				return replyError(refusal(w))
			}
			del := [][][]byte{{[]byte("DEL"), args[1]}}
			d := c.s.do(session.Request{Kind: session.Run, ID: from, NewID: to, Commands: del, IfMatch: []session.Version{r.Record.Version()}})
			if d.Status == session.OK {
				return replyOK
			}
			if d.Status != session.VersionMismatch || ctx.Err() != nil {
				return replyError(refusal(d))
			}
		}
	})
}

func replyOK(out []byte) []byte { return resp.AppendStatus(out, "OK") }

// do performs a request, and waits for its response.
func (s *Server) do(req session.Request) *session.Response {
	if s.o.Merge {
		s.reads.End(history.AllConns, req.ID, history.Edits)
	}
	end := make(outcome)
	o := operation{s: s, req: req, to: end}
	s.startAlone(&o)
	s.o.Sessions.Flush()
	<-end // an operation ends when its time is over
	return o.resp
}

type outcome chan struct{}

func (e outcome) ended() { close(e) }
