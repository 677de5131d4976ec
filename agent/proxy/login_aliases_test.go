package proxy

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/fcgi"
	"net/http/httptest"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// aliasedSite is a root with random links, whose login server protects some of the files.
type aliasedSite struct {
	rnd     *rand.Rand
	root    string
	paths   []string // that lead to a file
	secret  []string
	server  string
	guarded string // the paths of the route with the login
}

func (s *aliasedSite) pick(list ...string) string { return list[s.rnd.IntN(len(list))] }

// newAliasedSite creates files with an extension, and copies with further ones.
func newAliasedSite(t *testing.T, seed uint64, index string, copies ...string) *aliasedSite {
	t.Helper()
	s := &aliasedSite{rnd: rand.New(rand.NewPCG(seed, 1)), root: t.TempDir(), guarded: []string{"/", "/a /c"}[seed%2]}
	dirs, ext := []string{"/a", "/a/b", "/c"}, path.Ext(index)
	var originals []string
	for _, dir := range dirs {
		originals = append(originals, dir+"/r"+ext, dir+"/s"+ext, dir+index)
	}
	for _, name := range originals {
		for _, suffix := range append(copies, "") {
			s.paths = append(s.paths, name+suffix)
		}
	}
	writeFiles(t, s.root, s.paths...)
	for i := range 6 {
		link, dirLink := fmt.Sprint(s.pick(append(dirs, "")...), "/link", i, ext), fmt.Sprint("/dir", i)
		noErrors(t, os.Symlink(s.root+s.pick(s.paths...), s.root+link), os.Symlink("."+s.pick(dirs...), s.root+dirLink))
		s.paths = append(s.paths, link, dirLink+"/r"+ext, dirLink+"/s"+ext+s.pick(append(copies, "")...), dirLink+index)
	}
	s.secret = []string{s.pick(originals...), s.pick(originals...), s.pick(dirs...) + index}
	s.server = startLoginServer(t, func(path string) bool { return !slices.Contains(s.secret, path) })
	return s
}

// config has the login at some paths. At "/", the route also rewrites "/v1" to itself.
func (s *aliasedSite) config(root, paths string) route.Config {
	cfg := siteWith(root, map[string]func(*route.Route){paths: func(r *route.Route) {
		if r.Files.Root, r.ForwardAuth.URL = root, s.server; paths == "/" {
			r.Path, r.Rewrite = "/ /v1", "/{rest}"
		}
	}})
	for i := range cfg.Routes {
		cfg.Routes[i].FastCGI.Scripts = []string{"/index.php", "/**/*.php"}
	}
	return cfg
}

// check sends requests that end in one of ends. With hasAll, a user with a login must get each file.
func (s *aliasedSite) check(t *testing.T, agent string, r *rig, hasAll bool, ends ...string) {
	t.Helper()
	for range 40 {
		plain := s.pick(s.paths...)
		if s.guarded == "/" {
			plain = s.pick("", "/v1") + plain
		}
		alias := plain + s.pick(ends...)
		if dir, base := path.Split(plain); strings.HasPrefix(base, "index.") && s.rnd.IntN(2) == 0 {
			alias = dir
		}
		request := s.pick(alias, respell(s.rnd, alias)) + s.pick("", "|Accept-Encoding: gzip")
		_, name, _ := strings.Cut(r.visit(t, request), " file ")
		if slices.Contains(s.secret, strings.TrimSuffix(strings.TrimSuffix(name, ".gz"), ".bak")) {
			t.Errorf("%s: %s gives %s", agent, request, name)
		}
		if !hasAll {
			continue
		}
		if got := r.visit(t, plain+"|Cookie: login=ann"); !strings.HasPrefix(got, "200 file") {
			t.Errorf("%s: with a login, %s gets %q", agent, plain, got)
		}
	}
}

func forSeeds(t *testing.T, test func(t *testing.T, seed uint64)) {
	t.Helper()
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, seed) })
	}
}

// Agents differ in the paths for which they ask the server, and in the files that they have.
func TestFiles_noAliasOrAgentAvoidsTheRulesOfALoginServer(t *testing.T) {
	t.Parallel()
	apps := []balance.Info{instanceOf(startApp(t, "app", echo("app")), "m2")}
	forSeeds(t, func(t *testing.T, seed uint64) {
		s := newAliasedSite(t, seed, "/index.html", ".gz", ".bak")
		owner, open := startRig(t, setup{cfg: s.config(s.root, s.guarded), apps: apps}), startRig(t, setup{cfg: siteWith(s.root, nil)})
		asker := func(cfg route.Config, from *rig) *rig { return startAsker(t, cfg, apps, holder{Proxy: from.Proxy}) }
		s.check(t, "the agent itself", owner, true, "")
		s.check(t, "an agent with the same routes", asker(s.config(t.TempDir(), s.guarded), owner), true, "")
		s.check(t, "an agent with other paths", asker(s.config(t.TempDir(), s.pick("/c", "/d", "/")), owner), false, "")
		s.check(t, "an agent without logins", asker(siteWith(t.TempDir(), nil), owner), false, "")
		s.check(t, "an agent whose holder has none", asker(s.config(t.TempDir(), s.guarded), open), false, "")
	})
}

// The application serves the same directory, and ignores a final slash as Flask does.
func TestFiles_noAliasAvoidsALoginServerByTheApplication(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(t *testing.T, seed uint64) {
		s := newAliasedSite(t, seed, "/index.html", ".gz", ".bak")
		app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			content, _ := os.ReadFile(s.root + path.Clean(q.URL.Path)) // a missing file is an empty page
			_, _ = w.Write(content)
		}))
		t.Cleanup(app.Close)
		apps := []balance.Info{{Service: "shop", ID: "app", Member: "m2", Addr: app.Listener.Addr().String(), Weight: 100, Health: balance.Passing}}
		withoutLogin := siteWith(s.root, map[string]func(*route.Route){s.guarded: func(r *route.Route) { r.Files.Root = s.root }})
		owner, open := startRig(t, setup{cfg: s.config(s.root, s.guarded), apps: apps}), startRig(t, setup{cfg: withoutLogin})
		s.check(t, "the agent itself", owner, true, "/", "%2F")
		s.check(t, "an agent with the same routes", startAsker(t, s.config(t.TempDir(), s.guarded), apps, holder{Proxy: owner.Proxy}), true, "/", "%2F")
		s.check(t, "an agent whose holder has none", startAsker(t, s.config(t.TempDir(), s.guarded), apps, holder{Proxy: open.Proxy}), false, "/", "%2F")
	})
}

func TestFastCGI_noAliasAvoidsTheRulesOfALoginServer(t *testing.T) {
	t.Parallel()
	php := startFastCGI(t, func(w http.ResponseWriter, q *http.Request) {
		content, _ := os.ReadFile(fcgi.ProcessEnv(q)["SCRIPT_FILENAME"]) // the first script is an empty page
		_, _ = w.Write(content)
	})
	forSeeds(t, func(t *testing.T, seed uint64) {
		s := newAliasedSite(t, seed, "/index.php")
		s.check(t, "the agent", startRig(t, setup{cfg: s.config(s.root, s.guarded), apps: php}), true, "")
	})
}
