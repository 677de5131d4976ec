package proxy

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/fcgi"
	"net/http/httptest"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// shopRoutes returns a configuration whose routes lead to the service "shop".
func shopRoutes(changes ...func(*route.Route)) route.Config {
	cfg := siteWith("", nil)
	cfg.Routes = nil
	for i, change := range changes {
		r := route.DefaultRoute("shop")
		r.Name = fmt.Sprint("r", i)
		change(&r)
		cfg.Routes = append(cfg.Routes, r)
	}
	return cfg
}

// startTargets starts an application that responds with the target that it gets.
func startTargets(t *testing.T) []balance.Info {
	t.Helper()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) { _, _ = io.WriteString(w, "app "+q.RequestURI+" ") }))
	t.Cleanup(app.Close)
	return []balance.Info{{Service: "shop", ID: "app", Member: "m2", Addr: app.Listener.Addr().String(), Weight: 100, Health: balance.Passing}}
}

// headerOf is visit for one header of the response.
func (r *rig) headerOf(t *testing.T, request, name string) string {
	t.Helper()
	target, fields, _ := strings.Cut(request+"|Host: x", "|")
	nc, br := r.send(t, "GET "+target+" HTTP/1.1\r\n"+strings.ReplaceAll(fields, "|", "\r\n")+"\r\n\r\n")
	defer func() { _ = nc.Close() }()
	resp, _ := read(t, br, "GET")
	return resp.Header.Get(name)
}

func TestTry_findsTheFirstCandidate(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/build/a.js", "/public/a.js", "/public/b.png", "/build/b.png/x", "/public/dir/index.html", "/public/c.yml", "/secret.txt",
		"/docs/a.html", "/docs/a/index.html", "/docs/b/index.html", "/docs/404.html", "/public/admin/a.css")
	in := func(root string) route.Config {
		return shopRoutes(
			func(*route.Route) {},
			func(r *route.Route) {
				r.Path, r.Files = "/assets/", route.Files{Root: root, Try: []string{"/build/{rest}", "/public/{rest}"}, Hide: route.Hide{"*.yml"}}
			},
			func(r *route.Route) {
				r.Pattern, r.Files = `^/dl(.*)`, route.Files{Root: root, Try: []string{"/public/{1}"}}
			},
			func(r *route.Route) {
				r.Path, r.Files = "/docs", route.Files{Root: root, Try: []string{"{path}", "{path}.html", "{path}/", "/docs/404.html"}}
			},
			func(r *route.Route) { r.Path = "/admin"; officeOnly(r) },
		)
	}
	apps := startTargets(t)
	owner := startRig(t, setup{cfg: in(root), apps: apps})
	everywhere := map[string]string{
		"/assets/a.js": "200 file /build/a.js", "/assets/b.png": "200 file /public/b.png", "/assets/admin/a.css": "200 file",
		"/assets/c.png?x": "200 app /assets/c.png?x", "/assets/dir": "200 app /assets/dir ", "/assets/dir/": "200 app", "/assets/c.yml": "404", "/assets/c.yml/": "404",
		"/dl/b.png": "200 file /public/b.png", "/dl../secret.txt": "200 app", "/docs/c.png": "200 file /docs/404.html",
	}
	owner.wantAll(t, everywhere)
	startAsker(t, in(t.TempDir()), apps, holder{Proxy: owner.Proxy}).wantAll(t, everywhere)
	owner.wantAll(t, map[string]string{"/docs/a": "200 file /docs/a.html", "/docs/a/": "200 file /docs/a/index.html", "/docs/b": "301"})
}

func TestTry_isAnExceptionToTheResponseAroundIt(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/a.css", "/a.php", "/data/a.css")
	startRig(t, setup{apps: startScripts(t), cfg: shopRoutes(hide,
		func(r *route.Route) { r.Path = "/data"; hide(r) },
		func(r *route.Route) {
			r.Pattern, r.Files = `^/web(.*)`, route.Files{Root: root, Try: []string{"/{1}", "{path}"}}
			r.FastCGI.Scripts = []string{"/index.php", "/a.php"}
		},
	)}).wantAll(t, map[string]string{"/web/a.css": "200 file", "/web/a.php": "200 ran a.php", "/web/data/a.css": "404", "/a.css": "404"})
}

