package upstream

import (
	"net"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http2"
)

func TestPool_replacesBusyConnectionsToNames(t *testing.T) {
	t.Parallel()
	for addr, want := range map[string]bool{"app.test:80": true, "127.0.0.1:80": false, "[::1]:80": false, "/run/a:b.sock": false} {
		p := New(Key{Addr: addr}, Settings{MaxIdle: 1}, Options{}).Pools(nil).Requests
		p.dial = func(http2.EventLoop, bool) (net.Conn, error) {
			near, _ := net.Pipe()
			return near, nil
		}
		c, err := p.Dial(nil, false)
		if err != nil {
			t.Fatal(err)
		}
		now := time.Now()
		for second := 0; second < 30 && c != nil; second++ {
			p.Put(c, now)
			now = now.Add(time.Second)
			c = p.Get(nil, now, time.Minute)
		}
		if replaced := c == nil; replaced != want || p.Idle() != 0 {
			t.Errorf("%s: replaced within 30 s: %v, with %d idle connections", addr, replaced, p.Idle())
		}
	}
}
