package proxy

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/fcgi"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// The integration tests use php-fpm on unix sockets. These servers are Go's, on TCP.
func TestFastCGI_overTCP(t *testing.T) {
	t.Parallel()
	var apps []balance.Info
	for _, name := range []string{"a1", "a2"} {
		ln := listen(t)
		t.Cleanup(func() { _ = ln.Close() })
		go fcgi.Serve(ln, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) { //nolint:errcheck // until ln is closed
			body, _ := io.ReadAll(q.Body)
			_, _ = fmt.Fprintf(w, "%s %s %s", name, fcgi.ProcessEnv(q)["DOCUMENT_URI"], body)
		}))
		apps = append(apps, balance.Info{Service: "shop", ID: name, Member: "m1", Addr: ln.Addr().String(), Protocol: upstream.FastCGI, Weight: 100, Health: balance.Passing})
	}
	cfg, site := route.Default(), route.DefaultRoute("shop")
	site.Files.Root, site.FastCGI.Scripts = t.TempDir(), []string{"/index.php", "/admin/index.php"}
	below := site
	below.Name, below.Path, below.StripPrefix = "below", "/shop/", true
	cfg.Routes = []route.Route{site, below}
	r := startRig(t, setup{cfg: cfg, apps: []balance.Info{apps[0]}})

	nc, br := r.send(t, "")
	for _, c := range [][2]string{{"/cart", "200 a1 /index.php hi"}, {"/shop/admin?a", "308 /shop/admin/?a"}, {"/shop/admin/", "200 a1 /admin/index.php hi"}} {
		_, _ = io.WriteString(nc, "POST "+c[0]+" HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\nhi")
		resp, body := read(t, br, "POST")
		if got := fmt.Sprint(resp.StatusCode, " ", cmp.Or(resp.Header.Get("Location"), body)); got != c[1] {
			t.Errorf("%s: %q, want %q", c[0], got, c[1])
		}
	}

	_, cookie, _ := r.get(t, "")
	apps[0].Draining = true
	r.SetInstances(apps)
	for range 2 {
		old, _, _ := r.get(t, cookie)
		if fresh, _, _ := r.get(t, ""); old != "a1" || fresh != "a2" {
			t.Errorf("during a drain its client is at %s, a new one at %s", old, fresh)
		}
	}
}

func TestFastCGI_instanceThatAppearsDuringARequestGetsNoPartOfIt(t *testing.T) {
	t.Parallel()
	begun, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	busy := instanceOf(startApp(t, "http", func(net.Conn) { close(begun); <-release }), "m1")
	busy.MaxConnections = 1
	cfg, site := route.Default(), route.DefaultRoute("shop")
	site.Files.Root, site.Queue.Timeout = t.TempDir(), eventTimeout
	cfg.Routes = []route.Route{site}
	r := startRig(t, setup{cfg: cfg, apps: []balance.Info{busy}})
	r.send(t, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n")
	receive(t, "the first request", begun)
	_, br := r.send(t, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\nhalf")
	eventually(t, "a waiting request", func() bool { return r.queueLength("shop") == 1 })

	got := make(chan []byte, 1)
	php := instanceOf(startApp(t, "php", func(nc net.Conn) { all, _ := io.ReadAll(nc); got <- all }), "m1")
	php.Protocol = upstream.FastCGI
	r.SetInstances([]balance.Info{php})
	wantBufferedResponse(t, br, 503, "the service has changed to FastCGI during the request\n")
	if all := receive(t, "the end of the connection", got); len(all) > 0 {
		t.Errorf("the instance got %q", all)
	}
}

// A request waits in the backlog of a busy php-fpm, whose worker later runs the script with what it can read.
func TestFastCGI_serverGetsTheWholeBodyAfterATimeout(t *testing.T) {
	t.Parallel()
	const size = 32 << 20 // more than the kernel buffers
	ln := listen(t)
	t.Cleanup(func() { _ = ln.Close() })
	php := balance.Info{Service: "shop", ID: "php", Member: "m1", Addr: ln.Addr().String(), Protocol: upstream.FastCGI, Weight: 100, Health: balance.Passing}
	cfg, site := route.Default(), route.DefaultRoute("shop")
	site.Files.Root, site.Timeouts.Send = t.TempDir(), time.Second
	cfg.Routes = []route.Route{site}
	r := startRig(t, setup{cfg: cfg, apps: []balance.Info{php}})
	body := strings.Repeat("1234567.", size/8)
	_, br := r.send(t, fmt.Sprintf("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", size, body))
	wantBufferedResponse(t, br, 504, "the instance did not answer in time\n")

	got := make(chan []byte, 1)
	go fcgi.Serve(ln, http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) { //nolint:errcheck // until ln is closed
		all, _ := io.ReadAll(q.Body)
		got <- all
	}))
	if all := receive(t, "the script's end", got); string(all) != body {
		t.Errorf("the script got %d bytes", len(all))
	}
	eventually(t, "a freed buffer", func() bool { return r.server.Spool.Used() == 0 })
}

