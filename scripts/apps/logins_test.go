//go:build apps

package apps

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

func TestDjangoLogin(t *testing.T) {
	g := newProtectedShop(t, "http1")
	g.serve(func(socket string) agents.Program {
		return agents.Program{Path: "python3", Args: []string{"-m", "gunicorn", "--bind", "unix:" + socket, "--timeout=0", "shop"}, Env: []string{
			"PYTHONPATH=" + *installed + "/django:" + g.testdata("logins"), "PYTHONPYCACHEPREFIX=" + *installed + "/django/compiled",
		}}
	})
	g.checkLogins(map[string]string{
		"GET /mounted/cart":                        "200 cart",
		"GET /mounted/cart SCRIPT_NAME:/mounted/c": "200 cart",
		"GET /de/reports/7.css ann":                "200 report 7.css",
		"GET /v1/admin/help ann":                   "200 admin help",
	})
}

func TestSymfonyLogin(t *testing.T) {
	g := newProtectedShop(t, "fastcgi")
	g.copyFile(g.testdata("logins/index.php"), g.dir+"/public/index.php")
	g.servePHP()
	g.checkLogins(map[string]string{
		"GET /index.php/cart":              "200 cart",
		"GET /index.php/reports/7":         "401",
		"GET /index.php/reports/7.css":     "401",
		"POST /index.php/reports/7.css":    "401",
		"GET /index.php/reports/7.css ann": "200 report 7.css",
		"GET /index.php/admin/old/7":       "401",
		"GET /index.php/admin/help":        "401",
		"GET /index.php/admin/help ann":    "200 admin help",
	})
}

// newProtectedShop starts the agents with logins/site.hcl, and a blog as a second service.
func newProtectedShop(t *testing.T, protocol string) *guide {
	g := &guide{site: newMachines(t), service: "shop"}
	blog := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) { _, _ = io.WriteString(w, "blog "+q.URL.Path) }))
	t.Cleanup(blog.Close)
	g.write("htpasswd", "ann:{PLAIN}"+password+"\n")
	g.write("public/reports/print.css", "stylesheet")
	text, err := os.ReadFile(g.testdata("logins/site.hcl"))
	g.check(err)
	g.startAgents(func(m *machine) string {
		r := strings.NewReplacer("SOCKET", g.socket(m), "PROTOCOL", protocol, "BLOG_PORT", port(blog.Listener.Addr().String()), "DATA", g.dir)
		return "-config-file=" + g.write(m.Addr+".hcl", r.Replace(string(text)))
	})
	g.awaitInstances("blog")
	return g
}

// checkLogins sends an application's own requests and the common ones to each agent.
// The keys are requests for [guide.ask], and the values are how its results begin.
func (g *guide) checkLogins(cases map[string]string) {
	maps.Copy(cases, map[string]string{
		"GET /cart":            "200 cart",
		"GET /admin/users":     "401",
		"GET /admin/users ann": "200 admin users",
		"GET /reports/7":       "401",
		"GET /reports/7 ann":   "200 report 7",

		// A header does not change the path.
		"GET /x/admin/users SCRIPT_NAME:/x":     "404",
		"GET /x/admin/users script_name:/x":     "404",
		"GET /x/admin/users Script-Name:/x":     "404",
		"GET /cart PATH_INFO:/admin/users":      "200 cart",
		"GET /cart X-Original-URL:/admin/users": "200 cart",
		"GET /cart X-Rewrite-URL:/admin/users":  "200 cart",

		// An exception opens only what its own route serves.
		"GET /reports/print.css": "200 stylesheet",
		"GET /reports/7.css":     "404",
		"GET /de/reports/7.css":  "401",
		"GET /v1/reports/7.css":  "401",
		"GET /reports;x/7.css":   "401",
		"GET /admin/old/7":       "301",
		"GET /de/admin/old/7":    "401",
		"GET /admin/help":        "200 blog /admin/help",
		"GET /de/admin/help":     "401",
		"GET /admin;x/help":      "401",

		// The shop's logins do not apply to the blog's pages.
		"GET /blog/admin":     "200 blog /admin",
		"GET /blog/reports/7": "200 blog /reports/7",
	})
	for _, m := range g.machines {
		for request, want := range cases {
			if got := g.ask(m, request); !strings.HasPrefix(got, want) {
				g.Errorf("%s at %s: got %.60q, want %q", request, m.Addr, got, want)
			}
		}
	}
}

// ask returns the status and body of a response. The request has a method, a path, and optionally a user or NAME:VALUE of a header.
func (g *guide) ask(m *machine, request string) string {
	words := strings.Fields(request)
	q, err := http.NewRequestWithContext(g.Context(), words[0], "http://"+m.Proxy()+words[1], nil)
	g.check(err)
	for _, word := range words[2:] {
		if name, value, isHeader := strings.Cut(word, ":"); isHeader {
			q.Header[name] = []string{value}
		} else {
			q.SetBasicAuth(word, password)
		}
	}
	client := &http.Client{Timeout: patience, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	response, err := client.Do(q)
	g.check(err)
	body, err := io.ReadAll(response.Body)
	g.check(err)
	g.check(response.Body.Close())
	return fmt.Sprintf("%d %s", response.StatusCode, body)
}
