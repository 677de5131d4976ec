package nginx

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/command/convert/draft"
)

func TestConvert_keepsGuards(t *testing.T) {
	t.Parallel()
	const login = "auth_basic x; auth_basic_user_file /users;"
	for _, c := range []struct{ body, request, want string }{
		{"deny all;", "/a/x", "403"},
		{"allow 10.0.0.0/8; deny all;", "/a/x", "allow[10.0.0.0/8] deny[], /r"},
		{"deny 10.0.0.1; allow 10.0.0.0/8; deny all;", "/a/x", "allow[10.0.0.0/8] deny[10.0.0.1/32], /r"},
		{"allow 10.0.0.0/10; deny 10.0.0.0/8;", "/a/x", "allow[] deny[10.64.0.0/10 10.128.0.0/9], /r"},
		{"allow all; deny all;", "/a/x", "/r"},
		{login, "/a/x", "login[], /r"},
		{login + "auth_delay 1s;", "/a/x", "login[], /r"},
		{login + `location ~ /\.git { deny all; }`, "/a/.git", "403"},
		{`location /a/b/ { deny 10.0.0.5; } location ~ \.txt$ { ` + login + " } allow 10.0.0.0/8; deny all;", "/a/b/x", "allow[] deny[10.0.0.5/32], /r"},
		{login + "location /a/b/ { auth_basic off; }", "/a/b/x", "/r"},
		{login + `location ~ \.js$ { expires 1d; }`, "/a/x.js", "login[], /r"},
		{login + "satisfy any; allow 10.0.0.0/8; deny all;", "/a/x", "login[10.0.0.0/8], /r"},
		{login + "satisfy ANY; allow 10.0.0.0/8; deny all;", "/a/x", "login[10.0.0.0/8], /r"},
		{`if ($uri ~* [^a-z/]) { return 403; }`, "/a/%C3%A9", "403"},
		{"auth_request /a/s; location = /a/s { proxy_set_header Cookie $http_cookie; proxy_pass http://127.0.0.1:4180/check; }", "/a/x", "ask http://127.0.0.1:4180/check, /r"},
		{"auth_request /a/s; location = /a/s { internal; try_files /dev/null @s; } location @s { proxy_pass http://127.0.0.1:4180; }", "/a/x", "ask http://127.0.0.1:4180/a/s, /r"},
		{"auth_request /a/s; location = /a/s { internal; proxy_pass http://127.0.0.1:4180/check; }", "/a/x", "ask http://127.0.0.1:4180/check, /r"},
		{"limit_except GET { deny all; }", "HEAD /a/x", "/r"},
		{"limit_except GET { deny all; }", "PURGE /a/x", "403"},
		{"if ($request_method !~ ^(GET|POST)$) { return 405; }", "HEAD /a/x", "405"},
		{"if ($request_method !~ ^(GET|POST)$) { return 405; }", "POST /a/x", "/r"},
		{"if ($http_x_key != secret) { return 401; }", "/a/x", "401"},
		{"try_files $uri /a/index.php =404;", "/a/x", "/r"},
		{"internal; location /a/b/ {}", "/a/b/x", "404"},
		{"return 408;", "/a/x", "403"},
		{"return 499;", "/a/x", "403"},
		{"return 497;", "/a/x", "400"},
	} {
		result := mustConvert(t, "server { root /r; location /a/ { "+c.body+" } }")
		if got := load(t, result).ask(c.request); got != c.want || len(result.Differences) > 0 {
			t.Errorf("%s: %s gets %q, want %q\n%s", c.body, c.request, got, c.want, messages(result))
		}
	}
}

func TestConvert_deniesWhatItCannotGuard(t *testing.T) {
	t.Parallel()
	for _, guard := range []string{
		"auth_jwt realm;", "auth_pam x;", "modsecurity on;", "access_by_lua_block { if a then ngx.exit(403) end }", "secure_link $arg_md5;",
		"include missing.conf;", "include optional.conf;", "allow example.com; deny all;", "auth_basic x; auth_basic_user_file /$host;",
		"auth_request /missing;", "valid_referers none; if ($invalid_referer) { return 403; }",
		"if ($realip_remote_addr != 10.0.0.1) { return 302 /login; }", "if ($country = XX) { set $no 1; } if ($no) { return 403; }",
		"if ($remote_port != 1) { return 503; }", "if ($remote_port != 1) { return 444; }", "auth_basic x; auth_basic_user_file /users; root /r/$cookie_a; deny all; include missing.conf;",
	} {
		result := mustConvert(t, `server { root /r; location ^~ /a/ {`+"\n"+guard+`
			location ~ \.js$ { expires 1d; } location = /a/exact { return 200 x; } }
			location ~ \.(js|css)$ { root /assets; } location /b/ { rewrite ^/b/(.*) /a/$1 last; } location /c/ { try_files $uri /a/page; } }
			server { server_name other.test; location /d/ {} }`)
		all := load(t, result)
		requests := []string{"/a/", "/a/x.css", "POST /a/x", "/b/x"}
		if !strings.Contains(guard, "if (") { // nested locations do not inherit an if
			requests = append(requests, "/a/x.js")
		}
		for _, request := range requests {
			if got := all.ask(request); got != "403" {
				t.Errorf("%s: %s gets %q\n%s", guard, request, got, result.Text)
			}
		}
		if !strings.Contains(messages(result), "site.conf:2: requests are denied") || strings.Contains(string(result.Text), `"/a/page"`) {
			t.Errorf("%s:\n%s%s", guard, messages(result), result.Text)
		}
	}
}

