package proxy

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/fcgi"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/internal/private"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// holder is the other agent of a proxy.
type holder struct {
	*Proxy
	anonymous bool // the asking agent names neither host nor client
}

func (holder) IsSelf(member.ID) bool { return false }

func (h holder) ReadFile(_ member.ID, q files.Query) (files.Part, error) {
	if h.anonymous {
		q.Host, q.Client = "", ""
	}
	return h.Proxy.ReadFile(q)
}

func noErrors(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// writeFiles creates files whose content is "file" and their name.
func writeFiles(t *testing.T, root string, names ...string) {
	t.Helper()
	for _, name := range names {
		noErrors(t, os.MkdirAll(filepath.Dir(root+name), 0o755), os.WriteFile(root+name, []byte("file "+name), 0o644))
	}
}

// siteWith returns a route "shop" with files, and routes to its service that change describes by their path.
// Those with allow have the same files.
func siteWith(root string, change map[string]func(*route.Route)) route.Config {
	cfg := route.Default()
	cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	cfg.Routes = []route.Route{route.DefaultRoute("shop")}
	cfg.Routes[0].Files.Root = root
	for _, at := range slices.Sorted(maps.Keys(change)) {
		change := change[at]
		if at == "/" {
			change(&cfg.Routes[0])
			continue
		}
		r := route.DefaultRoute("shop")
		r.Name, r.Path = fmt.Sprint("r", len(cfg.Routes)), at
		if change(&r); len(r.Allow) > 0 {
			r.Files.Root = root
		}
		cfg.Routes = append(cfg.Routes, r)
	}
	return cfg
}

func hide(r *route.Route)       { r.Respond.Status = http.StatusNotFound }
func officeOnly(r *route.Route) { r.Allow = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} }

func scripts(list ...string) func(*route.Route) {
	return func(r *route.Route) { r.FastCGI.Scripts = list }
}

// visit sends "target|Header: value|…" on a new connection, and returns status and body.
func (r *rig) visit(t *testing.T, request string) string {
	t.Helper()
	target, fields, _ := strings.Cut(request+"|Host: x", "|")
	nc, br := r.send(t, "GET "+target+" HTTP/1.1\r\n"+strings.ReplaceAll(fields, "|", "\r\n")+"\r\n\r\n")
	defer func() { _ = nc.Close() }()
	resp, body := read(t, br, "GET")
	return fmt.Sprint(resp.StatusCode, " ", body)
}

func (r *rig) wantAll(t *testing.T, all map[string]string) {
	t.Helper()
	for request, want := range all {
		if got := r.visit(t, request); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", request, got, want)
		}
	}
}

// startAsker starts a proxy that gets its files from another one.
func startAsker(t *testing.T, cfg route.Config, apps []balance.Info, from holder) *rig {
	t.Helper()
	return startRig(t, setup{cfg: cfg, apps: apps, options: func(o *Options) { o.Peers = from }})
}

// respell writes a path in a random way that cleaning undoes.
func respell(rnd *rand.Rand, plain string) string {
	var out strings.Builder
	for i, b := range []byte(plain) {
		switch n := rnd.IntN(12); {
		case b == '/' && n < 4:
			out.WriteString([]string{"//", "/./", "/x/../", "/x/%2e%2E/"}[n])
		case i > 0 && n == 4:
			fmt.Fprintf(&out, "%%%02x", b)
		default:
			out.WriteByte(b)
		}
	}
	return out.String()
}

