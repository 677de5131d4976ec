package proxy

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// startSharing starts a buffering proxy behind a trusted one.
func startSharing(t *testing.T, each, total int64, handle func(net.Conn)) *rig {
	t.Helper()
	cfg := route.Default()
	cfg.Routes = []route.Route{route.DefaultRoute("shop")}
	cfg.Routes[0].Buffer, cfg.Limits.Buffer = each, total
	cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	return startRig(t, setup{cfg: cfg, apps: []balance.Info{instanceOf(startApp(t, "a1", handle), "m1")}})
}

func postFrom(client string, length, sent int) string {
	return fmt.Sprintf("POST / HTTP/1.1\r\nHost: x\r\nX-Forwarded-For: %s\r\nContent-Length: %d\r\n\r\n%s", client, length, strings.Repeat("x", sent))
}

func TestBuffer_uploadsOfOneClientHaveAShare(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		clients [3]string
		third   int
	}{
		"one address":             {[3]string{"192.0.2.1", "192.0.2.1", "192.0.2.1"}, 503},
		"one IPv6 network":        {[3]string{"2001:db8::1", "2001:db8::2", "2001:db8::3"}, 503},
		"other spellings":         {[3]string{"192.0.2.1", "::ffff:192.0.2.1", "192.0.2.9, 192.0.2.1:80"}, 503},
		"three clients":           {[3]string{"192.0.2.1", "2001:db8::1", "2001:db8:0:1::1"}, 200},
		"a proxy that names none": {[3]string{}, 200},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startSharing(t, 100_000, 400_000, returnsSizedBody)
			for i, client := range c.clients[:2] {
				r.send(t, postFrom(client, 100_000, 90_000))
				r.awaitBuffered(t, int64(i+1)*90_000)
			}
			_, br := r.send(t, postFrom(c.clients[2], 100_000, 100_000))
			if resp, body := read(t, br, "POST"); resp.StatusCode != c.third || c.third == 503 && !strings.Contains(body, "its share") {
				t.Errorf("the third upload: %s %.80q", resp.Status, body)
			}
			r.awaitBuffered(t, 2*90_000) // the buffers of a request are freed after its response
			_, br = r.send(t, postFrom("198.51.100.1", 100_000, 100_000))
			wantBufferedResponse(t, br, 200, "")
		})
	}
}

func TestBuffer_unreadResponsesOfOneClientHaveAShare(t *testing.T) {
	t.Parallel()
	const total = 1 << 20
	large := strings.Repeat("0123456", 2<<20) // more than the kernel buffers
	r := startSharing(t, total, total, func(nc net.Conn) {
		q, err := http.ReadRequest(bufio.NewReader(nc))
		if err != nil {
			return
		}
		_, _ = io.Copy(io.Discard, q.Body)
		_, _ = io.WriteString(nc, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n")
		if q.Method == http.MethodGet {
			_, _ = io.WriteString(nc, large)
		}
	})
	var unread []*bufio.Reader
	for range 3 {
		_, br := r.send(t, "GET / HTTP/1.1\r\nHost: x\r\nX-Forwarded-For: 192.0.2.1\r\n\r\n")
		unread = append(unread, br)
	}
	eventually(t, "buffered responses", func() bool { return r.server.Spool.Used() > total/16 })
	_, br := r.send(t, postFrom("192.0.2.2", total/4*3, total/4*3)) // all that the share leaves
	wantBufferedResponse(t, br, 200, "")
	eventually(t, "no more than the share", func() bool { return r.server.Spool.Used() <= total/4 })
	for _, br := range unread {
		wantBufferedResponse(t, br, 200, large)
	}
}