func TestConvert_deniesANewPathWhoseRulesNoRouteHas(t *testing.T) {
	t.Parallel()
	const site = `map $uri $old { ~^/b/ 1; } server { root /r; %s location /a/ { rewrite ^/a/([a-z/]+)$ /b/$1 last; }
		location / { proxy_pass http://app; } location /b/secret/ { %s } location @login { return 302 /login; } }`
	for _, c := range []struct{ server, guard, want string }{
		{"", "deny all;", "app"},
		{"error_page 404 = @login;", "deny all;", "app"},
		{"error_page 403 /403.html;", "deny all;", "app"},
		{"rewrite ^/c/(.*)$ /a/$1 permanent;", "deny all;", "app"},
		{"if ($host = www.test) { rewrite ^ https://a.test$uri permanent; }", "deny all;", "app"},
		{"if ($request_uri ~ ^/b/) { return 302 /; }", "deny all;", "app"},
		{"if ($uri ~ ^/b/) { set $unused 1; }", "deny all;", "app"},
		{"", "if ($arg_a) { return 403; }", "app"},
		{"set $a 0;", "if ($a) { return 403; }", "403"},
		{"", "if ($cookie_a) { return 302 /login; }", "403"},
		{"", "try_files /none =403;", "403"},
		{"location @no { deny all; }", "try_files /none @no;", "403"},
		{"error_page 410 = @login; if ($uri ~ ^/b/) { return 410; }", "deny all;", "403"},
		{"error_page 403 = @login;", "deny all;", "403"},
		{"error_page 403 https://login.test/;", "limit_except POST { deny all; }", "403"},
		{"error_page 404 = @login;", "internal; deny all;", "403"},
		{"", `if ($cookie_a = "") { return 401; } error_page 401 = @login;`, "403"},
		{"rewrite ^/b/(.*)$ /a/$1 permanent;", "deny all;", "403"},
		{"rewrite ^/b/(.*)$ /c/$1;", "deny all;", "403"},
		{"if ($uri ~ ^/b/) { return 302 /; }", "deny all;", "403"},
		{"if ($uri !~ ^/a/) { return 204; }", "deny all;", "403"},
		{"if ($old) { return 302 /; }", "deny all;", "403"},
		{"set $moved 0; if ($uri ~ ^/b/) { set $moved 1; } if ($moved) { return 302 /; }", "deny all;", "403"},
	} {
		result := mustConvert(t, fmt.Sprintf(site, c.server, c.guard))
		if got := load(t, result).ask("/a/secret/x"); got != c.want || strings.Contains(messages(result), "requests are denied") != (got == "403") {
			t.Errorf("%s %s: got %q, want %q\n%s%s", c.server, c.guard, got, c.want, messages(result), result.Text)
		}
	}
}

func TestConvert_followsAnEndingIntoALocationWithRules(t *testing.T) {
	t.Parallel()
	const front = `location ~ (/|\.html)$ { rewrite ^ /front break; proxy_pass http://app; }`
	for _, c := range []struct{ ending, guard, others string }{
		{"/", "location ^~ /a/admin/ { deny all; }", "app"},
		{"/index.html", "location /a/admin/ { location ~ /admin { deny all; } }", "app"},
		{".html", "location = /a/admin.html { deny all; }", "app"},
		{".html", "location ^~ /a/admin.h { deny all; }", "app"},
		{"/", "location ~ ^/[a-z]+/admin/ { deny all; }", "app"},
		{"x.html", `location ~ /admin\B { deny all; }`, "app"},
	} {
		result := mustConvert(t, "server { location / { rewrite ^ ${uri}"+c.ending+" last; } "+c.guard+front+" }")
		if site := load(t, result); site.ask("/a/admin") != "403" || site.ask("/a/open") != c.others {
			t.Errorf("%s %s:\n%s", c.ending, c.guard, result.Text)
		}
	}
}

func TestConvert_keepsARefusalThatARewriteMeetsInAnAlias(t *testing.T) {
	t.Parallel()
	result := mustConvert(t, `server { root /r; location /secret/ { rewrite ^ /a/gone.php last; } location ^~ /a { alias /b; allow 10.0.0.1; deny all; }
		location ~ \.php$ { include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; } }`)
	if load(t, result).table.Match([]byte("a.test"), []byte("/secret/x")).Respond.Status != 404 {
		t.Errorf("%s", result.Text)
	}
}