func TestFiles_noSpellingAliasOrAgentGivesWhatThePlainPathDenies(t *testing.T) {
	t.Parallel()
	apps := []balance.Info{instanceOf(startApp(t, "app", echo("app")), "m2")}
	dirs := []string{"/a", "/a/b", "/c"}
	var originals, all []string
	for _, dir := range append(dirs, "") {
		originals = append(originals, dir+"/index.html", dir+"/r.csv", dir+"/run.cgi")
	}
	for _, name := range originals {
		all = append(all, name, name+".gz", name+".br", name+".bak")
	}
	for seed := range uint64(8) {
		rnd, root := rand.New(rand.NewPCG(seed, 0)), t.TempDir()
		pick := func(list []string) string { return list[rnd.IntN(len(list))] }
		writeFiles(t, root, all...)
		paths := slices.Concat(all, dirs, []string{"/", "/a/", "/a/b/", "/c/"})
		for i := range 8 {
			link, target, dirLink := fmt.Sprintf("/link%d.txt", i), pick(originals), fmt.Sprint("/dir", i)
			noErrors(t, os.Symlink(root+target, root+link), os.Symlink("."+pick(all), root+link+".gz"), os.Symlink("."+pick(dirs), root+dirLink))
			paths = append(paths, link, link+".gz", dirLink+"/", dirLink+path.Join("/", path.Base(pick(all))))
		}

		script := pick([]string{"/run.cgi", "/a/*.cgi", "/c/index.html", "/*/*.html"})
		rules, office := map[string]func(*route.Route){"/": scripts("/index.php", script)}, map[string]bool{}
		for range 4 {
			at := pick([]string{pick(originals), pick(originals), pick(all), pick(dirs)})
			if rules[at], office[at] = hide, rnd.IntN(2) == 0; office[at] {
				rules[at] = officeOnly
			}
		}
		// denied says what the plain path of a file, or of its original, gives to a client.
		denied := func(name string, inOffice bool) bool {
			original, rule := strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(name, ".gz"), ".br"), ".bak"), ""
			for at := range office {
				if strings.HasPrefix(name+"/", at+"/") && len(at) > len(rule) {
					rule = at
				}
			}
			_, hasRule := office[original]
			isScript, _ := path.Match(script, original)
			return isScript || rule != "" && (!office[rule] || !inOffice) || hasRule && (!office[original] || !inOffice)
		}

		withoutRules := siteWith(root, rules)
		for i := range withoutRules.Routes {
			r := &withoutRules.Routes[i]
			r.Allow, r.Respond, r.Files.Root, r.FastCGI = nil, route.Respond{}, root, route.DefaultRoute("").FastCGI
		}
		owner, open := startRig(t, setup{cfg: siteWith(root, rules), apps: apps}), startRig(t, setup{cfg: withoutRules})
		withoutFiles := siteWith(t.TempDir(), rules)
		agents := map[string]*rig{
			"the agent itself":         owner,
			"an agent without rules":   startAsker(t, siteWith(t.TempDir(), nil), apps, holder{Proxy: owner.Proxy}),
			"a query without a client": startAsker(t, siteWith(t.TempDir(), nil), apps, holder{owner.Proxy, true}),
			"an agent without files":   startAsker(t, withoutFiles, apps, holder{Proxy: open.Proxy}),
		}
		for _, agent := range []string{"the agent itself", "an agent without rules", "a query without a client", "an agent without files"} {
			served := 0
			for range 80 {
				plain, inOffice := pick(paths), rnd.IntN(3) == 0
				spelling := pick([]string{plain, respell(rnd, plain), respell(rnd, plain)})
				request := spelling + pick([]string{"", "|Accept-Encoding: gzip", "|Accept-Encoding: br, gzip", "|Range: bytes=0-"})
				if inOffice {
					request += "|X-Forwarded-For: 10.1.1.1"
				}
				got := agents[agent].visit(t, request)
				_, name, isFile := strings.Cut(got, " file ")
				switch {
				case isFile && denied(name, inOffice):
					t.Errorf("seed %d, %s: %s gives %s", seed, agent, request, name)
				case isFile:
					served++
				case spelling == plain && slices.Contains(all, plain) && !denied(plain, inOffice && agent != "a query without a client"):
					t.Errorf("seed %d, %s: %s is public, and gets %q", seed, agent, request, got)
				}
			}
			if served == 0 {
				t.Errorf("seed %d: %s serves nothing", seed, agent)
			}
		}
	}
}

