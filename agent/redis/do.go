package redis

import (
	"github.com/rondel-project/rondel/agent/redis/merge/history"
	"github.com/rondel-project/rondel/agent/store/session"
)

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