func TestTry_keepsWhatOtherRoutesSayAboutAFile(t *testing.T) {
	t.Parallel()
	root, other := t.TempDir(), t.TempDir()
	writeFiles(t, root, "/a.css", "/vendor/a.css", "/vendor/x.php", "/docs/b.yml")
	writeFiles(t, other, "/a.css", "/secret/a.css")
	noErrors(t, os.Symlink("secret", other+"/pub"))
	startRig(t, setup{apps: startScripts(t), cfg: shopRoutes(
		func(r *route.Route) {
			r.Path, r.Files = "/docs/", route.Files{Root: root, Hide: route.Hide{"/vendor", "*.yml"}}
		},
		func(r *route.Route) { r.Path, r.Pattern, r.Files.Root = "/docs", `\.yml$`, root },
		func(r *route.Route) {
			r.Path, r.Files, r.FastCGI.Scripts = "/alias", route.Files{Root: root, Try: []string{"/{rest}"}}, []string{"/index.php", "/**/*.php"}
		},
		func(r *route.Route) {
			r.Pattern, r.Files = `^/dl/(.*)`, route.Files{Root: other, Try: []string{"/{1}"}}
		},
		func(r *route.Route) { r.Path = "/dl/secret"; officeOnly(r) },
	)}).wantAll(t, map[string]string{
		"/alias/a.css": "200 file", "/alias/vendor/a.css": "404", "/alias/vendor/x.php": "404", "/docs/b.yml": "404", "/dl/a.css": "200 file", "/dl/pub/a.css": "403",
	})
	startRig(t, setup{cfg: shopRoutes(
		func(r *route.Route) { hide(r); officeOnly(r) },
		func(r *route.Route) {
			r.Path, r.Files = "/pub", route.Files{Root: root, Try: []string{"{path}", "/{rest}"}}
		},
	)}).wantAll(t, map[string]string{"/pub/a.css": "403", "/pub/a.css|X-Forwarded-For: 10.1.1.1": "200 file"})
}

func TestTry_isAnAliasForScripts(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/index.php", "/a.php", "/cron.php", "/sub/index.php", "/setup/index.php", "/a.css")
	noErrors(t, os.Symlink("cron.php", root+"/link.php"))
	php := startFastCGI(t, func(w http.ResponseWriter, q *http.Request) {
		env := fcgi.ProcessEnv(q)
		_, _ = fmt.Fprint(w, strings.TrimPrefix(env["SCRIPT_FILENAME"], root), " as ", env["DOCUMENT_URI"], " for ", q.URL.RequestURI(), " ", env["DOCUMENT_ROOT"] == root)
	})
	startRig(t, setup{apps: php, cfg: shopRoutes(
		func(r *route.Route) {
			r.Path, r.Files = "/web", route.Files{Root: root, Try: []string{"/{rest}", "/{rest}/", "/index.php"}}
			r.FastCGI.Scripts = []string{"/index.php", "/*.php", "/*/index.php"}
		},
		func(r *route.Route) { r.Path, r.Pattern = "/web", `/(cron|setup/index)\.php$`; officeOnly(r) },
	)}).wantAll(t, map[string]string{
		"/web/a.css": "200 file /a.css", "/web/login?a=1": "200 /index.php as /web/index.php for /web/login?a=1 true", "/web/missing.php": "200 /index.php",
		"/web/a.php/x": "200 /a.php as /web/a.php/x for", "/web/sub/": "200 /sub/index.php as /web/sub/index.php", "/web/sub": "301", "/web": "301",
		"/web/cron.php": "403", "/web/cron.php/x": "403", "/web/link.php": "403", "/web/setup/": "403",
		"/web/link.php|X-Forwarded-For: 10.1.1.1": "200 /link.php",
	})
}

func TestTry_thePathItselfHasNoPathInfo(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/a.php")
	for want, try := range map[string][]string{"200 ran index.php": {"{path}", "{path}/", "/index.php"}, "200 ran a.php as /a.php/x": {"{path}"}} {
		startRig(t, setup{apps: startScripts(t), cfg: shopRoutes(func(r *route.Route) {
			r.Files, r.FastCGI.Scripts = route.Files{Root: root, Try: try}, []string{"/index.php", "/*.php"}
		})}).wantAll(t, map[string]string{"/a.php": "200 ran a.php", "/a.php/x": want})
	}
}

func TestPattern_guardsTheScriptThatRuns(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/index.php", "/uploads/index.php", "/uploads/x.php", "/blog/index.php")
	noErrors(t, os.Symlink("uploads", root+"/media"))
	startRig(t, setup{apps: startScripts(t), cfg: shopRoutes(
		func(r *route.Route) { r.Files.Root, r.FastCGI.Scripts = root, []string{"/index.php", "/**/*.php"} },
		func(r *route.Route) { r.Pattern = `^/uploads/.*\.php$`; hide(r) },
		func(r *route.Route) { r.Pattern, r.Rewrite, r.Files.Root = `^/run/(.*)`, "/{1}", root },
	)}).wantAll(t, map[string]string{
		"/uploads/x.php": "404", "/uploads/x.php/a": "404", "/uploads/": "404", "/media/x.php": "404", "/media/x.php/a": "404", "/run/uploads/x.php": "404",
		"/blog/": "200 ran index.php as /blog/index.php", "/uploads/gone/": "200 ran index.php as /index.php",
	})
}

