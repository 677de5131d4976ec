package check_test

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/api"
)

// rawApp reads a request's head, writes given bytes, and closes the connection, or keeps it
// open if hang is set.
type rawApp struct {
	addr  string
	reply atomic.Pointer[string]
	hang  atomic.Bool
	open  atomic.Int32
	seen  atomic.Int32
}

func startRaw(t *testing.T) *rawApp {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	a := &rawApp{addr: ln.Addr().String()}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			a.open.Add(1)
			a.seen.Add(1)
			go func() {
				defer a.open.Add(-1)
				defer nc.Close()
				br := bufio.NewReader(nc)
				for line := ""; line != "\r\n"; {
					var err error
					if line, err = br.ReadString('\n'); err != nil {
						return
					}
				}
				if reply := a.reply.Load(); reply != nil {
					io.WriteString(nc, *reply)
				}
				if a.hang.Load() {
					io.Copy(io.Discard, br)
				}
			}()
		}
	}()
	t.Cleanup(func() {
		ln.Close()
		<-done
		await(t, "its connections have ended", func() bool { return a.open.Load() == 0 })
	})
	return a
}

func (a *rawApp) say(reply string, hang bool) {
	a.hang.Store(hang)
	a.reply.Store(&reply)
}

func head(line string) string { return "HTTP/1.1 " + line + "\r\nContent-Length: 0\r\n\r\n" }

// Each change of an instance's state is reported once, with its reason, and no connection
// is left open.
func TestRunner_reportsEachChangeOnce(t *testing.T) {
	t.Parallel()
	app := startRaw(t)
	app.say(head("200 OK"), false)
	r, got := start(t)
	set(t, r, "a", app.addr, api.ServiceCheck{HTTP: "/health", Interval: api.Duration(200 * time.Millisecond), Timeout: api.Duration(150 * time.Millisecond)})
	for _, step := range []struct {
		name, reply string
		hang        bool
		want        check.Status
		reason      string
	}{
		{"200", head("200 OK"), false, check.Passing, "status 200"},
		{"204", "HTTP/1.1 204 No Content\r\n\r\n", false, check.Passing, "status 204"},
		{"301", "HTTP/1.1 301 Moved\r\nLocation: /elsewhere\r\nContent-Length: 0\r\n\r\n", false, check.Passing, "status 301"},
		{"401", head("401 No"), false, check.Critical, "status 401, want 200-399"},
		{"302 to nowhere", "HTTP/1.1 302 Moved\r\nLocation: http://127.0.0.1:1/\r\nContent-Length: 0\r\n\r\n", false, check.Passing, "status 302"},
		{"500", head("500 Oh"), false, check.Critical, "status 500, want 200-399"},
		{"429", head("429 Too Many"), false, check.Warning, "status 429: warning"},
		{"hang", "", true, check.Critical, "no response within 150ms"},
		{"200 after it", head("200 OK"), false, check.Passing, "status 200"},
		{"garbage", "\x00\x01 what?\r\n\r\n", false, check.Critical, "malformed"},
		{"200 after that", head("200 OK"), false, check.Passing, "status 200"},
		{"half a header", "HTTP/1.1 200 OK\r\nContent-Le", false, check.Critical, ""},
		{"half a header, then nothing", "HTTP/1.1 200 OK\r\nContent-Le", true, check.Critical, "no response within"},
		{"no answer", "", false, check.Critical, ""},
		{"200 in the end", head("200 OK"), false, check.Passing, "status 200"},
	} {
		app.say(step.reply, step.hang)
		await(t, step.name, func() bool {
			s := r.States("a")[0]
			return s.Status == step.want && strings.Contains(s.Reason, step.reason)
		})
		// On a busy machine a probe may time out, which is reported too. An unchanged state
		// is not reported again.
		await(t, step.name+": it is reported", func() bool {
			all := got.list()
			return len(all) > 0 && all[len(all)-1].Status == step.want
		})
		prev := check.Status("")
		for _, s := range got.list() {
			if s.Status == prev || s.Reason == "" {
				t.Fatalf("%s: reported %+v after %s", step.name, s, prev)
			}
			prev = s.Status
		}
	}
	seen := app.seen.Load()
	await(t, "more probes", func() bool { return app.seen.Load() > seen+5 })
	await(t, "no connection is open but the one of a probe", func() bool { return app.open.Load() <= 1 })
}

// Each check of each instance has its own state, also if two services share an address.
func TestRunner_statePerInstanceAndCheck(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path == "/bad" {
			w.WriteHeader(500)
		}
	}))
	t.Cleanup(app.Close)
	addr := app.Listener.Addr().String()
	// Time does not pass in this bubble while a probe runs, so none is late.
	synctest.Test(t, func(t *testing.T) {
		r, got := start(t)
		page := func(path string) api.ServiceCheck {
			return api.ServiceCheck{HTTP: path, Interval: api.Duration(time.Minute), Timeout: api.Duration(50 * time.Second)}
		}
		set(t, r, "a", addr, page("/good"), page("/bad"))
		set(t, r, "b", addr, page("/good"))
		for range 5 {
			time.Sleep(time.Minute)
			a, b := r.States("a"), r.States("b")
			if a[0].Status != check.Passing || !strings.HasPrefix(a[1].Reason, "status 500") || b[0].Status != check.Passing {
				t.Errorf("%+v %+v", a, b)
			}
		}
		if all := got.list(); len(all) != 3 {
			t.Errorf("flapped: %+v", all)
		}
	})
}

