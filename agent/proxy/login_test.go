package proxy

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

func basic(credentials string) string {
	return "|Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(credentials))
}

func TestDeny_comesBeforeAllow(t *testing.T) {
	t.Parallel()
	deny := func(r *route.Route) { r.Deny = []netip.Prefix{netip.MustParsePrefix("10.9.0.0/16")} }
	startRig(t, setup{apps: newWebSite(t).apps, cfg: siteWith("", map[string]func(*route.Route){
		"/shop": deny, "/admin": func(r *route.Route) { officeOnly(r); deny(r) },
	})}).wantAll(t, map[string]string{
		"/shop": "200", "/shop|X-Forwarded-For: 10.9.1.1": "403", "/%73hop;x|X-Forwarded-For: ::ffff:10.9.1.1": "403", "/|X-Forwarded-For: 10.9.1.1": "200",
		"/admin": "403", "/admin|X-Forwarded-For: 10.1.1.1": "200", "/admin|X-Forwarded-For: 10.9.1.1": "403",
	})
}

func TestBasicAuth_inEveryVersion(t *testing.T) {
	t.Parallel()
	s := newWebSite(t)
	noErrors(t, os.WriteFile(s.dir+"/users", []byte("ann:{PLAIN}secret\n"), 0o600))
	for name, file := range map[string]string{"docs": "/users", "broken": "/none"} {
		r := s.cfg.Routes[0]
		r.Name, r.Path, r.BasicAuth.File = name, "/"+name, s.dir+file
		s.cfg.Routes = append(s.cfg.Routes, r)
	}
	overAllVersions(t, func(t *testing.T, v version) {
		_, c := startStreams(t, v, s.cfg, s.apps)
		c.expect("GET /api/x|Remote-User: root|Remote_User: root|X-Forwarded-User: root", "200 app|Got-Remote-User: |Got-Remote_user: |Got-X-Forwarded-User: ")
		c.expect("GET /docs/x", `401 *|WWW-Authenticate: Basic realm="Restricted"*|Cache-Control: no-store`)
		c.expect("GET /docs/x"+basic("ann:wrong"), "401 *")
		c.expect("POST /index.php/docs", "401 *")
		c.expect("GET /docs/x|Remote-User: root"+basic("ann:secret"), "200 app|Got-Remote-User: ann")
		c.expect("GET /docs/"+basic("ann:secret"), "200 docs|Cache-Control: private")
		c.expect("GET /broken/"+basic("ann:secret"), "503 *")
	})
}

func TestBasicAuth_holdsForEveryWayToAFile(t *testing.T) {
	t.Parallel()
	root, users := t.TempDir(), t.TempDir()+"/users"
	writeFiles(t, root, "/staff/a.txt", "/staff/run.php")
	noErrors(t, os.WriteFile(users, []byte("ann:{PLAIN}secret\n"), 0o600), os.Symlink("staff", root+"/link"))
	site := func(root string) route.Config {
		return siteWith(root, map[string]func(*route.Route){
			"/":      scripts("/index.php", "/**/*.php"),
			"/staff": func(r *route.Route) { r.Files.Root, r.BasicAuth.File = root, users },
			"/v1":    func(r *route.Route) { r.Files.Root, r.Rewrite = root, "/{rest}" },
		})
	}
	apps := startScripts(t)
	owner := startRig(t, setup{cfg: site(root), apps: apps})
	for _, r := range []*rig{owner, startAsker(t, site(t.TempDir()), apps, holder{Proxy: owner.Proxy})} {
		for _, path := range []string{"/staff/a.txt", "/link/a.txt", "/v1/staff/a.txt"} {
			r.wantAll(t, map[string]string{path: "401", path + basic("ann:secret"): "200 file"})
		}
	}
	owner.wantAll(t, map[string]string{"/link/run.php": "401", "/link/run.php" + basic("ann:secret"): "200 ran run.php"})
	startAsker(t, siteWith(t.TempDir(), nil), apps, holder{Proxy: owner.Proxy}).wantAll(t, map[string]string{"/staff/a.txt": "404", "/link/a.txt": "404"})
}