func TestFiles_aRuleCoversCopiesAndLinks(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/report.csv", "/report.csv.gz", "/report.csv~", "/dump.sql", "/dump.sql.gz", "/dump.sql.br", "/big.iso", "/secret.txt")
	noErrors(t, os.Symlink("report.csv", root+"/latest.csv"), os.Symlink("big.iso", root+"/latest.iso"))
	cfg := siteWith(root, map[string]func(*route.Route){
		"/report.csv":    officeOnly,
		"/dump.sql.gz":   hide,
		"/big.iso":       func(r *route.Route) { r.RateLimit = route.RateLimit{Requests: 1, Per: time.Hour} },
		"/v1 /v2":        func(r *route.Route) { r.StripPrefix, r.Files.Root = true, root },
		"/v1/secret.txt": hide,
	})
	r := startRig(t, setup{cfg: cfg})
	r.wantAll(t, map[string]string{
		"/report.csv.gz": "403", "/report.csv~": "403", "/latest.csv": "403", "/v2/secret.txt": "404",
		"/report.csv.gz|X-Forwarded-For: 10.1.1.1":  "200 file /report.csv.gz",
		"/latest.csv|X-Forwarded-For: 10.1.1.1":     "200 file /report.csv",
		"/dump.sql|Accept-Encoding: gzip, br;q=0.5": "200 file /dump.sql.br",
		"/latest.iso": "200 file /big.iso",
	})
	r.wantAll(t, map[string]string{"/latest.iso": "429", "/big.iso.gz": "429"})
}

func TestFiles_anAgentKeepsWhatAnotherOfItsRoutesHasTaken(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/members/a.pdf", "/moved/a.pdf", "/cached/a.css", "/host/a.txt")
	owner := startRig(t, setup{cfg: siteWith(root, map[string]func(*route.Route){
		"/members": func(*route.Route) {}, // the application checks the user
		"/moved":   func(r *route.Route) { r.Respond = route.Respond{Status: http.StatusFound, Location: "/login"} },
		"/cached":  func(r *route.Route) { r.StripPrefix, r.Files.Root = true, root+"/cached" },
		"/host":    func(r *route.Route) { hide(r); r.Host = "x" },
	})})
	apps := []balance.Info{instanceOf(startApp(t, "app", echo("app")), "m2")}
	for _, anonymous := range []bool{false, true} {
		startAsker(t, siteWith(t.TempDir(), nil), apps, holder{owner.Proxy, anonymous}).wantAll(t, map[string]string{
			"/members/a.pdf": "200 app", "/moved/a.pdf": "200 app", "/host/a.txt": "404", "/cached/a.css": "200 file",
		})
	}
}

// startScripts starts a FastCGI instance that responds with the file that it is to run.
func startScripts(t *testing.T) []balance.Info {
	t.Helper()
	return startFastCGI(t, func(w http.ResponseWriter, q *http.Request) {
		_, _ = io.WriteString(w, "ran "+filepath.Base(fcgi.ProcessEnv(q)["SCRIPT_FILENAME"])+" as "+fcgi.ProcessEnv(q)["DOCUMENT_URI"])
	})
}

func startFastCGI(t *testing.T, script http.HandlerFunc) []balance.Info {
	t.Helper()
	ln := listen(t)
	t.Cleanup(func() { _ = ln.Close() })
	go func() { _ = fcgi.Serve(ln, script) }() // until ln is closed
	return []balance.Info{{Service: "shop", ID: "php", Member: "m1", Addr: ln.Addr().String(), Protocol: upstream.FastCGI, Weight: 100, Health: balance.Passing}}
}

func TestFiles_scriptsRunAndAreNeverServed(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/index.html", "/sub/index.html", "/sub/a.css", "/docs/index.html", "/dispatch.fcgi", "/dispatch.fcgi.orig",
		"/sub/index.html.1", "/dispatch.fcgi.20260101.gz")
	noErrors(t, os.Symlink("dispatch.fcgi", root+"/source.txt"))
	r := startRig(t, setup{cfg: siteWith(root, map[string]func(*route.Route){
		"/":       scripts("/dispatch.fcgi", "/index.html", "/sub/*.html"),
		"/assets": func(r *route.Route) { r.Service, r.StripPrefix, r.Files.Root = r.Name, true, root+"/sub" },
	})})
	r.wantAll(t, map[string]string{
		"/dispatch.fcgi": "404", "/dispatch.fcgi.orig": "404", "/source.txt": "404", "/": "404", "/assets/": "404",
		"/sub/index.html.1": "404", "/dispatch.fcgi.20260101.gz": "404", "/assets/a.css": "200 file", "/docs/": "200 file",
	})
	r.SetInstances(startScripts(t))
	r.wantAll(t, map[string]string{"/": "200 ran index.html as /index.html", "/sub/": "200 ran index.html as /sub/index.html", "/docs/": "200 file"})
}

