package proxy

import (
	"fmt"
	"net/http"
	"net/http/fcgi"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

func rewrites(to string) func(*route.Route) { return func(r *route.Route) { r.Rewrite = to } }

func TestRewrite_passesTheRulesOfTheNewPath(t *testing.T) {
	t.Parallel()
	cfg := siteWith("", map[string]func(*route.Route){
		"/v1": rewrites("/{rest}"), "/q/": rewrites("/search?q={rest}"), "/admin": officeOnly, "/data": hide,
		"/old":   func(r *route.Route) { r.Respond = route.Respond{Status: http.StatusFound, Location: "/new/{rest}"} },
		"/login": func(r *route.Route) { r.RateLimit = route.RateLimit{Requests: 2, Per: time.Hour} },
	})
	for _, loops := range []int{1, -1} {
		r := startRig(t, setup{cfg: cfg, loops: loops, apps: []balance.Info{instanceOf(startApp(t, "app", echo("app")), "m1")}})
		r.wantAll(t, map[string]string{
			"/v1/a%20b?c=d": "200 app /a%20b?c=d ", "/q/a&b?page=2": "200 app /search?q=a%26b&page=2 ", "/v1/old/a": "200 app /old/a ",
			"/v1/Items('a')[1]!*%2528": "200 app /Items('a')[1]!*%2528 ",
			"/v1/admin":                "403", "/v1/%61dmin/x": "403", "/v1/admin;x": "403", "/v1/x/..;/admin": "400", "/v1/..%3b/x": "400", "/v1/index.php/admin": "403", "/v1/data/a": "404",
			"/v1/admin|X-Forwarded-For: 10.1.1.1": "200 app /admin ", "/login": "200", "/v1/login": "200",
		})
		r.wantAll(t, map[string]string{"/v1/login": "429"})
		if resp, _ := r.request(t, "/old/a%20b?c=d", ""); resp.Header.Get("Location") != "/new/a%20b?c=d" {
			t.Errorf("redirected to %s", resp.Header.Get("Location"))
		}
	}
}

func TestRewrite_meetsOnlyRefusalsWhereNoRouteHasItsService(t *testing.T) {
	t.Parallel()
	other := func(r *route.Route) {
		r.Service, r.Files.Root, r.Deny = "other", t.TempDir(), []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	}
	none := func(r *route.Route) { r.Service = "none" }
	cfg := siteWith("", map[string]func(*route.Route){
		"/": hide, "/v1": rewrites("/{rest}"), "/admin": other, "/data": hide, "/staff": officeOnly, "/guarded": all(none, officeOnly),
	})
	startRig(t, setup{cfg: cfg, apps: []balance.Info{instanceOf(startApp(t, "app", echo("app")), "m1")}}).wantAll(t, map[string]string{
		"/v1/cart": "200 app /cart ", "/admin": "403", "/v1/admin": "200 app /admin ", "/v1/data": "404", "/v1/guarded": "403",
		"/v1/staff": "403", "/v1/staff;x/a": "403", "/v1/index.php/staff": "403",
	})
}

func TestRewrite_addsNoSlashToACapture(t *testing.T) {
	t.Parallel()
	cfg := siteWith("", map[string]func(*route.Route){
		"/a":           func(r *route.Route) { r.Pattern, r.Rewrite = "^/a/api(.*)", "{1}" },
		"/b":           func(r *route.Route) { r.Pattern, r.Rewrite = "^/b/api(.*)", "{1}/page" },
		"/a/api/admin": officeOnly,
	})
	for _, loops := range []int{1, -1} {
		r := startRig(t, setup{cfg: cfg, loops: loops, apps: []balance.Info{instanceOf(startApp(t, "app", echo("app")), "m1")}})
		r.wantAll(t, map[string]string{
			"/a/api/x?y=1": "200 app /x?y=1 ", "/a/api/": "200 app / ", "/a/api/a/apikeys": "200 app /a/apikeys ", "/a/api/admin": "403",
			"/a/apiadmin": "400", "/a/api": "400", "/a/api?/x": "400",
			"/b/api": "200 app /page ", "/b/api/x": "200 app /x/page ", "/b/apix": "400",
		})
	}
}

func TestTry_addsNoSlashToACapture(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	if err := os.WriteFile(filepath.Join(root, "a.txt"), []byte("text"), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg := siteWith(root, map[string]func(*route.Route){
		"/a": func(r *route.Route) { r.Pattern, r.Files.Root, r.Files.Try = "^/a/api(.*)", root, []string{"{1}.txt"} },
	})
	r := startRig(t, setup{cfg: cfg, apps: []balance.Info{instanceOf(startApp(t, "app", echo("app")), "m1")}})
	r.wantAll(t, map[string]string{"/a/api/a": "200 text", "/a/apia": "200 app /a/apia "})
}

func TestRewrite_leavesFilesAndScriptsAlone(t *testing.T) {
	t.Parallel()
	root, ln := t.TempDir(), listen(t)
	writeFiles(t, root, "/doku.php", "/lib/css.php", "/lib/a.css", "/admin/index.php", "/docs/index.html")
	t.Cleanup(func() { _ = ln.Close() })
	go func() {
		_ = fcgi.Serve(ln, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) { // until ln is closed
			_, _ = fmt.Fprint(w, filepath.Base(fcgi.ProcessEnv(q)["SCRIPT_FILENAME"]), " for ", q.URL.RequestURI(), ".")
		}))
	}()
	php := func(to string) func(*route.Route) {
		return func(r *route.Route) {
			r.Rewrite, r.Files.Root, r.FastCGI.Scripts = to, root, []string{"/doku.php", "/lib/*.php", "/admin/*.php"}
		}
	}
	r := startRig(t, setup{
		cfg:  siteWith(root, map[string]func(*route.Route){"/": php("/doku.php?id={rest}"), "/news": php("/{rest}"), "/help": php("/docs"), "/panel": php("/admin")}),
		apps: []balance.Info{{Service: "shop", ID: "php", Member: "m1", Addr: ln.Addr().String(), Protocol: upstream.FastCGI, Weight: 100, Health: balance.Passing}},
	})
	r.wantAll(t, map[string]string{
		"/wiki:syntax?do=edit": "200 doku.php for /wiki:syntax?do=edit.", "/lib/css.php?t=1": "200 css.php for /lib/css.php?t=1.", "/lib/a.css": "200 file /lib/a.css",
		"/news/lib/a.css": "200 file /lib/a.css", "/news/admin/": "200 index.php for /news/admin/.", "/news/lib/css.php": "200 css.php for /news/lib/css.php.",
		"/help/": "200 file /docs/index.html", "/panel/": "200 index.php for /panel/.",
	})
	for path, want := range map[string]string{"/news/admin?a=1": "/news/admin/?a=1", "/news/docs": "/news/docs/"} {
		if resp, _ := r.request(t, path, ""); resp.Header.Get("Location") != want {
			t.Errorf("%s is redirected to %q", path, resp.Header.Get("Location"))
		}
	}
}
