package proxy

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

const (
	wsHandshake  = "GET /ws HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
	switchedHead = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
)

// Tunnels count as load.
func TestTunnel_countsAsLoad(t *testing.T) {
	t.Parallel()
	eachWay(t, countsAsLoad)
}

func countsAsLoad(t *testing.T, loops int) {
	var list []balance.Info
	for n := range 3 {
		list = append(list, instanceOf(startApp(t, fmt.Sprint("a", n), upgradeApp), "m1"))
	}
	cfg := route.Default()
	cfg.Routes = []route.Route{route.DefaultRoute("shop")}
	cfg.Routes[0].Balance = route.LeastLoad
	r := startRig(t, setup{cfg: cfg, loops: loops, apps: list})
	for range 30 {
		_, br := r.send(t, wsHandshake)
		if resp, err := http.ReadResponse(br, nil); err != nil || resp.StatusCode != 101 {
			t.Fatal(err)
		}
	}
	for _, c := range r.Counters() {
		if c.InFlight != 10 {
			t.Errorf("%s has %d", c.ID, c.InFlight)
		}
	}
}

// A tunnel counts as one of the requests that its instance may have at a time, until it
// ends.
func TestTunnel_countsForTheLimit(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, loops int) {
		in := instanceOf(startApp(t, "a1", upgradeApp), "m1")
		in.MaxConnections = 1
		r := startRig(t, setup{loops: loops, apps: []balance.Info{in}})
		first, br := r.send(t, wsHandshake)
		if head := rawHead(t, br); head[9:12] != "101" {
			t.Fatal(head)
		}
		_, next := r.send(t, wsHandshake)
		eventually(t, "the next one waits", func() bool { return r.queued() == 1 })
		if n := r.Totals().InFlight; n != 1 {
			t.Errorf("%d in flight", n)
		}
		first.Close()
		if head := rawHead(t, next); head[9:12] != "101" {
			t.Errorf("then %q", head)
		}
	})
}

// queued returns how many requests are in the queue for an instance.
func (r *rig) queued() (n int) {
	for _, waiting := range r.Waiting() {
		n += waiting
	}
	return n
}

// A tunnel continues after its instance is deregistered, and counts until it ends.
func TestTunnel_ofAnInstanceThatIsGone(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, loops int) {
		r, _ := oneIn(t, loops, upgradeApp)
		nc, br := r.send(t, wsHandshake)
		rawHead(t, br)
		r.SetInstances(nil)
		io.WriteString(nc, " ping")
		got := make([]byte, 10)
		if _, err := io.ReadFull(br, got); err != nil || string(got) != "hello ping" {
			t.Errorf("%q %v", got, err)
		}
		if n := r.Totals().InFlight; n != 1 {
			t.Errorf("%d in flight", n)
		}
		nc.Close()
		r.awaitIdle(t)
	})
}

// pipes is an app that gives the connections of its tunnels to the test.
func pipes(t testing.TB) (a *app, next func() net.Conn) {
	t.Helper()
	given, over := make(chan net.Conn), make(chan struct{})
	a = startApp(t, "a1", func(nc net.Conn) {
		br := bufio.NewReader(nc)
		if _, err := http.ReadRequest(br); err != nil {
			return
		}
		nc.SetDeadline(time.Now().Add(60 * time.Second))
		io.WriteString(nc, switchedHead)
		select {
		case given <- &rest{Conn: nc, Reader: io.MultiReader(strings.NewReader(ahead(br)), nc)}:
			<-over
		case <-over:
		}
	})
	t.Cleanup(func() { close(over) })
	return a, func() net.Conn { return <-given }
}

// rest is a connection of which some bytes were already read.
type rest struct {
	net.Conn
	io.Reader
}

func (r *rest) Read(p []byte) (int, error) { return r.Reader.Read(p) }
func (r *rest) CloseWrite() error          { return r.Conn.(*net.TCPConn).CloseWrite() }

func ahead(br *bufio.Reader) string {
	b, _ := br.Peek(br.Buffered()) // all bytes that there are
	return string(b)
}

