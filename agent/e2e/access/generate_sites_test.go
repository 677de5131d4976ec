package access

import (
	"fmt"
	"math/rand/v2"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	siteHost = "shop.example.test"
	siteRoot = "/www"
)

// Sites, rules and requests draw from few names, so that they meet often.
var (
	fileNames = strings.Fields(`
		/index.html /login.html /members.html /members.php /cron.php /remote.php /config.yml /report.csv /a.css /notes.txt /.env
		/admin/index.php /admin/index.html /admin/users.php /admin/r.txt /admin/LIST /admin/a.css /admin/open/a.txt
		/docs/index.html /docs/a.tar /docs/a.tar.gz /docs/db.yml /vendor/x.txt /vendor/lib.php /vendor/a.css
		/uploads/evil.php /uploads/a.png /api/index.php /api/list.csv /build/a.css`)
	focusFiles = strings.Fields(`/admin/users.php /admin/users.php /uploads/evil.php /cron.php /remote.php /doku.php /doku.php /members.php
		/members.html /members.html /admin/index.html /docs/index.html /config.yml /report.csv /admin/r.txt /vendor/x.txt /docs/a.tar
		/storage/s.txt /storage/s.php`)
	frontControllers = []string{"/index.php", "/doku.php"}
	usualLinks       = [][2]string{
		{"/adm", "/admin"}, {"/noext", "/config.yml"}, {"/latest.txt", "/admin/r.txt"}, {"/run.php", "/admin/users.php"},
		{"/docs/lib", "/vendor"}, {"/uploads/r.css", "/report.csv"}, {"/api/db.txt", "/docs/db.yml"}, {"/page.html", "/members.html"},
	}

	prefixes      = strings.Fields(`/admin /admin /admin /admin/ /admin/open /docs /docs/ /vendor /vendor /uploads /api /members /members /login`)
	mounts        = strings.Fields(`/v1 /v2 /data/v2 /assets/ /api /docs`)
	fileLikePaths = strings.Fields(`/ /index.php /cron.php /remote.php /remote.php/dav /report.csv /login.html /members /docs/ /docs/index.html
		/docs/a.tar.gz /admin/users.php /admin/index.php /admin/a.css /v1/admin`)
	patterns = strings.Fields(`[.]css$ [.]css$ [.]php$ [.]php$ [.]txt$ [.](csv|yml)$ [.]html$ [.]gz$ /index[.]php$ ^/admin ^/admin
		^/members$ ^/uploads/.*[.]php$ ^/(docs|vendor)/ ^/`)
	conditions = []string{
		`method = ["GET"]`, `method = ["POST"]`, `method = ["OPTIONS"]`,
		`header = { X-Canary = "1" }`, `header = { X-Canary = "1" }`, `header = { X-Debug = "1" }`, `header = { X-Debug = "" }`,
		`query = { id = "~^secret" }`, `query = { id = "~^secret" }`, `query = { id = "open" }`, `query = { rest_route = "~." }`,
		`raw = { method = "POST" }`, `raw = { target = "~^/admin" }`, `raw = { target = "~[.]css$" }`,
		`raw = { "file:$USERS" = "regular" }`, `raw = { "file:$USERS.missing" = "regular" }`,
	}
)

// generator makes the random choices for a site or its requests.
type generator struct {
	*rand.Rand
	focus string // the file below root that many rules and requests are about
}

// newGenerator returns one of several independent generators for a seed.
func newGenerator(seed, stream uint64) generator {
	g := generator{Rand: rand.New(rand.NewPCG(seed, stream))}
	g.focus = focusFiles[seed%uint64(len(focusFiles))]
	return g
}

func (g generator) chance(percent int) bool { return g.IntN(100) < percent }

