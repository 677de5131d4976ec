package proxy

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// answersPath returns an application that answers each request with the text that its path names.
func answersPath(texts map[string]string) func(net.Conn) {
	return func(nc net.Conn) {
		for in := bufio.NewReader(nc); ; {
			q, err := http.ReadRequest(in)
			if err != nil {
				return
			}
			if _, err := io.WriteString(nc, texts[q.URL.Path]); err != nil {
				return
			}
		}
	}
}

// nginx 1.22 and HAProxy 2.6 both accept each of these.
func TestUntidyResponse_isForwardedCleanly(t *testing.T) {
	t.Parallel()
	const status, sized, chunked = "HTTP/1.1 200 OK\r\n", "Content-Length: 2\r\n\r\nok", "Transfer-Encoding: chunked\r\n\r\n"
	for name, text := range map[string]string{
		"line feeds":             "HTTP/1.1 200 OK\nX: y\nContent-Length: 2\n\nok",
		"control byte":           status + "Set-Cookie: a=b\x01c\x7f\r\n" + sized,
		"spaces in the status":   "HTTP/1.1  200\tO\x01K\r\n" + sized,
		"another version":        "HTTP/2.0 200 OK\r\n" + sized,
		"list of lengths":        status + "Content-Length: 2, 02\r\n\r\nok",
		"empty coding":           status + "Transfer-Encoding: \r\n" + sized,
		"comma after the coding": status + "Transfer-Encoding: chunked,\r\n\r\n2\r\nok\r\n0\r\n\r\n",
		"chunks in HTTP/1.0":     "HTTP/1.0 200 OK\r\n" + chunked + "2\r\nok\r\n0\r\n\r\n",
		"padded chunk sizes":     status + chunked + "1  \r\no\r\n1\t;a\x01\r\nk\r\n0 \r\n\r\n",
		"many zeros":             status + chunked + "00000000000000000002\r\nok\r\n0\r\n\r\n",
		"line feeds in chunks":   status + chunked + "1\no\n1\nk\n0\nX: y\x01\n\n",
		"untidy interim":         "HTTP/1.1 103 Early Hints\nLink: a\n\n" + status + sized,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startApp(t, "a", answersPath(map[string]string{"/": status + sized, "/untidy": text}))
			r := startRig(t, setup{cfg: routeConfig(func(*route.Route) {}), apps: []balance.Info{instanceOf(a, "m1")}})
			// The first untidy response comes in a goroutine, the second one in an event loop.
			nc, in := r.send(t, "")
			for n, path := range []string{"/untidy", "/", "/untidy", "/"} {
				if _, err := io.WriteString(nc, "GET "+path+" HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
					t.Fatal(err)
				}
				var raw strings.Builder
				tee := bufio.NewReader(io.TeeReader(in, &raw))
				resp, body := read(t, tee, "GET")
				if resp.StatusCode == http.StatusEarlyHints {
					resp, body = read(t, tee, "GET")
				}
				bare := strings.ReplaceAll(raw.String(), "\r\n", "")
				if resp.StatusCode != 200 || body != "ok" || strings.ContainsAny(bare, "\r\n\x01\x7f") {
					t.Fatalf("response %d: %q", n, raw.String())
				}
			}
			if _, seen := a.conns(); seen != 3 {
				t.Errorf("%d connections, want a new one after each untidy response", seen)
			}
		})
	}
}

func TestInvalidResponse_isNamed(t *testing.T) {
	t.Parallel()
	const twice = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"
	a := startApp(t, "a", answersPath(map[string]string{"/": twice}))
	r, log := startEjectingRig(t, routeConfig(func(*route.Route) {}), instanceOf(a, "m1"))
	resp, body := r.request(t, "/", "")
	if resp.StatusCode != 502 || !strings.Contains(body, "response was invalid") || log.count("Transfer-Encoding") != 1 {
		t.Errorf("%s %q; log:\n%s", resp.Status, body, log.String())
	}
}

func TestRedirect_toTheInstancesPortIsCorrected(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a", func(nc net.Conn) {
		if _, err := http.ReadRequest(bufio.NewReader(nc)); err == nil {
			_, port, _ := net.SplitHostPort(nc.LocalAddr().String())
			_, _ = io.WriteString(nc, "HTTP/1.0 301 Moved\r\nLocation: http://x:"+port+"/docs/?a=b\r\n\r\n")
		}
	})
	r := startRig(t, setup{cfg: routeConfig(func(*route.Route) {}), apps: []balance.Info{instanceOf(a, "m1")}})
	if resp, _ := r.request(t, "/docs", ""); resp.Header.Get("Location") != "http://x/docs/?a=b" {
		t.Error(resp.Header)
	}
}
