package proxy

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/proxy/route"
)

// startBuffering starts a proxy whose instances have one worker each.
func startBuffering(t *testing.T, s setup, each, total int64, handlers ...func(net.Conn)) *rig {
	t.Helper()
	s.cfg = route.Default()
	s.cfg.Routes = []route.Route{route.DefaultRoute("shop")}
	s.cfg.Routes[0].Buffer, s.cfg.Routes[0].Queue.Timeout, s.cfg.Limits.Buffer = each, eventTimeout, total
	s.cfg.Routes[0].Retry.Within = eventTimeout
	for n, handle := range handlers {
		i := instanceOf(startApp(t, fmt.Sprint("a", n), handle), "m1")
		i.MaxConnections = 1
		s.apps = append(s.apps, i)
	}
	r := startRig(t, s)
	t.Cleanup(func() { r.awaitBuffered(t, 0) })
	return r
}

func (r *rig) awaitBuffered(t *testing.T, n int64) {
	t.Helper()
	eventually(t, fmt.Sprint(n, " buffered bytes"), func() bool { return r.server.Spool.Used() == n })
}

// returnsSizedBody reads only bodies with a length, as a WSGI application does.
func returnsSizedBody(nc net.Conn) {
	if q, err := http.ReadRequest(bufio.NewReader(nc)); err == nil {
		body, _ := io.ReadAll(io.LimitReader(q.Body, q.ContentLength))
		_, _ = fmt.Fprintf(nc, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n%s%s", q.Header.Get("Expect"), body)
	}
}

func wantBufferedResponse(t *testing.T, br *bufio.Reader, status int, body string) {
	t.Helper()
	if resp, got := read(t, br, "POST"); resp.StatusCode != status || body != "" && got != body {
		t.Fatalf("%s with %d bytes %.40q, want %d with %d bytes", resp.Status, len(got), got, status, len(body))
	}
}

func TestBuffer_slowClientsHoldNoWorker(t *testing.T) {
	t.Parallel()
	r := startBuffering(t, setup{}, 32<<20, 1<<30, returnsSizedBody)
	body := strings.Repeat("0123456", 2<<20) // more than the kernel buffers
	slow, br := r.send(t, "POST / HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n")
	wantBufferedResponse(t, br, 100, "")
	_, _ = fmt.Fprintf(slow, "%x\r\n%s\r\n", len(body), body)
	r.awaitBuffered(t, int64(len(body)))
	r.get(t, "") // while the client sends

	_, _ = io.WriteString(slow, "0\r\n\r\nPOST / HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\n\r\nnext")
	if _, err := br.Peek(1); err != nil {
		t.Fatal(err)
	}
	r.get(t, "") // while it does not read
	wantBufferedResponse(t, br, 200, body)
	wantBufferedResponse(t, br, 200, "next")
}

func TestBuffer_limits(t *testing.T) {
	t.Parallel()
	r := startBuffering(t, setup{}, 100_000, 150_000, returnsSizedBody)
	const post, chunked = "POST / HTTP/1.1\r\nHost: x\r\n", "Transfer-Encoding: chunked\r\n\r\n"
	want := func(status int, rest string, bytes int) {
		t.Helper()
		nc, br := r.send(t, post+rest+strings.Repeat("x", bytes))
		wantBufferedResponse(t, br, status, "")
		_ = nc.Close()
	}
	want(413, "Expect: 100-continue\r\nContent-Length: 100001\r\n\r\n", 0)
	want(413, chunked+"fffff\r\n", 100_001)
	want(400, chunked+"no\r\n", 0)

	slow, _ := r.send(t, post+"Content-Length: 100000\r\n\r\n"+strings.Repeat("x", 90_000))
	r.awaitBuffered(t, 90_000)
	want(503, "Content-Length: 70000\r\n\r\n", 0)
	want(503, chunked+"fffff\r\n", 70_000)
	_ = slow.Close()
	r.awaitBuffered(t, 0)
	want(200, "Content-Length: 100000\r\n\r\n", 100_000)
}

func TestBuffer_retrySendsTheWholeBodyOverHTTP2(t *testing.T) {
	t.Parallel()
	first := make(chan struct{}, 1)
	failsOnce := func(nc net.Conn) {
		select {
		case first <- struct{}{}:
			_, _ = io.CopyN(io.Discard, nc, 200_000)
		default:
			returnsSizedBody(nc)
		}
	}
	r := startBuffering(t, setup{secure: true}, 1<<20, 1<<30, failsOnce, failsOnce)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	body := strings.Repeat("0123456", 100_000)
	q, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+r.addr, io.MultiReader(strings.NewReader(body)))
	resp, err := transport.RoundTrip(q)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close() //nolint:errcheck // it is only read
	if got, err := io.ReadAll(resp.Body); err != nil || string(got) != body || resp.ProtoMajor != 2 {
		t.Errorf("%s %s with %d bytes: %v", resp.Proto, resp.Status, len(got), err)
	}
}

func TestBuffer_streamsAndShowsABrokenResponse(t *testing.T) {
	t.Parallel()
	seen := make(chan struct{})
	r := startBuffering(t, setup{}, 1<<20, 1<<30, func(nc net.Conn) {
		_, _ = http.ReadRequest(bufio.NewReader(nc))
		_, _ = io.WriteString(nc, "HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\nfirst")
		<-seen
		_, _ = io.WriteString(nc, "last")
	})
	_, br := r.send(t, getRequest)
	resp, err := http.ReadResponse(br, nil)
	close(seen)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close() //nolint:errcheck // it is only read
	if got, err := io.ReadAll(resp.Body); err == nil || string(got) != "firstlast" {
		t.Errorf("%q, %v", got, err)
	}
}

// A deployment does not wait for a request that is still being buffered, so that must go to the new version.
func TestBuffer_instanceMovesDuringAnUpload(t *testing.T) {
	t.Parallel()
	r := startBuffering(t, setup{}, 1<<20, 1<<30, echo("old"))
	slow, br := r.send(t, "POST / HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 3\r\n\r\n")
	wantBufferedResponse(t, br, 100, "")
	moved := slices.Clone(r.input)
	moved[0].Addr = startApp(t, "new", returnsSizedBody).addr()
	r.SetInstances(moved)
	_, _ = io.WriteString(slow, "new")
	wantBufferedResponse(t, br, 200, "new")
}

// The second request finds an idle connection, so an event loop begins its response.
func TestBuffer_takesOverFromAnEventLoop(t *testing.T) {
	t.Parallel()
	for _, client := range []struct{ secure, h2 bool }{{}, {secure: true}, {true, true}} {
		body := strings.Repeat("0123456", 2<<20)
		r := startBuffering(t, setup{secure: client.secure}, 32<<20, 1<<30, raw(nil, fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body)))
		transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: client.h2}
		t.Cleanup(transport.CloseIdleConnections)
		q, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+r.addr, nil)
		if client.secure {
			q.URL.Scheme = "https"
		}
		for range 2 {
			resp, err := transport.RoundTrip(q)
			if err != nil {
				t.Fatal(err)
			}
			eventually(t, "the instance is free", func() bool { return r.Counters()[0].InFlight == 0 })
			if got, err := io.ReadAll(resp.Body); err != nil || string(got) != body || resp.Body.Close() != nil {
				t.Errorf("%+v: %d bytes, %v", client, len(got), err)
			}
		}
	}
}
