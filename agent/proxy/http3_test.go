package proxy

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	quichttp3 "github.com/quic-go/quic-go/http3"

	"github.com/rondel-project/rondel/agent/protocol/http3"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/listener"
)

// startH3Rig runs a proxy with HTTPS and HTTP/3 at one port.
func startH3Rig(t testing.TB, s setup) *rig {
	t.Helper()
	if s.cfg.Routes == nil {
		s.cfg = h2cConfig()
	}
	p := newProxy(t, &s)
	lender := httptest.NewTLSServer(nil) // it has a certificate
	lender.Close()
	cert := lender.TLS.Certificates
	for {
		ln := listen(t)
		udp, err := net.ListenPacket("udp", ln.Addr().String())
		if err != nil { // another process uses this port
			ln.Close()
			continue
		}
		q, err := http3.Listen(udp, http3.Options{
			TLS:      &tls.Config{Certificates: cert, NextProtos: []string{http3.Protocol}},
			Settings: func() http3.Settings { return http3.Settings{Streams: 100, Handshake: time.Minute, Idle: time.Minute} },
		})
		if err != nil {
			t.Fatal(err)
		}
		r := serveRigOn(t, p, &listener.TLS{Listener: ln, Config: &tls.Config{Certificates: cert, NextProtos: []string{"h2", "http/1.1"}}}, q)
		r.sess = s.sess
		return r
	}
}

// h3Client uses HTTP/3 alone.
func h3Client(t testing.TB) *http.Client {
	tr := &quichttp3.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableCompression: true}
	t.Cleanup(func() { tr.Close() })
	return &http.Client{Transport: tr, Timeout: time.Minute}
}

func TestTarget_overHTTP3(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a1", echo("a1"))
	r := startH3Rig(t, setup{apps: []balance.Info{instanceOf(a, "m1")}})
	c := h3Client(t)
	for _, path := range []string{"/a%2Fb", "/a//b", "/a/../b", "/%252e", "/x;y=1", "/?a=1;b=2&c=%zz&d", "/%e4"} {
		q := h2Request(t, "GET", "https://"+r.addr+"/", nil)
		q.URL.Opaque = path
		if _, got := h2Do(t, c, q); !strings.HasPrefix(got, "a1 "+path+" ") {
			t.Errorf("%s came as %q", path, got)
		}
	}
}

// Clients learn of HTTP/3 from responses over TLS, and keep their session and instance when
// they change to it.
func TestH3_isOffered(t *testing.T) {
	t.Parallel()
	a, b := startApp(t, "a1", echo("a1")), startApp(t, "b1", echo("b1"))
	r := startH3Rig(t, setup{apps: []balance.Info{instanceOf(a, "m1"), instanceOf(b, "m2")}})
	tr := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	t.Cleanup(tr.CloseIdleConnections)
	resp, body := h2Get(t, &http.Client{Transport: tr}, "https://"+r.addr+"/")
	_, port, _ := net.SplitHostPort(r.addr)
	if got := resp.Header.Get("Alt-Svc"); got != `h3=":`+port+`"; ma=86400` {
		t.Errorf("Alt-Svc: %q", got)
	}
	name, _, _ := strings.Cut(body, " ")
	c := h3Client(t)
	for range 5 {
		q := h2Request(t, "GET", "https://"+r.addr+"/", nil)
		q.AddCookie(resp.Cookies()[0])
		again, body := h2Do(t, c, q)
		if got, _, _ := strings.Cut(body, " "); got != name || len(again.Cookies()) > 0 || again.Header.Get("Alt-Svc") != "" {
			t.Errorf("%q after %q, %v", body, name, again.Header)
		}
	}
	r.SetInstances(nil)
	own, _ := h2Get(t, &http.Client{Transport: tr}, "https://"+r.addr+"/")
	if got := own.Header.Get("Alt-Svc"); got != resp.Header.Get("Alt-Svc") || own.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("%s with Alt-Svc: %q", own.Status, got)
	}
}

// An agent that stops lets requests end, and clients know that the connection has ended.
func TestH3_stopsWhenRequestsHaveEnded(t *testing.T) {
	t.Parallel()
	release, begun := make(chan struct{}), make(chan struct{}, 1)
	a := startH2App(t, false, func(w http.ResponseWriter, q *http.Request) {
		begun <- struct{}{}
		<-release
		io.WriteString(w, "all of it")
	})
	r := startH3Rig(t, setup{apps: []balance.Info{a.instance("a1", "h2c")}})
	c := h3Client(t)
	got := make(chan string)
	go func() {
		_, body := h2Get(t, c, "https://"+r.addr+"/slow")
		got <- body
	}()
	<-begun
	stopped := make(chan error)
	go func() { stopped <- r.stop() }()
	eventually(t, "it stops", func() bool { return !r.server.Listeners.AcceptsHTTP3() })
	close(release)
	if body := <-got; body != "all of it" {
		t.Errorf("got %q", body)
	}
	if err := receive(t, "it stops", stopped); err != nil {
		t.Error(err)
	}
}

