package proxy

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

const (
	switchedToWebSocket = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
	closeFrame1001      = "\x88\x02\x03\xe9"
)

// sendThenEcho responds to a request with text, and then returns all that it receives.
func sendThenEcho(text string) func(net.Conn) {
	return func(nc net.Conn) {
		br := bufio.NewReader(nc)
		if _, err := http.ReadRequest(br); err == nil {
			_, _ = io.WriteString(nc, text)
			_, _ = io.Copy(nc, br)
		}
	}
}

func wantNext(t *testing.T, r io.Reader, want string) {
	t.Helper()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(r, got); err != nil || string(got) != want {
		t.Fatalf("got %q, %v; want %q", got, err, want)
	}
}

func TestEndStreams_closeFrameFollowsTheFrame(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, loops int) {
		r, next := loggedIn(t, loops, accesslog.Config{}, route.Default(), instanceOf(startApp(t, "a1", sendThenEcho(switchedToWebSocket+"\x81\x02hi")), "m1"))
		nc, ws := r.send(t, fmt.Sprintf(handshake, "Upgrade", "websocket"))
		rawHead(t, ws)
		wantNext(t, ws, "\x81\x02hi")
		r.EndStreams("m2", time.Hour)
		_, _ = io.WriteString(nc, "\x81\x05he")
		wantNext(t, ws, "\x81\x05he")
		r.EndStreams("m1", time.Hour)
		_, _ = io.WriteString(nc, "llo\x81\x04late")
		wantNext(t, ws, "llo"+closeFrame1001)
		_ = nc.Close()
		if l := next(); l.End != "stopped" {
			t.Errorf("the access log has %+v", l)
		}
	})
}

func TestEndStreams_webSocketOverHTTP2(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, loops int) {
		r := startRig(t, setup{cfg: h2cConfig(), loops: loops, apps: []balance.Info{instanceOf(startApp(t, "a1", sendThenEcho(switchedToWebSocket)), "m1")}})
		p := h2Raw(t, r.addr)
		p.headers(1, false, ":method", "CONNECT", ":protocol", "websocket", ":scheme", "http", ":path", "/", ":authority", "x", "sec-websocket-version", "13")
		p.frame(1)
		eventually(t, "a tunnel", func() bool { return len(r.server.Status().Tunnels) == 1 })
		r.EndStreams("", time.Hour)
		if f, ok := p.frame(1).(interface{ Data() []byte }); !ok || string(f.Data()) != closeFrame1001 {
			t.Errorf("the client gets %v", f)
		}
	})
}

func TestEndStreams_eventStreamEndsComplete(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, loops int) {
		for _, rest := range []string{"\r\ndata: 1\n\n", "Transfer-Encoding: chunked\r\n\r\n9\r\ndata: 1\n\n\r\n"} {
			var first sync.Once
			a := startApp(t, "a1", func(nc net.Conn) { // an event loop needs an idle connection
				first.Do(func() {
					_, _ = http.ReadRequest(bufio.NewReader(nc))
					_, _ = io.WriteString(nc, "HTTP/1.1 204 No Content\r\n\r\n")
				})
				sendThenEcho("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream; charset=utf-8\r\n" + rest)(nc)
			})
			r, _ := loggedIn(t, loops, accesslog.Config{}, route.Default(), instanceOf(a, "m1"))
			nc, br := r.send(t, plainGet)
			read(t, br, "GET")
			_, _ = io.WriteString(nc, plainGet)
			resp, err := http.ReadResponse(br, nil)
			if err != nil {
				t.Fatal(err)
			}
			wantNext(t, resp.Body, "data: 1\n\n")
			if r.HasRequestBefore(time.Now()) {
				t.Error("a stop would wait for the stream")
			}
			r.EndStreams("", time.Hour)
			if more, err := io.ReadAll(resp.Body); err != nil || len(more) > 0 || r.awaitIdle(t).Failures > 0 {
				t.Errorf("the stream ends with %q, %v; %+v", more, err, r.Totals())
			}
			_ = resp.Body.Close()
		}
	})
}
