package proxy

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/affinity"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/listener"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
	"github.com/rondel-project/rondel/internal/leaktest"
)

func TestMain(m *testing.M) {
	containtest.FailOnBugs()
	leaktest.Main(m)
}

// app is an instance: a listener with a handler per connection.
type app struct {
	name string
	ln   net.Listener
	mu   sync.Mutex
	open map[net.Conn]bool
	seen int // accepted connections
	dead bool
	wg   sync.WaitGroup
}

func startApp(t testing.TB, name string, handle func(net.Conn)) *app {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return startAppOn(t, name, ln, handle)
}

func startAppOn(t testing.TB, name string, ln net.Listener, handle func(net.Conn)) *app {
	t.Helper()
	hold(t, ln)
	a := &app{name: name, ln: ln, open: map[net.Conn]bool{}}
	a.wg.Go(func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			a.mu.Lock()
			dead := a.dead
			if !dead {
				a.open[nc] = true
				a.seen++
			}
			a.mu.Unlock()
			if dead { // accepted just before the listener was closed
				nc.Close()
				return
			}
			a.wg.Go(func() {
				defer func() {
					nc.Close()
					a.mu.Lock()
					delete(a.open, nc)
					a.mu.Unlock()
				}()
				handle(nc)
			})
		}
	})
	t.Cleanup(a.kill)
	return a
}

// hold reserves a listener's port until the test ends, also after the listener is closed,
// by a connection to itself. Otherwise the system could give the port to another test, and
// connections that must be refused would reach that.
func hold(t testing.TB, ln net.Listener) {
	t.Helper()
	out, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { out.Close() })
	for {
		in, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if in.RemoteAddr().String() == out.LocalAddr().String() {
			t.Cleanup(func() { in.Close() })
			return
		}
		in.Close() // a connection from another process
	}
}

func (a *app) kill() {
	a.ln.Close()
	a.mu.Lock()
	a.dead = true
	for c := range a.open {
		c.Close()
	}
	a.mu.Unlock()
	a.wg.Wait()
}

func (a *app) conns() (open, seen int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.open), a.seen
}

func (a *app) addr() string { return a.ln.Addr().String() }

