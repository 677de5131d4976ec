package proxy

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

// nginxSite says to nginx what newWebSite says to the proxy.
const nginxSite = `daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off; absolute_redirect off; gzip_static on;
  client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
  types { text/plain txt; text/html html; text/css css; }
  server {
    listen unix:%[1]s/s;
    root %[2]s/public;
    location /           { try_files $uri $uri/ @app; }
    location @app        { proxy_pass http://%[3]s; }
    location /static/    { alias %[2]s/public/; expires 1h; }
    location /protected/ { internal; alias %[2]s/private/; }
    location /git/       { proxy_pass http://%[3]s/; proxy_hide_header X-Powered-By; }
    location /admin/     { allow 10.0.0.0/8; deny all; }
    location /data/      { return 404; }
    location /old/       { return 301 https://new.test$request_uri; }
  }
}`

func startNginx(t *testing.T, s *webSite) *streamClient {
	t.Helper()
	program := needtest.Program(t, "nginx", "nginx")
	dir, err := os.MkdirTemp("", "nginx") // short enough for a unix socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.WriteFile(dir+"/conf", fmt.Appendf(nil, nginxSite, dir, s.dir, s.apps[0].Addr), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, "-p", dir, "-c", dir+"/conf", "-g", "error_log stderr;")
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	eventually(t, "nginx listens", func() bool { _, err := os.Stat(dir + "/nginx.pid"); return err == nil })
	tr := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", dir+"/s") }}
	t.Cleanup(tr.CloseIdleConnections)
	return &streamClient{t, &http.Client{Transport: tr}, "http://nginx"}
}

func TestSteps_respondAsNginxDoes(t *testing.T) {
	t.Parallel()
	s := newWebSite(t)
	theirs := startNginx(t, s)
	_, ours := startStreams(t, version{"HTTP1", "http", "", startRig, h1Client}, s.cfg, s.apps)
	outcome := func(c *streamClient, request string) string {
		file, _ := c.fetch("HEAD /a.txt")
		resp, body := c.fetch(strings.NewReplacer("TAG", file.Header.Get("ETag"), "DATE", file.Header.Get("Last-Modified")).Replace(request))
		h := resp.Header
		out := []string{resp.Status[:3], h.Get("Location"), h.Get("Content-Range")}
		if resp.StatusCode < 300 {
			mediaType, _, _ := strings.Cut(h.Get("Content-Type"), ";")
			out = append(out, mediaType, h.Get("Content-Length"), h.Get("Content-Encoding"), h.Get("Content-Disposition"), h.Get("Last-Modified"), h.Get("X-Powered-By"), body)
		}
		if body == "app" {
			out = append(out, h.Get("Got-Target"))
		}
		return strings.Join(out, "|")
	}
	for _, request := range []string{
		"GET /", "GET /a.txt", "HEAD /a.txt", "GET /empty.txt", "GET /large.txt", "GET /%C3%BC%20b.txt", "GET /docs", "GET /docs?a", "GET /docs/",
		"GET /docs/.", "GET /docs/../a.txt", "GET /docs%2Findex.html", "GET //a%2etxt", "GET /none", "GET /a/../b//%41", "GET /a.txt/x",
		"GET /s.css", "GET /s.css|Accept-Encoding: gzip", "GET /s.css|Accept-Encoding: gzip;q=0",
		"GET /a.txt|Range: bytes=2-4", "GET /a.txt|Range: bytes=-3", "GET /a.txt|Range: bytes=7-99", "GET /a.txt|Range: bytes=10-",
		"GET /a.txt|Range: lines=1-2", "GET /empty.txt|Range: bytes=0-", "GET /large.txt|Range: bytes=70000-200000",
		"GET /a.txt|Range: bytes=2-|If-Range: TAG", "GET /a.txt|Range: bytes=2-|If-Range: DATE", `GET /a.txt|Range: bytes=2-|If-Range: "old"`,
		"GET /a.txt|If-None-Match: TAG", `GET /a.txt|If-None-Match: "x", W/TAG`, `GET /a.txt|If-None-Match: "old"`, "GET /a.txt|If-Modified-Since: DATE",
		"GET /a.txt|If-Match: TAG", `GET /a.txt|If-Match: "old"`, "GET /a.txt|If-Unmodified-Since: Mon, 01 Jan 2001 00:00:00 GMT",
		"GET /static/a.txt", "GET /static/docs", "GET /static/none", "GET /static/../a.txt", "GET /%73tatic//a.txt",
		"GET /data/a.txt", "GET /%64ata/a.txt", "GET //data/a.txt", "GET /x/../data/a.txt", "GET /x/%2e%2e%2fdata%2fa.txt", "GET /data/../a.txt", "GET /database",
		"GET /admin/", "POST /./admin/x", "GET /git/../admin/", "GET /Admin/", "GET /old/a%20b?c=d", "GET /git/", "GET /git/a%20b?X-Powered-By=1",
		"GET /x?X-Accel-Redirect=/protected/report.txt&Content-Disposition=attachment&Content-Type=a/b", "POST /x?Empty&X-Accel-Redirect=/protected/r%2565port.txt",
		"GET /x?Empty&X-Accel-Redirect=/protected/report.txt|Range: bytes=1-2", "GET /x?X-Accel-Redirect=/protected/none", "GET /x?X-Accel-Redirect=/protected/u/../report.txt",
	} {
		if got, want := outcome(ours, request), outcome(theirs, request); got != want {
			t.Errorf("%s:\n  ours %.150s\n nginx %.150s", request, got, want)
		}
	}
}
