package proxy

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/endpoint"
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
	owner.wantAll(t, map[string]string{"/link/run.php": "403"})
	startAsker(t, siteWith(t.TempDir(), nil), apps, holder{Proxy: owner.Proxy}).wantAll(t, map[string]string{"/staff/a.txt": "200 ran", "/link/a.txt": "200 ran"})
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
