package proxy

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/listener"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// The head and each event are passed on at once, whatever the content type and encoding:
// the app sends each event only after the one before has arrived.
func TestEventStream_nothingIsHeldBack(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{
		"text/event-stream", "text/event-stream; charset=utf-8", "Text/Event-Stream", "application/x-ndjson", "application/grpc", "application/octet-stream", "",
	} {
		for _, framing := range []string{"", "Transfer-Encoding: chunked\r\n", "Content-Length: 45\r\n"} {
			t.Run(kind+", "+framing, func(t *testing.T) {
				t.Parallel()
				next := make(chan string)
				done := make(chan struct{})
				r, a := one(t, func(nc net.Conn) {
					defer close(done)
					if _, err := http.ReadRequest(bufio.NewReader(nc)); err != nil {
						return
					}
					for s := range next {
						io.WriteString(nc, s)
					}
				})
				fields := framing
				if kind != "" {
					fields += "Content-Type: " + kind + "\r\n"
				}
				_, br := r.send(t, "GET / HTTP/1.1\r\nHost: x\r\nAccept-Encoding: gzip\r\n\r\n")
				next <- head200 + fields + "\r\n"
				resp, err := http.ReadResponse(br, nil)
				if err != nil {
					t.Fatal(err)
				}
				if resp.Header.Get("Content-Type") != kind || resp.Header.Get("Content-Encoding") != "" {
					t.Errorf("head %v", resp.Header)
				}
				for n := range 5 {
					event := fmt.Sprintf("data: %d\n\n", n)
					if n == 2 {
						event = ": alive\n\n" // a heart-beat
					}
					if strings.HasPrefix(framing, "T") {
						next <- fmt.Sprintf("%x\r\n%s\r\n", len(event), event)
					} else {
						next <- event
					}
					b := make([]byte, len(event))
					if _, err := io.ReadFull(resp.Body, b); err != nil || string(b) != event {
						t.Fatalf("%q %v", b, err)
					}
				}
				if strings.HasPrefix(framing, "T") {
					next <- "0\r\n\r\n"
				}
				close(next)
				if _, err := io.ReadAll(resp.Body); err != nil {
					t.Error(err)
				}
				<-done
				checkUntouched(t, r, a)
			})
		}
	}
}

// A stream may be idle for longer than the response timeout, before its first event and
// between events.
func TestEventStream_idleStreamsAreNotCut(t *testing.T) {
	t.Parallel()
	cfg := routeConfig(func(*route.Route) {})
	const most, silence = 3 * time.Second, 4 * time.Second // a busy machine may need part of that time for the head
	cfg.Timeouts.Response, cfg.Timeouts.Send, cfg.Timeouts.Body = most, most, most
	cfg.Timeouts.Idle, cfg.Timeouts.InstanceIdle, cfg.Timeouts.Header = most, most, most
	pause := func(nc net.Conn) { // as long as neither side sends anything
		nc.SetReadDeadline(time.Now().Add(silence))
		nc.Read(make([]byte, 1))
	}
	a := startApp(t, "a1", func(nc net.Conn) {
		if _, err := http.ReadRequest(bufio.NewReader(nc)); err != nil {
			return
		}
		io.WriteString(nc, head200+"Content-Type: text/event-stream\r\n\r\n")
		for n := range 2 {
			pause(nc)
			fmt.Fprintf(nc, "data: %d\n\n", n)
		}
	})
	r := startRig(t, setup{cfg: cfg, apps: []balance.Info{instanceOf(a, "m1")}})
	began := time.Now()
	_, br := r.send(t, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	resp, err := http.ReadResponse(br, nil)
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(resp.Body)
	if string(b) != "data: 0\n\ndata: 1\n\n" || err != nil || time.Since(began) < 2*silence {
		t.Errorf("%q %v after %s", b, err, time.Since(began))
	}
	checkUntouched(t, r, a)
}

// Once a response has begun, its client may be silent for longer than the timeout for bodies before it
// sends more, as in a gRPC stream.
func TestEventStream_inBothDirections(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a1", func(nc net.Conn) {
		req, err := http.ReadRequest(bufio.NewReader(nc))
		if err != nil {
			return
		}
		io.WriteString(nc, head200+"Connection: close\r\n\r\n")
		io.Copy(nc, req.Body)
	})
	cfg := routeConfig(func(*route.Route) {})
	cfg.Timeouts.Body = time.Second
	r := startRig(t, setup{cfg: cfg, apps: []balance.Info{instanceOf(a, "m1")}})
	nc, br := r.send(t, "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nfirst\r\n")
	resp, err := http.ReadResponse(br, nil)
	if err != nil {
		t.Fatal(err)
	}
	for i, event := range []string{"first", "second", "third"} {
		if i > 0 {
			<-time.After(2 * cfg.Timeouts.Body) // the client is silent
			fmt.Fprintf(nc, "%x\r\n%s\r\n", len(event), event)
		}
		b := make([]byte, len(event))
		if _, err := io.ReadFull(resp.Body, b); err != nil || string(b) != event {
			t.Fatalf("%q %v", b, err)
		}
	}
	io.WriteString(nc, "0\r\n\r\n")
	if b, err := io.ReadAll(resp.Body); len(b) > 0 || err != nil {
		t.Errorf("at the end: %q %v", b, err)
	}
	checkUntouched(t, r, a)
}

