package proxy

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// startLendingSite starts a PHP site whose headers say who has set them. X-B is from the route for scripts and pages.
func startLendingSite(t *testing.T, change func(site, lender *route.Route)) *rig {
	t.Helper()
	root := t.TempDir()
	writeFiles(t, root, "/index.php", "/a.css", "/admin/index.php", "/docs/index.html")
	cfg := siteWith(root, map[string]func(*route.Route){"/": scripts("/index.php", "/admin/*.php")})
	cfg.Headers.Response = option.Map{"X-Proxy": "proxy"}
	site, lender, login := &cfg.Routes[0], cfg.Routes[0], route.DefaultRoute("shop")
	site.Headers = route.Headers{Request: option.Map{"X-Role": "guest"}, Response: option.Map{"X-A": "a", "X-Both": "a", "X-Kept": "kept"}}
	lender.Name, lender.Pattern = "lender", "[.](php|html)$"
	lender.Headers = route.Headers{Request: option.Map{"X-Role": "admin"}, Response: option.Map{"X-A": "", "X-Both": "b", "X-B": "b"}}
	login.Name, login.Path, login.BasicAuth.File = "login", "/login", root+"/.users"
	change(site, &lender)
	cfg.Routes = append(cfg.Routes, lender, login)
	return startRig(t, setup{cfg: cfg, apps: startFastCGI(t, func(w http.ResponseWriter, q *http.Request) {
		_, _ = io.WriteString(w, "ran for "+q.Header.Get("X-Role")+q.Header.Get(route.UserHeader)+".")
	})})
}

func (r *rig) wantHeaders(t *testing.T, all map[string]string) {
	t.Helper()
	for path, want := range all {
		resp, _ := r.request(t, path, "")
		var got []string
		for _, name := range []string{"X-Proxy", "X-A", "X-Both", "X-Kept", "X-B"} {
			got = append(got, resp.Header.Values(name)...)
		}
		if resp.StatusCode != http.StatusOK || strings.Join(got, " ") != want {
			t.Errorf("%s: got %d with %q, want %q", path, resp.StatusCode, got, want)
		}
	}
}

func TestHeaders_ofFilesAreNotForTheService(t *testing.T) {
	t.Parallel()
	r := startLendingSite(t, func(site, lender *route.Route) {
		site.Files.Headers, lender.Files.Headers = option.Map{"X-Proxy": "", "X-A": "file", "X-Kept": "file"}, option.Map{"X-B": "page"}
	})
	r.wantHeaders(t, map[string]string{"/a.css": "file a file", "/cart": "proxy a a kept", "/admin/": "proxy b kept b", "/docs/": "b file page", "/docs/index.html": "proxy b page"})
	if resp, _ := r.request(t, "/docs", ""); resp.StatusCode != http.StatusMovedPermanently || resp.Header.Get("X-A") != "file" {
		t.Errorf("the redirect to a directory is %d with %v", resp.StatusCode, resp.Header)
	}
}

func TestHeaders_cacheControlOfFilesActsLikeMaxAge(t *testing.T) {
	t.Parallel()
	const long = "public, max-age=31536000"
	r := startLendingSite(t, func(site, lender *route.Route) {
		site.Files.Fallback, site.Files.Headers = "/a.css", option.Map{"cache-control": long, "Content-Type": ""}
		site.Headers.Response = option.Map{"Cache-Control": "no-store", "Content-Type": "text/x-page"}
		lender.Files.MaxAge = time.Minute
		writeFiles(t, site.Files.Root, "/b.css")
	})
	for path, want := range map[string]string{"/b.css": long, "/a.css": "no-cache", "/docs/": "max-age=60"} {
		resp, _ := r.request(t, path, "")
		if got, kind := strings.Join(resp.Header.Values("Cache-Control"), "|"), resp.Header.Get("Content-Type"); got != want || kind == "" || kind == "text/x-page" {
			t.Errorf("%s: got %q as %q, want %q", path, got, kind, want)
		}
	}
}

func TestHeaders_aFallbackKeepsNoStore(t *testing.T) {
	t.Parallel()
	r := startLendingSite(t, func(site, _ *route.Route) {
		site.Files.Fallback, site.Files.Headers = "/a.css", option.Map{"Cache-Control": "no-store"}
	})
	if resp, _ := r.request(t, "/a.css", ""); resp.Header.Get("Cache-Control") != "no-store" {
		t.Errorf("got %v", resp.Header)
	}
}

func TestHeaders_aScriptGetsThoseOfItsOwnRoute(t *testing.T) {
	t.Parallel()
	const own, both = "proxy a a kept", "proxy b kept b"
	try := []string{"{path}", "{path}/", "/index.php"}
	r := startLendingSite(t, func(site, _ *route.Route) { site.Files.Try = try })
	r.wantHeaders(t, map[string]string{"/cart": both, "/": both, "/admin/": both, "/docs/": both, "/a.css": own, "/index.php": "proxy b b"})
	r.wantAll(t, map[string]string{"/cart|Remote-User: ann": "200 ran for guest."})

	startLendingSite(t, func(_, _ *route.Route) {}).wantHeaders(t, map[string]string{"/": both, "/admin/": both, "/cart": own, "/cart/": own, "/index.php/cart/": own})
	startLendingSite(t, func(site, _ *route.Route) { site.Rewrite = "/index.php?q={rest}" }).wantHeaders(t, map[string]string{"/cart": both, "/a.css": own})
	startLendingSite(t, func(site, lender *route.Route) {
		site.Files.Try, lender.Files.Root, lender.Respond.Status = try, "", http.StatusNotFound
	}).wantHeaders(t, map[string]string{"/cart": own})
}

func TestHeaders_areNotLentByARouteWithAnotherRoot(t *testing.T) {
	t.Parallel()
	startLendingSite(t, func(_, lender *route.Route) { lender.Files.Root = t.TempDir() }).wantHeaders(t, map[string]string{"/": "proxy a a kept", "/docs/": "proxy a a kept"})
}

func TestHeaders_ofTheProxyNeedEachRouteToInheritThem(t *testing.T) {
	t.Parallel()
	for inherit, want := range map[[2]bool][3]string{ // by the site and the lender
		{true, true}: {"proxy ", "proxy ", "proxy "}, {true, false}: {"proxy ", "", ""}, {false, true}: {"", "", "proxy "}, {false, false}: {},
	} {
		startLendingSite(t, func(site, lender *route.Route) {
			site.InheritsHeaders, lender.InheritsHeaders = inherit[0], inherit[1]
		}).wantHeaders(t, map[string]string{"/a.css": want[0] + "a a kept", "/": want[1] + "b kept b", "/docs/": want[1] + "b kept b", "/index.php": want[2] + "b b"})
	}
	startLendingSite(t, func(_, lender *route.Route) {
		lender.InheritsHeaders, lender.Headers = false, route.Headers{}
	}).wantHeaders(t, map[string]string{"/": "a a kept"})
}
