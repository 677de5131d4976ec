package redis

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Connections without a password cannot keep out a client that has one, nor close one that has logged in.
func TestStrangers_makeRoom(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		s, addr := serve(t, &owner{}, carrier, func(o *Options) { o.NeedsPassword = true })
		s.limit.Store(2)
		old := dial(t, addr)
		old.login()
		stranger := dial(t, addr)
		stranger.send("PING\n")
		stranger.want("-" + noAuth + "\r\n")
		dial(t, addr).login()
		stranger.closed()
		dial(t, addr).want("-ERR max number of clients reached\r\n")
		old.send("PING\n")
		old.want("+PONG\r\n")
	})
}

// addressed is a connection from an address.
type addressed struct {
	net.Conn
	from net.IP
}

func (a addressed) RemoteAddr() net.Addr { return &net.TCPAddr{IP: a.from} }

func TestStrangers_ofOneNetworkDisplaceEachOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Log: hclog.NewNullLogger(), Sessions: &owner{}, NeedsPassword: true})
		connect := func(from net.IP) net.Conn {
			client, nc := net.Pipe()
			s.serve(addressed{nc, from})
			return client
		}
		first := connect(net.ParseIP("192.0.2.1"))
		for i := range maxStrangers + 10 {
			from := net.ParseIP("2001:db8::")
			from[14], from[15] = byte(i>>8), byte(i)
			connect(from)
		}
		synctest.Wait()
		if _, err := first.Write([]byte("\r\n")); err != nil || s.Connections() != maxStrangers {
			t.Errorf("%d connections are open, and the first one has the error %v", s.Connections(), err)
		}
		time.Sleep(2 * loginTime)
	})
}
