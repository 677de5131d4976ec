package proxy

import (
	"context"
	"io"
	"net"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/balance"
)

// An instance that listens only on its own machine is reached through that machine's agent.
// Those connections are reused like all others.
func TestInstance_throughItsAgent(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a1", echo("a1"))
	inst := instanceOf(a, "m2")
	inst.Addr, inst.Tunnel = "127.0.0.1:1", true // nothing listens there
	r := startRig(t, setup{apps: []balance.Info{inst}, tunnel: func(ctx context.Context, m member.ID, instance string, _ *netloop.Loop) (net.Conn, error) {
		if m != "m2" || instance != "a1" {
			t.Errorf("a tunnel to instance %s of member %s", instance, m)
		}
		nc, err := new(net.Dialer).DialContext(ctx, "tcp", a.addr())
		return struct{ net.Conn }{nc}, err // not a socket, so event loops cannot use it, like TLS
	}})
	nc, br := r.send(t, "")
	for range 3 {
		io.WriteString(nc, getRequest)
		if resp, body := read(t, br, "GET"); resp.StatusCode != 200 {
			t.Fatalf("%s %q", resp.Status, body)
		}
	}
	if _, seen := a.conns(); seen != 1 {
		t.Errorf("%d connections for three requests, want 1", seen)
	}
}
