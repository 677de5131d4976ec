package proxy

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/internal/logtest"
)

// webSite has files, an application, and routes that use every step.
type webSite struct {
	dir, large string
	apps       []balance.Info
	cfg        route.Config
}

// webApp responds with the request's target and headers, and with the headers that its query names.
func webApp(w http.ResponseWriter, q *http.Request) {
	for name, values := range q.URL.Query() {
		w.Header()[name] = values
	}
	for name, values := range q.Header {
		w.Header()["Got-"+name] = values
	}
	w.Header().Set("Got-Target", q.RequestURI)
	if status, err := strconv.Atoi(q.URL.Query().Get("Status")); err == nil {
		w.WriteHeader(status)
	}
	if !q.URL.Query().Has("Empty") {
		_, _ = io.WriteString(w, "app")
	}
}

func newWebSite(t *testing.T) *webSite {
	t.Helper()
	var large []byte
	for i := range 50_000 {
		large = fmt.Appendf(large, "%d,", i)
	}
	s := &webSite{dir: t.TempDir(), large: string(large), cfg: route.Default()}
	for name, text := range map[string]string{
		"public/a.txt": "0123456789", "public/empty.txt": "", "public/large.txt": s.large, "public/medium.txt": s.large[:40_000],
		"public/index.html": "home", "public/docs/index.html": "docs", "public/ü b.txt": "umlaut", "public/data/a.txt": "secret",
		"public/s.css": "plain", "public/s.css.gz": "gzipped", "public/s.css.br": "brotli", "public/.env": "secret", "public/a.php": "secret",
		"private/report.txt": "report", "503.html": "sorry", "public/app.fcgi": "secret", "public/docs/a.pl": "secret",
	} {
		path, then := filepath.Join(s.dir, name), time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644), os.Chtimes(path, then, then)); err != nil {
			t.Fatal(err)
		}
	}
	app := httptest.NewServer(http.HandlerFunc(webApp))
	t.Cleanup(app.Close)
	s.apps = []balance.Info{{Service: "shop", ID: "a1", Member: "m1", Addr: app.Listener.Addr().String(), Weight: 100, Health: balance.Passing}}
	s.cfg.H2C, s.cfg.Headers.Response = true, option.Map{"X-Site": "all"}
	s.cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	add := func(name, service string) *route.Route {
		r := route.DefaultRoute(service)
		r.Name, r.Path = name, "/"+name+"/"
		s.cfg.Routes = append(s.cfg.Routes, r)
		return &s.cfg.Routes[len(s.cfg.Routes)-1]
	}
	r := add("shop", "shop")
	r.Path, r.Files = "/", route.Files{Root: s.dir + "/public", AccelRedirect: option.Map{"/protected/": s.dir + "/private"}}
	r.FastCGI.Scripts = []string{"/index.php", "/app.fcgi", "/docs/*.pl", "/*"}
	r = add("static", "static")
	r.Path, r.StripPrefix, r.Files = "/static", true, route.Files{Root: s.dir + "/public", MaxAge: time.Hour}
	r.Headers.Response = option.Map{"Vary": "Origin"}
	r = add("pragma", "pragma")
	r.Files.Root, r.Headers.Response = s.dir+"/public", option.Map{"Pragma": "no-cache"}
	r = add("git", "shop")
	r.StripPrefix, r.Headers = true, route.Headers{Request: option.Map{"X-Role": "guest"}, Response: option.Map{"X-Powered-By": ""}, Cookies: "Secure"}
	r = add("down", "down")
	r.ErrorPage, r.Headers.Response = s.dir+"/{status}.html", option.Map{"Cache-Control": "max-age=60"}
	r = add("cached", "shop")
	r.Sticky.Enabled, r.Headers.Response = false, option.Map{"Cache-Control": "max-age=60", "CDN-Cache-Control": "max-age=99", "Expires": ""}
	add("uncached", "shop").Headers.Response = option.Map{"Cache-Control": "no-store"}
	add("admin", "shop").Allow = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	add("data", "data").Respond.Status = 404
	add("old", "old").Respond = route.Respond{Status: 301, Location: "https://new.test{target}"}
	add("api", "shop").Sticky.Enabled = false
	add("login", "shop").RateLimit = route.RateLimit{Requests: 3, Per: 24 * time.Hour}
	return s
}

