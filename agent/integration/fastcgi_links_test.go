package agent_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/api"
)

// The root is a link too, and the second agent reaches php-fpm through the first.
func TestFastCGI_rulesCoverLinksToScripts(t *testing.T) {
	t.Parallel()
	s := newPHPSite(t, func(c *config.Runtime) {
		site := &c.Routes[0]
		site.FastCGI.Scripts = []string{"/index.php", "/named.php", "/packaged.php", "/admin/*.php", "/open/*.php", "/open/*/*.php"}
		admin, public, staff, mounted := *site, *site, *site, *site
		admin.Name, admin.Path, admin.Allow = "admin", "/admin", []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
		public.Name, public.Path = "public", "/admin/public.php"
		staff.Name, staff.Path, staff.Allow = "staff", "/staff", []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		mounted.Name, mounted.Path, mounted.StripPrefix = "mounted", "/v1", true
		hide := func(name, host, path string, status int) route.Route {
			r := route.DefaultRoute(name)
			r.Host, r.Path, r.Respond.Status = host, path, status
			return r
		}
		c.Routes = append(c.Routes, admin, public, staff, mounted, hide("internal", "*.test", "/internal", 503),
			hide("action", "shop.test", "/open/a.php/delete", 404), hide("other", "other.test", "/staff", 404), hide("v1", "", "/v1/staff", 404))
	})
	root := s.dir + "/first/"
	for _, name := range strings.Fields("admin/x.php admin/index.php admin/public.php staff/x.php internal/x.php open/a.php .git/x.php ../first2/x.php") {
		if err := errors.Join(os.MkdirAll(filepath.Dir(root+name), 0o700), os.WriteFile(root+name, []byte("ran"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	for name, target := range map[string]string{
		"open/l.php": "../admin/x.php", "open/d": "../admin", "open/absolute.php": s.dir + "/current/admin/x.php", "named.php": "open/l.php",
		"open/internal.php": "../internal/x.php", "open/out.php": "../../first2/x.php", "open/dot.php": "../.git/x.php",
		"open/staff.php": "../staff/x.php", "open/b.php": "a.php", "open/main.php": "../index.php", "packaged.php": "../first2/x.php",
	} {
		if err := os.Symlink(target, root+name); err != nil {
			t.Fatal(err)
		}
	}
	for path, want := range map[string]int{
		"/admin/x.php": 403, "/open/l.php": 403, "/open/l.php/7": 403, "/open/d/x.php": 403, "/open/d/": 403, "/open/absolute.php": 403,
		"/named.php": 403, "/open/main.php/admin": 403,
		"/open/internal.php": 503, "/open/out.php": 404, "/open/dot.php": 404, "/open/b.php/delete": 404, "/v1/open/staff.php": 404,
		"/": 200, "/open/a.php": 200, "/open/b.php": 200, "/v1/open/b.php": 200, "/open/staff.php": 200, "/open/d/public.php": 200, "/packaged.php": 200,
	} {
		for _, a := range s.agents {
			for method, rest := range map[string]string{"GET": "\r\n", "POST": "Content-Length: 1\r\n\r\nx"} {
				if got := askPHP(t, proxyOf(a), method+" "+path+" HTTP/1.1", rest); got.status != want {
					t.Errorf("%s %s at %s: %d %.80q, want %d", method, path, a.Name, got.status, got.body, want)
				}
			}
		}
	}
}

func TestFastCGI_brokenLinkToTheReleaseIsNamed(t *testing.T) {
	t.Parallel()
	s := newPHPSite(t)
	s.register(t, s.shops[0], api.ServiceCheck{TCP: s.dir + "/php1.sock", Interval: api.Duration(200 * time.Millisecond)})
	says := func() string { return strings.Join(s.agents[1].Status.Verdict().Errors(), "\n") }
	if err := os.Rename(s.dir+"/first", s.dir+"/gone"); err != nil {
		t.Fatal(err)
	}
	s.await(t, "the other agent names the link", func() bool { return strings.Contains(says(), "current is a link to first") })
	s.deploy(t, "second")
	s.await(t, "all is well", func() bool { return says() == "" })
}

// The second agent learns of the link from the first, while it still sends the body.
func TestFastCGI_loginServerIsAskedAboutALinkedScript(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.Header.Get("X-Forwarded-Uri") == "/admin/index.php" && q.Header.Get("Cookie") != "login=ann" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	t.Cleanup(server.Close)
	s := newPHPSite(t, func(c *config.Runtime) {
		c.Routes[0].FastCGI.Scripts, c.Routes[0].ForwardAuth.URL = []string{"/index.php", "/**/*.php"}, server.URL
	})
	root := s.dir + "/first/"
	script := []byte(`<?php echo "read ", strlen(file_get_contents("php://input"));`)
	if err := errors.Join(os.Mkdir(root+"admin", 0o700), os.WriteFile(root+"admin/index.php", script, 0o600), os.Symlink("admin/index.php", root+"link.php")); err != nil {
		t.Fatal(err)
	}
	for _, a := range s.agents {
		for _, path := range []string{"/link.php", "/admin/"} {
			for _, size := range []int{0, 10, 4 << 20} {
				line, rest := "POST "+path+" HTTP/1.1", fmt.Sprintf("Content-Length: %d\r\n\r\n%s", size, strings.Repeat("x", size))
				if got := askPHP(t, proxyOf(a), line, rest); got.status != http.StatusUnauthorized {
					t.Errorf("%s at %s with %d bytes: %d %.80q", path, a.Name, size, got.status, got.body)
				}
				if got := askPHP(t, proxyOf(a), line, "Cookie: login=ann\r\n"+rest); got.body != fmt.Sprint("read ", size) {
					t.Errorf("%s at %s with %d bytes and a login: %d %.80q", path, a.Name, size, got.status, got.body)
				}
			}
		}
	}
}