// When a client closes an idle stream, the app's connection ends. When the app ends the
// stream, the client's does.
func TestEventStream_endsOfStreams(t *testing.T) {
	t.Parallel()
	ended := make(chan struct{})
	r, a := one(t, func(nc net.Conn) {
		br := bufio.NewReader(nc)
		if _, err := http.ReadRequest(br); err != nil {
			return
		}
		io.WriteString(nc, head200+"Content-Type: text/event-stream\r\n\r\n")
		br.ReadByte()
		close(ended)
	})
	nc, br := r.send(t, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	rawHead(t, br)
	nc.Close()
	receive(t, "the app notices", ended)
	checkUntouched(t, r, a)

	gone := startApp(t, "a1", func(nc net.Conn) {
		nc.Read(make([]byte, 4096))
		io.WriteString(nc, head200+"Transfer-Encoding: chunked\r\n\r\n9\r\ndata: 0\n\n\r\n")
		nc.(*net.TCPConn).SetLinger(0)
	})
	r = startRig(t, setup{apps: []balance.Info{instanceOf(gone, "m1")}})
	_, br = r.send(t, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	resp, err := http.ReadResponse(br, nil)
	if err != nil {
		t.Fatal(err)
	}
	if b, err := io.ReadAll(resp.Body); err == nil || len(b) > 9 {
		t.Errorf("a stream that broke ended well: %q", b)
	}
}

// The same with TLS: each event arrives before the next one is sent.
func TestEventStream_throughTLS(t *testing.T) {
	t.Parallel()
	next := make(chan string)
	a := startApp(t, "a1", func(nc net.Conn) {
		if _, err := http.ReadRequest(bufio.NewReader(nc)); err != nil {
			return
		}
		for s := range next {
			io.WriteString(nc, s)
		}
	})
	p, err := New(Options{Loops: newLoops(t, 0), Config: routeConfig(func(*route.Route) {}), Sessions: newSessions(), TagKey: []byte("secret")})
	if err != nil {
		t.Fatal(err)
	}
	p.SetInstances([]balance.Info{instanceOf(a, "m1")})
	lender := httptest.NewTLSServer(nil) // for its certificate
	lender.Close()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := serveRigOn(t, p, &listener.TLS{Listener: ln, Config: &tls.Config{Certificates: lender.TLS.Certificates}})
	nc, err := tls.Dial("tcp", r.addr, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	nc.SetDeadline(time.Now().Add(eventTimeout))
	io.WriteString(nc, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	next <- head200 + "Content-Type: text/event-stream\r\n\r\n"
	resp, err := http.ReadResponse(bufio.NewReader(nc), nil)
	if err != nil {
		t.Fatal(err)
	}
	for n := range 5 {
		event := fmt.Sprintf("data: %d\n\n", n)
		next <- event
		b := make([]byte, len(event))
		if _, err := io.ReadFull(resp.Body, b); err != nil || string(b) != event {
			t.Fatalf("%q %v", b, err)
		}
	}
	close(next)
	if _, err := io.ReadAll(resp.Body); err != nil {
		t.Error(err)
	}
	checkUntouched(t, r, a)
}