// The other side sees how a tunnel ended, and the log has it.
func TestTunnel_ends(t *testing.T) {
	t.Parallel()
	abrupt := func(nc net.Conn) {
		if r, ok := nc.(*rest); ok {
			nc = r.Conn
		}
		nc.(*net.TCPConn).SetLinger(0)
		nc.Close()
	}
	for name, c := range map[string]struct {
		end  func(client, app net.Conn) (waits net.Conn)
		want string
	}{
		"the client closes": {func(client, app net.Conn) net.Conn { client.Close(); return app }, "client"},
		"the app closes":    {func(client, app net.Conn) net.Conn { app.Close(); return client }, "instance"},
		"the client resets": {func(client, app net.Conn) net.Conn { abrupt(client); return app }, "client"},
		"the app resets":    {func(client, app net.Conn) net.Conn { abrupt(app); return client }, "instance"},
		"the client ends its half, the app resets": {func(client, app net.Conn) net.Conn {
			client.(*net.TCPConn).CloseWrite()
			io.ReadAll(app)
			abrupt(app)
			return client
		}, "client"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eachWay(t, func(t *testing.T, loops int) {
				a, next := pipes(t)
				r, line := loggedIn(t, loops, accesslog.Config{}, route.Default(), instanceOf(a, "m1"))
				client, br := r.send(t, wsHandshake+"early")
				head := rawHead(t, br)
				app := next()
				io.WriteString(app, "hello")
				io.ReadFull(app, make([]byte, 5))
				io.ReadFull(br, make([]byte, 5))
				waits := c.end(client, app)
				if b, _ := io.ReadAll(waits); len(b) != 0 { // an error is an end too
					t.Errorf("then came %q", b)
				}
				waits.Close()
				l := line()
				sent := len(wsHandshake) + len("early")
				if l.End != c.want || l.Status != 101 || l.In != int64(sent) || l.Out != int64(len(head)+5) {
					t.Errorf("in %d, out %d, logged %+v", sent, len(head)+5, l)
				}
				r.awaitIdle(t)
				eventually(t, "the client's seat is free", func() bool { return r.Connections().Open == 0 })
			})
		})
	}
}

// If a side reads nothing until the timeout, the tunnel ends.
func TestTunnel_endsIfASideReadsNothing(t *testing.T) {
	t.Parallel()
	for _, side := range []string{"client", "instance"} {
		t.Run(side, func(t *testing.T) {
			t.Parallel()
			eachWay(t, func(t *testing.T, loops int) {
				a, next := pipes(t)
				cfg := route.Default()
				cfg.Timeouts.Body = 2 * time.Second
				r, line := loggedIn(t, loops, accesslog.Config{}, cfg, instanceOf(a, "m1"))
				client, br := r.send(t, wsHandshake)
				rawHead(t, br)
				sender, app := client, next()
				if side == "client" {
					sender = app
				}
				for {
					if _, err := sender.Write(make([]byte, 64<<10)); err != nil {
						break
					}
				}
				if l := line(); l.End != side {
					t.Errorf("ended by %s", l.End)
				}
				r.awaitIdle(t)
			})
		})
	}
}

// places is the period of the test data: no buffer's size is a multiple of it.
var places = sync.OnceValue(func() []byte {
	b := make([]byte, 65521)
	for i := range b {
		b[i] = byte(i) ^ byte(i>>8)
	}
	return b
})

// counted returns n bytes in which each position can be recognized.
func counted(from, n int) []byte {
	b := make([]byte, 0, n)
	for len(b) < n {
		rest := places()[(from+len(b))%len(places()):]
		b = append(b, rest[:min(len(rest), n-len(b))]...)
	}
	return b
}

// tunnelScript is the order in which both sides of a tunnel write. Each byte is one piece
// of one side.
func tunnelScript(script []byte) (client, app []int) {
	sizes := [...]int{1, 20, 511, 512, 513, 4000, 32 << 10, 70_000}
	for _, b := range script {
		if n := sizes[b>>1&7]; b&1 == 0 {
			client = append(client, n)
		} else {
			app = append(app, n)
		}
	}
	return client, app
}