func TestConvert_closesNoOrdinarySiteForOneLine(t *testing.T) {
	t.Parallel()
	const site = `server { root /r; index index.php; %s location / { try_files $uri $uri/ /index.php?$args; }
		location ~ \.php$ { limit_except GET POST { deny all; } try_files $uri /index.php; include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; }
		location ~ /\. { deny all; } location ^~ /.well-known/ {} location /admin/ { deny all; } location = /404.html { internal; } }`
	for _, line := range []string{
		`if (-f $document_root/cache$uri/index.html) { rewrite ^(.*) /cache$1/index.html last; }`,
		`if (-d $request_filename) { rewrite ^(.*[^/])$ $1/ last; }`,
		`location ~ (?<!\.min)\.css$ { error_page 404 /404.html; }`,
		`location ~ ^/(\w+)/\1\.css$ { try_files $uri /404.html; }`,
		`location ~ \.css$ { try_files $uri @app; proxy_pass http://app; } location @app { if (-f /down) { return 503; } proxy_pass http://app; }`,
		`rewrite ^/v\d+/(.*)$ /$1 last;`,
	} {
		result := mustConvert(t, fmt.Sprintf(site, line))
		for _, request := range []string{"/", "/a.css", "/a.php"} {
			if got := load(t, result).ask(request); got != "/r" && got != "app" {
				t.Errorf("%s: %s gets %q\n%s", line, request, got, messages(result))
			}
		}
	}
	result := mustConvert(t, `server { root /r; rewrite ^/(.+)\.\d+\.(css|js)$ /$1.$2 last; location ~ /\. { deny all; } location ^~ /.well-known/ {} }`)
	for request, want := range map[string]string{"/a.1.css": "/r", "/.a.1.2.css": "403", "/.well-known/a": "/r"} {
		if got := load(t, result).ask(request); got != want {
			t.Errorf("%s gets %q, want %q\n%s", request, got, want, result.Text)
		}
	}
}

func TestConvert_anIndexKeepsTheConditionsOfItsLocation(t *testing.T) {
	t.Parallel()
	result := mustConvert(t, `server { root /r; index index.php; location / { try_files $uri $uri/ /index.php?$args; }
		location ~ \.php$ { if ($args ~ author=) { return 403; } include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; } }`)
	all := load(t, result)
	for query, runs := range map[string]bool{"author=1": false, "p=1": true} {
		site := all.table.For(&http1.Request{Method: []byte("GET"), Query: []byte(query)}, false)
		if got := site.Find([]byte("/")); (got.Service == "php") != runs || len(result.Differences) > 0 {
			t.Errorf("/?%s gets the route %s\n%s", query, got.Name, result.Text)
		}
	}
}

