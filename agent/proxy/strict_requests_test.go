package proxy

import (
	"net/http"
	"testing"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

func TestStrictRequests_rejectWhatNginxRejects(t *testing.T) {
	t.Parallel()
	const host = " HTTP/1.1\r\nHost: x\r\n"
	heads := map[string]int{
		"TRACE /" + host: 405, "Post /" + host: 400, "M-SEARCH /" + host: 200, "OPTIONS *" + host: 400,
		"GET /a%zz" + host: 400, "GET /a%2" + host: 400, "GET /a%00" + host: 400, "GET /a%25zz?%zz%00" + host: 200,
		"GET /a%0A" + host: 400, "GET /a%1fb" + host: 400, "GET /%7F" + host: 400, "GET /a%20?%0A" + host: 200,
		"GET /%C5%BF" + host: 400, "GET /\xe2%84%aa" + host: 400, "GET /%C5%BE%E2%84%A2" + host: 200,
		"GET /../a" + host: 400, "GET /a/%2e%2e/.." + host: 400, "GET /a/../b" + host: 200, "GET /..a" + host: 200,
		"GET / HTTP/1.1\r\nHost: a..b\r\n": 400, "GET / HTTP/1.1\r\nHost: \r\n": 400, "GET / HTTP/1.1\r\nHost: [::1]:80\r\n": 200,
		"GET / HTTP/1.1\r\nHost: a.b.\r\n": 200, "GET / HTTP/1.0\r\n": 200,
		"GET http://y/" + host: 400, "GET http://X/" + host: 200, "GET http://x:80/" + host: 200,
		"GET /" + host + "Authorization: a\r\nauthorization: b\r\n": 400, "GET /" + host + "Authorization: a\r\nIf-Match: b\r\n": 200,
		"GET /" + host + "Accept: a\r\nAccept: b\r\n": 200,
	}
	for _, isStrict := range []bool{true, false} {
		for _, loops := range []int{1, -1} {
			cfg := siteWith("", map[string]func(*route.Route){})
			cfg.StrictRequests = isStrict
			app := startApp(t, "app", raw(make(chan string, len(heads)), "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"))
			r := startRig(t, setup{cfg: cfg, loops: loops, apps: []balance.Info{instanceOf(app, "m1")}})
			for head, want := range heads {
				if !isStrict {
					want = http.StatusOK
				}
				conn, in := r.send(t, head+"Connection: close\r\n\r\n")
				if resp, _ := read(t, in, "GET"); resp.StatusCode != want {
					t.Errorf("strict_requests = %t, %q: got %d, want %d", isStrict, head, resp.StatusCode, want)
				}
				_ = conn.Close()
			}
		}
	}
}

func TestStrictRequests_limitTheBodyBeforeRulesAndRespond(t *testing.T) {
	t.Parallel()
	for isStrict, statuses := range map[bool]map[string]int{
		true:  {"/fixed": 413, "/office": 413, "/app": 413, "/wide": 204},
		false: {"/fixed": 204, "/office": 403, "/app": 413, "/wide": 204},
	} {
		for _, loops := range []int{1, -1} {
			cfg := siteWith("", map[string]func(*route.Route){
				"/fixed":  func(r *route.Route) { r.Respond.Status = 204 },
				"/wide":   func(r *route.Route) { r.Respond.Status, r.MaxBody = 204, 5 },
				"/office": officeOnly,
			})
			cfg.StrictRequests, cfg.Limits.RequestBody = isStrict, 4
			r := startRig(t, setup{cfg: cfg, loops: loops, apps: []balance.Info{instanceOf(startApp(t, "app", echo("app")), "m1")}})
			for path, want := range statuses {
				conn, in := r.send(t, "POST "+path+" HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\n12345")
				if resp, _ := read(t, in, "POST"); resp.StatusCode != want {
					t.Errorf("strict_requests = %t, %s: got %d, want %d", isStrict, path, resp.StatusCode, want)
				}
				_ = conn.Close()
			}
		}
	}
}

func TestCleanPath_givesTheInstanceTheCleanedPath(t *testing.T) {
	t.Parallel()
	cfg := siteWith("", map[string]func(*route.Route){
		"/whole":       func(r *route.Route) { r.CleanPath = true },
		"/mount":       func(r *route.Route) { r.CleanPath, r.StripPrefix = true, true },
		"/mount/admin": officeOnly,
	})
	r := startRig(t, setup{cfg: cfg, apps: []balance.Info{instanceOf(startApp(t, "app", echo("app")), "m1")}})
	r.wantAll(t, map[string]string{
		"/whole/a%2Fb//c/./d?e=%2F": "200 app /whole/a/b/c/d?e=%2F ", "/whole/%252e%252e/a%3Fb%20c": "200 app /whole/%252e%252e/a%3Fb%20c ",
		"/mount/a/../b%2Bc": "200 app /b+c ", "/other/a%2Fb//c": "200 app /other/a%2Fb//c ",
		"/mount/x%2F..%2Fadmin": "403", "/mount/x/..%3B/admin": "403",
	})
}