// A chunked upload may be as large as proxy.limits.buffer, and takes none of that from other clients.
func TestFastCGI_chunkedUploadLeavesRoomForOthers(t *testing.T) {
	t.Parallel()
	const most = 4 << 20
	ln := listen(t)
	t.Cleanup(func() { _ = ln.Close() })
	go fcgi.Serve(ln, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) { //nolint:errcheck // until ln is closed
		n, _ := io.Copy(io.Discard, q.Body)
		_, _ = fmt.Fprint(w, n)
	}))
	php := balance.Info{Service: "shop", ID: "php", Member: "m1", Addr: ln.Addr().String(), Protocol: upstream.FastCGI, Weight: 100, Health: balance.Passing}
	cfg, site := route.Default(), route.DefaultRoute("shop")
	site.Files.Root, cfg.Limits.Buffer = t.TempDir(), most
	cfg.Routes = []route.Route{site}
	r := startRig(t, setup{cfg: cfg, apps: []balance.Info{php}})
	chunk := func(size int) string {
		return fmt.Sprintf("POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n", size, strings.Repeat("x", size))
	}
	r.send(t, chunk(most))
	r.awaitBuffered(t, most)
	_, br := r.send(t, chunk(most)+"0\r\n\r\n")
	wantBufferedResponse(t, br, 200, fmt.Sprint(most))
	_, br = r.send(t, chunk(most+1)+"0\r\n\r\n")
	wantBufferedResponse(t, br, 413, "the body is longer than is allowed here: 4MiB (proxy.limits.buffer)\n")
}

func TestFastCGI_413NamesTheLimit(t *testing.T) {
	t.Parallel()
	for want, limits := range map[string][3]int64{
		": 1MiB (limits.request_body)": {1 << 20, 2 << 20, 3 << 20},
		": 2MiB (the route's buffer)":  {0, 2 << 20, 3 << 20},
		": 3MiB (proxy.limits.buffer)": {0, 4 << 20, 3 << 20},
		"B (free disk space)":          {0, 0, 3 << 20},
	} {
		php := instanceOf(startApp(t, "php", func(net.Conn) {}), "m1")
		php.Protocol = upstream.FastCGI
		cfg, site := route.Default(), route.DefaultRoute("shop")
		site.Files.Root, site.MaxBody, site.Buffer, cfg.Limits.Buffer = t.TempDir(), limits[0], limits[1], limits[2]
		cfg.Routes = []route.Route{site}
		_, br := startRig(t, setup{cfg: cfg, apps: []balance.Info{php}}).send(t, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 900000000000000000\r\n\r\n")
		if resp, body := read(t, br, "POST"); resp.StatusCode != 413 || !strings.Contains(body, want) || resp.Header.Get("Retry-After") != "" {
			t.Errorf("%s %q, want 413 with %q", resp.Status, body, want)
		}
	}
}