// echo answers every request with its own name, the request's session id and its body's
// length.
func echo(name string) func(net.Conn) {
	return func(nc net.Conn) {
		r := bufio.NewReader(nc)
		for {
			q, err := http.ReadRequest(r)
			if err != nil {
				return
			}
			b, err := io.ReadAll(q.Body)
			if err != nil {
				return
			}
			body := fmt.Sprintf("%s %s %s %d", name, q.URL.RequestURI(), q.Header.Get("Rondel-Session"), len(b))
			fmt.Fprintf(nc, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
		}
	}
}

// script answers the n-th request head, counted over all connections, with the n-th reply,
// and later ones with the last. It sends the requests that it has received. Bodies are not
// separated: a request is everything that came before its reply.
func raw(got chan<- string, reply string) func(net.Conn) {
	return func(nc net.Conn) {
		buf := make([]byte, 1<<20)
		for {
			n := 0
			for !strings.Contains(string(buf[:n]), "\r\n\r\n") {
				m, err := nc.Read(buf[n:])
				if err != nil {
					return
				}
				n += m
			}
			if got != nil {
				got <- string(buf[:n])
			}
			if _, err := io.WriteString(nc, reply); err != nil {
				return
			}
		}
	}
}

type rig struct {
	*Proxy
	addr string
	sess *fakeSessions

	secure  bool          // clients use TLS
	streams bool          // and their tunnels HTTP/2
	clients *atomic.Int32 // each request comes from another client by way of a trusted proxy; nil: all from one

	stop func() error
}

type setup struct {
	cfg      route.Config
	sess     *fakeSessions
	position int
	loops    int
	secure   bool // clients use TLS, with any certificate
	apps     []balance.Info
	bindings affinity.Bindings
	tunnel   upstream.Tunnel
	access   *accesslog.Log
	options  func(*Options) // changes what the other fields have set
}

func instanceOf(a *app, m member.ID) balance.Info {
	return balance.Info{Service: "shop", ID: a.name, Member: m, Addr: a.addr(), Weight: 100, Health: balance.Passing}
}

// longerTimeouts increases the timeouts for connecting and for retries, unless a test has set
// them, because a busy machine may exceed the defaults.
func longerTimeouts(cfg route.Config) route.Config {
	if d := &cfg.Timeouts.Connect; *d == route.Default().Timeouts.Connect {
		*d = time.Minute
	}
	cfg.Routes = slices.Clone(cfg.Routes)
	for n := range cfg.Routes {
		if d := &cfg.Routes[n].Retry.Within; *d == route.DefaultRoute("").Retry.Within {
			*d = time.Minute
		}
	}
	return cfg
}

func startRig(t testing.TB, s setup) *rig {
	t.Helper()
	p := newProxy(t, &s)
	var r *rig
	if s.secure {
		lender := httptest.NewTLSServer(nil) // of a certificate
		lender.Close()
		r = serveRigOn(t, p, &listener.TLS{Listener: listen(t), Config: &tls.Config{Certificates: lender.TLS.Certificates, NextProtos: []string{"h2", "http/1.1"}}})
	} else {
		r = serveRig(t, p)
	}
	r.sess, r.secure = s.sess, s.secure
	return r
}

// newLoops returns n event loops: for 0 as many as suit the machine, for a negative n none.
func newLoops(t testing.TB, n int) *netloop.Pool {
	if n < 0 {
		return nil
	}
	pool := netloop.NewPool(netloop.Options{Loops: n})
	t.Cleanup(func() {
		if err := pool.Close(); err != nil {
			t.Error(err)
		}
	})
	return pool
}

// newProxy returns a proxy that does not run, and completes the setup.
func newProxy(t testing.TB, s *setup) *Proxy {
	t.Helper()
	if s.cfg.Routes == nil {
		cfg := route.Default()
		cfg.Routes = []route.Route{route.DefaultRoute("shop")}
		if s.cfg.Timeouts != (route.Timeouts{}) {
			cfg.Timeouts = s.cfg.Timeouts
		}
		s.cfg = cfg
	}
	if s.sess == nil {
		s.sess = newSessions()
	}
	o := Options{Config: longerTimeouts(s.cfg), Sessions: s.sess, Bindings: s.bindings, Tunnel: s.tunnel, Access: s.access, TagKey: []byte("secret"), Position: s.position, Loops: newLoops(t, s.loops), Patience: eventTimeout}
	if s.options != nil {
		s.options(&o)
	}
	p, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	p.SetInstances(s.apps)
	return p
}

// serveRig runs a proxy. Its address stays reserved after it has stopped.
func serveRig(t testing.TB, p *Proxy) *rig {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	hold(t, ln)
	return serveRigOn(t, p, ln)
}

func serveRigOn(t testing.TB, p *Proxy, ln net.Listener, more ...net.Listener) *rig {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- p.Run(ctx, append(more, ln)...) }()
	r := &rig{Proxy: p, addr: ln.Addr().String()}
	r.stop = sync.OnceValue(func() error { cancel(); return <-done })
	t.Cleanup(func() {
		p.Close()
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
	return r
}

// send writes bytes on a new connection and returns a reader of the responses.
func (r *rig) send(t testing.TB, text string) (net.Conn, *bufio.Reader) {
	t.Helper()
	nc, err := net.Dial("tcp", r.addr)
	if err != nil {
		t.Fatal(err)
	}
	if r.secure {
		nc = tls.Client(nc, &tls.Config{InsecureSkipVerify: true})
	}
	t.Cleanup(func() { nc.Close() })
	nc.SetDeadline(time.Now().Add(eventTimeout))
	if r.clients != nil {
		text = strings.Replace(text, "\r\n\r\n", fmt.Sprintf("\r\nX-Forwarded-For: 192.0.2.%d\r\n\r\n", r.clients.Add(1)), 1)
	}
	if _, err := io.WriteString(nc, text); err != nil {
		t.Fatal(err)
	}
	return nc, bufio.NewReader(nc)
}

func read(t testing.TB, r *bufio.Reader, method string) (*http.Response, string) {
	t.Helper()
	resp, err := http.ReadResponse(r, &http.Request{Method: method})
	if err != nil {
		t.Fatalf("read response: %v", err)
	}
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatalf("read body: %v", err)
	}
	return resp, string(b)
}

// get sends one request, with a cookie if there is one. It returns the app's name, the
// cookie for the next request, and whether the cookie was set now.
func (r *rig) get(t testing.TB, cookie string) (name, next string, set bool) {
	t.Helper()
	resp, body := r.request(t, "/", cookie)
	if resp.StatusCode != 200 {
		t.Fatalf("status %d: %s", resp.StatusCode, body)
	}
	next = cookie
	if c := resp.Header.Values("Set-Cookie"); len(c) == 1 {
		v, _, _ := strings.Cut(c[0], ";")
		next, set = v, true
	} else if len(c) > 1 {
		t.Fatalf("several cookies: %q", c)
	}
	name, _, _ = strings.Cut(body, " ")
	return name, next, set
}

func (r *rig) request(t testing.TB, path, cookie string) (*http.Response, string) {
	t.Helper()
	if cookie != "" {
		cookie = "Cookie: " + cookie + "\r\n"
	}
	nc, br := r.send(t, "GET "+path+" HTTP/1.1\r\nHost: x\r\n"+cookie+"\r\n")
	defer nc.Close()
	return read(t, br, "GET")
}

// eventTimeout is how long tests wait for an event that must happen. It is shorter than the
// proxy's default timeouts, so that a timeout cannot cause the event.
const eventTimeout = 40 * time.Second

func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	end := time.Now().Add(eventTimeout)
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	for !ok() {
		if time.Now().After(end) {
			t.Fatalf("not in time: %s", what)
		}
		<-tick.C
	}
}

// receive receives a value that must arrive before any timeout.
func receive[T any](t testing.TB, what string, from <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(eventTimeout):
		t.Fatalf("not in time: %s", what)
	}
	return v
}

func flip(s string, i int) string {
	b := []byte(s)
	b[i] ^= 1
	return string(b)
}

// tagLen is the length of an instance's tag in a cookie.
const tagLen = 11

func splitCookie(value []byte) (id, tag []byte) {
	id, tag, _ = bytes.Cut(value, []byte{'.'})
	return id, tag
}