func TestFiles_privateOnesAreNeverServed(t *testing.T) {
	t.Parallel()
	root, elsewhere := t.TempDir(), t.TempDir()
	writeFiles(t, root, "/data/keyring", "/data/acme/a.pem", "/data/503.html", "/big/log.bin", "/tls.key", "/tls.key.bak", "/a.txt", "/.env", "/a.php", "/.site/503.html")
	noErrors(t, os.Symlink("data/keyring", root+"/link.txt"), os.Link(root+"/data/acme/a.pem", root+"/hard.txt"), os.Link(root+"/tls.key", root+"/a.txt.gz"),
		os.Link(root+"/a.txt", root+"/twin.txt"), os.Symlink(root+"/tls.key", elsewhere+"/named.key"), os.Symlink(root+"/big", root+"/data/sessions"),
		os.Symlink(root+"/.env", root+"/page.html"))
	page := func(name string) func(*route.Route) {
		return func(r *route.Route) { r.Service, r.ErrorPage = "down", root+name }
	}
	cfg := siteWith(root, map[string]func(*route.Route){
		"/":   func(r *route.Route) { r.Files.AccelRedirect = option.Map{"/send": root + "/data"} },
		"/in": func(r *route.Route) { r.StripPrefix, r.Files.Root = true, root+"/data/acme" },
		"/p1": page("/data/{status}.html"), "/p2": page("/hard.txt"), "/p3": page("/page.html"), "/p4": page("/a.php"), "/p5": page("/.site/503.html"),
	})
	apps := newWebSite(t).apps
	owner := startRig(t, setup{cfg: cfg, apps: apps})
	owner.wantAll(t, map[string]string{"/tls.key": "200 file"})
	cfg.Private = private.New(root+"/data", elsewhere+"/named.key")
	noErrors(t, owner.Reload(cfg))
	owner.wantAll(t, map[string]string{"/p1": "503 the service", "/p2": "503 the service", "/p3": "503 the service", "/p4": "503 the service", "/p5": "503 file"})

	empty := siteWith(t.TempDir(), map[string]func(*route.Route){"/": func(r *route.Route) { r.Files.AccelRedirect = option.Map{"/send": elsewhere} }})
	for _, r := range []*rig{owner, startAsker(t, empty, apps, holder{Proxy: owner.Proxy})} {
		r.wantAll(t, map[string]string{
			"/data/keyring": "200 app", "/data/acme/a.pem": "200 app", "/in/a.pem": "200 app", "/big/log.bin": "200 app", "/link.txt": "200 app",
			"/hard.txt": "200 app", "/tls.key": "200 app", "/tls.key.bak": "200 app", "/x?X-Accel-Redirect=/send/keyring": "404",
			"/twin.txt": "200 file /a.txt", "/a.txt|Accept-Encoding: gzip": "200 file /a.txt",
		})
	}
}

func TestFastCGI_runsNoPrivateFile(t *testing.T) {
	t.Parallel()
	dir, apps := t.TempDir(), startScripts(t)
	writeFiles(t, dir, "/data/keyring", "/public/index.php")
	params := func(name, value string) func(*route.Route) {
		return func(r *route.Route) {
			r.Files.Root, r.FastCGI.Scripts, r.FastCGI.Params = dir+"/public", []string{"/keyring"}, option.Map{name: value}
		}
	}
	cfg := siteWith(dir+"/public", map[string]func(*route.Route){
		"/file": params("SCRIPT_FILENAME", dir+"/data/keyring"), "/below": params("SCRIPT_FILENAME", dir+"/data/keyring/a.php"),
		"/root": params("DOCUMENT_ROOT", dir+"/data"), "/container": params("DOCUMENT_ROOT", dir+"/unseen"),
	})
	cfg.Private = private.New(dir + "/data")
	r := startRig(t, setup{cfg: cfg, apps: apps})
	for range 2 { // the second time from what is remembered
		r.wantAll(t, map[string]string{"/file": "404", "/below": "404", "/root": "404", "/container": "200 ran", "/": "200 ran index.php"})
	}
	noErrors(t, os.Remove(dir+"/public/index.php"), os.Link(dir+"/data/keyring", dir+"/public/index.php"))
	r.wantAll(t, map[string]string{"/": "404"})
}
