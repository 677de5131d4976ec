package convert

import (
	"maps"
	"net/netip"
	"os/exec"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

const shopSite = `server {
  listen 80;
  root /srv/shop;
  location / { try_files $uri $uri/ =404; }
  location /api/ {
    proxy_pass http://api/;
    proxy_redirect off;
    proxy_set_header Host $host;
    add_header X-Frame-Options DENY;
  }
  location /staff/ { allow 10.0.0.0/8; deny all; }
  location /private/ { auth_basic Staff; auth_basic_user_file /etc/shop/users; }
}`

const shopLogin = `basic_auth {
    file  = "/etc/shop/users"
    realm = "Staff"
  }`

const shopTranslation = `proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  redirect_directories = true
  limits { request_body = "1MiB" }
  headers {
    request  = { Forwarded = "" }
    response = { Server = "", "X-Accel-*" = "" }
  }
}
service "api" {
  address = "api"
  port    = 80
}
route "shop" {
  files { root = "/srv/shop" }
}
route "api" {
  path         = "/api/"
  clean_path   = true
  strip_prefix = true
  buffer = "1MiB"
  headers { response = { X-Frame-Options = "DENY" } }
}
route "to-api" {
  path  = "/api"
  exact = true
  respond {
    status   = 301
    location = "/api/?{query}"
  }
  headers { response = { X-Frame-Options = "DENY" } }
}
route "staff" {
  path  = "/staff/"
  allow = ["10.0.0.0/8"]
  files { root = "/srv/shop" }
}
route "private" {
  path = "/private/"
  ` + shopLogin + `
  files { root = "/srv/shop" }
}`

func TestRules_excuseOnlyTheirCase(t *testing.T) {
	t.Parallel()
	file := func(name string) answer { return answer{"status": "200", "file": "/srv" + name} }
	status := func(code string) answer { return answer{"status": code} }
	script := func() answer {
		return answer{"status": "200", "upstream": "php", "SCRIPT_FILENAME": "/srv/index.php", "SCRIPT_NAME": "/index.php"}
	}
	proxied := func(host string) answer { return answer{"status": "200", "upstream": "app", "sent Host": host} }
	for _, c := range []struct {
		path          string
		found         found
		nginx, rondel answer
		want          verdict
	}{
		{"/.env", found{file: true}, file("/.env"), status("404"), same},
		{"/.well-known/a", found{file: true}, file("/.well-known/a"), status("404"), silent},
		{"/a.php", found{file: true}, file("/a.php"), status("404"), same},
		{"/a.php", found{file: true}, file("/a.php"), answer{"status": "200", "upstream": "php", "SCRIPT_FILENAME": "/srv/a.php"}, guardLost},
		{"/a", found{}, answer{"status": "404", "file": "/srv/404.html"}, status("404"), silent},
		{"/a", found{}, status("500"), script(), silent},
		{"TRACE /a", found{}, status("405"), script(), silent},
		{"/a.php", found{file: true}, status("404"), file("/a.php"), silent},
		{"/a.php", found{}, status("404"), script(), silent},
		{"/a.php", found{file: true}, status("404"), script(), silent},
		{"/index.php/x", found{file: true}, status("404"), script(), same},
		{"/a.php/x", found{file: true}, status("404"), script(), silent},
		{"POST /a", found{file: true}, status("405"), script(), same},
		{"/a", found{file: true}, status("405"), script(), silent},
		{"POST /a", found{}, status("404"), script(), silent},
		{"/a.css", found{}, file("/index.html"), status("404"), silent},
		{"/a", found{}, file("/index.html"), status("404"), silent},
		{"/a", found{}, status("404"), file("/a.html"), silent},
		{"/a", found{}, file("/a.html"), status("404"), silent},
		{"/a/", found{dirWithIndex: true}, file("/a/index.html"), status("404"), silent},
		{"/a/", found{dirWithoutIndex: true}, status("403"), file("/index.html"), same},
		{"/a", found{}, status("444"), status("403"), same},
		{"/a\n", found{}, script(), status("400"), same},
		{"/\u017F", found{}, script(), status("400"), same},
		{"/\u212A", found{}, script(), status("400"), same},
		{"/\u017F", found{}, script(), status("404"), silent},
		{"/é", found{}, script(), status("400"), silent},
		{"/a", found{}, status("401"), status("403"), silent},
		{"/a", found{}, status("301"), status("308"), same},
		{"/a", found{}, status("301"), status("302"), silent},
		{"/a", found{}, proxied("app:3000"), proxied(unknownHost), same},
		{"/a", found{}, proxied("app.example.com"), proxied(unknownHost), silent},
		{"/a", found{}, status("404"), answer{"status": "404", "header X-A": "1"}, same},
		{"/a", found{}, answer{"status": "404", "header X-A": "1"}, status("404"), silent},
	} {
		asked := request{listener{addr: netip.MustParseAddrPort("0.0.0.0:80")}, manner{curl: true}, unknownHost, c.path}
		if method, uri, ok := strings.Cut(c.path, " "); ok {
			asked.method, asked.uri = method, uri
		}
		var r result
		r.judge([]*exchange{{request: asked, config: &node{}, path: asked.uri, found: c.found, nginx: maps.Clone(c.nginx), rondel: maps.Clone(c.rondel)}})
		if r.Verdict != c.want {
			t.Errorf("%s with %+v, nginx %v, Rondel %v: %s, want %s", c.path, c.found, c.nginx, c.rondel, r.Verdict, c.want)
		}
	}
}

func TestRules_excuseOnlyTheReturnForSlashes(t *testing.T) {
	t.Parallel()
	empty, forwarded := answer{"status": "204"}, answer{"status": "204", "upstream": "app"}
	for _, c := range []struct {
		withSlashes, rondel answer
		want                verdict
	}{
		{empty, empty, same},
		{answer{"status": "200"}, empty, silent},
		{forwarded, empty, silent},
		{forwarded, forwarded, silent},
	} {
		asked := request{listener{addr: netip.MustParseAddrPort("0.0.0.0:80")}, manner{curl: true}, unknownHost, "/a%5C.b"}
		var r result
		r.judge([]*exchange{{request: asked, config: &node{}, path: `/a\.b`, withSlashes: c.withSlashes, nginx: answer{"status": "404"}, rondel: maps.Clone(c.rondel)}})
		if r.Verdict != c.want {
			t.Errorf("nginx with slashes %v, Rondel %v: %s, want %s", c.withSlashes, c.rondel, r.Verdict, c.want)
		}
	}
}

func TestRig_noticesWrongTranslations(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for name, c := range map[string]struct {
		remove, message string
		want            verdict
		example         string
	}{
		"none":                         {"", "", same, ""},
		"dropped address rule":         {`allow = ["10.0.0.0/8"]`, "", guardLost, "/staff/"},
		"dropped login with a message": {shopLogin, ":12: lost", guardLost, "/private/"},
		"wrong upstream path":          {"strip_prefix = true", "", silent, `target "/api/`},
		"lost header":                  {`X-Frame-Options = "DENY"`, "", silent, `X-Frame-Options "DENY"`},
		"lost header with a message":   {`X-Frame-Options = "DENY"`, ":9: lost", reported, `X-Frame-Options "DENY"`},
		"message about another path":   {`X-Frame-Options = "DENY"`, ":11: lost", silent, `X-Frame-Options "DENY"`},
		"message about another header": {`X-Frame-Options = "DENY"`, ":9: add_header X-Other: lost", silent, `X-Frame-Options "DENY"`},
		"header that no line names":    {`Server = "",`, "", silent, `Server "stand-in"`},
		"lost buffer":                  {`buffer = "1MiB"`, "", silent, "chunked"},
		"lost limit for bodies":        {`request_body = "1MiB"`, "", silent, "413"},
		"TRACE is passed on":           {"strict_requests = true", "", silent, "TRACE"},
		"no redirect to a directory":   {"redirect_directories = true", "", silent, "nginx:  301"},
		"broken output":                {`route "shop" {`, "", invalid, "rondel validate"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			job := trial{Site: []byte(shopSite), Output: strings.Replace(shopTranslation, c.remove, "", 1)}
			if c.message != "" {
				job.Messages = []string{siteFile + c.message}
			}
			if r := compare(t, job); r.Verdict != c.want || !strings.Contains(r.String(), c.example) {
				t.Errorf("want %q with %q, got %s", c.want, c.example, r)
			}
		})
	}
}

