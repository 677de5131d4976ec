package redis

import (
	"context"
	"io"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
	"github.com/rondel-project/rondel/agent/store/session"
)

// panicking is an owner that panics in scans, and for the key "bad".
type panicking struct{ *owner }

func (panicking) check(id session.ID) {
	if _, key, _ := id.Key(); key == "bad" {
		panic("injected")
	}
}

func (p panicking) Read(all []session.Lookup) {
	p.check(all[0].ID)
	p.owner.Read(all)
}

func (p panicking) StartAll(all []session.Operation) {
	for _, o := range all {
		p.check(o.Req.ID)
	}
	p.owner.StartAll(all)
}

func (panicking) Scan(context.Context, session.Filter) ([]session.Summary, session.Position, error) {
	panic("injected")
}

func TestConn_panicClosesOneConnection(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		containtest.Expect(t, contain.Redis)
		o := &owner{}
		s, addr := serve(t, o, carrier, func(opt *Options) { opt.Sessions = panicking{o} })
		other := dial(t, addr)
		for _, command := range []string{"GET bad", "SET bad 1", "MSET a 1 bad 2", "SCAN 0", "MULTI\r\nINCR bad\r\nEXEC"} {
			c := dial(t, addr)
			c.send(command + "\r\n")
			if _, err := io.ReadAll(c); err != nil {
				t.Fatalf("%q: the connection is not closed: %v", command, err)
			}
			other.send("SET a 1\r\nGET a\r\n")
			other.want("+OK\r\n$1\r\n1\r\n")
		}
		await(t, func() bool { s.mu.Lock(); defer s.mu.Unlock(); return len(s.conns) == 1 })
	})
}