// Method, Host, scheme and protocol of a request can be configured.
func TestRunner_request(t *testing.T) {
	t.Parallel()
	handler := http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.Method != http.MethodHead || q.Host != "shop.example.com" || q.URL.Path != "/health" {
			w.WriteHeader(http.StatusTeapot)
		}
		w.Header().Set("X-Protocol", q.Proto)
	})
	serve := func(tls bool, change func(*http.Protocols)) string {
		app := httptest.NewUnstartedServer(handler)
		app.Config.Protocols = &http.Protocols{}
		change(app.Config.Protocols)
		if tls {
			app.EnableHTTP2 = app.Config.Protocols.HTTP2()
			app.StartTLS()
		} else {
			app.Start()
		}
		t.Cleanup(app.Close)
		return app.Listener.Addr().String()
	}
	plain := serve(false, func(p *http.Protocols) { p.SetHTTP1(true) })
	secure := serve(true, func(p *http.Protocols) { p.SetHTTP1(true) })
	h2c := serve(false, func(p *http.Protocols) { p.SetUnencryptedHTTP2(true) })
	h2 := serve(true, func(p *http.Protocols) { p.SetHTTP2(true) })
	for name, tc := range map[string]struct {
		at    check.Target
		check api.ServiceCheck
		want  check.Status
	}{
		"http":              {check.Target{Addr: plain}, api.ServiceCheck{}, check.Passing},
		"https by scheme":   {check.Target{Addr: secure}, api.ServiceCheck{Scheme: "https"}, check.Passing},
		"https by protocol": {check.Target{Addr: secure, Protocol: "https"}, api.ServiceCheck{}, check.Passing},
		"h2":                {check.Target{Addr: h2, Protocol: "h2"}, api.ServiceCheck{}, check.Passing},
		"h2c":               {check.Target{Addr: h2c, Protocol: "h2c"}, api.ServiceCheck{}, check.Passing},
		"http to https":     {check.Target{Addr: secure, Protocol: "https"}, api.ServiceCheck{Scheme: "http"}, check.Critical},
		"another host":      {check.Target{Addr: plain}, api.ServiceCheck{Host: "other"}, check.Critical},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := tc.check
			c.HTTP, c.Method, c.Interval, c.Timeout = "/health", "HEAD", api.Duration(time.Minute), api.Duration(30*time.Second)
			if c.Host == "" {
				c.Host = "shop.example.com"
			}
			r, _ := start(t)
			r.Set("a", tc.at, normal(t, c))
			await(t, name, func() bool {
				s := r.States("a")[0]
				if s.Status != tc.want && s.Reason != "not checked yet" {
					t.Fatalf("%+v", s)
				}
				return s.Status == tc.want && s.Reason != "not checked yet"
			})
		})
	}
}

// Only a part of the body is searched, however long it is.
func TestRunner_bodyLimit(t *testing.T) {
	t.Parallel()
	sent := make(chan int, 100)
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		all := 0
		defer func() { sent <- all }()
		io.WriteString(w, "well")
		for line := strings.Repeat("x", 32<<10); ; {
			n, err := io.WriteString(w, line)
			if all += n; err != nil {
				return
			}
		}
	}))
	t.Cleanup(app.Close)
	r, _ := start(t)
	addr := app.Listener.Addr().String()
	matching := api.ServiceCheck{HTTP: "/", Interval: api.Duration(time.Minute), Timeout: api.Duration(30 * time.Second), Contains: "well"}
	missing := matching
	missing.Contains = "unwell"
	set(t, r, "a", addr, matching, missing)
	await(t, "one matches, the other not", func() bool {
		s := r.States("a")
		return s[0].Status == check.Passing && strings.Contains(s[1].Reason, "the first 65536 bytes")
	})
	for range 2 {
		if n := <-sent; n > 64<<20 { // includes the kernel's buffers for a client that does not read
			t.Errorf("%d bytes were taken", n)
		}
	}
}

// pausedGateway takes as long for its first result as if the agent had been paused.
type pausedGateway struct {
	check.Gateway
	calls atomic.Int32
}

func (g *pausedGateway) Problem() error {
	if g.calls.Add(1) > 1 {
		return nil
	}
	<-time.After(2100 * time.Millisecond)
	return context.DeadlineExceeded
}

func TestTry_aPauseOfTheAgentIsNoFailure(t *testing.T) {
	t.Parallel()
	app := startRaw(t)
	at := check.Target{Addr: app.addr, Gateway: &pausedGateway{}}
	if err := check.Try(t.Context(), at, api.ServiceCheck{TCP: app.addr, Timeout: api.Duration(time.Second)}); err != nil {
		t.Error(err)
	}
}