func TestForwardAuth(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch cookie := q.Header.Get("Cookie"); cookie {
		case "login=ann":
			w.Header().Set("X-Auth-Request-User", fmt.Sprint("ann ", q.Header.Get("X-Forwarded-Method"), " ", q.Header["X-Forwarded-Uri"], q.Header["Remote-User"]))
			w.Header().Set("X-Other", "1")
			w.Header().Set("Set-Cookie", "login=renewed")
			w.WriteHeader(http.StatusAccepted)
		case "login=bob":
			http.Error(w, "not for bob", http.StatusForbidden)
		case "login=old":
			http.Redirect(w, q, "https://sso.test/", http.StatusFound)
		case "login=crash":
			w.WriteHeader(http.StatusInternalServerError)
		case "login=eager":
			w.Header().Set("Retry-After", "120")
			w.Header().Set("Access-Control-Allow-Origin", "https://app.test")
			w.Header().Set("Cache-Control", "max-age=60")
			http.Error(w, q.Header.Get("X-Forwarded-Host")+" "+strings.Replace(q.Header.Get("X-Original-URL"), "https", "http", 1), http.StatusTooManyRequests)
		case "login=terse":
			w.Header()["Content-Type"] = nil
			w.WriteHeader(http.StatusForbidden)
			_, _ = io.WriteString(w, "ask ann")
		case "login=wordy":
			http.Error(w, strings.Repeat("x", 1<<20), http.StatusForbidden)
		case "login=reset":
			panic(http.ErrAbortHandler)
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	t.Cleanup(server.Close)
	s := newWebSite(t)
	s.cfg.Routes[0].ForwardAuth.URL, s.cfg.Routes[0].ForwardAuth.SignIn = server.URL, "/start?rd={target}"
	overAllVersions(t, func(t *testing.T, v version) {
		_, c := startStreams(t, v, s.cfg, s.apps)
		c.expect("POST //%61?b|Cookie: RONDEL=x; login=ann|X-Forwarded-Uri: /public|Remote-User: root|X-Auth-Request-Email: root",
			"200 app|Got-X-Auth-Request-User: ann POST [/a?b] []|Got-X-Auth-Request-Email: |Got-Remote-User: |Got-X-Other: ")
		c.expect("GET /a.txt|Cookie: login=ann", "200 0123456789|Set-Cookie: login=renewed|Cache-Control: private*")
		c.expect("GET /a.txt?b"+navigation, "302 *|Location: /start?rd=%2Fa.txt%3Fb|Cache-Control: no-store")
		c.expect("GET /a.txt|Accept: application/json", "401 *")
		c.expect("POST /a.txt"+navigation, "302 *")
		c.expect("DELETE /a.txt"+navigation, "401 *")
		c.expect("GET /repo.git/info/refs|Accept: */*", "401 *")
		c.expect("GET /a.txt|Cookie: login=eager|X-Forwarded-Host: public.test",
			"429 public.test http://public.test/a.txt\n|Retry-After: 120|Access-Control-Allow-Origin: https://app.test|Cache-Control: no-store")
		c.expect("GET /a.txt|Cookie: login=terse", "403 ask ann|Content-Type: text/plain")
		c.expect("GET /a.txt|Cookie: login=wordy", "503 *")
		c.expect("GET /private/..%2fpublic|Cookie: login=ann", "400 *")
		c.expect("GET /public/..;/admin|Cookie: login=ann", "400 *")
		c.expect("GET /a.txt|Cookie: login=bob", "403 not for bob*")
		c.expect("GET /a.txt|Cookie: login=old", "302 *|Location: https://sso.test/")
		c.expect("GET /a.txt|Cookie: login=crash", "503 *")
		c.expect("GET /a.txt|Cookie: login=reset", "503 *")
		c.expect("GET /api/x|X-Auth-Request-User: root", "200 app|Got-X-Auth-Request-User: ")
	})

	own := new(endpoint.Own)
	own.Set("api", server.Listener.Addr())
	r := startRig(t, setup{cfg: s.cfg, apps: s.apps, options: func(o *Options) { o.Own = own }})
	if got := r.visit(t, "/a.txt|Cookie: login=ann"); !strings.HasPrefix(got, "503") {
		t.Errorf("with a port of the agent as the server: %s", got)
	}
}

// startLoginServer lets in the cookie "login=ann", and everybody at a path for which isOpen holds.
func startLoginServer(t *testing.T, isOpen func(path string) bool) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		path, _, _ := strings.Cut(q.Header.Get("X-Forwarded-Uri"), "?")
		if q.Header.Get("Cookie") == "login=ann" {
			w.Header().Set("Authorization", "Bearer of-ann")
		} else if !isOpen(path) {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestForwardAuth_asksAboutEachPathThatIsServed(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/admin/r.txt", "/public/a.txt", "/report.csv", "/report.csv.bak")
	noErrors(t, os.Symlink("../admin/r.txt", root+"/public/r.txt"))
	long := "/admin/" + strings.Repeat("x", 500) + "/users"
	server := startLoginServer(t, func(path string) bool {
		return !slices.Contains([]string{"/admin/users", "/admin/r.txt", "/report.csv", long}, path)
	})
	apps := []balance.Info{instanceOf(startApp(t, "app", echo("app")), "m2")}
	for _, at := range []string{"/admin /report.csv", "/"} {
		site := func(root string) route.Config {
			return siteWith(root, map[string]func(*route.Route){
				at:    func(r *route.Route) { r.Files.Root, r.ForwardAuth.URL = root, server },
				"/v1": func(r *route.Route) { r.Rewrite = "/{rest}" },
			})
		}
		owner := startRig(t, setup{cfg: site(root), apps: apps})
		for _, r := range []*rig{owner, startAsker(t, site(t.TempDir()), apps, holder{Proxy: owner.Proxy})} {
			for _, path := range []string{"/admin/users", "/index.php/admin/users", "/;x/admin/users", `/admin\users`, "/v1/admin/users", "/;x" + long, "/public/r.txt", "/report.csv.bak"} {
				r.wantAll(t, map[string]string{path: "401", path + "|Cookie: login=ann": "200"})
			}
			r.wantAll(t, map[string]string{"/public/r.txt|Cookie: login=ann": "200 file /admin/r.txt", "/public/a.txt": "200 file", "/index.php/admin/open": "200 app"})
		}
	}
}

// The server's rules name what browsers ask for, not the files behind that.
func TestForwardAuth_asksNothingAboutTheEntryOrACompressedCopy(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/index.html", "/app.js", "/app.js.gz", "/about.html", "/page.html", "/file.html")
	server := startLoginServer(t, func(path string) bool {
		return slices.Contains([]string{"/", "/app.js", "/about", "/about.html", "/login", "/login.html", "/page", "/file.html"}, path)
	})
	site := func(root string) route.Config {
		return siteWith(root, map[string]func(*route.Route){"/": func(r *route.Route) { r.ForwardAuth.URL, r.Files.Fallback = server, "/index.html" }})
	}
	apps := []balance.Info{instanceOf(startApp(t, "app", echo("app")), "m2")}
	owner := startRig(t, setup{cfg: site(root), apps: apps})
	owner.wantAll(t, map[string]string{"/": "200 file /index.html", "/about": "200 file /about.html"})
	owner.wantAll(t, map[string]string{"/page": "401", "/page.html": "401", "/file": "401", "/file.html": "401"}) // a page has two names
	for _, r := range []*rig{owner, startAsker(t, site(t.TempDir()), apps, holder{Proxy: owner.Proxy})} {
		r.wantAll(t, map[string]string{"/app.js|Accept-Encoding: gzip": "200 file /app.js.gz", "/login" + navigation: "200 file /index.html", "/app.js.gz": "401"})
		r.wantAll(t, map[string]string{"/login.html" + navigation: "200 file /index.html", "/index.html": "401"})
	}
}

// startCountingServer is startLoginServer, and asked returns the paths of the questions since its last call.
func startCountingServer(t *testing.T, isOpen func(path string) bool) (url string, asked func() string) {
	paths := make(chan string, 1000)
	url = startLoginServer(t, func(path string) bool { paths <- path; return isOpen(path) })
	return url, func() string {
		var all []string
		for len(paths) > 0 {
			all = append(all, <-paths)
		}
		return strings.Join(all, " ")
	}
}

func TestForwardAuth_asksAboutWhatTheClientHasChosen(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/index.php", "/home.php", "/app/index.html", "/docs/index.html", "/pages/a.txt", "/admin/index.php", "/admin/r.php", "/public/a.php")
	noErrors(t, os.Symlink("../admin/r.php", root+"/public/r.php"))
	server, asked := startCountingServer(t, func(string) bool { return true })
	php, long := startScripts(t), "/"+strings.Repeat("x", 4000)
	for _, tc := range []struct{ rewrite, request, want, asked string }{
		{"", "/", "200 ran index.php", "/"},
		{"", "/public/x/", "200 ran home.php", "/public/x/"},
		{"", "/public/a.php/1", "200 ran a.php", "/public/a.php/1 /public/a.php"},
		{"", "/docs/index.html", "200 file", "/docs/index.html"},
		{"", "/docs/", "200 file", "/docs/ /docs/index.html"},
		{"", "/admin", "301", "/admin"},
		{"", "/admin/", "200 ran index.php", "/admin/ /admin/index.php"},
		{"", "/public/r.php/a%20b", "200 ran r.php", "/public/r.php/a%20b /public/r.php /admin/r.php/a%20b /admin/r.php"},
		{"", "/public/a.php" + long, "200 ran a.php", "/public/a.php" + long + " /public/a.php"},
		{"", "/public/r.php" + long, "414", "/public/r.php" + long + " /public/r.php"},
		{"/index.php", "/public/x?a=1", "200 ran index.php", "/public/x"},
		{"/index.php?p={rest}", "/public/x", "200 ran index.php", "/public/x /public/x"}, // the second time with the new query
		{"/home.php/{rest}", "/public/x", "200 ran home.php", "/public/x"},
		{"/app/index.html", "/public/x", "200 file", "/public/x"},
		{"/app/", "/public/x", "200 file", "/public/x"},
		{"/admin/", "/public/x", "200 ran index.php", "/public/x"},
		{"/admin/", "/public/r.php", "200 ran r.php", "/public/r.php /admin/r.php"},
		{"/pages/{rest}", "/a.txt", "200 file", "/a.txt /pages/a.txt"},
		{"/admin/{rest}", "/r.php", "200 ran r.php", "/r.php /admin/r.php"},
	} {
		cfg := siteWith(root, map[string]func(*route.Route){"/": func(r *route.Route) {
			r.ForwardAuth.URL, r.Rewrite, r.FastCGI.Scripts = server, tc.rewrite, []string{"/home.php", "/index.php", "/*/*.php"}
		}})
		if got, paths := startRig(t, setup{cfg: cfg, apps: php}).visit(t, tc.request), asked(); !strings.HasPrefix(got, tc.want) || paths != tc.asked {
			t.Errorf("%+v: got %q after asking about %q", tc, got, paths)
		}
	}
}

// The instance's agent follows the link, and the request is sent again after the question.
func TestForwardAuth_aLinkedScriptRunsOnceWithItsBody(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/admin/r.php")
	noErrors(t, os.Symlink("admin/r.php", root+"/r.php"))
	var runs atomic.Int32
	php := startFastCGI(t, func(w http.ResponseWriter, q *http.Request) {
		n, _ := io.Copy(io.Discard, q.Body)
		_, _ = fmt.Fprint(w, "run ", runs.Add(1), " with ", n)
	})
	server := startLoginServer(t, func(path string) bool { return path != "/admin/r.php" })
	r := startRig(t, setup{apps: php, cfg: siteWith(root, map[string]func(*route.Route){"/": func(r *route.Route) {
		r.ForwardAuth.URL, r.FastCGI.Scripts, r.Retry.Body, r.Retry.Attempts = server, []string{"/index.php", "/**/*.php"}, 0, 1
	}})})
	for i, size := range []int{0, 10, 1 << 20} {
		post := func(cookie string) string {
			_, br := r.send(t, fmt.Sprintf("POST /r.php HTTP/1.1\r\nHost: x\r\nCookie: %s\r\nContent-Length: %d\r\n\r\n%s", cookie, size, strings.Repeat("x", size)))
			resp, body := read(t, br, "POST")
			return fmt.Sprint(resp.StatusCode, " ", body)
		}
		if got := post("login=none"); !strings.HasPrefix(got, "401") {
			t.Errorf("without a login: %q", got)
		}
		if got, want := post("login=ann"), fmt.Sprint("200 run ", i+1, " with ", size); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestForwardAuth_presentsARenewedLoginInLaterQuestions(t *testing.T) {
	t.Parallel()
	var renewals atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch cookies := q.Header.Get("Cookie"); {
		case cookies == "a=b; login=old; part=old" && renewals.Add(1) == 1:
			w.Header().Add("Set-Cookie", "login=new; Path=/; HttpOnly")
			w.Header().Add("Set-Cookie", "part=; Max-Age=0")
		case cookies != "a=b; login=new":
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	t.Cleanup(server.Close)
	cfg := siteWith(t.TempDir(), map[string]func(*route.Route){"/": func(r *route.Route) { r.ForwardAuth.URL = server.URL }})
	startRig(t, setup{cfg: cfg, apps: newWebSite(t).apps}).wantAll(t, map[string]string{"/index.php/a|Cookie: a=b; login=old; part=old": "200 app"})
}

func TestForwardAuth_letsNoClientChooseAnotherSite(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.Header.Get("X-Forwarded-Host") == "x" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	t.Cleanup(server.Close)
	cfg := siteWith(t.TempDir(), map[string]func(*route.Route){
		"/":      func(r *route.Route) { r.ForwardAuth.URL = server.URL },
		"/admin": func(r *route.Route) { r.Host, r.ForwardAuth.URL = "x", server.URL },
	})
	startRig(t, setup{cfg: cfg, apps: newWebSite(t).apps}).wantAll(t, map[string]string{
		"/a|X-Forwarded-Host: public.test": "200 app", "/admin|X-Forwarded-Host: public.test": "401",
		"/a|X-Forwarded-Host: x/public?": "401", "/a|X-Forwarded-Host: public.test, x": "401",
	})
}

func TestBasicAuth_limitsGuessesAtALinkOfAnotherAgent(t *testing.T) {
	t.Parallel()
	root, users := t.TempDir(), t.TempDir()+"/users"
	writeFiles(t, root, "/admin/r.txt")
	noErrors(t, os.Symlink("admin/r.txt", root+"/r.txt"), os.WriteFile(users, []byte("ann:{PLAIN}secret\n"), 0o600))
	site := func(root string) route.Config {
		return siteWith(root, map[string]func(*route.Route){"/admin": func(r *route.Route) {
			r.Files.Root, r.BasicAuth.File = root, users
			r.RateLimit = route.RateLimit{Requests: 2, Per: 24 * time.Hour}
		}})
	}
	apps := newWebSite(t).apps
	asker := startAsker(t, site(t.TempDir()), apps, holder{Proxy: startRig(t, setup{cfg: site(root), apps: apps}).Proxy})
	asker.wantAll(t, map[string]string{"/r.txt" + basic("ann:secret"): "200 file"})
	asker.wantAll(t, map[string]string{"/r.txt" + basic("ann:first"): "401"})
	asker.wantAll(t, map[string]string{"/r.txt" + basic("ann:second"): "429"})
}

func TestForwardAuth_replacesAuthorizationOnlyBehindIt(t *testing.T) {
	t.Parallel()
	s := newWebSite(t)
	r := route.DefaultRoute("shop")
	r.Name, r.Path = "sso", "/sso"
	r.ForwardAuth.URL, r.ForwardAuth.Headers = startLoginServer(t, func(path string) bool { return path == "/sso/open" }), []string{"authorization"}
	s.cfg.Routes = append(s.cfg.Routes, r)
	overAllVersions(t, func(t *testing.T, v version) {
		_, c := startStreams(t, v, s.cfg, s.apps)
		c.expect("GET /api/x|Authorization: Bearer own", "200 app|Got-Authorization: Bearer own")
		c.expect("GET /sso/x|Authorization: Bearer own|Cookie: login=ann", "200 app|Got-Authorization: Bearer of-ann")
		c.expect("GET /index.php/sso/x|Authorization: Bearer own|Cookie: login=ann", "200 app|Got-Authorization: Bearer of-ann")
		c.expect("GET /sso/open|Authorization: Bearer own", "200 app|Got-Authorization: ")
	})
}

func TestForwardAuth_requestHeadersReplaceAllOthers(t *testing.T) {
	t.Parallel()
	asked := make(chan *http.Request, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) { asked <- q }))
	t.Cleanup(server.Close)
	cfg := routeConfig(func(r *route.Route) {
		r.ForwardAuth.URL, r.ForwardAuth.RequestHeaders = server.URL, map[string]string{
			"host": "login.{host}", "X-Forwarded-Host": "admin.test", "X-Tenant": `{"of": "{host}"}`, "X-Role": "", "X-Original-*": "", "User-Agent": "",
		}
	})
	startRig(t, setup{cfg: cfg, apps: newWebSite(t).apps}).send(t,
		"GET /a HTTP/1.1\r\nHost: Shop.test:8780\r\nX-Tenant: a\r\nX-Tenant: b\r\nX-Role: admin\r\nX.Role: admin\r\nUser-Agent: curl\r\nX-Kept: 1\r\n\r\n")
	q := receive(t, "the question", asked)
	if q.Host != "login.shop.test" {
		t.Errorf("the host is %s", q.Host)
	}
	for name, want := range map[string]string{
		"X-Forwarded-Host": "admin.test", "X-Tenant": `{"of": "shop.test"}`, "X-Kept": "1", "X-Forwarded-Uri": "/a",
		"X-Role": "", "X.Role": "", "X-Original-URI": "", "User-Agent": "",
	} {
		if got := q.Header.Values(name); strings.Join(got, "|") != want || want == "" && got != nil {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestLogins_skipPreflightsAndNetworks(t *testing.T) {
	t.Parallel()
	const preflight, office = "|Origin: https://app.test|Access-Control-Request-Method: POST", "|X-Forwarded-For: 10.1.1.1"
	networks, server := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}, startLoginServer(t, func(string) bool { return false })
	s := newWebSite(t)
	noErrors(t, os.WriteFile(s.dir+"/users", []byte("ann:{PLAIN}secret\n"), 0o600))
	password := route.BasicAuth{File: s.dir + "/users", SkipPreflight: true, SkipFrom: networks}
	sso := route.ForwardAuth{URL: server, Timeout: time.Minute, SkipPreflight: true, SkipFrom: networks}
	for name, change := range map[string]func(*route.Route){
		"docs":   func(r *route.Route) { r.BasicAuth = password },
		"sso":    func(r *route.Route) { r.ForwardAuth = sso },
		"both":   func(r *route.Route) { r.BasicAuth.File, r.ForwardAuth = password.File, sso },
		"denied": func(r *route.Route) { r.BasicAuth, r.Deny = password, networks },
	} {
		r := s.cfg.Routes[0]
		r.Name, r.Path = name, "/"+name
		change(&r)
		s.cfg.Routes = append(s.cfg.Routes, r)
	}
	overAllVersions(t, func(t *testing.T, v version) {
		_, c := startStreams(t, v, s.cfg, s.apps)
		for _, path := range []string{"/docs/x", "/sso/x", "/index.php/docs/x"} {
			c.expect("OPTIONS "+path+preflight+"|Remote-User: root", "200 app|Got-Remote-User: ")
			c.expect("OPTIONS "+path+"|Origin: https://app.test", "401 *")
			c.expect("GET "+path+preflight, "401 *")
			c.expect("GET "+path+office+"|Remote-User: root", "200 app|Got-Remote-User: ")
			c.expect("GET "+path+"|X-Forwarded-For: 10.1.1.1, 192.0.2.1", "401 *")
		}
		c.expect("GET /docs/"+office, "200 docs|Cache-Control: private")
		c.expect("GET /both/x"+office, "401 *")
		c.expect("OPTIONS /both/x"+preflight, "401 *")
		c.expect("GET /denied/x"+office, "403 *")
	})
	var q http1.Request
	noErrors(t, q.Parse([]byte("OPTIONS / HTTP/1.1\r\nHost: x\r\nContent-Length: 2"+strings.ReplaceAll(preflight, "|", "\r\n")+"\r\n\r\n")))
	if header.IsPreflight(&q) {
		t.Error("a request with a body counts as a preflight")
	}
}

func TestBasicAuth_routesShareTheirFile(t *testing.T) {
	t.Parallel()
	use := func(r *route.Route) { r.BasicAuth.File = "/users" }
	r := startRig(t, setup{cfg: siteWith("", map[string]func(*route.Route){"/a": use, "/b": use})})
	before := r.snap.Load().routes[1].passwords
	noErrors(t, r.Reload(siteWith("", map[string]func(*route.Route){"/a": hide, "/b": use, "/c": use})))
	if routes := r.snap.Load().routes; before == nil || routes[2].passwords != before || routes[3].passwords != before {
		t.Error("the file has several copies")
	}
}

func TestFiles_anotherAgentCountsOnlyLoginsThatWerePassed(t *testing.T) {
	t.Parallel()
	const office = "|X-Forwarded-For: 10.1.1.1"
	root, users := t.TempDir(), t.TempDir()+"/users"
	writeFiles(t, root, "/reports/q.txt")
	noErrors(t, os.WriteFile(users, []byte("ann:{PLAIN}secret\n"), 0o600))
	networks := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	password := func(r *route.Route) { r.BasicAuth.File = users }
	lenient := func(r *route.Route) { r.BasicAuth.File, r.BasicAuth.SkipFrom = users, networks }
	sso := func(r *route.Route) { r.ForwardAuth.URL = startLoginServer(t, func(string) bool { return true }) }
	site := func(root, paths string, login func(*route.Route)) route.Config {
		return siteWith(root, map[string]func(*route.Route){paths: func(r *route.Route) { r.Files.Root = root; login(r) }})
	}
	apps := []balance.Info{instanceOf(startApp(t, "app", echo("app")), "m2")}
	for name, tc := range map[string]struct {
		holder, asker func(*route.Route)
		paths         string    // at the agent that asks
		want          [3]string // for anybody, the office, and ann
	}{
		"the path is new":         {password, password, "/staff", [3]string{"401", "401", "200 file"}},
		"the login is new":        {password, func(*route.Route) {}, "/reports", [3]string{"404", "404", "404"}},
		"another kind of login":   {password, sso, "/reports", [3]string{"404", "404", "404"}},
		"the exception has ended": {password, lenient, "/reports", [3]string{"401", "401", "200 file"}},
		"both have the exception": {lenient, lenient, "/reports", [3]string{"401", "200 file", "200 file"}},
		"only the holder excepts": {lenient, password, "/reports", [3]string{"401", "401", "200 file"}},
	} {
		t.Run(name, func(t *testing.T) {
			owner := startRig(t, setup{cfg: site(root, "/staff /reports", tc.holder), apps: apps})
			const path = "/reports/q.txt"
			startAsker(t, site(t.TempDir(), tc.paths, tc.asker), apps, holder{Proxy: owner.Proxy}).wantAll(t, map[string]string{
				path: tc.want[0], path + office: tc.want[1], path + basic("ann:secret"): tc.want[2],
			})
			unproven := files.Query{Route: "shop", Name: []byte(path), Host: "x"}
			if part, err := owner.ReadFile(unproven); err != nil || len(part.Needs) == 0 || len(part.Data) > 0 {
				t.Errorf("a query without a login gets %+v, %v", part, err)
			}
		})
	}
}
