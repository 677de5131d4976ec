package upstream

import (
	"net/netip"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/protocol/proxyproto"
)

// target is an instance that expects PROXY protocol headers.
func (i *instance) target() *Target {
	t := New(Key{Service: "shop", ID: "a1", Addr: i.ln.Addr().String(), SendProxy: "v1"}, Settings{Connect: time.Minute, Idle: time.Hour, MaxIdle: 8}, Options{})
	i.t.Cleanup(t.Close)
	return t
}

func newClient() *Client {
	return &Client{Addr: netip.MustParseAddrPort("192.0.2.1:4711"), Local: netip.MustParseAddrPort("192.0.2.2:80")}
}

// idle returns a client's pool with one idle connection.
func (i *instance) idle(t *Target, c *Client) *Pool {
	i.t.Helper()
	p := t.Pools(c).Requests
	conn, _ := i.dial(p)
	p.Put(conn, time.Now())
	if n := p.Idle(); n != 1 {
		i.t.Fatalf("%d idle connections", n)
	}
	return p
}

// late checks that a pool keeps no connection that is returned after the client has
// disconnected.
func (i *instance) late(t *Target, c *Client) {
	i.t.Helper()
	p := t.Pools(c).Requests
	conn, _ := i.dial(p)
	p.Put(conn, time.Now())
	if n := p.Idle(); n != 0 || len(c.pools) != 0 || len(t.clients.all()) != 0 {
		i.t.Errorf("after a late request there are %d idle connections, of %d instances and %d clients", n, len(c.pools), len(t.clients.all()))
	}
}

func TestClient_connectionsAreItsOwn(t *testing.T) {
	t.Parallel()
	i := startInstance(t)
	target, a, b := i.target(), newClient(), newClient()
	i.idle(target, a)
	if got := target.Pools(b).Requests.Get(nil, time.Now(), time.Hour); got != nil {
		t.Error("a client got the connection of another one")
	}
	var got *http1.Conn
	if got = target.Pools(a).Requests.Get(nil, time.Now(), time.Hour); got == nil {
		t.Fatal("a client did not get its own connection")
	}
	got.Close()
}

func TestTarget_sweepClosesClientsConnections(t *testing.T) {
	t.Parallel()
	i := startInstance(t)
	target := i.target()
	p := i.idle(target, newClient())
	target.Sweep(time.Now())
	if p.Idle() != 1 {
		t.Error("a connection was closed too early")
	}
	target.Sweep(time.Now().Add(2 * time.Hour))
	if p.Idle() != 0 {
		t.Error("a connection was idle for too long and is still there")
	}
}

func TestTarget_closedLeavesNothingWithClients(t *testing.T) {
	t.Parallel()
	i := startInstance(t)
	target, c := i.target(), newClient()
	p := i.idle(target, c)
	target.Close()
	if p.Idle() != 0 || len(c.pools) != 0 {
		t.Error("the client has connections to an instance that is gone")
	}
	i.late(target, c)
}

func TestClient_closedLeavesNothingWithInstances(t *testing.T) {
	t.Parallel()
	i := startInstance(t)
	target, c := i.target(), newClient()
	p := i.idle(target, c)
	c.Close()
	if p.Idle() != 0 || len(target.clients.all()) != 0 {
		t.Error("the instance has connections of a client that is gone")
	}
	i.late(target, c)
}

// A client without an address, for example on a unix socket, is sent as UNKNOWN.
func TestClient_withoutAddress(t *testing.T) {
	t.Parallel()
	i := startInstance(t)
	_, s := i.dial(i.target().Pools(&Client{}).Requests)
	h, err := proxyproto.Read(s)
	if err != nil || h.Source.IsValid() {
		t.Errorf("the header names %v: %v", h.Source, err)
	}
}
