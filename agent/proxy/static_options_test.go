package proxy

import (
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/internal/private"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

const navigation = "|Accept: text/html,application/xhtml+xml,*/*;q=0.8"

func TestFiles_fallbackIsForNavigations(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/index.html", "/about.html", "/about/team.html", "/docs/index.html", "/staff.html", "/staff.html.gz", "/plan.html", "/v1.2.html")
	cfg := siteWith(root, map[string]func(*route.Route){
		"/":      func(r *route.Route) { r.Files.Fallback, r.Files.MaxAge = "/index.html", time.Hour },
		"/staff": officeOnly, "/plan.html": hide,
	})
	r := startRig(t, setup{cfg: cfg})
	r.wantAll(t, map[string]string{
		"/orders/7" + navigation: "200 file /index.html", "/orders/7/": "200 file /index.html", "/users/j.doe" + navigation: "200 file /index.html",
		"/about": "200 file /about.html", "/about/team": "200 file /about/team.html", "/v1.2": "200 file /v1.2.html", "/docs": "301",
		"/no.js": "404", "/no.js" + navigation: "200 file /index.html", "/no.png|Accept: image/*,*/*": "404", "/photo|Accept: image/*,*/*": "404",
		"/api/x|Accept: application/json": "404", "/api/x|Accept: */*|Sec-Fetch-Dest: empty": "404", "/.env": "404",
		"/staff.html": "403", "/staff.html.gz": "403", "/plan" + navigation: "404",
	})
	if resp, _ := r.request(t, "/orders/7", ""); resp.Header.Get("Cache-Control") != "no-cache" {
		t.Errorf("the fallback has %v", resp.Header)
	}
	r.SetInstances(newWebSite(t).apps)
	r.wantAll(t, map[string]string{"/orders/7" + navigation: "200 file /index.html", "/api/x": "200 app", "/about": "200 file /about.html"})
	startRig(t, setup{cfg: siteWith(root, nil)}).wantAll(t, map[string]string{"/about": "404", "/orders/7" + navigation: "404"})
}

func TestFiles_anIndexGetsTheHeadersOfItsOwnRoute(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/index.html", "/a/index.html", "/b/index.html")
	r := startRig(t, setup{cfg: siteWith(root, map[string]func(*route.Route){
		"/":             func(r *route.Route) { r.Files.MaxAge, r.Headers.Response = time.Hour, option.Map{"X-Site": "kept"} },
		"/index.html":   func(r *route.Route) { r.Headers.Response = option.Map{"Cache-Control": "no-cache"} },
		"/a/index.html": func(r *route.Route) { r.Files.Root, r.Files.MaxAge = root, time.Minute },
	})})
	for path, want := range map[string]string{"/": "no-cache", "/a/": "max-age=60", "/b/": "max-age=3600"} {
		if resp, _ := r.request(t, path, ""); len(resp.Header["Cache-Control"]) != 1 || resp.Header.Get("Cache-Control") != want || resp.Header.Get("X-Site") != "kept" {
			t.Errorf("%s: got %v, want %s", path, resp.Header, want)
		}
	}
}

func TestFiles_linksLeadOnlyWhereTheRouteAllows(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	root := dir + "/current"
	writeFiles(t, dir, "/v1/index.php", "/share/a.js", "/share/in/b.txt", "/share/in/run.php", "/share/.env", "/share/db.php", "/share/c.yml", "/share/key", "/shared/x.txt", "/shared/x.php")
	noErrors(t, os.Symlink("v1", root), os.Symlink("../shared", dir+"/share/out"))
	for link, target := range map[string]string{
		"lib": "../share", "a.js": dir + "/share/a.js", "env.txt": "../share/.env", "db.txt": "../share/db.php", "c.txt": "../share/c.yml",
		"out": "../shared", "alias": "lib/in", "absolute": root + "/lib/in",
	} {
		noErrors(t, os.Symlink(target, root+"/"+link))
	}
	cfg := siteWith(root, map[string]func(*route.Route){"/lib/in": hide, "/": func(r *route.Route) {
		r.Files.Links, r.Files.Hide, r.FastCGI.Scripts = []string{dir + "/share"}, route.Hide{"*.yml"}, []string{"/index.php", "/**/*.php"}
	}})
	cfg.Private = private.New("", dir+"/share/key")
	owner := startRig(t, setup{cfg: cfg, apps: startScripts(t)})
	owner.wantAll(t, map[string]string{
		"/a.js": "200 file /share/a.js", "/lib/a.js": "200 file /share/a.js", "/lib/db.php": "200 ran db.php", "/lib/key": "200 ran index.php",
		"/env.txt": "404", "/db.txt": "404", "/c.txt": "404", "/out/x.txt": "404", "/lib/out/x.txt": "404", "/out/x.php": "404",
		"/alias/b.txt": "404", "/alias/run.php": "404", "/absolute/b.txt": "404",
	})
	startAsker(t, siteWith(t.TempDir(), nil), newWebSite(t).apps, holder{Proxy: owner.Proxy}).wantAll(t, map[string]string{
		"/lib/a.js": "200 file", "/c.txt": "404", "/alias/b.txt": "404",
	})
	cfg.Routes[0].Files.Links = nil
	noErrors(t, owner.Reload(cfg))
	owner.wantAll(t, map[string]string{"/a.js": "404"})
}

func TestFiles_hideCoversNamesDirectoriesAndCopies(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	hidden := []string{"/a.yml", "/x/B.YML", "/a.yml.gz", "/a.yml.bak", "/m/db/install.xml", "/vendor/a.js", "/x/tests/a.js", "/x/y/z/up.txt", "/vendor/run.php"}
	writeFiles(t, root, append(hidden, "/a.ymlx", "/x/vendor/a.js", "/up.txt")...)
	want := map[string]string{"/a.ymlx": "200 file", "/x/vendor/a.js": "200 file", "/up.txt": "200 file", "/api/spec.yml": "200 ran index.php", "/x/../%61.yml": "404"}
	for _, name := range hidden {
		want[name] = "404"
	}
	startRig(t, setup{apps: startScripts(t), cfg: siteWith(root, map[string]func(*route.Route){"/": func(r *route.Route) {
		r.Files.Hide, r.FastCGI.Scripts = route.Hide{"*.yml", "install.xml", "/vendor", "tests/", "/x/**/up.txt"}, []string{"/index.php", "/**/*.php"}
	}})}).wantAll(t, want)

	startRig(t, setup{apps: newWebSite(t).apps, cfg: siteWith(root, map[string]func(*route.Route){
		"/":     func(r *route.Route) { r.Files.Hide = route.Hide{"*.yml"} },
		"/news": func(r *route.Route) { r.Files.Root, r.Rewrite = root, "/{rest}" },
	})}).wantAll(t, map[string]string{"/a.yml|Connection: upgrade|Upgrade: websocket": "404", "/news/a.yml": "404", "/news/up.txt": "200 file", "/none.yml": "200 app"})
}

func TestFastCGI_scriptsAtAnyDepthComeBeforeAnIndexFile(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/index.php", "/index.html", "/help.php", "/lib/ajax/service.php", "/admin/index.php", "/admin/index.html", "/docs/index.html", "/404.html")
	cfg := siteWith(root, map[string]func(*route.Route){"/": func(r *route.Route) {
		r.FastCGI.Scripts, r.FastCGI.CatchAll, r.ErrorPage = []string{"/index.php", "/**/*.php"}, false, root+"/{status}.html"
	}})
	r := startRig(t, setup{cfg: cfg, apps: startScripts(t)})
	r.wantAll(t, map[string]string{
		"/": "200 ran index.php", "/?p=1": "200 ran index.php", "/admin/": "200 ran index.php as /admin/index.php", "/docs/": "200 file", "/index.html": "200 file",
		"/help.php": "200 ran help.php", "/lib/ajax/service.php/1/a.php": "200 ran service.php as /lib/ajax/service.php/1/a.php",
		"/nothing.png": "404 file /404.html", "/lib/none.php": "404 file /404.html",
	})
	r.SetInstances(nil)
	r.wantAll(t, map[string]string{"/": "503"})
	r.SetInstances(newWebSite(t).apps)
	r.wantAll(t, map[string]string{"/": "200 file /index.html"})
}

func TestErrorPage_isForEveryOwnErrorThatHasOne(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/403.html", "/404.html", "/429.html")
	with := func(page string, change func(*route.Route)) func(*route.Route) {
		return func(r *route.Route) { change(r); r.ErrorPage = root + page }
	}
	r := startRig(t, setup{cfg: siteWith(root, map[string]func(*route.Route){
		"/":      with("/{status}.html", func(*route.Route) {}),
		"/admin": with("/{status}.html", officeOnly), "/data": with("/{status}.html", hide), "/fixed": with("/404.html", officeOnly),
		"/gone":  with("/{status}.html", func(r *route.Route) { r.Respond.Status = http.StatusGone }),
		"/login": with("/{status}.html", func(r *route.Route) { r.RateLimit = route.RateLimit{Requests: 1, Per: time.Hour} }),
	})})
	r.wantAll(t, map[string]string{"/none": "404 file /404.html", "/admin": "403 file /403.html", "/data": "404 file", "/gone": "410 Gone", "/fixed": "403 this", "/login": "503"})
	r.wantAll(t, map[string]string{"/login": "429 file /429.html"})
}