// fetch sends "METHOD target|Header: value|…" with the target byte for byte.
func (s *streamClient) fetch(request string) (*http.Response, string) {
	s.t.Helper()
	parts := strings.Split(request, "|")
	method, target, _ := strings.Cut(parts[0], " ")
	q := h2Request(s.t, method, s.base+target, nil)
	q.Header.Set("Accept-Encoding", "identity")
	for _, line := range parts[1:] {
		name, value, _ := strings.Cut(line, ": ")
		q.Header.Set(name, value)
	}
	s.c.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return h2Do(s.t, s.c, q)
}

// expect compares the response with "status body|Header: value|…". A final "*" matches any rest.
func (s *streamClient) expect(request, want string) {
	s.t.Helper()
	resp, body := s.fetch(request)
	for i, part := range strings.Split(want+"|X-Site: all", "|") {
		got := fmt.Sprint(resp.StatusCode, " ", body)
		if name, _, _ := strings.Cut(part, ": "); i > 0 {
			got = name + ": " + strings.Join(resp.Header.Values(name), ", ")
		}
		if stem, wild := strings.CutSuffix(part, "*"); got != part && (!wild || !strings.HasPrefix(got, stem)) {
			s.t.Errorf("%s: got %.80q, want %.80q", request, got, part)
		}
	}
}

func overAllVersions(t *testing.T, run func(*testing.T, version)) {
	t.Run("HTTP1", func(t *testing.T) { t.Parallel(); run(t, version{"HTTP1", "http", "", startRig, h1Client}) })
	overStreams(t, run)
}

