package proxy

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

func TestRun_stopsGracefully(t *testing.T) {
	t.Parallel()
	began, goOn := make(chan struct{}), make(chan struct{})
	a := startApp(t, "a1", func(nc net.Conn) {
		br := bufio.NewReader(nc)
		for {
			q, err := http.ReadRequest(br)
			if err != nil {
				return
			}
			if q.URL.Path == "/slow" {
				began <- struct{}{}
				<-goOn
			}
			io.WriteString(nc, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
		}
	})
	p, err := New(Options{Loops: newLoops(t, 0), Config: routeConfig(func(*route.Route) {})})
	if err != nil {
		t.Fatal(err)
	}
	p.SetInstances([]balance.Info{instanceOf(a, "m1")})
	r := serveRig(t, p)
	_, idle := r.send(t, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	read(t, idle, "GET")
	_, busy := r.send(t, "GET /slow HTTP/1.1\r\nHost: x\r\n\r\n")
	<-began
	stopped := make(chan error, 1)
	go func() { stopped <- r.stop() }()
	if b, err := io.ReadAll(idle); len(b) > 0 || err != nil {
		t.Errorf("idle connection: %q %v", b, err)
	}
	if nc, err := net.Dial("tcp", r.addr); err == nil {
		nc.Close()
		t.Error("still accepting")
	}
	select {
	case <-stopped:
		t.Fatal("did not wait")
	default:
	}
	close(goOn)
	resp, body := read(t, busy, "GET")
	if body != "ok" || !resp.Close {
		t.Errorf("%q, close %v", body, resp.Close)
	}
	if err := <-stopped; err != nil {
		t.Error(err)
	}
}

func TestRun_endsWhatDoesNotEnd(t *testing.T) {
	t.Parallel()
	cfg := route.Default()
	cfg.Routes = []route.Route{route.DefaultRoute("shop")}
	cfg.Timeouts.Drain = 50 * time.Millisecond
	hang := func(nc net.Conn) { io.Copy(io.Discard, nc) }
	ws := startApp(t, "a1", upgradeApp)
	silent := startApp(t, "a2", hang)
	list := []balance.Info{instanceOf(ws, "m1")}
	r := startRig(t, setup{cfg: cfg, apps: list})
	_, br := r.send(t, fmt.Sprintf(handshake, "Upgrade", "websocket"))
	if resp, err := http.ReadResponse(br, nil); err != nil || resp.StatusCode != 101 {
		t.Fatal(err)
	}
	r.SetInstances([]balance.Info{list[0], instanceOf(silent, "m2")})
	for range 2 {
		r.send(t, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	}
	eventually(t, "a request in flight", func() bool { return r.Totals().InFlight >= 2 })
	if err := r.stop(); err != nil {
		t.Error(err)
	}
	if n := r.Totals().InFlight; n != 0 {
		t.Errorf("%d in flight", n)
	}
}

func TestRun_timeouts(t *testing.T) {
	t.Parallel()
	cfg := route.Default()
	cfg.Routes = []route.Route{route.DefaultRoute("shop")}
	cfg.Timeouts.Response = 200 * time.Millisecond
	cfg.Timeouts.Body = 2 * time.Second // includes the time to send responses
	a := startApp(t, "a1", func(nc net.Conn) { io.Copy(io.Discard, nc) })
	r := startRig(t, setup{cfg: cfg, apps: []balance.Info{instanceOf(a, "m1")}})
	for text, want := range map[string]int{
		"GET / HTTP/1.1\r\nHost: x\r\n\r\n":                                 504,
		"PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\nxx":          504,
		"PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\nxx":          408,
		"POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n2": 408,
	} {
		t.Run(text[:4], func(t *testing.T) {
			t.Parallel()
			_, br := r.send(t, text)
			if resp, _ := read(t, br, "GET"); resp.StatusCode != want {
				t.Errorf("status %d, want %d", resp.StatusCode, want)
			}
		})
	}
}

func TestRun_pipelinedRequests(t *testing.T) {
	t.Parallel()
	r, _ := one(t, echo("a1"))
	nc, br := r.send(t, strings.Repeat("POST /p HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc", 50)+"GET /last HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
	nc.SetDeadline(time.Now().Add(2 * time.Minute)) // a busy machine needs time for so many
	for range 50 {
		if _, body := read(t, br, "POST"); !strings.HasPrefix(body, "a1 /p ") || !strings.HasSuffix(body, " 3") {
			t.Fatalf("got %q", body)
		}
	}
	if resp, body := read(t, br, "GET"); !strings.HasPrefix(body, "a1 /last ") || !resp.Close {
		t.Errorf("got %q", body)
	}
}

func TestRun_aListenerThatFailsStopsIt(t *testing.T) {
	t.Parallel()
	p, err := New(Options{Loops: newLoops(t, 0), Config: route.Default()})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ln.Close()
	if err := p.Run(t.Context(), ln); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v", err)
	}
}

func TestReload_refusesWhatNewRefuses(t *testing.T) {
	t.Parallel()
	good, bad := route.Default(), route.Default()
	good.Routes, bad.Routes = []route.Route{route.DefaultRoute("s")}, []route.Route{{Name: "a"}}
	if _, err := New(Options{Loops: newLoops(t, 0), Config: bad}); err == nil {
		t.Error("a proxy was made with a configuration that is not valid")
	}
	p, err := New(Options{Loops: newLoops(t, 0), Config: good})
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Reload(bad); err == nil || p.snap.Load().routes[0].Name != "s" {
		t.Error("a configuration that is not valid was loaded")
	}
}