func TestConvert_opensNothingByMerging(t *testing.T) {
	t.Parallel()
	machine, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	const versioned = `server { root /r; error_page 403 https://login.test/;
		location ~ ^/v\d/ { rewrite ^/v\d/(.*)$ /static/$1 last; } location ~ \.sql$ { deny all; } }`
	for _, c := range []struct{ text, request, want, message string }{
		{"server { root /r; }\nserver { listen 127.0.0.1:80; server_name a.test; root /private; }", "http://a.test/", "/r", "2: the server is not reachable"},
		{"server { listen 8081; server_name a.test; root /private; }\nserver { root /r; }", "http://a.test/", "/r", "1: the server is not reachable"},
		{"server { listen 443 ssl; root /r;\nssl_verify_client on; }", "https://a.test/", "403", "2: requests are denied"},
		{"server { root /r;\nlocation ~ (?<!ok)\\.sql$ { deny all; } }", "/x/a.sql", "403", "2: requests are denied"},
		{"server { root /r;\nlocation ~ ^/db/a++b { deny all; } }", "/db/aab", "403", "2: requests are denied"},
		{"server { root /r; }\nserver { server_name ~^Admin\\d; deny all; }", "http://admin1.test/", "403", "2: requests are denied"},
		{"server { root /r; location /a/ { root /a; } }\nserver { server_name admin.*; deny all; }", "http://admin.test/a/", "403", "2: requests are denied"},
		{"server { root /r; }\nserver { server_name admin.*; deny all; }", "http://other.test/", "/r", "2: requests are denied"},
		{"server { server_name admin.test; root /r; }\nserver { server_name admin.*; deny all; }", "http://admin.test/", "/r", "2: requests are denied"},
		{"server { root /r; }\nserver { listen 10.0.0.1:80; server_name .a.test; deny all; }", "http://b.a.test/", "403", "2: requests are denied"},
		{"server { root /r; location /no { return 403; } location / {\nif ($remote_port != 1) { rewrite ^ /no last; } } }", "/", "403", "2: requests are denied"},
		{"server { root /r; location /no { deny 10.0.0.1; } location / {\nif ($remote_port != 1) { rewrite ^ /no last; } } }", "/", "403", "2: requests are denied"},
		{"server { root /r; location /b/ { deny all; }\nrewrite ^/a/(?<!x)(.*) /b/$1 last; }", "/a/x", "403", "2: requests are denied"},
		{"server { root /r; location /b/ { deny all; }\nrewrite ^/a/(?<!x)(.*) /b/$1 last; }", "/c", "/r", "2: requests are denied"},
		{"server { root /r; location / { if ($arg_a) { return 403; } }\nrewrite ^/a/(?<!x)(.*) /b/$1 last; }", "/a/x", "403", "2: the rewrite is left out"},
		{"server { root /r; location ~ /s/ { if ($arg_key != a) { return 403; } }\nrewrite ^/p/([a-z/]+)$ /$1.txt? last; }", "/p/s/a?key=a", "403", "2: requests are denied"},
		{"server { root /r; location ~ /b/s/ { deny all; } location /b/ { alias /o/; }\nrewrite ^/p/([a-z/]+)$ /b/$1.txt last; }", "/p/s/a", "403", "2: requests are denied"},
		{"server { root /r; location /b/ { deny all; }\nrewrite ^/(?<n>a+)/\\1$ /b/$n last; }", "/a/a", "403", "2: requests are denied"},
		{"server { root /r; location = /no { return 403; }\nlocation ~ (?<!ok)\\.txt$ { rewrite ^ /no last; } }", "/a.txt", "403", "2: requests are denied"},
		{"server { root /r;\nlocation ~ (?<!ok)\\.txt$ { try_files $uri @no; } location @no { deny 10.0.0.1; } }", "/a.txt", "403", "2: requests are denied"},
		{"server { root /r; location @a { if (!-f $request_filename) { return 404; } }\nlocation ~ (?<!ok)\\.txt$ { try_files $uri @a; } }", "/a.txt", "/r", "2: the location is left out"},
		{"server { location / {\ntry_files $uri =403; proxy_pass http://app; } }", "/", "403", "2: requests are denied"},
		{"server { root /r; location = /a.php { include fastcgi.conf; fastcgi_param SCRIPT_FILENAME /r/a.php; fastcgi_pass 127.0.0.1:9000;\ntry_files /on =403; } }", "/a.php", "403", "2: requests are denied"},
		{"server { root /r; location = /check { try_files /on =403; proxy_pass http://app; } location / {\nauth_request /check; } }", "/", "403", "2: requests are denied"},
		{"server { root /r; location /open {} location / {\nif ($remote_port != 1) { break; } rewrite ^ /open last; deny all; } }", "/", "403", "2: requests are denied"},
		{"server { root /r;\nif ($remote_port != 1) { set $args ''; } if ($arg_k != 1) { return 403; } }", "/?k=1", "403", "2: requests are denied"},
		{"map $uri $a { /admin 1; } map $a $b { 1 1; } server { root /r; set $c $b; rewrite ^ /b;\nif ($b) { return 403; } }", "/admin", "403", "2: requests are denied"},
		{"server { root /r; location ~ /private/ { deny all; }\nrewrite ^/(.+)\\.\\d+\\.css$ /$1.css last; }", "/private/a.1.2.css", "403", "2: requests are denied"},
		{"server { root /r; location ~ // { deny all; }\nmerge_slashes off; }", "/a/%2fb", "403", "2: requests are denied"},
		{"server { root /r; location ~ // { deny all; }\nmerge_slashes off; }", "/a?b=//", "/r", "2: requests are denied"},
		{"server { root /r;\nmerge_slashes off; } server { server_name a; root /r; if ($uri ~ '/{2}') { return 400; } }", "http://a/a//b", "403", "2: requests are denied"},
		{"server { root /r; location ~ ^/u/[^/]*/admin { deny all; }\nmerge_slashes off; }", "/u//admin", "403", "2: requests are denied"},
		{"server { root /r;\nmerge_slashes off; }", "/a//b", "/r", "2: routes read several slashes as one"},
		{"server { root /r; }\nserver { server_name $hostname; deny all; }", "http://" + machine + "/", "403", "2: requests are denied"},
		{"server { root /r;\nallow ::ffff:10.0.0.1; deny all; }", "/", "403", "2: requests are denied"},
		{"server { listen 443 ssl; root /r;\nssl_conf_command VerifyMode Require; }", "https://a.test/", "403", "2: requests are denied"},
		{"server { listen 443 ssl; root /r;\nif ($server_protocol != HTTP/1.1) { return 403; } }", "https://a.test/", "403", "2: requests are denied"},
		{"map $arg_k $u { default no; 1 ok; } server { location / { auth_request /a; proxy_pass http://app;\nproxy_set_header X-T $u; }" +
			"location = /a { proxy_set_header X-T $u; proxy_pass http://127.0.0.1:4180; } }", "/?k=1", "ask http://127.0.0.1:4180/a, app", "2: the application does not get this header"},
		{"geo $v { 10.0.0.1 1; } map $v $r { default Staff; 1 off; } server { root /r; location / { try_files $uri @a;\nadd_header X-T $r; }" +
			"location @a { set $v 0; auth_basic $r; auth_basic_user_file /u; proxy_pass http://app; } }", "/", "login[], /r", "2: responses do not get this header"},
		{"map $http_a $m { default /a; 1 /b?x=1; } server { root /r;\nrewrite ^ $m last; }", "/|A: 1", "501", `2: requests get 501: nginx takes a "?"`},
		{"geo $http_closed { ranges; default 1; } server { root /r;\nif ($http_closed) { return 403; } }", "/", "403", "2: requests are denied"},
		{"server { root /r; server_name ~^(?<a>.+)$; if ($http_a) { set $a 0; }\nif ($a = admin) { return 403; } }", "/", "403", "2: requests are denied"},
		{"server { root /r;\nif ($host = [::1]) { return 403; } }", "/", "403", "2: requests are denied"},
		{"server { root /r; if ($arg_a) {\ninclude missing.conf; } }", "/?a=1", "403", "2: requests are denied"},
		{"server { root /r; set $a 0;\nif (!-f /open$uri) { set $a 1; } if ($a) { return 403; } }", "/", "403", "2: requests are denied"},
		{"server { root /r; set $a 0;\nif (-f /down/$host) { set $a 1; } if ($a) { return 503; } }", "/", "/r", "2: the block never applies"},
		{"server { location / { proxy_pass http://staff;\nif ($realip_remote_addr != 10.0.0.1) { proxy_pass http://app; } } }", "/", "403", "2: requests are denied"},
		{"server { root /r;\nif ($remote_addr != 10.0.0.1) { return 302 /login; } } server { server_name b.test; set_real_ip_from 10.0.0.0/8; }", "/", "403", "2: requests are denied"},
		{"map $arg_a $m { 1 $invalid_referer; } server { root /r; valid_referers none blocked a.test;\nif ($invalid_referer) { return 403; } }", "/", "403", "2: requests are denied"},
		{"server { root /r; server_name ~^a; valid_referers server_names; location / { valid_referers none blocked b.test;\nif ($invalid_referer) { return 403; } } }", "/", "403", "2: requests are denied"},
		{"server { root /r; set $a $realip_remote_addr; location / {\nif ($a !~ ^10) { root /open; } } }", "/", "403", "2: requests are denied"},
		{"server { root /r; location / {\nif ($proxy_protocol_addr != 10.0.0.1) { root /open; } } }", "/", "403", "2: requests are denied"},
		{"server { root /r; location /p/ { deny all; } location /a+b/ {\nrewrite ^/a[*+]b/(?<=/)(.*) /p/$1 last; } }", "/a+b/x", "403", "2: requests are denied"},
		{"map $http_x_forwarded_proto $a { default $http_x_forwarded_proto; '' https; } server { root /r; location / {\nauth_request /a; }" +
			"location = /a { proxy_set_header X-Forwarded-Proto $a; proxy_pass http://127.0.0.1:4180; } }", "/", "403", "2: requests are denied"},
		{"map $http_x_forwarded_proto $a { default $http_x_forwarded_proto; '' https; } server { location / { proxy_pass http://app;\nproxy_set_header X-Forwarded-Proto $a$ssl_cipher; } }", "/", "app", "2: the application gets Rondel's own value"},
		{"server { root /r;\nlisten [::0]:80; }", "/", "/r", "2: the server is also reachable over IPv4"},
		{"server { root /r;\nlisten [::]:80; }", "/", "/r", "2: the server is also reachable over IPv4"},
		{"split_clients $request_id $a { 5% 1; } server { location / { proxy_pass http://app;\nif ($a) { proxy_pass http://canary; } } }", "/", "app", "2: the block never applies"},
		{"server { location @a { if (-f /ban/$remote_addr) { return 404; } } location / {\ntry_files $uri @a; proxy_pass http://app; } }", "/", "403", "2: requests are denied"},
		{"server { location / { return 200 a; } location = /in { deny 10.0.0.1; }\nrewrite ^/(a)\\1 /in last; }", "/aa", "403", "2: requests are denied"},
		{"server { root /r; location ~ /private/ { deny all; }\nrewrite ^(.*)$ $1.html; }", "/private/a", "403", "2: requests are denied"},
		{"server { root /r$server_port; location /b/ { internal; } location /a/ {\nrewrite ^/a/(.*)$ /b/$1 last; } }", "/b/x", "404", "2: "},
		{versioned, "/v1/a.sql", "403", "2: requests are denied"},
		{versioned, "/v1/a.css", "/r", "2: requests are denied"},
		{"server { root /r; disable_symlinks on;\nif (!-d /) { return 403; } }", "/", "403", "2: requests are denied"},
		{"server { root /r;\nif (-f /maintenance/$host) { return 503; } }", "/", "/r", "2: the block never applies"},
		{"server { server_name x; } server { server_name b; set_real_ip_from 10.0.0.1; }\nserver { server_name a; deny 10.0.0.2; }", "http://a/", "403", "2: requests are denied"},
		{"map $uri $m { ~^/admin 1; } server { root /r; set $a $m; rewrite ^ /b;\nif ($a) { return 403; } }", "/admin", "403", "2: requests are denied"},
		{"server { root /r; valid_referers ~(?<!a)b; if ($http_a) { set $invalid_referer 0; }\nif ($invalid_referer) { return 403; } }", "/", "403", "2: requests are denied"},
		{"server { listen 80; root /r; }\nserver { listen [::]:80 default_server; root /b; }", "/", "/r", "2: the server is also reachable over IPv4"},
		{"include missing.conf;\nserver { root /r; }", "/", "403", "1: requests are denied"},
		{"server { root /r; set_real_ip_from 10.0.0.1; real_ip_header Forwarded;\nallow 10.0.0.0/8; deny all; }", "/", "403", "2: requests are denied"},
		{"server { root /r; location / {\nuwsgi_pass 127.0.0.1:3031; } }", "/app.py", "501", "2: requests get 501: Rondel does not speak uwsgi"},
		{"server { root /r; location / { try_files $uri @app; } location @app {\nproxy_pass http://$cookie_a; } }", "/", "/r", "2: a missing file gets 404: Rondel has nothing like $cookie_a"},
		{"server {\nlocation /b/ { alias /b/; index index.php; try_files $uri/ /b/index.php; location ~ \\.php$ { include fastcgi_params; fastcgi_param SCRIPT_FILENAME $request_filename; fastcgi_pass 127.0.0.1:9000; } } }", "/b/", "/b/", "2: SCRIPT_NAME is /b/index.php for"},
		{"server { root /r;\nlocation / { return 304; } }", "/", "403", "2: its requests are denied, because the route would be invalid"},
		{"server { root /r; location = /a.html { deny all; } location / {\ntry_files $uri $uri.html =404; } }", "/a.html", "403", "2: requests may be rejected"},
		{"server { root /r; location ~ ^/a/.*\\.html$ { deny all; } location / {\ntry_files $uri $uri.html =404; } }", "/b", "/r", "2: requests may be rejected"},
		{"server { root /r; location = /index.php { deny all; } location ~ \\.php$ { include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; }\nindex index.php; }", "/a/", "/r", "2: no directory gets index.php"},
		{"server { root /r; location / {\nfrobnicate on; } }", "/", "/r", "2: the directive is unknown"},
	} {
		result := mustConvert(t, c.text)
		if got := load(t, result).ask(c.request); got != c.want || !strings.Contains(messages(result), "site.conf:"+c.message) {
			t.Errorf("%s: %s gets %q, want %q\n%s", c.text, c.request, got, c.want, messages(result))
		}
	}
}