func TestSteps_inEveryVersion(t *testing.T) {
	t.Parallel()
	s := newWebSite(t)
	overAllVersions(t, func(t *testing.T, v version) {
		r, c := startStreams(t, v, s.cfg, s.apps)
		for _, tc := range [][2]string{
			// These begin in an event loop, where there is one.
			{"GET /api/x", "200 app|Set-Cookie: |Got-Rondel-Session: |Got-X-Real-Ip: 127.0.0.1"},
			{"GET /git/a%2Fb//c?X-Powered-By=1|X-Role: root|X_Role: root", "200 app|Got-Target: /a%2Fb//c?X-Powered-By=1|Got-X-Forwarded-Prefix: /git|Got-X-Role: guest|Got-X_role: |X-Powered-By: "},
			{"GET /git/?Set-Cookie=a%3D1|X-Forwarded-Prefix: /x/", "200 app|Set-Cookie: a=1; Secure, RONDEL=*|Got-X-Forwarded-Prefix: /x/git"},
			{"GET /git/?Cache-Control=public", "200 app|Set-Cookie: |Cache-Control: public"},
			{"GET /git/?Cache-Control=s-maxage%3D9", "200 app|Set-Cookie: "},
			{"GET /git/?Cache-Control=public&Set-Cookie=a%3D1", "200 app|Cache-Control: public, private"},
			{"GET /cached/?Cache-Control=no-store", "200 app|Cache-Control: max-age=60|Cdn-Cache-Control: max-age=99|Expires: "},
			{"GET /cached/?Status=500", "500 app|Cache-Control: |Cdn-Cache-Control: "},
			{"GET /cached/?Status=404&Cache-Control=no-store&Expires=0", "404 app|Cache-Control: no-store|Expires: 0"},
			{"GET /uncached/?Status=404&Cache-Control=max-age%3D9", "404 app|Cache-Control: no-store"},
			{"GET /git/?X-Accel-Redirect=/protected/report.txt", "200 app|X-Accel-Redirect: /protected/report.txt"},
			{"GET /admin/|X-Forwarded-For: 10.1.1.1", "200 app|Got-X-Real-Ip: 10.1.1.1"},
			{"POST /?X-Accel-Redirect=/protected/report.txt", "200 report|X-Accel-Redirect: |Set-Cookie: RONDEL=*"},
			{"GET /login/", "200 app"}, {"GET /%6cogin/", "200 app"}, {"POST /login/", "200 app"},
			{"GET //login/", "429 *|Retry-After: 28*"},
			{"GET /login/|X-Forwarded-For: 10.1.1.1", "200 app"},

			{"GET /admin/|X-Real-IP: 10.1.1.1", "403 *"},
			{"POST /index.php/admin/", "403 *"},
			{"GET /admin;x/", "403 *"},
			{"GET /admin/../x", "200 app|Got-Target: /x"},
			{"GET /x/../%64ata/a.txt", "404 *"},
			{"GET /old/a%0d%0ab?c", "301 *|Location: https://new.test/old/a%0d%0ab?c|Referrer-Policy: "},
			{"GET /" + strings.Repeat("a/../", route.MaxDotSegments) + "a.txt", "200 0123456789"},
			{"GET /" + strings.Repeat("a/../", route.MaxDotSegments+1) + "a.txt", "400 the path has more than 40 segments*"},
			{"GET /down/", "503 sorry|Content-Type: text/html*|Cache-Control: no-store"},
			{"HEAD /down/", "503 |Content-Length: 5"},

			{"GET /a.txt?v=1", "200 0123456789|Content-Type: text/plain*|Set-Cookie: |Cache-Control: "},
			{"HEAD /static/a.txt", "200 |Content-Length: 10|Cache-Control: max-age=3600"},
			{"GET /empty.txt", "200 "},
			{"GET /medium.txt", "200 " + s.large[:40_000]},
			{"GET /large.txt", "200 " + s.large},
			{"GET /large.txt|Range: bytes=100000-", "206 " + s.large[100_000:]},
			{"GET /large.txt|Range: bytes=0-1,9-99999", "206 *|Content-Type: multipart/byteranges*"},
			{"GET /static/a.txt|Range: bytes=10-", "416 |Cache-Control: "},
			{"GET /static/a.txt|If-None-Match: *", "304 |Cache-Control: max-age=3600"},
			{"GET /s.css|Accept-Encoding: gzip, br", "200 brotli|Content-Encoding: br|Content-Type: text/css*|Vary: Accept-Encoding"},
			{`GET /s.css|Accept-Encoding: gzip, br;q=0|If-None-Match: "old"`, "200 gzipped|Content-Encoding: gzip"},
			{"GET /s.css", "200 plain|Vary: Accept-Encoding"},
			{"GET /static/s.css|Accept-Encoding: br", "200 brotli|Vary: Accept-Encoding, Origin"},
			{"GET //docs?a", "301 *|Location: /docs/?a"},
			{"GET /static", "301 *|Location: /static/"},
			{"GET /static/docs/", "200 docs"},
			{"GET /static/none", "404 *|Cache-Control: no-store"},
			{"GET /pragma/none", "404 *|Cache-Control: no-store|Pragma: no-cache"},
			{"GET /static/" + strings.Repeat("a", 300), "404 *"},
			{"POST /static/a.txt", "404 *"},
			{"GET /app.fcgi", "200 app"}, {"GET /docs/%61.pl", "200 app"},
			{"POST /a.txt", "200 app"}, {"GET /.env", "200 app"}, {"GET /a.php", "200 app"}, {"GET /a.txt/", "200 app"},

			{"GET /x?Empty&X-Accel-Redirect=/protected/report.txt&Content-Type=a/b&Content-Disposition=inline|Range: bytes=2-", "206 port|Content-Type: a/b|Content-Disposition: inline"},
			{"GET /x?Empty&X-Accel-Redirect=/protected/../503.html", "404 *"},
			{"GET /x?Empty&X-Accel-Redirect=/protected/u/../report.txt", "404 *"},
			{"GET /x?X-Accel-Redirect=/protected/none", "404 *"},
			{"GET /protected/report.txt|X-Accel-Redirect: /protected/report.txt", "200 app"},
		} {
			c.expect(tc[0], tc[1])
		}
		r.awaitIdle(t)
		r.SetInstances(nil)
		c.expect("GET /page", "503 *")
		if err := r.Reload(s.cfg); err != nil {
			t.Fatal(err)
		}
		c.expect("GET /login/", "429 *")
	})
}

func TestHeaders_ofEveryKindOfResponseHavePlaceholders(t *testing.T) {
	t.Parallel()
	s := newWebSite(t)
	s.cfg.Headers.Response["Echo"], s.cfg.Headers.Response["From"] = "{header:Origin}", "{client_ip} {query:q}"
	s.cfg.Routes[0].Files.Headers = option.Map{"Cache-Control": "max-age={cookie:age}"}
	overAllVersions(t, func(t *testing.T, v version) {
		_, c := startStreams(t, v, s.cfg, s.apps)
		long := strings.Repeat("a", 20_000)
		for path, status := range map[string]string{"/api/": "200", "/a.txt": "200", "/large.txt": "200", "/docs": "301", "/old/": "301", "/admin/": "403", "/down/": "503"} {
			c.expect("GET "+path+"?q=%0A|Origin: "+long, status+" *|Echo: "+long+"|From: 127.0.0.1 %0A")
			c.expect("GET "+path, status+" *|Echo: |From: 127.0.0.1*")
		}
		c.expect("GET /a.txt|Cookie: age=9", "200 *|Cache-Control: max-age=9")
	})
}

