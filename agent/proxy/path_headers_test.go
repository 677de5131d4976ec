package proxy

import (
	"fmt"
	"io"
	"net/http"
	"net/http/fcgi"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// forgedPaths returns the headers that change an application's path, in several spellings.
func forgedPaths() http.Header {
	h := http.Header{}
	for name := range strings.FieldsSeq("Script-Name Path-Info X-Script-Name X-Original-URL X-Rewrite-URL X-Invoke-Path X-Matched-Path X-Middleware-Subrequest") {
		for _, spelling := range []string{name, strings.ToLower(name), strings.ToUpper(strings.ReplaceAll(name, "-", "_")), strings.ReplaceAll(name, "-", ".")} {
			h[spelling] = []string{"/forged"}
		}
	}
	return h
}

// showHeaders responds with the request's headers and trailers.
func showHeaders(w http.ResponseWriter, q *http.Request) {
	_, _ = io.Copy(io.Discard, q.Body)
	_, _ = fmt.Fprint(w, q.Header, q.Trailer)
}

// startHeaderApp starts an instance that runs showHeaders.
func startHeaderApp(t *testing.T, protocol string) []balance.Info {
	ln, serve := listen(t), http.Serve
	t.Cleanup(func() { _ = ln.Close() })
	if protocol == upstream.FastCGI {
		serve = fcgi.Serve
	}
	go serve(ln, http.HandlerFunc(showHeaders)) //nolint:errcheck // until ln is closed
	return []balance.Info{{Service: "shop", ID: "a1", Member: "m1", Addr: ln.Addr().String(), Protocol: protocol, Weight: 100, Health: balance.Passing}}
}

func TestPathHeaders_reachNoServer(t *testing.T) {
	t.Parallel()
	login := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		w.WriteHeader(http.StatusForbidden) // the client gets this page
		showHeaders(w, q)
	}))
	t.Cleanup(login.Close)
	for server, protocol := range map[string]string{"HTTP": upstream.HTTP1, "FastCGI": upstream.FastCGI, "forward_auth": upstream.HTTP1} {
		for _, trusted := range [][]netip.Prefix{nil, {netip.MustParsePrefix("127.0.0.0/8")}} {
			cfg := routeConfig(func(r *route.Route) {
				if r.Files.Root = t.TempDir(); server == "forward_auth" {
					r.ForwardAuth.URL = login.URL
				}
			})
			cfg.H2C, cfg.TrustedProxies = true, trusted
			s := setup{cfg: cfg, apps: startHeaderApp(t, protocol)}
			plain, secure := "http://"+startRig(t, s).addr, "https://"+startH3Rig(t, s).addr
			for client, url := range map[*http.Client]string{{Transport: &http.Transport{DisableKeepAlives: true}}: plain, h2Client(t): plain, h3Client(t): secure} {
				q := h2Request(t, "POST", url+"/cart", io.MultiReader(strings.NewReader("a body of unknown length")))
				q.Header, q.Trailer = forgedPaths(), forgedPaths()
				q.Header.Set("X-Kept", "kept")
				if resp, got := h2Do(t, client, q); strings.Contains(got, "forged") || !strings.Contains(got, "kept") {
					t.Errorf("%s, trusting %s: over %s the server got %s", server, trusted, resp.Proto, got)
				}
			}
		}
	}
}

func TestPathHeaders_routeSetsThemAndOthersPass(t *testing.T) {
	t.Parallel()
	cfg := routeConfig(func(r *route.Route) {
		r.Headers.Request = map[string]string{"SCRIPT_NAME": "/shop", "X-Script-Name": "{header:X-Script-Name}"}
	})
	cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	r := startRig(t, setup{cfg: cfg, apps: startHeaderApp(t, upstream.HTTP1)})
	_, br := r.send(t, "GET /shop HTTP/1.1\r\nHost: x\r\nSCRIPT_NAME: /forged\r\nX-Script-Name: /a\r\nX-Forwarded-Prefix: /b\r\nApi_Key: c\r\nScript_Names: d\r\n\r\n")
	_, got := read(t, br, "GET")
	for _, want := range []string{"Script_name:[/shop]", "X-Script-Name:[/a]", "X-Forwarded-Prefix:[/b]", "Api_key:[c]", "Script_names:[d]"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %s in %s", want, got)
		}
	}
}
