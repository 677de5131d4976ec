package proxy

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/forward"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// faulty is the proxy's sessions and observer. It panics once, in the method that a test names.
type faulty struct {
	*fakeSessions
	noObserver
	next atomic.Value
}

func (f *faulty) reach(method string) {
	if f.next.CompareAndSwap(method, "") {
		panic("injected")
	}
}

func (f *faulty) Touch(string)                  { f.reach("Touch") }
func (f *faulty) Done(int, time.Duration)       { f.reach("Done") }
func (f *faulty) Passed(int64, int64)           { f.reach("Passed") }
func (f *faulty) Route(string) forward.Observer { return f }

func (f *faulty) Mint(m member.ID) (string, bool) {
	f.reach("Mint")
	return f.fakeSessions.Mint(m)
}

func (f *faulty) Parse(id string) (uint16, time.Time, error) {
	f.reach("Parse")
	return f.fakeSessions.Parse(id)
}

func (f *faulty) install(o *Options) { o.Sessions, o.Observe = f, f }

// eachPath runs a test for each version of HTTP, with event loops and with goroutines.
func eachPath(t *testing.T, run func(t *testing.T, v version, loops int)) {
	t.Helper()
	eachWay(t, func(t *testing.T, loops int) {
		t.Run("HTTP1", func(t *testing.T) {
			t.Parallel()
			run(t, version{scheme: "http", start: startRig, client: h1Client}, loops)
		})
		overStreams(t, func(t *testing.T, v version) { run(t, v, loops) })
	})
}

// The instance takes one request at a time, so a slot that is not released fails the next request. A
// connection that is not released keeps the proxy from stopping.
func TestPanic_costsOneRequest(t *testing.T) {
	t.Parallel()
	eachPath(t, func(t *testing.T, v version, loops int) {
		containtest.Expect(t, contain.Proxy)
		app := startH2App(t, false, func(w http.ResponseWriter, q *http.Request) {
			w.Header().Set("Rondel-Session", q.Header.Get("Rondel-Session"))
		})
		for _, protocol := range []string{"http1", "h2c"} {
			f, in := &faulty{fakeSessions: newSessions()}, app.instance("a1", protocol)
			in.MaxConnections = 1
			r := v.start(t, setup{cfg: h2cConfig(), loops: loops, apps: []balance.Info{in}, options: f.install})
			url, c := v.scheme+"://"+r.addr, v.client(t)
			// Before an instance is chosen, with a connection to it, and with its response.
			for _, method := range []string{"Touch", "Mint", "Parse"} {
				good, _ := h2Get(t, c, url)
				r.awaitIdle(t)
				q := h2Request(t, "POST", url, nil)
				if method == "Touch" {
					q.AddCookie(good.Cookies()[0])
				}
				f.next.Store(method)
				if resp, err := c.Do(q); err == nil {
					t.Fatalf("%s, panic in %s: %s, %v", protocol, method, resp.Status, resp.Body.Close())
				}
				if resp, body := h2Get(t, c, url); resp.StatusCode != 200 {
					t.Fatalf("%s, after a panic in %s: %s %s", protocol, method, resp.Status, body)
				}
			}
			f.next.Store("Done") // after the response
			h2Get(t, v.client(t), url)
			eventually(t, "the panic", func() bool { return f.next.Load() == "" })
			if r.awaitIdle(t); r.counters("a1").Failures != 0 {
				t.Error("the instance is blamed for the proxy's panic")
			}
		}
	})
}

func TestPanic_isInTheAccessLog(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, loops int) {
		f := &faulty{fakeSessions: newSessions()}
		f.next.Store("Mint")
		log, next := openAccessLog(t, accesslog.Config{})
		startRig(t, setup{loops: loops, apps: threeApps(t), access: log, options: f.install}).send(t, getRequest)
		if l := next(); l.End != "panic" {
			t.Errorf("%+v", l)
		}
	})
}

func TestPanic_atTheEndOfATunnel(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, loops int) {
		f, a := &faulty{fakeSessions: newSessions()}, startApp(t, "a1", upgradeApp)
		r := startRig(t, setup{loops: loops, apps: []balance.Info{instanceOf(a, "m1")}, options: f.install})
		for range 2 {
			nc, br := r.send(t, wsHandshake)
			rawHead(t, br)
			f.next.Store("Passed")
			if err := nc.Close(); err != nil {
				t.Fatal(err)
			}
			eventually(t, "the panic", func() bool { return f.next.Load() == "" })
			r.awaitIdle(t)
		}
	})
}

// touchy is a connection that panics when "boom" is written to it.
type touchy struct{ net.Conn }

func (c touchy) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte("boom")) {
		panic("injected")
	}
	return c.Conn.Write(p)
}

// Uploads and tunnels have goroutines of their own.
func TestPanic_inTheConnectionToAnInstance(t *testing.T) {
	t.Parallel()
	upload := "PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n" + strings.Repeat("x", 20000)
	for name, c := range map[string]struct {
		app     func(net.Conn)
		request string
	}{"dial": {echo("a1"), getRequest}, "upload": {echo("a1"), upload + "boomboom"}, "tunnel": {upgradeApp, wsHandshake + "boom"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startApp(t, "a1", c.app)
			in := instanceOf(a, "m2")
			in.Tunnel = true
			r := startRig(t, setup{apps: []balance.Info{in}, tunnel: func(context.Context, member.ID, string, *netloop.Loop) (net.Conn, error) {
				if name == "dial" {
					panic("injected")
				}
				nc, err := net.Dial("tcp", a.addr())
				return touchy{nc}, err
			}})
			_, br := r.send(t, c.request)
			if _, err := io.ReadAll(br); err != nil {
				t.Fatalf("the connection is not closed: %v", err)
			}
			r.awaitIdle(t)
			eventually(t, "the instance's connection is closed", func() bool { open, _ := a.conns(); return open == 0 })
		})
	}
}