func TestPattern_keepsThePlainRoutesRules(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/a.css", "/vendor/a.css", "/only/a.css", "/only/b.txt", "/sso/a.css", "/sso/open.css")
	noErrors(t, os.Symlink("b.txt", root+"/only/b.css"))
	server := startLoginServer(t, func(path string) bool { return path == "/sso/open.css" })
	r := startRig(t, setup{apps: startTargets(t), cfg: shopRoutes(
		func(r *route.Route) { r.Files = route.Files{Root: root, Hide: route.Hide{"/vendor"}} },
		func(r *route.Route) { r.Path, r.Pattern, r.Files.Root = "/ /only /few /sso", `\.css$`, root },
		func(r *route.Route) { r.Path = "/only"; hide(r); officeOnly(r) },
		func(r *route.Route) { r.Path, r.RateLimit = "/few", route.RateLimit{Requests: 2, Per: time.Hour} },
		func(r *route.Route) { r.Path, r.ForwardAuth.URL = "/sso", server },
	)})
	const office = "|X-Forwarded-For: 10.1.1.1"
	r.wantAll(t, map[string]string{
		"/a.css": "200 file", "/vendor/a.css": "404", "/only/a.css": "403", "/only/a.css" + office: "200 file", "/only/b.css" + office: "404",
		"/few/a.css": "200 app", "/few/a": "200 app", "/sso/a.css": "401", "/sso/open.css": "200 file", "/sso/a.css|Cookie: login=ann": "200 file",
	})
	r.wantAll(t, map[string]string{"/few/b.css": "429"})
}

// Patterns, conditions and captures lead to files by many ways, also at other agents.
func TestFiles_noPatternCandidateOrCaptureAvoidsARule(t *testing.T) {
	t.Parallel()
	apps := startTargets(t)
	var all []string
	for _, dir := range []string{"", "/a", "/a/b", "/c"} {
		all = append(all, dir+"/index.html", dir+"/r.csv", dir+"/r.csv.gz", dir+"/s.css")
	}
	forSeeds(t, func(t *testing.T, seed uint64) {
		rnd, root := rand.New(rand.NewPCG(seed, 3)), t.TempDir()
		pick := func(list ...string) string { return list[rnd.IntN(len(list))] }
		writeFiles(t, root, all...)
		paths := slices.Concat(all, []string{"/", "/a/", "/a/b/", "/c/"})
		for i := range 4 {
			link := fmt.Sprint("/link", i, ".css")
			noErrors(t, os.Symlink("."+pick(all...), root+link))
			paths = append(paths, link)
		}
		dir, file, pattern := pick("/a/b", "/c"), pick("/r.csv", "/s.css", "/a/index.html"), pick(`^/a/.*\.csv$`, `^/a/s`)
		denied := func(name string) bool {
			name = strings.TrimSuffix(name, ".gz")
			return strings.HasPrefix(name, dir+"/") || name == file || regexp.MustCompile(pattern).MatchString(name)
		}
		in := func(root string, guard func(*route.Route)) route.Config {
			cfg := shopRoutes(
				func(*route.Route) {},
				func(r *route.Route) { r.Pattern, r.Path = `\.css$`, "/ "+dir },
				func(r *route.Route) { r.When.Header, r.Path = option.Map{"X-Beta": "1"}, "/ "+dir },
				func(r *route.Route) { r.Path, r.Pattern, r.Files.Try = "/try", `^/try(.*)`, []string{"/{1}", "/{1}/"} },
				func(r *route.Route) { r.Path, r.Files.Try = "/alias", []string{"/a/{rest}", "/{rest}"} },
				func(r *route.Route) { r.Path, r.Pattern, r.Rewrite = "/re", `^/re/(.*)`, "/{1}" },
				func(r *route.Route) { r.Path = dir; guard(r) },
				func(r *route.Route) { r.Path, r.Exact = file, true; guard(r) },
				func(r *route.Route) { r.Pattern, r.When.Method = pattern, []string{"GET"}; guard(r) },
			)
			for i := range cfg.Routes {
				cfg.Routes[i].Files.Root = root
			}
			return cfg
		}
		open := func(r *route.Route) { r.When.Method = nil }
		owner, unguarded := startRig(t, setup{cfg: in(root, officeOnly), apps: apps}), startRig(t, setup{cfg: in(root, open), apps: apps})
		for agent, r := range []*rig{
			owner, startAsker(t, in(t.TempDir(), open), apps, holder{Proxy: owner.Proxy}), startAsker(t, in(t.TempDir(), officeOnly), apps, holder{Proxy: unguarded.Proxy}),
		} {
			for range 100 {
				way, plain := pick("", "/try", "/alias", "/re"), pick(paths...)
				request := pick(way+plain, respell(rnd, way+plain)) + pick("", "|Accept-Encoding: gzip") + pick("", "|X-Beta: 1")
				got := r.visit(t, request)
				if _, name, isFile := strings.Cut(got, " file "); isFile && denied(name) {
					t.Errorf("agent %d: %s gives %s", agent, request, name)
				}
				if agent == 0 && way != "/alias" && slices.Contains(all, plain) && !denied(plain) && !strings.Contains(got, path.Base(plain)) {
					t.Errorf("%s is public, and gets %q", request, got)
				}
			}
		}
	})
}