func TestConvert_reportsOnlyTheRulesThatANewPathMeets(t *testing.T) {
	t.Parallel()
	for rest, isReported := range map[string]bool{
		"return 404;": false,
		"allow 10.0.0.1; deny all; proxy_pass http://127.0.0.1:3002;":    false,
		"allow 10.0.0.1; deny all; proxy_pass http://127.0.0.1:3001;":    true,
		"if ($http_a) { return 403; } proxy_pass http://127.0.0.1:3002;": true,
	} {
		result := mustConvert(t, "server { location /api/ { proxy_pass http://127.0.0.1:3001/v1/; } location / { "+rest+" } }")
		if strings.Contains(messages(result), "may be rejected") != isReported {
			t.Errorf("%s: %s", rest, messages(result))
		}
	}
}

func TestConvert_aPrefixStaysAnExceptionUnderEachCondition(t *testing.T) {
	t.Parallel()
	result := mustConvert(t, `map $host $a { default 0; x.test 0; ~^www 1; ~8 0; b.test 1; }
		server { root /r; if ($a) { return 204; } location ^~ /a/ { deny 10.0.0.1; } location ~ ^/a\b { deny all; } }`)
	for request, want := range map[string]string{"http://x.test/a/b": "allow[] deny[10.0.0.1/32], /r", "http://www.test/a/b": "204", "http://x.test/a.b": "403"} {
		if got := load(t, result).ask(request); got != want {
			t.Errorf("%s gets %q, want %q\n%s", request, got, want, result.Text)
		}
	}
}

