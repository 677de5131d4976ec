package access

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
)

// standardServices are those of all generated sites.
var standardServices = map[string]backend{"php": fastCGI, "app": application, "blog": pagesOnly}

// backends are the servers behind the proxy, and the directory of the sites.
type backends struct {
	dir              string
	phpPort, appPort int
	pagesPort        int
	ssoURL           string

	siteDir  string                 // of the current site
	appRoot  atomic.Pointer[string] // empty: the application serves no files
	appIndex atomic.Pointer[[]string]
}

func startBackends(t *testing.T) *backends {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	b := &backends{dir: dir}
	b.appRoot.Store(new(string))
	must(t, os.WriteFile(b.users(), []byte(passwordFile), 0o600))

	app, sso := httptest.NewServer(http.HandlerFunc(b.serveApp)), httptest.NewServer(http.HandlerFunc(serveSSO))
	t.Cleanup(app.Close)
	t.Cleanup(sso.Close)
	pages := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "page "+r.URL.EscapedPath()+"\nquery "+r.URL.RawQuery+"\napplication\n") // the client reports a broken response
	}))
	t.Cleanup(pages.Close)
	b.pagesPort = pages.Listener.Addr().(*net.TCPAddr).Port
	b.appPort, b.ssoURL = app.Listener.Addr().(*net.TCPAddr).Port, sso.URL

	b.phpPort, err = agents.FreePort()
	must(t, err)
	address, conf := fmt.Sprint("127.0.0.1:", b.phpPort), filepath.Join(dir, "fpm.conf")
	must(t, os.WriteFile(conf, fmt.Appendf(nil, "[global]\nerror_log = %s/fpm.log\n[www]\nlisten = %s\npm = static\npm.max_children = 2\n", dir, address), 0o600))
	fpm, err := agents.Program{
		Name: "php-fpm", Path: needtest.Program(t, "php-fpm", "php-fpm"), Args: []string{"-nFR", "-y", conf},
		Log: filepath.Join(dir, "fpm.log"), HasWorkers: true,
	}.Start()
	must(t, err)
	t.Cleanup(fpm.Close)
	must(t, fpm.AwaitListener(t.Context(), "tcp", address))
	return b
}

func (b *backends) users() string { return filepath.Join(b.dir, "users") }

// install writes the files of a site. Each site has a new directory, since PHP remembers links.
func (b *backends) install(t *testing.T, s *site) {
	must(t, os.RemoveAll(b.siteDir))
	var err error
	b.siteDir, err = os.MkdirTemp(b.dir, "site")
	must(t, err)
	s.tree.write(t, b.siteDir)
	root := ""
	if s.appRoot != "" {
		root = b.siteDir + s.appRoot
	}
	b.appIndex.Store(&s.appIndex)
	b.appRoot.Store(&root)
}

// serveApp is an application that serves its directory as generously as real ones do. It ignores a
// final slash and parameters in segments, follows links, serves indexes, and runs scripts with
// PATH_INFO. Every other path is a page.
func (b *backends) serveApp(w http.ResponseWriter, r *http.Request) {
	body := "page " + r.URL.EscapedPath()
	if root := *b.appRoot.Load(); root != "" {
		name := path.Clean(withoutParameters(r.URL.Path))
		files := []string{name}
		for _, index := range slices.Concat(*b.appIndex.Load(), []string{"index.html", "index.php"}) {
			files = append(files, name+"/"+index)
		}
		for _, file := range append(files, scriptIn(name)) {
			if text, err := os.ReadFile(root + file); err == nil {
				body, _, _ = strings.Cut(string(text), "\n")
				break
			}
		}
	}
	_, _ = io.WriteString(w, body+"\nquery "+r.URL.RawQuery+"\napplication\n") // the client reports a broken response
}

// scriptIn returns the script that PATH_INFO follows in a path, or "".
func scriptIn(name string) string {
	if before, _, ok := strings.Cut(name, ".php/"); ok {
		return before + ".php"
	}
	return ""
}

func serveSSO(w http.ResponseWriter, r *http.Request) {
	name, query, _ := strings.Cut(r.Header.Get("X-Forwarded-Uri"), "?")
	client := request{path: clean(name), query: query}
	if cookie, err := r.Cookie("sso"); err == nil {
		client.headers = []string{"Cookie: " + cookie.String()}
	}
	if !ssoPermits(client) {
		w.WriteHeader(http.StatusForbidden)
	}
}

// ssoPermits is the single sign-on server's own rules.
func ssoPermits(r request) bool {
	parameters, _ := url.ParseQuery(r.query) // generated queries are valid
	needsAdmin := isBelow(r.path, "/admin") || path.Ext(r.path) == ".csv" ||
		r.path == "/members" || r.path == "/cron.php" || r.path == "/index.php" || strings.HasPrefix(parameters.Get("id"), "secret")
	return r.has(adminCookie) || r.has(userCookie) && !needsAdmin
}
