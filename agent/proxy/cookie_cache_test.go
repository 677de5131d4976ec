package proxy

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/proxy/balance"
)

func h1Client(t testing.TB) *http.Client {
	tr := &http.Transport{DisableCompression: true}
	t.Cleanup(tr.CloseIdleConnections)
	return &http.Client{Transport: tr}
}

// A shared cache in front must not store a response to which the proxy has added its cookie, or
// several users get one session. All other responses stay as the application sent them.
func TestCookie_keepsResponseOutOfSharedCaches(t *testing.T) {
	t.Parallel()
	type response struct{ sent, withCookie string } // Cache-Control
	responses := map[string]response{
		"/none":     {"", "private"},
		"/public":   {"public, max-age=60", "public, max-age=60"}, // it gets no cookie
		"/no-cache": {"no-cache", "no-cache|private"},
		"/private":  {"max-age=60, Private", "max-age=60, Private"},
		"/no-store": {"no-store", "no-store"},
	}
	a := startApp(t, "a1", func(nc net.Conn) {
		for br := bufio.NewReader(nc); ; {
			q, err := http.ReadRequest(br)
			if err != nil {
				return
			}
			line := ""
			if sent := responses[q.URL.Path].sent; sent != "" {
				line = "Cache-Control: " + sent + "\r\n"
			}
			fmt.Fprintf(nc, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n%s\r\n", line)
		}
	})
	for _, v := range []version{{"HTTP1", "http", "", startRig, h1Client}, {"HTTP2", "http", "", startRig, h2Client}, {"HTTP3", "https", "", startH3Rig, h3Client}} {
		_, c := startStreams(t, v, h2cConfig(), []balance.Info{instanceOf(a, "m1")})
		for path, r := range responses {
			q := h2Request(t, "GET", c.base+path, nil)
			for _, want := range []string{r.withCookie, r.sent} {
				resp, _ := h2Do(t, c.c, q)
				if got := strings.Join(resp.Header.Values("Cache-Control"), "|"); got != want {
					t.Errorf("%s %s: Cache-Control %q with cookies %v, want %q", v.name, path, got, resp.Cookies(), want)
				}
				for _, cookie := range resp.Cookies() {
					q.AddCookie(cookie)
				}
			}
		}
	}
}