func TestConvert_keepsTheVersionOfTLS(t *testing.T) {
	t.Parallel()
	for versions, want := range map[string]bool{"TLSv1.3": true, "TLSv1.2 TLSv1.3": false} {
		text := string(mustConvert(t, "ssl_protocols "+versions+"; server { listen 443 ssl; root /r; }").Text)
		if strings.Contains(text, "tls_min_version") != want {
			t.Errorf("%s:\n%s", versions, text)
		}
	}
}

func TestConvert_takesAnUnderscoreForAName(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"server { root /r; } server { server_name _; deny all; }":                            "403",
		"server { root /r; } server { listen 80; listen 443 ssl; server_name _; deny all; }": "403",
		"server { root /r; server_name _; } server { server_name _; deny all; }":             "/r",
	} {
		all := load(t, mustConvert(t, text))
		if got, other := all.ask("http://_/"), all.ask("/"); got != want || other != "/r" {
			t.Errorf("%s: got %q, and %q for other hosts", text, got, other)
		}
	}
}

// A line that no route applies is denied for all its paths, so a row has no open path if that line may take any.
func TestConvert_deniesThePathsThatARewriteLeadsToRules(t *testing.T) {
	t.Parallel()
	const site = `server { location / { try_files $uri /page.html; } %s %s }`
	const nested = "location /shop/ { expires 1h; location ~ /admin { deny all; } }"
	const admin, dots = "location /admin/ { deny all; }", `location ~ /\. { deny all; }`
	for _, c := range []struct{ rewrite, guard, denied, open string }{
		{"location ^~ /old/ { rewrite ^/old/([a-z/]+)$ /$1 last; }", nested, "/old/shop/admin /old/shop/a/admin /old/old/shop/admin", "/old/admin /old/shop/a"},
		{`location ~ ^/v\d/ { rewrite ^/v\d/(.*)$ /$1 last; }`, nested, "/v1/shop/admin /v1/v2/shop/admin", "/v1/admin /v1/shop/a"},
		{"rewrite ^/[a-z][a-z]/(.*)$ /$1 last;", `location /up/ { location ~* \.sql$ { auth_basic a; auth_basic_user_file /u; } }`, "/en/up/a.SQL /de/up/b/a.sql", "/en/a.sql /en/up/a"},
		{`rewrite ^/(.*)\.htm$ /$1.html last;`, "location = /a/b.html { deny all; }", "/a/b.htm", "/a/c.htm /b.htm"},
		{`rewrite ^/(.+)\.\d+\.(css|js)$ /$1.$2 last;`, `location /admin/ { deny all; } location ~ /\.|\.php(/|$) { deny all; }`, "/a/.1.js /a.php/a.1.js /admin/a.1.css", "/a.1.css /b/a.2.js"},
		{`rewrite (?i)^/v\d/(.*) /$1 last;`, "location ~ ^/a/[^a-z]$ { deny all; }", "/v1/a/B /V1/a/1", "/v1/a/b /v1/a/B1"},
		{"rewrite ^/p/([a-z/]+)$ /pub/$1 last;", "location /pub/x/ { rewrite ^ /admin/ last; } location /admin/ { deny all; }", "/p/x/a", "/p/y/a"},
		{`location ~ ^/v\d/ { rewrite ^/v\d/(\w+)(.*)$ /$1$2 last; }`, admin, "/v1/admin/ /v1/v2/admin/ /v1/v2/v3/admin/", "/v1/video"},
		{`location ~ ^/v\d/ { rewrite ^/v\d/(.+)?$ /$1 last; }`, admin, "/v1/admin/ /v1/v2/admin/", "/v1/ /v1/a"},
		{`location ~ ^/v\d/ { rewrite ^/v\d/(\w+)/(.*)$ /$2/$1 last; }`, admin, "/v1/a/admin /v1/admin/v2/a", "/v1/admin/a"},
		{`location ~ ^/c\d/ { rewrite ^/c\d/(.*)$ /a/$1 last; } location ~ ^/a/\w { rewrite ^/a/(\w.*)$ /$1 last; }`, admin, "/c1/admin/", "/b"},
		{`rewrite ^/c\d/(.*)$ /b/$1 last; location /b/ { try_files $uri /page.html; rewrite ^/b/(\w+)/(\w+)$ /$2/$1 last; }`, admin, "/c1/a/admin", "/a"},
		{`rewrite ^/v\d/(.*)$ /$1 last; location /b/ { try_files $uri @b; } location @b { rewrite ^/b/(.*)$ /$1 last; }`, admin, "/v1/b/admin/", "/v1/a"},
		{`rewrite ^/v\d/(.*)$ /$1 last; location /b/ { try_files $uri /c$uri; }`, "location /c/b/admin/ { deny all; }", "/v1/b/admin/", "/v1/a"},
		{`rewrite ^/v\d/(.*)$ /$1 last; location /b/ { try_files $uri $uri/index.html; }`, admin, "/v1/admin/", "/v1/a"},
		{`rewrite ^/old/(?<!x)(.*)$ /$1 last;`, admin, "/old/admin/ /admin/", "/a"},
		{`rewrite ^/(?!api/)(?!static/)(.+)$ /sites/$host/$1 last;`, "location /sites/a.test/admin/ { deny all; } " + dots, "/admin/a", ""},
		{`rewrite ^/(.+)(?<!\.css)$ /$cookie_a/$1 last;`, dots, "/.a", ""},
		{`rewrite ^/shop/(?<!x) /app$uri last;`, "location /app/shop/admin/ { deny all; } " + dots, "/shop/admin/", "/admin/"},
		{`rewrite ^/v\d/(.*)$ /$1 last; location /b/ { try_files $uri /c$request_uri; }`, dots, "/v1/b/.a", "/v1/a"},
		{`rewrite ^/v\d/(.*)$ /$1 last; location /b/ { error_page 404 = /admin/a; }`, admin, "/v1/b/a", "/v1/a"},
		{`rewrite ^/v\d/(.*)$ /$1 last; location ~ ^/b(/.*)$ { try_files $uri $1; }`, admin, "/v1/b/admin/ /v1/b/b/b/admin/", "/v1/a"},
		{`rewrite ^/b/(?<!x)(.*)$ /c/$1; rewrite ^/c/a /admin/a last;`, admin, "/b/a", "/a"},
		{`rewrite "^/[a-z]{2}(/.*)$" $1; rewrite ^/backend/(.*)$ /admin/$1;`, admin, "/en/backend/ /en/admin/", "/en/ /en/a"},
		{`rewrite (.)\1(.*) /$2 last;`, admin, "/admin/ /aaadmin/", ""},
		{`rewrite ^/(\w+)/\1/(.*)$ /$2 last;`, admin, "/a/a/admin/", "/a"},
		{`rewrite ^/(?!(api|static)/)(?!x)(.*)$ /a/$2 last;`, "location /a/admin/ { deny all; } " + dots, "/admin/", ""},
		{`rewrite ^/v\d/(.*)$ /$1 last; error_page 404 = /c$uri; location /b/ { expires 1h; }`, "location /c/b/admin/ { deny all; }", "/v1/b/admin/", "/v1/a"},
		{`location /b/ { if ($uri ~ (?<!x)b) { rewrite ^/b/(.*)\.htm$ /b/$1 last; } rewrite ^/b/a$ /admin/ last; try_files $uri /page.html; }`, admin, "/b/a.htm", "/b/c.html"},
		{`location ~ ^/b/(?<!x) { rewrite ^/b/(.*)$ /$1 last; }`, admin, "/b/admin/", "/a"},
		{`if ($request_uri ~ (?<!x)b) { rewrite ^/b/(.*)$ /$1 last; }`, admin, "/b/admin/", "/b/a /a"},
	} {
		result := mustConvert(t, fmt.Sprintf(site, c.rewrite, c.guard))
		for want, paths := range map[string]string{"403": c.denied, "/usr/share/nginx/html": c.open} {
			for path := range strings.FieldsSeq(paths) {
				if got := load(t, result).ask(path); got != want {
					t.Errorf("%s %s: %s gets %s\n%s", c.rewrite, c.guard, path, got, result.Text)
				}
			}
		}
	}
}