// WebSockets over HTTP/3 (RFC 9220) reach instances as HTTP/1.1 upgrades.
func TestH3_webSocket(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a1", func(nc net.Conn) {
		br := bufio.NewReader(nc)
		q, err := http.ReadRequest(br)
		if err != nil || q.Method != "GET" || q.Header.Get("Upgrade") != "websocket" || q.URL.Path != "/chat" {
			return
		}
		io.WriteString(nc, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: x\r\n\r\n")
		b, _ := io.ReadAll(br) // until the client has closed its half
		nc.Write(append([]byte("all of "), b...))
	})
	r := startH3Rig(t, setup{apps: []balance.Info{instanceOf(a, "m1")}})
	ctx, cancel := context.WithTimeout(context.Background(), eventTimeout)
	defer cancel()
	qc, err := quic.DialAddr(ctx, r.addr, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{http3.Protocol}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer qc.CloseWithError(0x100, "")
	s, err := (&quichttp3.Transport{}).NewClientConn(qc).OpenRequestStream(ctx)
	if err != nil {
		t.Fatal(err)
	}
	q := h2Request(t, "CONNECT", "https://"+r.addr+"/chat", nil)
	q.Proto = "websocket"
	if err := s.SendRequestHeader(q); err != nil {
		t.Fatal(err)
	}
	resp, err := s.ReadResponse()
	if err != nil || resp.StatusCode != 200 || len(resp.Cookies()) != 1 {
		t.Fatalf("%v %v", resp, err)
	}
	io.WriteString(s, "it")
	s.Close()
	if b, err := io.ReadAll(s); err != nil || string(b) != "all of it" {
		t.Errorf("%q %v", b, err)
	}
	eventually(t, "nothing is under way", func() bool { return r.Totals().InFlight == 0 })
}

// A client has no more connections than allowed, and its requests on one connection count as
// connections.
func TestH3_limitsOfOneClient(t *testing.T) {
	t.Parallel()
	begun, release := make(chan struct{}, 10), make(chan struct{})
	a := startH2App(t, false, func(w http.ResponseWriter, q *http.Request) {
		begun <- struct{}{}
		<-release
	})
	defer close(release)
	cfg := h2cConfig()
	cfg.Limits.Connections, cfg.Limits.ConnectionsPerClient = 8, 2
	r := startH3Rig(t, setup{cfg: cfg, apps: []balance.Info{a.instance("a1", "h2c")}})
	var all sync.WaitGroup
	defer all.Wait()
	c := h3Client(t)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	get := func() error {
		resp, err := c.Do(h2Request(t, "GET", "https://"+r.addr+"/", nil).WithContext(ctx))
		if err == nil {
			resp.Body.Close()
		}
		return err
	}
	for range 2 {
		all.Go(func() { get() }) // until the end of the test
		<-begun
	}
	if err := get(); err == nil {
		t.Error("a third request was accepted")
	}
	if resp, err := h3Client(t).Get("https://" + r.addr + "/"); err == nil {
		resp.Body.Close()
		t.Error("another connection was accepted")
	}
}

func TestBodiless_overHTTP3(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a1", func(nc net.Conn) {
		br := bufio.NewReader(nc)
		for {
			q, err := http.ReadRequest(br)
			if err != nil {
				return
			}
			io.WriteString(nc, map[string]string{
				"/length": "HTTP/1.1 200 OK\r\nContent-Length: 1234\r\n\r\n", "/chunked": "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n",
				"/304": "HTTP/1.1 304 Not Modified\r\nContent-Length: 99\r\n\r\n", "/204": "HTTP/1.1 204 No Content\r\n\r\n",
				"/next": "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nnext",
			}[q.URL.Path])
		}
	})
	r := startH3Rig(t, setup{apps: []balance.Info{instanceOf(a, "m1")}})
	c := h3Client(t)
	for _, one := range []struct {
		method, path string
		length       int64
	}{{"HEAD", "/length", 1234}, {"HEAD", "/chunked", -1}, {"GET", "/304", 99}, {"GET", "/204", -1}} {
		resp, body := h2Do(t, c, h2Request(t, one.method, "https://"+r.addr+one.path, nil))
		length, err := strconv.ParseInt(resp.Header.Get("Content-Length"), 10, 64)
		if err != nil {
			length = -1
		}
		if body != "" || length != one.length || resp.Header.Get("Transfer-Encoding") != "" {
			t.Errorf("%s %s: %q, %v", one.method, one.path, body, resp.Header)
		}
		if _, got := h2Get(t, c, "https://"+r.addr+"/next"); got != "next" {
			t.Errorf("after %s: %q", one.path, got)
		}
	}
}
