package access

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// generateRequests returns requests for the site's files and routes, in many spellings.
func generateRequests(s *site, seed uint64, n int) (requests []request) {
	g := newGenerator(seed, 1)
	var names, paths, hosts []string
	for _, r := range s.routes {
		if r.Files.Root != "" {
			names = append(names, s.tree.names(r.Files.Root)...)
		}
		paths = append(paths, r.paths...)
		if r.StripPrefix || r.Rewrite != "" || r.Files.Try != nil {
			paths = slices.Concat(paths, r.paths, r.paths, r.paths)
		}
		for _, host := range r.hosts {
			hosts = append(hosts, strings.Replace(host, "*", "shop", 1))
		}
	}
	if len(names) == 0 {
		names = fileNames
	}
	focused := []string{g.focus, g.focus, g.focus, strings.TrimSuffix(g.focus, path.Ext(g.focus))}
	if g.focus == "/doku.php" {
		focused = append(focused, "/secret", "/secret", "/open") // its pages
	}
	if s.appIndex != nil {
		focused = append(focused, path.Dir(g.focus), strings.TrimSuffix(g.focus, path.Base(g.focus)), "/admin/", "/adm/", "/docs/", "/docs/lib/")
	}
	for _, name := range s.tree.names(siteRoot) {
		if strings.HasPrefix(s.tree.resolve(siteRoot+name), s.tree.follow(siteRoot+g.focus)) { // also copies
			focused = append(focused, name)
		}
	}
	for range n {
		r := g.client()
		if r.host = g.pick(hosts...); r.host == "" {
			r.host = siteHost
		}
		r.path = g.spell(g.path(g.pick(g.pick(names...), g.pick(focused...)), paths))
		r.query = g.maybe(35, "id=secret", "id=open", "%20id=secret", "id=open&id=secret", "id=open&+id=secret", "rest_route=/users", "rest.route=/users", "v=1&x=1")
		r.repeated = g.chance(40) && slices.ContainsFunc(s.routes, func(r *route) bool { return r.RateLimit != nil })
		requests = append(requests, r)
	}
	return requests
}

func (g generator) client() request {
	r := request{method: g.pick("GET", "GET", "GET", "GET", "GET", "GET", "GET", "POST", "POST", "OPTIONS"), network: outside}
	switch n := g.IntN(100); {
	case n < 15:
		r.network = office
	case n < 40:
		r.network = banned
	}
	headers := []string{
		g.maybe(15, rightPassword, rightPassword, wrongPassword),
		g.maybe(60, userCookie, userCookie, userCookie, adminCookie),
		g.maybe(30, "X-Canary: 1", "X-Canary: 1", "X-Canary: 1", "X_Canary: 1", "X-Canary: 1\nX-Canary: 0"),
		g.maybe(25, "X-Debug: 1", "X_Debug: 1", "X-Debug: 0\nX-Debug: 1"),
		g.maybe(30, "Accept-Encoding: gzip"),
		g.maybe(40, "Accept: text/html"),
	}
	if r.method == "OPTIONS" {
		headers = append(headers, g.maybe(70, "Origin: http://"+siteHost+"\n"+preflightHeader))
	}
	r.headers = strings.FieldsFunc(strings.Join(headers, "\n"), func(c rune) bool { return c == '\n' })
	return r
}

// path returns the name of a file, or one from which a route or an application may find it.
func (g generator) path(name string, routePaths []string) string {
	switch n := g.IntN(100); {
	case n < 8:
		name = strings.TrimSuffix(name, path.Ext(name))
	case n < 15:
		name = strings.TrimSuffix(path.Dir(name), "/") + g.pick("/", "/", "/"+path.Base(g.pick(fileNames...)))
	case n < 20:
		name = "/" + path.Base(name)
	case n < 28:
		name = g.pick("/secret", "/secret", "/open", "/members", "/members.html", "/members.php", "/cart", "/")
	case n < 33:
		return g.pick(routePaths...)
	case n < 38:
		name = g.pick("/admin/users.php", "/uploads/evil.php", "/cron.php", "/remote.php", "/run.php", "/members.php", "/index.php")
	}
	if path.Ext(name) == ".php" && g.chance(55) {
		name += g.pick("/a.css", "/a.css", "/index.php", "/index.php", "/x.txt", "/dav", "/admin", "/")
	}
	if g.chance(35) {
		name = strings.TrimSuffix(g.pick(routePaths...), "/") + name
	}
	return name
}

// spell sometimes writes a path in another way, which a server may read as the same.
func (g generator) spell(name string) string {
	if name == "/" || !g.chance(25) {
		return name
	}
	first, rest, hasRest := strings.Cut(name[1:], "/")
	if hasRest {
		rest = "/" + rest
	}
	return g.pick(name+"/", name+"/", "/"+name, "/x/.."+name, "/."+name, "/index.php"+name,
		"/"+first+";x"+rest, fmt.Sprintf("/%%%02x%s", name[1], name[2:]), "/"+first+strings.Replace(rest, "/", "%2F", 1))
}