func TestSteps_withCompression(t *testing.T) {
	t.Parallel()
	s := newWebSite(t)
	s.cfg.Compress = []route.Coding{route.Gzip}
	overAllVersions(t, func(t *testing.T, v version) {
		_, c := startStreams(t, v, s.cfg, s.apps)
		for path, want := range map[string]string{"/large.txt": s.large, "/medium.txt": s.large[:40_000]} {
			resp, body := c.fetch("GET " + path + "|Accept-Encoding: gzip")
			plain, err := gzip.NewReader(strings.NewReader(body))
			if err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(plain); err != nil || string(got) != want {
				t.Errorf("%s: %d bytes, %v", path, len(got), err)
			}
			c.expect("GET "+path+"|Accept-Encoding: gzip|If-None-Match: "+resp.Header.Get("ETag"), "304 ")
			c.expect("HEAD "+path+"|Accept-Encoding: gzip", "200 |Content-Encoding: gzip")
		}
		c.expect(`PUT /api/|If-Match: W/"v1"`, `200 app|Got-If-Match: "v1"`)
	})
}

func TestFiles_clientNoticesAFileThatShrinks(t *testing.T) {
	t.Parallel()
	overAllVersions(t, func(t *testing.T, v version) {
		s := newWebSite(t)
		_, c := startStreams(t, v, s.cfg, s.apps)
		path := s.dir + "/public/large.txt"
		if err := os.Truncate(path, 1<<30); err != nil {
			t.Fatal(err)
		}
		resp, err := c.c.Get(c.base + "/large.txt")
		if err := errors.Join(err, os.Truncate(path, 0)); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = resp.Body.Close() }()
		if n, err := io.Copy(io.Discard, resp.Body); err == nil {
			t.Errorf("%d bytes look like the whole file", n)
		}
	})
}

func TestRedirectHTTPS_behindForwardedPorts(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		listening  uint16
		host, want string
	}{{8080, "x", "x"}, {8080, "[::1]", "[::1]"}, {8080, "x:80", "x"}, {8080, "x:8080", "x:8443"}, {80, "x", "x:8443"}} {
		r := startRig(t, setup{cfg: configWith(func(c *route.Config) { c.RedirectHTTPS, c.HTTPPort, c.HTTPSPort = true, tc.listening, 8443 })})
		_, br := r.send(t, "GET /a HTTP/1.1\r\nHost: "+tc.host+"\r\n\r\n")
		if resp, _ := read(t, br, "GET"); resp.Header.Get("Location") != "https://"+tc.want+"/a" {
			t.Errorf("%+v: got %s", tc, resp.Header.Get("Location"))
		}
	}
}

func TestLimits_aClientsIdleConnectionsMakeRoom(t *testing.T) {
	t.Parallel()
	const limit = 20
	for _, loops := range []int{1, -1} {
		var log logtest.Buffer
		r := startRig(t, setup{
			loops: loops, apps: []balance.Info{instanceOf(startApp(t, "a1", echo("a1")), "m1")},
			cfg:     configWith(func(c *route.Config) { c.Limits.ConnectionsPerClient, c.Timeouts.Header = limit, time.Minute }),
			options: func(o *Options) { o.Log = hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Warn}) },
		})
		for range 2 * limit {
			_, br := r.send(t, plainGet)
			read(t, br, "GET")
			eventually(t, "the limit holds", func() bool { return r.Connections().Open <= limit })
		}
		eventually(t, "a warning", func() bool {
			// Those without a request are not idle. The reset of a refused one may already fail the dial.
			if nc, err := net.Dial("tcp", r.addr); err == nil {
				t.Cleanup(func() { _ = nc.Close() })
			}
			return strings.Contains(log.String(), "connections_per_client") && strings.Contains(log.String(), "client=127.0.0.1")
		})
	}
}

func TestSteps_countARequestOnceWhenItLeavesTheEventLoop(t *testing.T) {
	t.Parallel()
	s := newWebSite(t)
	s.cfg.Routes[0].RateLimit = route.RateLimit{Requests: 3, Per: 24 * time.Hour}
	r := startRig(t, setup{cfg: s.cfg, apps: s.apps, loops: 1})
	for i, want := range []int{200, 200, 200, 429} {
		if resp, _ := r.request(t, "/a.txt", ""); resp.StatusCode != want { // each connection begins in the loop
			t.Errorf("request %d: got %d, want %d", i, resp.StatusCode, want)
		}
	}
}
