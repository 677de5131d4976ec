package server

import (
	"time"

	"github.com/rondel-project/rondel/agent/internal/descriptors"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/fastcgi"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// connectFastCGI returns a new connection to a FastCGI instance of this machine, since those are
// never idle. After nil a goroutine tries again, and handles the error.
func (l *loop) connectFastCGI(t *upstream.Target) *loopInstance {
	fd, ok := t.Dialer().Connect(t.Addr)
	if !ok {
		return nil
	}
	u := &loopInstance{Socket: netloop.Socket{FD: fd}, loop: l, open: true}
	u.fastCGI = fastcgi.NewConn(&u.Socket, t.ID, l.s.config().Private, l.s.ScriptLog)
	u.hc = http1.NewUnbuffered(u, loopBuffer)
	var err error
	if u.At, err = l.Add(fd, u); err != nil || descriptors.IsReserved(fd) {
		_ = u.Close() // never fails
		return nil
	}
	return u
}

// awaitsScript reports whether a request stays in its loop although the instance is silent. PHP
// pages often take longer than forward.WatchAfter, and moving costs more than all the rest.
func (c *loopClient) awaitsScript() bool {
	x := &c.conn.x
	return c.up.fastCGI != nil && !c.Hup && time.Since(x.Began) < min(time.Second, x.Route.Timeouts.Response/2)
}

// readFastCGI reads the response as HTTP.
func (u *loopInstance) readFastCGI(p []byte) (int, error) {
	n, err := u.fastCGI.Read(p)
	if u.fastCGI.HasUnread() {
		u.loop.Wake(u.At) // the socket may have nothing more to report
	}
	return n, err //nolint:wrapcheck // the caller distinguishes kinds of errors
}