func TestConvert_deniesAScriptWithTwoDifferentTests(t *testing.T) {
	t.Parallel()
	const site = `server { location @app { proxy_pass http://app; } location @staff { allow 10.0.0.1; deny all; proxy_pass http://app; }
		location ~ \.php { fastcgi_split_path_info ^(.+?\.php)(/.*)$;
		if (!-f $document_root$fastcgi_script_name) { return 404; } %s include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; } }`
	for tries, want := range map[string]string{
		"try_files $uri @app;":                              "requests are denied",
		"try_files $uri @staff;":                            "requests are denied",
		"try_files $uri /other$uri =403;":                   "requests are denied",
		"try_files $uri =410;":                              "requests are denied",
		"try_files $uri =418; error_page 418 = @app;":       "requests are denied",
		"try_files $uri =403; error_page 403 = /index.php;": "requests are denied",
		"try_files $uri =404;":                              "",
		"try_files $fastcgi_script_name @app;":              "",
	} {
		result := mustConvert(t, fmt.Sprintf(site, tries))
		said, routes := messages(result), load(t, result)
		isDenied := routes.ask("/a.php/b") == "403"
		if !strings.Contains(said, want) || (said == "") != (want == "") || isDenied != (want == "requests are denied") {
			t.Errorf("%s:\n%s%s", tries, said, result.Text)
		}
	}
}