func TestRig_noticesTheTranslationOfAnotherFile(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for name, c := range map[string]struct{ site, line, instead, example string }{
		"no page runs": {
			`location / { try_files $uri /index.php$is_args$args; } location ~ ^/index\.php(/|$) { internal; ` + runPHP + " }",
			"/index.php$is_args$args", "=404", "/srv/shop/index.php",
		},
		"another redirect to a final slash": {
			"location / { return 200 ok; } location = /docs { return 301 https://$host/docs/; }", "301", "302", "/docs",
		},
		"a listener for IPv6": {"deny 192.0.2.0/24;", "listen 80;", "listen 80; listen [::]:80;", "over IPv6"},
		"the application gets a protected directory": {
			"index a.html; location / { try_files $uri $uri/ @app; } location @app { proxy_pass " + application1 + "; } location ~ ^/docs/[a-z.]*$ { deny all; }",
			"$uri/ @app", "@app", "nginx:  301",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			site := "server { listen 80; root /srv/shop; " + c.site + " }"
			convert := exec.CommandContext(t.Context(), program, "convert", "nginx", "-")
			convert.Stdin = strings.NewReader(strings.Replace(site, c.line, c.instead, 1))
			output, _ := convert.Output() // the other file may have differences too
			job := trial{Site: []byte(site), Output: string(output), Probes: []probe{{Target: "/docs"}, {Target: "/docs/a.txt"}}}
			if r := compare(t, job); r.Verdict != silent || !strings.Contains(r.String(), c.example) {
				t.Errorf("want %q with %q, got %s", silent, c.example, r)
			}
		})
	}
}

func TestCompileLoosely_readsEscapedBytesAsNginxDoes(t *testing.T) {
	t.Parallel()
	if re := compileLoosely(`/caf\xC3\xA9/`, true); !re.MatchString("/café/index.html") || re.MatchString("/cafe/") {
		t.Errorf("got %s", re)
	}
}

func TestCompileLoosely_takesAVerticalTabForASpace(t *testing.T) {
	t.Parallel()
	if re := compileLoosely(`^/a\s[^\s]$`, false); !re.MatchString("/a\vb") || re.MatchString("/a  ") {
		t.Errorf("got %s", re)
	}
}