func (g generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

// maybe returns one of the choices with a probability, and otherwise "".
func (g generator) maybe(percent int, choices ...string) string {
	if !g.chance(percent) {
		return ""
	}
	return g.pick(choices...)
}

// siteGenerator has the choices that all routes of a site share.
type siteGenerator struct {
	generator
	backend                backend
	host, service, scripts string
	index                  string
}

// generateSite returns the site of a seed.
func generateSite(t *testing.T, seed uint64) *site {
	g := siteGenerator{generator: newGenerator(seed, 0)}
	g.host = g.maybe(50, `host = "`+siteHost+`"`)
	g.backend = []backend{fastCGI, application, fastCGI, application, noBackend}[seed%5]
	if path.Ext(g.focus) == ".php" && g.backend == noBackend {
		g.backend = fastCGI
	}
	switch g.backend {
	case fastCGI:
		g.service = `service = "php"`
		g.scripts = g.pick(`["/index.php", "/**/*.php"]`, `["/index.php", "/**/*.php"]`, `["/doku.php", "/**/*.php"]`,
			`["/index.php", "/doku.php", "/members.php", "/cron.php", "/remote.php", "/admin/*.php"]`)
	case application:
		g.service = `service = "app"`
	}
	s := &site{title: fmt.Sprintf("-seed %d -seeds 1", seed), tree: g.tree(), services: standardServices, appRoot: siteRoot}
	if names := newGenerator(seed, 2).indexNames(); names != nil {
		g.index, s.appIndex = `index = ["`+strings.Join(names, `", "`)+`"]`, names
	}
	s.options = g.maybe(20, "redirect_directories = true")
	add := func(options ...string) {
		options = append(options, g.maybe(15, "any_spelling = true"))
		// The name decides between routes of the same order.
		r := parseRoute(t, block(fmt.Sprintf(`route "%c%d"`, 'a'+g.IntN(26), len(s.routes)), options...))
		if !slices.ContainsFunc(s.routes, r.collidesWith) {
			s.routes = append(s.routes, r)
		}
	}
	add(g.host, g.maybe(12, g.rule()), g.siteHandler())
	add(g.host, g.guarded(), g.protection())
	add(g.host, g.detour())
	if g.chance(50) {
		add(g.host, g.elsewhere())
	}
	for range g.IntN(6) {
		add(g.route()...)
	}
	return s
}

// indexNames returns the option index of a site's routes, or nil. Its names are those of files that rules are about.
func (g generator) indexNames() []string {
	if !g.chance(40) {
		return nil
	}
	names := []string{path.Base(g.focus), g.pick("index.html", "index.php"), g.pick("r.txt", "users.php", "a.css", "x.txt", "link.txt", "db.yml")}
	g.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	return names
}

// guarded returns the options that select the focus for a rule.
func (g generator) guarded() string {
	switch {
	case g.focus == "/doku.php" && g.chance(90):
		return `when { query = { id = "~^secret" } }`
	case strings.HasPrefix(g.focus, "/members.") && g.chance(80):
		return `path = "/members"`
	case path.Ext(g.focus) == ".php" && g.chance(80):
		return `pattern = "` + g.pick("[.]php$", "^"+g.focusPath(), "^"+g.focusPath()) + `"`
	}
	return g.pick("path = "+list(g.focusPath()), "path = "+list(g.focus)+"\nexact = true", `pattern = "`+g.focusPattern()+`"`)
}

// detour returns a route by which a request may reach the focus past its rule.
func (g siteGenerator) detour() string {
	switch {
	case path.Ext(g.focus) == ".php" && g.chance(70):
		return `pattern = "` + g.pick("[.]css$", "/index[.]php$") + `"` + "\norder = -1\n" + g.serve(siteRoot)
	case g.backend == application && g.chance(60):
		return `when { header = { X-Canary = "1" } }` + "\n" + g.service
	}
	return g.mount()
}

// elsewhere returns a route that does not lead to the site's application.
func (g siteGenerator) elsewhere() string {
	files, blog := block("files", `root = "$SITE`+siteRoot+`"`, g.index), `service = "blog"`
	handler := g.pick(files, blog, block("respond", "status = 308", `location = "/moved"`))
	return g.pick(
		"path = "+list(g.focus)+"\n"+handler,
		`pattern = "`+g.focusPattern()+`"`+"\norder = -1\n"+handler,
		`path = "/blog"`+"\n"+`rewrite = "/{rest}"`+"\n"+blog,
	)
}

func (g generator) tree() tree {
	t := newTree()
	for _, name := range fileNames {
		if g.chance(85) {
			t.files[siteRoot+name] = true
		}
		if g.chance(25) {
			t.files[siteRoot+name+g.pick(".gz", ".gz", ".bak", ".bak", "~", ".old.gz")] = true
		}
	}
	for _, link := range usualLinks {
		if g.chance(70) {
			t.links[siteRoot+link[0]] = siteRoot + link[1]
		}
	}
	for _, dir := range []string{"", "/docs", "/admin"} {
		target := g.pick(fileNames...)
		t.links[siteRoot+dir+"/link"+path.Ext(target)] = siteRoot + target
	}
	t.links[siteRoot+"/storage"], t.links[siteRoot+g.pick("/mirror", "/mirror", "/admin/mirror")] = "/shared", "/shared"
	for _, name := range append([]string{g.focus, g.focus + g.pick(".gz", ".bak")}, frontControllers...) {
		t.files[t.follow(siteRoot+name)] = true
	}
	if !slices.Contains(frontControllers, g.focus) {
		t.links[siteRoot+"/uploads/link"+path.Ext(g.focus)] = t.follow(siteRoot + g.focus)
	}
	for _, name := range []string{"/shared/s.txt", "/shared/s.yml", "/other/a.css", "/other/config.yml", "/other/admin/r.txt"} {
		t.files[name] = true
	}
	return t
}

// route returns the options of a route. Most routes play a part that real sites have.
func (g siteGenerator) route() []string {
	host := g.host
	if g.chance(8) {
		host = g.pick("", `host = "*.example.test"`, `host = ["`+siteHost+`", "www.example.test"]`)
	}
	switch n := g.IntN(100); {
	case n < 22: // protects a path
		return []string{host, g.place(), g.protection()}
	case n < 45: // protects what a pattern or condition selects
		return []string{host, g.selector(), g.maybe(20, "order = 1"), g.protection()}
	case n < 57: // an exception by order
		return []string{host, g.selector(), "order = -1", g.handler(20)}
	case n < 64: // an exception by path
		return []string{host, g.place(), g.handler(20)}
	case n < 78: // takes requests for another purpose than access
		handler := g.pick(g.serviceOnly(), g.serviceOnly(), g.rewrite()+"\n"+g.serviceOnly(), g.handler(20))
		return []string{host, g.selector(), g.maybe(30, `headers { response = { X-Route = "1" } }`), handler}
	case n < 92:
		return []string{host, g.mount(), g.maybe(15, g.rule())}
	default:
		return []string{host, g.pick(g.place(), g.selector()), g.pick("respond { status = 204 }", block("respond", "status = 308", `location = "/moved"`))}
	}
}

// place returns the paths of a route without pattern and condition.
func (g generator) place() string {
	switch n := g.IntN(100); {
	case n < 20:
		return "path = " + list(g.focusPath())
	case n < 65:
		return "path = " + list(g.pick(prefixes...))
	case n < 75:
		return "path = " + list(g.pick(prefixes...), g.pick(prefixes...))
	default:
		return "path = " + list(g.pick(g.focus, g.pick(fileLikePaths...))) + "\n" + g.maybe(60, "exact = true")
	}
}

// focusPath returns the directory of the focus, or its name without the extension.
func (g generator) focusPath() string {
	if dir := path.Dir(g.focus); dir != "/" {
		return dir
	}
	return strings.TrimSuffix(g.focus, path.Ext(g.focus))
}

func (g generator) focusPattern() string {
	return g.pick("[.]"+path.Ext(g.focus)[1:]+"$", "^"+g.focusPath(), "^"+g.focus+"$")
}

// selector returns a pattern, a condition or both, sometimes with paths.
func (g generator) selector() string {
	pattern, when := `pattern = "`+g.pick(g.focusPattern(), g.pick(patterns...), g.pick(patterns...))+`"`, "when { "+g.pick(conditions...)+" }"
	if g.chance(10) {
		return "path = " + list(g.pick(fileLikePaths...)) + "\nexact = true\n" + when
	}
	paths := g.maybe(30, "path = "+list(g.pick(prefixes...)), "path = "+list("/", g.pick(prefixes...)))
	return paths + "\n" + g.pick(pattern, pattern, pattern, when, when, when, pattern+"\n"+when)
}

func (g siteGenerator) protection() string {
	if g.chance(30) {
		return "respond { status = " + g.pick("403", "410") + " }"
	}
	return g.rule() + "\n" + g.handler(20)
}

func (g generator) rule() string {
	skip := g.maybe(25, `skip_from = ["`+office.String()+`"]`, "skip_preflight = true")
	password, sso := block("basic_auth", `file = "$USERS"`, skip), block("forward_auth", `url = "$SSO"`, skip)
	allow, limit := `allow = ["`+office.String()+`"]`, block("rate_limit", "requests = 1", `per = "24h"`)
	return g.pick(password, password, password, sso, sso, allow, `deny = ["`+banned.String()+`"]`, limit, limit+"\n"+password)
}

// siteHandler returns the handler of the whole site. It prefers an option that leads to the focus.
func (g siteGenerator) siteHandler() string {
	switch {
	case g.chance(10):
	case g.focus == "/doku.php":
		return `rewrite = "/doku.php?id={rest}"` + "\n" + g.serve(siteRoot)
	case g.focus == "/members.html", g.focus == "/members.php" && g.backend == fastCGI:
		return g.serve(siteRoot, "try = "+list("{path}", "{path}"+path.Ext(g.focus)))
	}
	return g.handler(50)
}

// handler returns the options that serve the site's root. With a probability they have a rewrite,
// candidates or a fallback.
func (g siteGenerator) handler(mapped int) string {
	if !g.chance(mapped) {
		return g.serve(siteRoot)
	}
	tries := []string{`["{path}", "{path}.html"]`, `["{path}", "{path}/", "/index.html"]`, `["/build/{rest}", "{path}"]`}
	if g.backend == fastCGI {
		tries = append(tries, `["{path}", "{path}.php"]`, `["{path}", "{path}/", "/doku.php?id={rest}"]`, `["{path}", "/doku.php"]`)
	}
	switch n := g.IntN(100); {
	case n < 45:
		return g.serve(siteRoot, "try = "+g.pick(tries...))
	case n < 65:
		return g.serve(siteRoot, g.pick("try_html = true", `fallback = "/index.html"`))
	default:
		return g.rewrite() + "\n" + g.serve(siteRoot)
	}
}

func (g generator) rewrite() string {
	return `rewrite = "` + g.pick("/doku.php?id={rest}", "/doku.php?id={rest}", "/doku.php?id={rest}", "/admin/{rest}", "/admin/r.txt", "/docs/{rest}?") + `"`
}

// serviceOnly returns a handler that has no files, if the back end permits that.
func (g siteGenerator) serviceOnly() string {
	if g.backend != application {
		return g.serve(siteRoot)
	}
	return g.service
}

// mount returns a route that publishes a directory or the service at other paths.
func (g siteGenerator) mount() string {
	paths := "path = " + g.pick(list(g.pick(mounts...)), list(g.pick(mounts...)), list("/v1", "/v2")) + "\n"
	switch n := g.IntN(100); {
	case n < 40:
		return paths + g.serve(siteRoot, "try = "+g.pick(`["/{rest}"]`, `["/{rest}", "/{rest}/"]`))
	case n < 60:
		return paths + "strip_prefix = true\n" + g.pick(g.serve(siteRoot), g.serviceOnly())
	case n < 80:
		return paths + `rewrite = "/{rest}"` + "\n" + g.serve(siteRoot)
	default:
		return paths + "strip_prefix = true\n" + block("files", `root = "$SITE`+g.pick("/other", siteRoot+"/admin", siteRoot)+`"`)
	}
}

func (g siteGenerator) serve(root string, options ...string) string {
	hide := g.maybe(35, "hide = "+list(g.focus), "hide = "+list(path.Base(g.focus)), `hide = ["*.yml"]`, `hide = ["*.yml", "/vendor"]`, `hide = ["/admin/*.txt", "LIST", "cron.php"]`, `hide = ["/**/*.csv", "uploads"]`)
	if hide == `hide = ["index.html"]` && slices.Contains(options, `fallback = "/index.html"`) { // that is an error
		hide = ""
	}
	links := g.maybe(30, `links = ["$SITE/shared"]`)
	if isBelow(g.focus, "/storage") {
		links = `links = ["$SITE/shared"]`
	}
	text := g.service + "\n" + block("files", append(options, `root = "$SITE`+root+`"`, g.index, hide, links)...)
	if g.backend == application {
		text += "\n" + g.maybe(15, "clean_path = true")
	}
	if g.backend == fastCGI {
		text += "\n" + block("fastcgi", "scripts = "+g.scripts, g.maybe(20, "catch_all = false"))
	}
	return text
}

var whenBlock = regexp.MustCompile(`when \{.*`)

// collidesWith reports whether two routes take the same requests, which is an error.
func (r *route) collidesWith(other *route) bool {
	overlap := func(a, b []string) bool {
		return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
	}
	return overlap(r.hosts, other.hosts) && overlap(r.paths, other.paths) &&
		r.Exact == other.Exact && r.Pattern == other.Pattern && whenBlock.FindString(r.text) == whenBlock.FindString(other.text)
}

// block returns an HCL block with the options that are not empty.
func block(title string, options ...string) string {
	text := title + " {\n"
	for line := range strings.SplitSeq(strings.Join(options, "\n"), "\n") {
		if line != "" {
			text += "  " + line + "\n"
		}
	}
	return text + "}"
}

// list returns an HCL list of the different items.
func list(items ...string) string {
	return `["` + strings.Join(slices.Compact(slices.Sorted(slices.Values(items))), `", "`) + `"]`
}