func TestConvert_deniesEachPrefixOfARewriteThatLeadsToALogin(t *testing.T) {
	t.Parallel()
	result := mustConvert(t, `server { rewrite ^/(en|de)/(.*)$ /$2 last; location / { proxy_pass http://app; }
		location /staff/ { auth_basic a; auth_basic_user_file /u; proxy_pass http://staff; } }`)
	site := load(t, result)
	for _, path := range []string{"/en/staff/a", "/de/staff/a"} {
		if got := site.ask(path); got != "403" || !strings.Contains(messages(result), "may get the location of line 2") {
			t.Errorf("%s gets %s\n%s%s", path, got, messages(result), result.Text)
		}
	}
}

func TestConvert_runsNoScriptAtThePathBeforeARewrite(t *testing.T) {
	t.Parallel()
	result := mustConvert(t, `server { location ^~ /old/ { rewrite ^/old/(.*)$ /new/$1 last; } location ~ \.php$ { include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; } }`)
	if load(t, result).ask("/old/a.php") != "403" || !strings.Contains(messages(result), "the one at the client's own path") {
		t.Errorf("the search goes on:\n%s", result.Text)
	}
}

func TestConvert_namesEachLocationThatItDeniesForLackOfAPattern(t *testing.T) {
	t.Parallel()
	said := messages(mustConvert(t, `server { if ($uri !~ [a-z]/[a-z]) { return 403; }
		location "/a b/" { allow 10.0.0.1; deny all;
		location ~ .+.(?:js|sql)$ { deny all; } } }`))
	if !strings.Contains(said, ":2: requests are denied") || !strings.Contains(said, ":3: requests are denied") {
		t.Error(said)
	}
}

func TestConvert_keepsTheIndexOfALocationWithALookahead(t *testing.T) {
	t.Parallel()
	for lookahead, isKept := range map[string]bool{"(?!private)": true, `(?!.*\.html)`: false} {
		result := mustConvert(t, `server { location ~* ^/docs/`+lookahead+` { root /docs; } location / { deny all; } }`)
		if strings.Contains(string(result.Text), draft.NoIndex) == isKept {
			t.Errorf("%s:\n%s", lookahead, result.Text)
		}
	}
}

func TestConvert_givesANewPathThatBeginsWithACaptureItsLocation(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ lines, path, want string }{
		{`rewrite ^/v\d+(/.*)$ $1 last; location / { proxy_pass http://app; }`, "/v1/db.sqlite3", "app"},
		{`rewrite ^/v\d+(.*)$ $1 last; location / { proxy_pass http://app; }`, "/v1/db.sqlite3", "app"},
		{`rewrite ^/v\d+/(api/.*)$ /$1 last; location /api/ { proxy_pass http://app; }`, "/v1/api/a", "app"},
		{`rewrite ^/v\d+(/.*)$ $1 last; location / { root /srv/public; }`, "/v1/a.css", "/srv/public"},
	} {
		result := mustConvert(t, "server { root /srv/project; "+c.lines+" }")
		if got := load(t, result).ask(c.path); !strings.HasPrefix(got, c.want) || strings.Contains(got, "/srv/project") {
			t.Errorf("%s: %s gets %s\n%s", c.lines, c.path, got, result.Text)
		}
	}
}

func TestConvert_letsNoClientChooseTheNameOfAMissingServer(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"location / { if ($server_name != intranet.test) { return 403; } proxy_pass http://app; }":                             "requests are denied",
		"map $server_name $closed { default 1; a.test 0; } location / { if ($closed) { return 403; } proxy_pass http://app; }": "requests are denied",
		"location / { proxy_set_header X-Site $server_name; proxy_pass http://app; }":                                          "name is in another file",
		"location / { root /srv/$server_name; }":                                                                               "name is in another file",
	} {
		if said := messages(mustConvert(t, text)); !strings.Contains(said, want) {
			t.Errorf("%s\n%s", text, said)
		}
	}
}

func TestConvert_keepsRulesBeforeItsOwnErrors(t *testing.T) {
	t.Parallel()
	for content, status := range map[string]int{"uwsgi_pass app:1;": 501, "try_files $uri @app;": 503} {
		result := mustConvert(t, "server { root /r; location / { deny 10.0.0.1; "+content+" } location @app { if (!-f /no/file) { return 503; } proxy_pass http://app; } }")
		isKept := false
		for _, r := range load(t, result).written {
			isKept = isKept || r.Respond.Status == status && len(r.Deny) == 1
		}
		if !isKept {
			t.Errorf("no route has both %d and deny:\n%s", status, result.Text)
		}
	}
}