func TestLocations_changeOnlyTheApplicationsRedirects(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/docs/index.html")
	app := startApp(t, "app", raw(make(chan string, 1), "HTTP/1.1 302 Found\r\nLocation: /login\r\nContent-Length: 0\r\n\r\n"))
	r := startRig(t, setup{apps: []balance.Info{instanceOf(app, "m1")}, cfg: shopRoutes(func(r *route.Route) {
		r.Path, r.StripPrefix, r.Files.Root, r.Headers.Locations = "/git/", true, root, option.Map{"/": "/git/"}
	})})
	for request, want := range map[string]string{"/git/a": "/git/login", "/git/docs": "/git/docs/"} {
		if got := r.headerOf(t, request, "Location"); got != want {
			t.Errorf("%s leads to %s", request, got)
		}
	}
}

func TestRespond_sendsItsBody(t *testing.T) {
	t.Parallel()
	r := startRig(t, setup{cfg: shopRoutes(
		func(r *route.Route) { r.Respond = route.Respond{Status: http.StatusOK, Body: "up {rest}"} },
		func(r *route.Route) {
			r.Path, r.Respond = "/empty", route.Respond{Status: http.StatusOK, HasBody: true}
		},
		func(r *route.Route) {
			r.Path, r.Respond = "/json", route.Respond{Status: http.StatusGone, Body: "{}"}
			r.Headers.Response = option.Map{"Content-Type": "application/json"}
		},
	)})
	for request, want := range map[string]string{"/a": "200 up {rest}text/plain; charset=utf-8", "/empty": "200 text/plain; charset=utf-8", "/json": "410 {}application/json"} {
		if got := r.visit(t, request) + r.headerOf(t, request, "Content-Type"); got != want {
			t.Errorf("%s: got %q, want %q", request, got, want)
		}
	}
}

func TestFallback_isNeverCachedUnlessItsRouteSaysSo(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/index.html", "/a.js", "/docs/index.html", "/a.php", "/.env")
	const browser = "|Accept: text/html"
	app := func(r *route.Route) {
		r.Service, r.Files = r.Name, route.Files{Root: root, Fallback: "/index.html", MaxAge: time.Hour}
	}
	for want, other := range map[string]func(*route.Route){
		"no-cache":   func(r *route.Route) { r.Path, r.Files.Root = "/index.html", root },
		"max-age=60": func(r *route.Route) { r.Path, r.Files = "/index.html", route.Files{Root: root, MaxAge: time.Minute} },
		"max-age=120": func(r *route.Route) {
			r.Pattern, r.Files = `^/index\.html$`, route.Files{Root: root, MaxAge: 2 * time.Minute}
		},
		"no-store": func(r *route.Route) {
			r.Pattern, r.Files.Root, r.Headers.Response = `^/[a-z]*\.html$`, root, option.Map{"Cache-Control": "no-store"}
		},
	} {
		r := startRig(t, setup{cfg: shopRoutes(app, other)})
		for request, want := range map[string]string{"/": want, "/index.html": want, "/users/7": want, "/a.js": "max-age=3600", "/docs/": "max-age=3600"} {
			if got := r.headerOf(t, request+browser, "Cache-Control"); got != want {
				t.Errorf("%s: got %q, want %q", request, got, want)
			}
		}
	}
	r := startRig(t, setup{cfg: shopRoutes(app)})
	if got := r.headerOf(t, "/", "Cache-Control"); got != "no-cache" {
		t.Errorf("the start page has %q", got)
	}
	for _, name := range []string{"/packages/chart.js", "/repo/index.php", "/tags/.net", "/a.php", "/.env", "/a%5Cb"} {
		r.wantAll(t, map[string]string{name + browser: "200 file /index.html", name + "|Accept: */*": "404"})
	}
}