// play has one side write its pieces, starting at a position of the test data, close its
// half, and read to the end. If quiet is set, it reads only after writing.
func play(nc net.Conn, in io.Reader, from int, pieces []int, quiet bool) (got []byte, err error) {
	var wg sync.WaitGroup
	read := func() { got, err = io.ReadAll(in) }
	if !quiet {
		wg.Go(read)
	}
	for _, n := range pieces {
		if _, err := nc.Write(counted(from, n)); err != nil {
			break // reading returns the error
		}
		from += n
	}
	nc.(interface{ CloseWrite() error }).CloseWrite()
	if quiet {
		wg.Go(read)
	}
	wg.Wait()
	return got, err
}

// passes runs a script through one tunnel.
func (r *rig) passes(t *testing.T, next func() net.Conn, script []byte) {
	t.Helper()
	var how byte
	if len(script) > 0 {
		how = script[0]
	}
	client, app := tunnelScript(script)
	toApp, toClient := 0, 0
	for _, n := range client {
		toApp += n
	}
	for _, n := range app {
		toClient += n
	}
	early := 0 // sent together with the request
	if how&0x40 != 0 && len(client) > 0 {
		early = min(client[0], 3000)
		client[0] -= early
	}
	nc, br := r.openTunnel(t, string(counted(0, early)))
	other := next()
	var atApp, atClient []byte
	var errs [2]error
	var wg sync.WaitGroup
	wg.Go(func() { atApp, errs[0] = play(other, other, 0, app, false) })
	wg.Go(func() { atClient, errs[1] = play(nc, br, early, client, how&0x80 != 0) })
	wg.Wait()
	if !bytes.Equal(atApp, counted(0, toApp)) || errs[0] != nil {
		t.Errorf("%x: the app got %d bytes of %d, %v", script, len(atApp), toApp, errs[0])
	}
	if !bytes.Equal(atClient, counted(0, toClient)) || errs[1] != nil {
		t.Errorf("%x: the client got %d bytes of %d, %v", script, len(atClient), toClient, errs[1])
	}
	other.Close()
	nc.Close()
}

var tunnelScripts = [][]byte{
	nil,
	{0}, {1}, {0, 1}, {0x40}, {0x4a}, {0x8e, 0x0f, 0x0f, 0x0f, 0x0e},
	{0x0c, 0x0c, 0x0c, 0x0d, 0x0d, 0x0e, 0x0e, 0x0f}, // much data in both directions
	{0x06, 0x06, 0x06, 0x07, 0x07},                   // as long as a goroutine's small buffer
	{0x04, 0x08, 0x05, 0x09, 0x00, 0x01},
	bytes.Repeat([]byte{0x00, 0x01, 0x02, 0x03}, 40),
	bytes.Repeat([]byte{0x0e}, 60),
	append([]byte{0xcf}, bytes.Repeat([]byte{0x0f}, 60)...),
	bytes.Repeat([]byte{0x0e, 0x0f, 0x0c, 0x0d, 0x02}, 10),
}

// Each side receives all bytes of the other in order, and then the end.
func TestTunnel_passesAll(t *testing.T) {
	t.Parallel()
	for _, over := range []string{"TCP", "TLS", "HTTP2"} {
		t.Run(over, func(t *testing.T) {
			t.Parallel()
			eachWay(t, func(t *testing.T, loops int) {
				for _, script := range tunnelScripts {
					t.Run(fmt.Sprintf("%.8x", script), func(t *testing.T) {
						t.Parallel()
						a, next := pipes(t)
						r := startRig(t, setup{loops: loops, secure: over != "TCP", apps: []balance.Info{instanceOf(a, "m1")}})
						r.streams = over == "HTTP2"
						for range 2 {
							r.passes(t, next, script)
						}
						if f := r.awaitIdle(t).Failures; f != 0 {
							t.Errorf("%d failures", f)
						}
					})
				}
			})
		})
	}
}

func FuzzTunnel_passesAll(f *testing.F) {
	for _, script := range tunnelScripts {
		f.Add(script)
	}
	var rigs [2]*rig
	var nexts [2]func() net.Conn
	for n, loops := range []int{1, -1} {
		var a *app
		a, nexts[n] = pipes(f)
		rigs[n] = startRig(f, setup{loops: loops, apps: []balance.Info{instanceOf(a, "m1")}})
	}
	f.Fuzz(func(t *testing.T, script []byte) {
		for n, r := range rigs {
			r.passes(t, nexts[n], script[:min(len(script), 200)])
		}
	})
}
