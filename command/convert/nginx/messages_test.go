package nginx

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/command/convert/draft"
)

func TestConvert_reportsAtTheRightLevel(t *testing.T) {
	t.Parallel()
	const php = `index index.php; location ~ \.php$ { include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; %s }`
	for _, c := range []struct{ text, output, difference, note string }{
		{"location / { try_files $uri $uri/ /index.php$query_string; }" + fmt.Sprintf(php, ""), `route "php"`, "gets $query_string as its query", ""},
		{"location / { try_files $cookie_a$uri $uri /index.php; }" + fmt.Sprintf(php, ""), `["{path}", "/index.php?"]`, "the candidate $cookie_a$uri is left out", ""},
		{"location / { try_files $uri /index.php?a=$cookie_a&$args; }" + fmt.Sprintf(php, ""), `route "php"`, "lacks a parameter", ""},
		{"location / { try_files /down.html @app; } location @app { proxy_pass http://app; }", "down.html", "a POST still reaches", ""},
		{"location / { try_files $uri /index.php; }" + fmt.Sprintf(php, "expires -1;"), `["{path}", "/index.php?"]`, "", ""},
		{"client_max_body_size 9m; location / { client_max_body_size 1k; try_files $uri @app; } location @app { proxy_pass http://app; }", `chunked_body = "9MiB"`, "", ""},
		{`location ~ ^/a[0-9] { internal; }`, "status = 404", "", ""},
		{`location ~ ^/a[0-9] { internal; } location / { proxy_pass http://app; }`, "status = 404", "X-Accel-Redirect cannot lead here", ""},
		{"location /a/ { default_type text/plain; }", `%2[^EeFf])+|[.])`, "", "another extension"},
		{`location ~ \.php$ { fastcgi_param SCRIPT_FILENAME $request_filename; fastcgi_pass 127.0.0.1:9000; }`, "scripts", "also REQUEST_URI", ""},
		{"location /a/ { rewrite ^ $request_uri; rewrite ^/a(/.*) $1 break; proxy_pass http://app$uri; }", "strip_prefix = true", "as it was sent", ""},
		{"location / { try_files $uri /index.php?site=$host&$args; }" + fmt.Sprintf(php, ""), `route "php"`, "lacks a parameter: Rondel has nothing like $host", ""},
		{"location / { try_files $uri /index.php?/$request_uri; }" + fmt.Sprintf(php, ""), `"/index.php?/{path}"`, "only the decoded path", ""},
		{`location ~ ^/index\.php(/.*)?$ { include fastcgi.conf; fastcgi_param REST $1; fastcgi_pass 127.0.0.1:9000; }`, "index.php", "nothing like $1", ""},
		{"location /a { alias /srv/a/; }", "/srv/a", "", "/ax gets the file of /a/x"},
		{"rewrite ^/v[0-9]+/(.*) /$1;\nlocation /a/ { root /a; }\nlocation /b/ { root /b; }", "try", "line 2 or its headers, nor that of line 3", ""},
		{"location /a/ { rewrite ^ $request_uri; rewrite ^/a(/[^?]*) $1 break; proxy_pass http://app$uri; }", `"{1}?"`, "as it was sent", ""},
		{"location / { try_files $uri /index.php?_url=$uri$is_args$args; }" + fmt.Sprintf(php, ""), `"/index.php?_url={path}"`, "only the decoded path", ""},
		{"location / { try_files $uri /index.php?a=$host&b=$scheme; }" + fmt.Sprintf(php, ""), `route "php"`, "nothing like $scheme", ""},
		{"location / { try_files $uri $uri.php$is_args$args; } location = /index.php { include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; } location ~ php$ { return 404; }", "index.php", "", ""},
		{"add_header X-A $closed; location / { try_files $uri /index.html; }", "X-A", "follow the client's query", ""},
		{"set $h a; if ($arg_v) { set $h b; } add_header X-A $h; location / { try_files $uri /index.html; }", "X-A", "follow the client's query", ""},
		{"location /a/ { rewrite ^ $request_uri; rewrite ^/a/(.*) $1 break; proxy_pass http://app/$1; }", "strip_prefix = true", "gets the client's query", ""},
		{"if ($http_x_forwarded_proto != https) { return 301 https://a.test/; }", "X-Forwarded-Proto", "", "trusted_proxies"},
		{"location /a/ { rewrite ^/a/(.*) /b/$1 break; proxy_pass http://app; } location = /b/c { internal; }", "rewrite", "/b/c gets 404", ""},
		{"location /a/ { rewrite ^/a/in /page last; } location / { internal; try_files $uri =404; }", `["no-index"]`, "to an internal location", "never served"},
		{"location / { proxy_pass http://app/; }", "clean_path = true", "", ""},
		{"location /a/ { proxy_pass http://app$request_uri; }", "buffer  = \"1MiB\"\n  headers", "", ""},
		{"location /a/ { proxy_pass http://app/b$request_uri; }", `"/b{path}"`, "as it was sent", ""},
		{"location / { try_files $uri /index.php$request_uri; }" + strings.Replace(fmt.Sprintf(php, ""), `\.php$`, `\.php(/|$)`, 1), "{path}", "as it was sent", ""},
		{"location /a/ { rewrite ^/a(/[a-z]+) /b/$1 break; proxy_pass http://app; }", "rewrite", "may write two", ""},
		{"return 301 https://b.test/$request_uri;", "b.test{target}", "may write two", ""},
		{"location /a/ { rewrite ^/a(/.*) /$1 break; proxy_pass http://app; }", "rest", "may write two", ""},
		{"location /a { proxy_pass http://app/; }", "rewrite", "may write two: end the location's path with a slash", ""},
		{`location ~ ^/a(?:/x/)?((.*))$ { return 302 /b/$2; }`, "/b/{2}", "may write two", ""},
		{`location ~ ^/a/(?:([a-z/]+)-)+$ { return 302 /b/$1; }`, "/b/{1}", "may write two", ""},
		{`location ~ ^/a/?(.*)$ { return 302 /b/$1; }`, "/b/{1}", "", ""},
		{`location /a/ { root /o; } location ~ \.html$ { if (!-f $request_filename) { return 403; } }`, `try  = ["{path}"]`, "tests the file in another root", ""},
		{`location /a/ { root /o; } location ~ \.html$ { if (-f $request_filename) { break; } return 403; }`, `try  = ["{path}"]`, "tests the file in another root", ""},
		{`location /a/ { root /o; } location ~ \.html$ { try_files $uri =403; }`, `try  = ["{path}"]`, "tests the file in another root", ""},
		{`location ~ ^/../admin { deny all; } location / { proxy_pass http://app; }`, `route "odd-paths"`, "", "gets 403 where it could avoid a rule"},
		{`rewrite ^/v/(.*)$ /$1; location ~ ^/a/../ { deny all; } location / { proxy_pass http://app; }`, `^/v/.*(?:\\x{FFFD})`, "requests are denied", "gets 403 where it could avoid a rule"},
		{`rewrite ^/v/([^/]*)$ /$1 last; location ~ .+.sql$ { return 404; } location / { internal; deny 10.0.0.1; try_files $uri =404; }`, `".+.sql$"`, "may be rejected", "match bytes"},
		{`location ^~ /v/ { rewrite ^/v/(.*)$ /w/$1 last; } location ~ v/.*sql$ { return 404; } location /w/ { alias /w/; internal; }`, `"/{rest}/"]`, "missing final slash", ""},
		{"location /a/ { fastcgi_index i.php; include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; }", "scripts", "runs its index.php instead", "never served"},
		{"location / { proxy_intercept_errors on; error_page 404 /no; proxy_pass http://app; } location = /no { return 302 /; }", "302", "the page with 302", "keep their bodies"},
		{"location / { if ($arg_a) { proxy_pass http://app; } if ($arg_b) { expires 1h; } }", "app", "fails with 500", ""},
		{"location / { if (!-e $request_filename) { return 302 /b; } try_files $uri =404; }", `try  = ["{path}"]`, "a missing file gets 404 instead of 302", ""},
		{"location / { if (!-e $request_filename) { rewrite ^ /b.html last; } try_files $uri =404; }", `["{path}", "/b.html"]`, "a directory counts as missing", ""},
		{"location / { if (!-e $request_filename) { rewrite ^ /b.html last; } try_files $uri =403; }", `try  = ["{path}"]`, "may reject a directory", ""},
		{`location / { rewrite ^/docs/ind /b.html last; }`, `"^/docs/ind"`, "for a path that has already changed", ""},
		{"location / { if (!-e $request_filename) { return 403; } try_files $uri =404; error_page 404 =200 /b.html; }", "try", "a directory counts as missing", ""},
		{"location / { if (!-e $request_filename) { break; } try_files $uri =404; }", `try  = ["{path}"]`, "", ""},
		{"rewrite ^/a(.*)$ https://b.test$1 permanent;", "b.test{1}", "the capture has no first slash", ""},
		{"rewrite ^/a(/.*)?$ https://b.test$1 permanent;", "b.test", "", ""},
		{"location / { rewrite ^/docs$ $uri/ break; }", `["{path}/"]`, "which nginx adds without one", ""},
		{"valid_referers none a.test; if ($invalid_referer) { return 403; }", `"count:Referer"  = "!0"`, "", ""},
		{"location /a/ { try_files $uri /page; expires 1h; } location = /page { try_files /page.html =404; }", "page.html", "not kept apart", ""},
		{"location / { try_files $uri /index.php?page=$request_uri; }" + fmt.Sprintf(php, ""), "/index.php?page={path}", "has only the decoded path", ""},
		{"location / { proxy_pass http://app; } location ~ ^/get/(.+)$ { internal; alias /files/$1; }", `"/get/" = "/files"`, "", ""},
		{`location / { proxy_pass http://app; } location ~ ^/get/(\d+)$ { internal; alias /files/$1; }`, "app", "X-Accel-Redirect cannot lead here", ""},
		{`location / { proxy_pass http://app; } location ~ \.sql$ { deny all; } location ~ ^/get/(.+)$ { internal; alias /files/$1; }`, "app", "may reject a download", ""},
		{`location / { proxy_pass http://app; } location /get/ { internal; allow 10.0.0.1; deny all; }`, "app", "applies none to a download", ""},
		{`location / { proxy_pass http://app; } location /get/ { internal; } location /get/a/ { internal; deny 10.0.0.1; }`, "app", "may reject a download", ""},
		{`location / { proxy_pass http://app; } location /get/ { internal; } location /get/a/ { internal; root /a; }`, `"/get/a/" = "/a/get/a"`, "", ""},
		{`location / { proxy_pass http://app; } location ~ \.sql$ { deny all; } location /get/ { internal; }`, "app", "may reject a download", ""},
		{`location / { proxy_pass http://app; } location ~ \.sql$ { deny all; } location ^~ /get/ { internal; }`, `"/get/" = "/r/get"`, "", ""},
		{`location / { proxy_pass http://app; } location ~ /\. { deny all; } location /get/ { internal; }`, `"/get/" = "/r/get"`, "", ""},
		{`location / { proxy_pass http://app; } location ~ \.png$ { } location /get/ { internal; alias /files/; }`, `"/get/" = "/files"`, "nginx gives some", ""},
		{"location / { try_files $uri/index.html $uri/ =404; } location ~ /docs/ { expires 1h; }", "{path}/index.html", "finds also gets the headers", ""},
		{"location / { try_files $uri/index.html $uri =404; } location ~ /docs/ { expires 1h; }", `["no-index"]`, "", ""},
		{"return 503;", `Retry-After = ""`, "", ""},
		{"add_header retry-after 600 always; return 503;", `{ retry-after = "600" }`, "", ""},
		{"if ($remote_addr = 10.0.0.0/8) { return 403; }", `client = "~^10\\.0\\.0\\.0/8$"`, "", ""},
		{"location /a/ { rewrite ^/a/in /b/ last; rewrite ^/a/.*/ind /c redirect; } location /b/ { deny all; }", "302", "responds with 302", ""},
		{"gzip_static Always;", "root", "keep the originals", ""},
		{`location / { proxy_set_header Upgrade ""; proxy_pass http://app; }`, "app", "WebSockets still reach", ""},
		{"location / { proxy_set_header X_A $http_x_a; proxy_pass http://app; }", `X_A = "{header:X-A}"`, "", ""},
		{"location / { add_header Set-Cookie a=1; proxy_pass http://app; }", "app", "would replace those of the application", ""},
		{"if ($server_protocol = HTTP/2) { return 403; }", `protocol = "~^HTTP/2$"`, "", ""},
		{"add_header A $arg_a; add_header A $arg_b;", `"{query:a}"`, "one of them may be empty", ""},
		{fmt.Sprintf(php, "fastcgi_param HTTP_X_ID $request_id;"), `X-Id = "{request_id}"`, "", ""},
		{"limit_req_status 429; location / { limit_req zone=all; proxy_pass http://app$closed; }", "rate_limit", "", "counts for itself"},
		{"limit_req_status 429; location / { limit_req zone=some; proxy_pass http://app$closed; }", "rate_limit", "all locations and conditions", "counts for itself"},
		{"location = /i.php { include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; }" + fmt.Sprintf(php, "fastcgi_param HTTP_X_T $remote_addr; try_files $uri /i.php;"), `X-T = ""`, "get X-T as those of line", ""},
		{`location / { try_files $uri @a; } location @a { deny 10.0.0.2; try_files /no @b; } location @b { if ($request_method = POST) { return 204; } proxy_pass http://app; }`,
			"deny = [\"10.0.0.2\"]\n  when { method", "also get it for a file", ""},
		{"location / { proxy_set_header X_A $ssl_cipher; proxy_pass http://app; }", "app", "does not get this header", ""},
		{`auth_basic ""; auth_basic_user_file /users;`, `realm = ""`, "", ""},
		{`location ~ ^/a/?(.+)$ { return 302 /b/$1; }`, "/b/{1}", "may write two", ""},
		{`location ~ ^/a/*(/.*)$ { return 302 /b/$1; }`, "/b/{1}", "may write two", ""},
		{`location "/a b/" { index s.html; } location ~ ^/([^/.]+)$ { try_files /$1.html =404; }`, "/{1}.html", "", ""},
		{`location ~ ^/a/(([a-z/]+)\.png)$ { return 301 /b/$2; }`, "/b/{2}", "", ""},
		{"error_page 404 /404.html; location / { try_files $uri $uri/ =404; }" + fmt.Sprintf(php, ""), "error_page = \"/r/{status}.html\"\n  files {\n    root  =", "", ""},
		{"error_page 404 /404.html; error_page 502 /50x.html;" + fmt.Sprintf(php, ""), "{status}.html", "a route has one error_page", ""},
		{`location ~ ^/[a-z]+/a/\b { proxy_pass http://app; }`, "app", "the location of line 1, and Rondel does not", ""},
		{`location ~ ^/a[0-9]/ { deny 10.0.0.1; return 302 /b; }`, `files { root = "/r" }`, "", ""},
		{`index index.php; location /a { alias /r/b; location ~ \.php$ { include fastcgi_params; fastcgi_param SCRIPT_FILENAME $request_filename; fastcgi_pass 127.0.0.1:9000; } }`,
			`try = ["/.none"]`, "", ""},
		{"location /a/ { add_header A b always; return 444; }", `A = "b"`, "", ""},
		{`location /a { location ~ ^/a/.+\.html$ { expires 1h; } }`, "max_age", "", ""},
		{"deny 10.0.0.1; location / { expires 1h; try_files $uri/index.html $uri/ =404; } location /a/ {}", "1h", "finds also gets the headers", ""},
		{"location / { expires 1h; try_files $uri/index.html $uri =404; } location /a/ {}", "1h", "", ""},
		{"index .a.html b.html;", `index = ["b.html"]`, "", ""},
		{"index sub/a.html;", "sub/a.html", "no redirect to its final slash", ""},
		{"location / { try_files /old$uri/ =404; }", "/old{path}/", "nginx redirects to /old$uri/", ""},
		{"location / { try_files /$uri /$uri/ =404; }", "site", "", ""},
		{`index a.html b.htm; location = / { } location = /a.html { return 404; }`, "b.htm", "", ""},
		{`index sub/a.php b.html; location ~ \.php$ { deny all; }`, `index = ["no-index"]`, "later names count as missing", ""},
		{`location /a/ { try_files $uri $uri/ /b/; } location /b/ { index b.html; }`, "site", "the fallback finds no index", ""},
		{`location /a/ { index a.php b.php; try_files $uri $uri/ /b/; } location ~ \.php$ { deny all; }`, `try  = ["{path}", "/b/"]`, "instead of a redirect", ""},
		{`index index.php index.html; location / { try_files $uri $uri/ @a; } location ~ \.php$ { deny all; }
			location @a { include fastcgi_params; fastcgi_param SCRIPT_FILENAME /r/index.php; fastcgi_param SCRIPT_NAME /index.php; fastcgi_pass 127.0.0.1:9000; }`, `index = ["index.php", "index.html"]`, "DOCUMENT_URI is the script", ""},
		{`index a.html b.htm; location ~ \.html$ { deny all; }`, `index = ["a.html", "b.htm"]`, "", ""},
		{`index a.html b.htm; location /a/ { deny all; } location ~ ^/a/[0-9]/$ { }`, "site", "later names count as missing", ""},
		{`index index.php run.php; location = /index.php { deny all; }` + fmt.Sprintf(php[len("index index.php;"):], ""), `index = ["no-index"]`, "later names count as missing", ""},
		{`location /v/ { rewrite ^/v/(\w+)/(\w+)$ /$2/$1 break; proxy_pass http://app; } location /b/ { deny all; }`, "/{2}/{1}", "also hold for a new path", ""},
		{`location /v/ { proxy_pass http://app/v2/; } location ~ ^/v2/[0-9]\.php$ { deny all; }`, "/v2/{rest}", "", "also hold for a new path"},
		{"location /a/ { index start.html; }", `index = ["start.html"]`, "", ""},
		{"location / { expires 1h; }" + fmt.Sprintf(php, ""), "redirect_directories = true", "", ""},
		{`if ($uri !~ ^/a/[0-9]+/$) { return 403; }`, `index = ["no-index"]`, "", ""},
		{`location ~ \.html$ { allow 10.0.0.1; deny all; }`, "route \"site\" {\n  files", "", ""},
		{"expires 1h; location / { try_files $uri @app; } location @app { proxy_pass http://app; }", "max-age=3600", "", ""},
		{"rewrite ^/a/([a-z]+)$ /b/$1 last; location / { try_files $uri @app; } location @app { proxy_pass http://app; }", `rewrite = "/b/{1}"`, "", ""},
		{`if ($uri = /a) { return 302 /b; } rewrite ^/a$ /c redirect;`, `"/b"`, "", ""},
		{"charset utf-8; location / { try_files $uri @app; } location @app { charset off; proxy_pass http://app; }", "utf-8", "one charset", ""},
		{"charset utf-8; charset_types text/css;", "utf-8", "default types", ""},
		{"location = /index.html { try_files /v2/index.html =404; }", "v2", "tries other files", ""},
		{`location ~ \.php$|^/update.php { try_files $uri =404; fastcgi_index index.php; include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; }`, "scripts", "", "match bytes"},
		{"rewrite /admin$ $scheme://$host$uri/ permanent; rewrite ^(/a/.*[^/])$ $1/ permanent;", "301", "", "match bytes"},
		{"location = /index.html { internal; }", "404", "is internal", ""},
		{`location / { proxy_pass http://app; } location /a/ { proxy_pass http://app/; } location ~ \.js$ { proxy_pass http://app; expires 1h; } location = /b { deny all; }`, "strip_prefix", "", ""},
		{`location ~ ^/a[0-9]/ { proxy_pass http://app; } location ~ \.html$ { deny all; }`, `index = ["no-index"]`, "", ""},
		{"charset koi8-r; location /a/ { charset UTF-8; }", `charset = "utf-8"`, "as UTF-8", ""},
		{"location / { proxy_pass http://127.0.0.1:3000; proxy_set_header Host $host; }", `"http://127.0.0.1:3000/" = "/"`, "", ""},
		{"location / { proxy_pass http://app; }", `"*_*" = ""`, "", ""},
		{"underscores_in_headers on;" + fmt.Sprintf(php, ""), "scripts", "with an underscore", ""},
		{"location / { try_files $uri $uri/ /index.php; }" + fmt.Sprintf(php, ""), `index = ["index.php"]`, "", ""},
		{`if ($ssl_protocol = "") { return 301 https://a.test/; }`, "https://a.test/", "", ""},
		{`location ~ ^/a(/.+\.php)$ { alias /b$1; include fastcgi.conf; fastcgi_param SCRIPT_FILENAME $request_filename; fastcgi_pass 127.0.0.1:9000; }`, "{rest}", "DOCUMENT_ROOT", ""},
		{`index index.php; location ~ ^/a/(.+\.php)$ { alias /b/$1; include fastcgi.conf; fastcgi_param SCRIPT_FILENAME $request_filename; fastcgi_pass 127.0.0.1:9000; }`, "no-index", "may get 404 instead of its index.php", ""},
		{`location ~ ^/[ab](/.+\.php)$ { include fastcgi.conf; fastcgi_param SCRIPT_FILENAME /r$1; fastcgi_pass 127.0.0.1:9000; }`, "scripts", "SCRIPT_NAME is the script's path below /r", ""},
		{`location ~ ^/a/(.+\.php)$ { try_files /a/$1 =404; include fastcgi.conf; fastcgi_param SCRIPT_FILENAME /r/a/$1; fastcgi_pass 127.0.0.1:9000; }`, "scripts", "", ""},
		{`location ~ (.+\.php)$ { include fastcgi.conf; fastcgi_param SCRIPT_FILENAME /r$1; fastcgi_param SCRIPT_NAME $1; fastcgi_pass 127.0.0.1:9000; }`, "scripts", "", ""},
		{`location ~ ^/a/(.+\.php)$ { include fastcgi.conf; fastcgi_param SCRIPT_FILENAME /r/$1; fastcgi_param SCRIPT_NAME /a/$1; fastcgi_pass 127.0.0.1:9000; }`, "{rest}", "", ""},
		{`index index.php; location /a/ { alias /r/b/; } location ~ ^/a/(.+\.php)$ { include fastcgi.conf; fastcgi_param SCRIPT_FILENAME /r/b/$1; fastcgi_pass 127.0.0.1:9000; }`, "no-index", "may get 404 instead of its index.php", ""},
		{fmt.Sprintf(php, "fastcgi_param SCRIPT_NAME /a$fastcgi_script_name;"), "scripts", "SCRIPT_NAME is each script's own path", ""},
		{`location ~ ^/[ab](/.+\.php)$ { alias /b$1; include fastcgi.conf; fastcgi_param SCRIPT_FILENAME $request_filename; fastcgi_pass 127.0.0.1:9000; }`, "scripts", "SCRIPT_NAME", ""},
		{`location ~ ^/a\.b/\w+\.php$ { include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; }`, "*.php", "", ""},
		{`location ~ ^/a/(\d+) { if ($args) { return 301 /b/$1; } }`, `"/b/{1}?"`, "", ""},
		{"location /a/ { default_type text/plain; }", `Content-Type = "text/plain"`, "", "another extension"},
		{"location = /a { default_type application/json; }", `Content-Type = "application/json"`, "", ""},
		{"set $a 0; if (-f /down) { set $a 1; } if ($a) { return 503; }", `"file:/down" = "regular"`, "", "on its own machine"},
		{"if (-f /down/$host) { return 503; }", `root = "/r"`, "whose absolute path is fixed", ""},
		{"location / { try_files $uri @app; } location @app { if (-f /down) { return 503; } proxy_pass http://app; }", "status = 503", "the files that exist get 503 too", "on its own machine"},
		{`location ~ ^/(css|dist)/(.*)$ { alias /s/$1/$2; }`, `"/s/css"`, "", ""},
		{`rewrite ^/v1/(.*)$ /$1 last; location / { try_files $uri @app; } location @app { proxy_pass http://app; }`, `rewrite = "/{rest}"`, "", ""},
		{`location /api/ { rewrite ^/api/(.*)$ /v2/$1 last; } location / { try_files $uri @app; } location @app { proxy_pass http://app; }
			location ~ /\.(?!well-known).* { deny all; }`, `"/v2/{rest}"`, "", ""},
		{"location /a { index start.html; }", `index = ["start.html"]`, "", ""},
		{"location /a/ { default_type text/plain; add_header Content-Type text/plain; }", "text/plain", "", ""},
		{fmt.Sprintf(php, "fastcgi_param PATH_TRANSLATED /srv$fastcgi_path_info;"), `PATH_TRANSLATED = "/srv"`, "", ""},
		{fmt.Sprintf(php, `fastcgi_split_path_info ^(.+\.php)(/.+)$; fastcgi_param PATH_TRANSLATED /srv$fastcgi_path_info;`), "scripts", "scripts do not get this value", ""},
		{`location ~ \.php(/|$) { include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; fastcgi_param A $request_filename; }`, "scripts", "scripts do not get this value", ""},
		{fmt.Sprintf(php, "fastcgi_param PATH_TRANSLATED $document_root$fastcgi_script_name;"), `PATH_TRANSLATED = "{script_filename}"`, "", ""},
		{fmt.Sprintf(php, "fastcgi_param PATH_TRANSLATED /srv$fastcgi_script_name;"), "scripts", "scripts do not get this value", ""},
		{fmt.Sprintf(php, `fastcgi_param A "{script_filename}";`), "scripts", "choose another text", ""},
		{"location / { proxy_pass http://app; proxy_set_header X-Request-Id $request_id; }", `X-Request-Id = "{request_id}"`, "", ""},
		{`location /api { rewrite ^/api(.*)$ $1 break; proxy_pass http://app; }`, `"{1}"`, "no first slash", ""},
		{`location ~ ^/v\d { rewrite ^/v\d(.*)$ $1 break; proxy_pass http://app; }`, "{1}", "no first slash", ""},
		{`location /api/ { rewrite /api(.*) $1 break; proxy_pass http://app; }`, "strip_prefix", "", ""},
		{`location /api/ { rewrite ^/api/(.*) $1 break; proxy_pass http://app; }`, "{1}", "no first slash", ""},
		{`index start.html; location ~ ^/docs/[a-z] { return 200 ok; }`, "start.html", "the location of line 1, and Rondel does not", ""},
		{`location /a/ { proxy_pass http://app/; } location ~ ^/ws[0-9] { proxy_pass http://app; } location /b/ { deny all; }`, `service "app-mounted"`, "", "without the prefix"},
		{`location /a/ { proxy_pass http://app/; } location / { proxy_pass http://app; allow 10.0.0.1; deny all; }`, `service "app-mounted"`, "", "without the prefix"},
		{`location /a/ { proxy_pass http://app/; } location / { proxy_pass http://app; } location /b/ { deny all; }`, "strip_prefix", "", ""},
		{`location /a/ { proxy_pass http://app/; } location = / { proxy_pass http://app; } location / { return 404; }`, "strip_prefix", "", ""},
		{`location /a/ { proxy_pass http://app/; } location ~ ^/ws[0-9] { proxy_pass http://app; } location ~ \.env$ { deny all; }`, "strip_prefix", "", ""},
		{`location /a/ { proxy_pass http://app/; } location ~ ^/ws[0-9] { proxy_pass http://app; } location ~ ^/b|\.env$ { deny all; }`, `service "app-mounted"`, "", "without the prefix"},
		{`location /a/ { proxy_pass http://app/; } location ^~ /b/ { proxy_pass http://app/; } location ~ ^/ws[0-9] { proxy_pass http://app; } location ~ \.env$ { deny all; }`, `service "app-mounted"`, "", "without the prefix"},
		{`location /api { rewrite ^/api[0-9]*(.*)$ $1 break; proxy_pass http://app; }`, `"{1}"`, "no first slash", ""},
		{`location /c { rewrite ^/c(/.*)?$ $1 break; proxy_pass http://app; }`, "app", "no first slash", ""},
		{`location /v { rewrite ^/v\d(/\w*)?$ $1 break; proxy_pass http://app; }`, `"{1}"`, "no first slash", ""},
		{`location ~ ^/v\d(/\w+)?$ { proxy_pass http://app$1?a=1; }`, `"/{1}?a=1?"`, "if the capture is empty, the application gets /", ""},
		{`location ~ ^/v\d(/a)?(/\w+)?$ { proxy_pass http://app$1$2; }`, `"/{1}{2}?"`, "if the capture is empty, the application gets /", ""},
		{fmt.Sprintf(php, "set $dir /srv/app/; root $dir;"), "/srv/app", "without the final slash", ""},
		{`location ~ ^/v\d(/a)?(\w*)$ { proxy_pass http://app$1$2; }`, `"{1}{2}?"`, "400 if its new path has no first slash", ""},
		{"location / { try_files $uri @app; } location @app { client_max_body_size 0; proxy_pass http://app; }", `buffer = "1MiB"`, "limited to the route's buffer", ""},
		{`location /v { rewrite ^/v\d(/.*)?$ $1 break; proxy_pass http://app; }`, "app", "no first slash", ""},
		{`location /a/ { proxy_pass http://app/; } location /ws/ { proxy_pass http://app; } location /b/ { deny all; }`, "strip_prefix", "", ""},
		{"location /media { alias /srv/uploads; }" + fmt.Sprintf(php, ""), "/srv/uploads", "", "is no index in this alias"},
		{"location / { proxy_pass http://app; proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for; }", "app", "", "trusted_proxies"},
		{"location / { proxy_pass http://app; proxy_set_header X-Forwarded-Proto $http_x_forwarded_proto; }", "app", "", "trusted_proxies"},
		{"location / { proxy_pass http://app; proxy_set_header CLIENT_IP $remote_addr; }", `CLIENT_IP = "{client_ip}"`, "", ""},
		{`location ~ ^/(a|b)$ { rewrite ^(.*)$ $1/ redirect; }`, `path  = "/a"`, "", ""},
		{`if ($request_uri ~ ^/(.+)\.html$) { return 301 /$1; }`, `"/{target1}"`, "", ""},
		{`location ~ /\.(?!well-known) { deny all; } location / { proxy_pass http://app; }`, `pattern = "/[.]well-known"`, "", ""},
		{`location / { add_header A b always; try_files $uri @app; } location @app { proxy_pass http://app; }`, `headers = { A = "b" }`, "", ""},
		{`location / { allow 10.0.0.1; deny all; add_header A b always; try_files $uri @app; } location @app { proxy_pass http://app; }`, `headers = { A = "b" }`, "errors do not", ""},
		{`location ~ /\. { deny all; add_header A b always; }`, `A = "b"`, "", ""},
		{`location ~ ^/a/(.*)$ { proxy_pass http://app/b/$1; }`, "/b/{rest}", "if it has a space", ""},
		{`location ~ ^/a/(\d+)$ { proxy_pass http://app/b/$1; }`, "/b/{1}", "", ""},
		{`error_page 404 =200 /index.html;`, "/index.html", "other methods get 404", ""},
		{`auth_basic A; auth_basic_user_file /u; error_page 404 /404.html;`, "{status}.html", "", ""},
		{`auth_basic A; auth_basic_user_file /u; error_page 404 /404.html; location /a/ { return 404; }`, "{status}.html", "the login of the page", ""},
		{`auth_basic A; auth_basic_user_file /u; error_page 403 /403.html; deny 10.0.0.1;`, "10.0.0.1", "the login of the page", ""},
		{`error_page 404 /404.html; location / { return 302 /a/; } location /a/ { }`, "/a/", "the page with 302", "line of text"},
		{`error_page 404 /404.html; if ($arg_key != a) { return 401; }`, "query:key", "the page with 401", "line of text"},
		{`error_page 404 /404.html; if ($request_method !~ ^(GET|HEAD)$) { return 401; }`, "{status}.html", "", ""},
		{`rewrite ^/a/([^/]+)$ /$1; location / { return 200 ok; } location /b/ { proxy_pass http://app; }`, "ok", "never gets the location", ""},
		{`rewrite ^/a/(.+)$ /$1; location / { return 200 ok; } location /b/ { deny all; }`, "403", "requests are denied", ""},
		{`location /a/ { rewrite ^/a/(.*)$ /b/$1 last; }`, "/b/{rest}/", "nginx redirects to the new path", ""},
		{`location /a/ { rewrite ^/a/(\d+)$ /b/$1.jpg last; }`, "/b/{1}.jpg", "", ""},
		{`location /a/ { rewrite ^/a/(\w+\.html)$ /b/$1 last; }`, "/b/{1}", "nginx rewrites its path", ""},
		{`location /a { rewrite ^/a(/.*)$ $1 break; proxy_pass http://app; }`, "strip_prefix", "", ""},
		{`location / { rewrite ^ /index.php?p=$uri&$args last; } location = /index.php { include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; }`, "p={path}", "a second time", ""},
		{`location / { try_files $uri /index.php?q=$uri&$args; }` + fmt.Sprintf(php, ""), "q={path}", `if a client sends its own parameter "q", which Rondel drops, or if the text`, ""},
		{`location ~ ^/a/(\d+)$ { return 302 /b?id=$1; }`, "id={1}?", "", ""},
		{`location ~ ^/a/([^/.]+)$ { return 302 /b?id=$1; }`, "id={1}?", "has an &, + or %", ""},
		{`location /a/ { return 302 /login?next=$request_uri; }`, "next={target}", "has an &, + or %", ""},
		{`rewrite ^/a$ /b?from=a permanent;`, "from=a&{query}", `its own parameter "from"`, ""},
		{`location /a/ { proxy_pass http://127.0.0.1:3000/b?page=$uri; }`, "page={path}", "has an &, + or %", ""},
		{"server_name .Shop.test other.test;" + fmt.Sprintf(php, ""), `SERVER_NAME = "shop.test"`, "", ""},
		{fmt.Sprintf(php, "fastcgi_param SCRIPT_FILENAME /app$fastcgi_script_name;"), `DOCUMENT_ROOT = "/app"`, "DOCUMENT_ROOT is /", ""},
		{`location / { proxy_pass http://app; proxy_hide_header A; proxy_pass_header a; proxy_pass_header server; }`, `response = { "X-Accel-*" = "" }`, "", ""},
		{`auth_basic A; auth_basic_user_file /u; location / { proxy_pass http://app; proxy_set_header Remote-User $remote_user; }`, "basic_auth", "", ""},
		{`location / { if (!-f $request_filename) { return 403; } }`, `try  = ["{path}"]`, "", ""},
		{`location / { if (!-e $request_filename) { return 404; } if (!-f $request_filename) { return 403; } }`, "403", "requests are denied", ""},
		{`satisfy any; allow 10.0.0.1; deny all; auth_basic A; auth_basic_user_file /u; location / { proxy_pass http://app; proxy_set_header Remote-User $remote_user; }`, "skip_from", "only as Remote-User", ""},
		{`auth_basic A; auth_basic_user_file /u; error_page 401 /401.html; location = /401.html { deny all; }`, "403", "the page with 403", ""},
		{`error_page 502 /502.html; location / { proxy_pass http://app; } location = /502.html { deny 10.0.0.1; }`, "deny", "the address rules of the page", ""},
		{`deny 10.0.0.1; error_page 502 /502.html; location / { proxy_pass http://app; } location = /502.html { }`, "deny", "", ""},
		{"server_name $hostname;" + fmt.Sprintf(php, ""), "scripts", "scripts do not get this value", ""},
		{`location / { proxy_pass http://app; proxy_set_header Host $host; proxy_set_header host $host; }`, "app", "gets this header once", ""},
		{`auth_basic A; auth_basic_user_file /u; error_page 404 /404.html; location /a/ { satisfy any; allow 10.0.0.1; deny all; }`, "skip_from", "the login of the page", ""},
		{`location /a/ { if (-e $request_filename) { rewrite ^ /b.txt last; } }`, "site", "as if their file were missing", ""},
		{`location / { if (!-f $request_filename) { return 404; } try_files /b.txt =404; }`, "404", "as if their file were missing", ""},
		{`location / { if (!-f $request_filename) { proxy_pass http://app; } if (-e $request_filename) { return 404; } }`, "404", "as if their file existed", ""},
		{`location / { auth_basic A; auth_basic_user_file /u; if (!-f $request_filename) { return 404; } }`, "basic_auth", "also hold for a missing file", ""},
		{`location / { deny all; } location /a/ { if (-d $request_filename) { rewrite ^ /b last; } }`, "403", "requests are denied", ""},
		{`if (!-e $request_filename) { return 404; } location /b/ { root /other; }`, "404", "as if their file were missing", ""},
		{`if (!-e $request_filename) { rewrite ^ /a.html last; } location /b/ { deny 10.0.0.1; }`, "deny", "also hold for a missing file", ""},
		{`location /a/ { rewrite ^ /b.zip; if (!-f $request_filename) { return 302 /c; } }`, "b.zip", "404 instead of 302", ""},
		{`location / { if (!-f $request_filename) { add_header A a; } proxy_pass http://app; }`, "app", "as if their file were missing", ""},
		{`location /a/ { alias /b/; if (!-f $document_root$uri) { return 404; } }`, "403", "requests are denied", ""},
		{`location ~ \.php { if (!-f $request_filename) { return 403; } include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; }`, `pattern = "[.]php/"`, "is also rejected with a final slash", "no file is sent from here"},
		{fmt.Sprintf(php, "if (!-f $document_root$fastcgi_script_name) { return 404; }"), "scripts", "", ""},
		{`location / { proxy_pass http://app; proxy_set_header A 1; proxy_set_header A ""; }`, `A = "1"`, "", ""},
		{`location ~ ^/m/(.*)$ { alias /m/$1; location ~ \.jpg$ { expires 1h; } }`, "m", "lost its capture", ""},
		{`location /a/ { rewrite ^/a/(.*)$ /$1 break; } location / { deny 10.0.0.1; root /other; }`, "deny", "hold for all files", ""},
		{`error_page 404 =200 /a.html; location / { limit_except HEAD { deny all; } } location /b/ { return 404; }`, "403", "HEAD is rejected too", ""},
		{fmt.Sprintf(php, `fastcgi_split_path_info ^(.+?\.php)(/.*)$; fastcgi_param A $request_filename;`), "scripts", "scripts do not get this value", ""},
		{`location ^~ /m/ { proxy_pass http://app/; } location /ws { proxy_pass http://app; } location ~ ^/café { return 404; }`, `service "app-mounted"`, "", "without the prefix"},
		{"listen 443 ssl;", "http3 = false", "without a certificate", ""},
		{`if ($is_args = "") { return 403; }`, `query = ""`, "", ""},
		{"etag off;", "site", "keep their ETag", ""},
		{"location / { try_files $uri $uri.php; }" + fmt.Sprintf(php, "internal;"), "{rest}.php", "requests may be rejected", ""},
		{fmt.Sprintf(php, `fastcgi_param SERVER_SOFTWARE "";`), `SERVER_SOFTWARE = ""`, "", ""},
		{fmt.Sprintf(php, "fastcgi_param DOCUMENT_ROOT /other;"), "scripts", "DOCUMENT_ROOT is /", ""},
		{fmt.Sprintf(php, `try_files $uri =404; fastcgi_split_path_info ^(.+\.php)(/.+)$; fastcgi_param A /srv$fastcgi_path_info;`), `A = "/srv"`, "", ""},
		{"location / { try_files $uri $uri/ @a; } location @a { return 404; }" + fmt.Sprintf(php, ""), `"[.]php/"`, "", ""},
		{"location / { try_files $uri $uri/ @a; } location @a { if ($uri ~ ^/a[0-9]/.*x$) { return 403; } rewrite ^ /index.php last; }" + fmt.Sprintf(php, ""), `"[.]php/"`, "no pattern says which", ""},
		{`error_page 418 = /x; location / { return 418; } location = /x { limit_except POST { deny all; } return 200 ok; }`, "route \"denied\" {\n  respond { status = 403 }", "", ""},
		{`auth_basic A; auth_basic_user_file /u; error_page 401 /401.html; location = /401.html { return 302 /a; }`, "/a", "the page with 302", ""},
		{`add_header A a always; error_page 404 /404.html; location = /404.html { add_header A b always; }`, "{status}.html", "lacks its own A", ""},
		{`rewrite ^/v/(.*)$ /$1; location / { try_files $uri =404; }` + fmt.Sprintf(php, ""), `"/{rest}"`, "SCRIPT_NAME may begin with the client's prefix", ""},
		{`location ^~ /a/ { rewrite ^/a/(.+)$ /$1 last; } location / { try_files $uri =404; } location ~ \.sql$ { deny all; }`, "403", "requests are denied", ""},
		{`if ($args = "") { set $a 1; } if ($request_method = HEAD) { set $a 0; } if ($a) { return 403; } location / { auth_request /b; }
			location = /b { internal; proxy_pass http://127.0.0.1:4180; }`, "403", "answers this subrequest", ""},
		{`location ~ ^/a[0-9] { deny all; internal; } location / { proxy_pass http://app; }`, "status = 404", "", ""},
		{`location /a/ { internal; try_files $uri =404; } location / { proxy_pass http://app; }`, `"/a/" = "/r/a"`, "", ""},
		{`location /a/ { internal; try_files $uri $uri/ =404; } location / { proxy_pass http://app; }`, `"/a/" = "/r/a"`, "", ""},
		{`location / { deny all; if (!-e $request_filename) { rewrite ^ /index.php last; } }` + fmt.Sprintf(php, ""), "403", "as if their file existed", ""},
		{`location / { deny all; if (!-e $request_filename) { return 404; } }`, "403", "", ""},
		{`location /s/ { location ~ ^/s/v\d*/ { rewrite ^/s/v\d*/(.*)$ /s/$1 last; } try_files $uri =404; } location ~ \.sql$ { deny all; }`, `try  = ["/s/{1}"]`, "those whose new path may get the location of line 1", ""},
		{`location = /a/ { try_files $uri =404; }`, draft.NeverServed, "", ""},
		{`location / { try_files $uri/index.html $uri/ =404; } location "/a b/" { add_header A b; }`, "{path}/index.html", "also gets the headers", ""},
		{`rewrite ^/v/(.*)$ /$1; location / { try_files $uri $uri/ @a; } location @a { deny all; }` + fmt.Sprintf(php, ""), "/{rest}/", "no directory below the root", ""},
		{`auth_basic A; auth_basic_user_file /u; if ($closed) { return 403; } error_page 404 /404.html; location /a/ { return 404; }`, "{status}.html", "the login of the page", ""},
		{"set_real_ip_from 10.0.0.1; real_ip_header X-Forwarded-For;", "client_ip_recursive  = false", "", ""},
		{"max_ranges 0;", "", "can still ask for parts", ""},
		{"proxy_force_ranges on;", "", "supports ranges itself", ""},
		{"location / { proxy_pass http://app; } location /dl/ { internal; alias /dl/; expires 1h; }", "accel_redirect", "X-Accel-Redirect names", ""},
		{"if_modified_since off;", "", "can still get 304", ""},
		{`location / { auth_request /b; } location = /b { internal; proxy_set_header X-Forwarded-Proto $http_x_forwarded_proto; proxy_pass http://127.0.0.1:4180; }`,
			"forward_auth", "", "trusted_proxies"},
		{`location ~ ^/a/[a-z/]*\.html$ { expires 1h; } location ~ \.html$ { deny all; }`, "403", "the location of line 1, and Rondel does not", ""},
		{`location ~ ^/a[0-9]/ { expires 1h; } location ~ \.html$ { deny all; }`, `index = ["no-index"]`, "", ""},
		{`location /a/ { proxy_pass http://app; location /a/b/ { proxy_pass http://app$request_uri; } }`, "app", "the location around this one", ""},
		{"max_ranges 1;", "", "", "no option for this timeout or limit"},
		{"location /a/ { client_max_body_size 1k; return 204; }", `"1KiB"`, "", ""},
		{"location /a/ { client_max_body_size 9m; }", `"9MiB"`, "", ""},
		{"client_max_body_size 5m; location / { proxy_pass http://app; }", `buffer = "5MiB"`, "", ""},
		{"client_max_body_size 2g; location / { proxy_pass http://app; }", `"2GiB"`, "", "bodies are streamed"},
		{"client_max_body_size 2g; location / { proxy_pass http://app; proxy_request_buffering off; proxy_http_version 1.1; }", `"2GiB"`, "", ""},
		{"client_max_body_size 1k; location / { proxy_pass http://app; proxy_request_buffering off; }", `buffer = "1MiB"`, "", ""},
		{"client_max_body_size 100m; location / { proxy_pass http://app; }", `buffer       = "100GiB"`, "", ""},
		{"location = /a { add_header A b always; rewrite ^ /b last; } location = /b { return 204; }", "204", "too large lacks this header", ""},
		{"error_page 404 /404.html; location = /500.html { deny all; }", "/r", "would also send 500.html", ""},
		{`location = /a/ { index a.html b.html; add_header A b; } location ~ ^/(a|b)/ { try_files $uri =404; }`, `"b.html"`, "are not kept apart", ""},
		{`location = /a/ { try_files $uri.txt $uri/ =404; index a.html b.html; add_header A b; } location ~ ^/(a|b)/ { try_files $uri =404; }`, `A = "b"`, "not kept apart", ""},
		{`location / { try_files $uri @app; } location @app { if ($request_method = OPTIONS) { return 204; } proxy_pass http://app; }`, "status = 204", "also get it for a file", ""},
		{`location ~ \.php$ { add_header A b always; try_files $uri /a.html; include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; }`, "scripts", "too large lacks this header", ""},
		{"error_page 413 @big; location @big { return 302 /big; }", "/r", "the page with 302", ""},
		{"error_page 404 /404.html; location = /403.html { auth_basic A; auth_basic_user_file /u; }", "/r", "would also send 403.html", ""},
		{"client_max_body_size 0; location /a/ { client_max_body_size 1k; } location /b/ { root /b; }", `"/r" }` + "\n  limits { request_body = \"1KiB\"", "", ""},
		{"error_page 413 /413.html; location /a/ { return 204; }", "{status}.html", "", ""},
		{"error_page 413 https://a.test/; location / { return 204; }", "204", "the client gets the error itself", ""},
		{"error_page 413 /413.html; error_page 502 /50x.html; location /a/ { proxy_pass http://app; }", "50x.html", "a route has one error_page", ""},
		{"error_page 403 /403.html; location /a/ { deny 10.0.0.1; }", "{status}.html", "", ""},
		{"location /a/ { client_max_body_size 2m; auth_request /b; } location = /b { internal; proxy_pass http://127.0.0.1:4180; }", "forward_auth", "nginx fails with 500", ""},
		{`location ~ ^/a/\d+$ { proxy_pass http://app; } location /a/ { root /o; } location / { deny 10.0.0.1; }`, "deny", "names a directory with an index in /o", ""},
		{`index index.php; location / { try_files $uri $uri/ /index.php$uri; } location ~ \.php$ { deny all; } location ~ \.php/ { include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; }`,
			"status = 403", "nginx rejects it as the index", ""},
		{"client_max_body_size 1x;", `request_body = "1MiB"`, "this is no size", ""},
		{"if ($arg_a) { return 204; }", `"1TiB"`, "", ""},
		{"location / { client_max_body_size 9m; try_files $uri /index.php; }" + fmt.Sprintf(php, ""), "", "limited to the 1MiB of line 1", ""},
		{"gzip on; location /a/ { gzip on; }", "compress", "", "whatever gzip_types says"},
		{`rewrite ^/v/(.*)$ /$1 last; location ~ ^/./ { return 204; } location / { deny all; }`, "odd-paths", "some ordinary paths outside ASCII get 403", ""},
		{"limit_req_status 429; location /a/ { limit_req zone=all; }", "rate_limit", "", "counts for itself"},
		{"limit_req_status 429; location /a/ { limit_req zone=all; } location /b/ { root /b; limit_req zone=all; }", "rate_limit", "counts once for all locations", "counts for itself"},
	} {
		result := mustConvert(t, "map $arg_a $closed { 1 1; } limit_req_zone $remote_addr zone=all:1m rate=1r/s; "+
			`geo $office { 10.0.0.0/8 1; } map $office $key { 1 ""; default $remote_addr; } limit_req_zone $key zone=some:1m rate=1r/s; server { root /r; `+c.text+" }")
		result.Notes = slices.DeleteFunc(result.Notes, func(n draft.Note) bool { return strings.HasPrefix(n.Text, "after a login ") }) // see the converted files
		said, notes := messages(result), fmt.Sprint(result.Notes)
		if !strings.Contains(string(result.Text), c.output) || strings.Contains(string(result.Text), "501") ||
			!strings.Contains(said, c.difference) || (said == "") != (c.difference == "") || !strings.Contains(notes, c.note) || (len(result.Notes) == 0) != (c.note == "") {
			t.Errorf("%s\n%s%s\n%s", c.text, said, notes, result.Text)
		}
	}
}

func TestConvert_copiesNoServiceThatBalancesOrLimits(t *testing.T) {
	t.Parallel()
	for _, instances := range []string{"server 10.0.0.1; server 10.0.0.2;", "server 10.0.0.1 max_conns=5;"} {
		result := mustConvert(t, "upstream app { "+instances+" } server { location /a/ { proxy_pass http://app/; } location / { proxy_pass http://app; allow 10.0.0.1; deny all; } }")
		if said := messages(result); !strings.Contains(said, "also hold for the path without the prefix") || strings.Contains(string(result.Text), "mounted") {
			t.Errorf("%s\n%s\n%s", instances, said, result.Text)
		}
	}
}

func TestConvert_takesTheFilesOwn501ForAnAnswer(t *testing.T) {
	t.Parallel()
	said := messages(mustConvert(t, `server { root /r; location / { if (-f $request_filename) { return 501; } proxy_pass http://app; } }`))
	if !strings.Contains(said, "as if their file existed") {
		t.Errorf("got %q", said)
	}
}

func TestConvert_reportsACaptureOfABanOnDotFiles(t *testing.T) {
	t.Parallel()
	if said := messages(mustConvert(t, `server { root /r; location ~ (^|/)\.(?!well-known) { return 302 /a$1b; } }`)); !strings.Contains(said, "get 501") {
		t.Errorf("got %q", said)
	}
}

func TestConvert_findsLinks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := errors.Join(os.MkdirAll(dir+"/public/a", 0o755), os.MkdirAll(dir+"/storage/pub", 0o755), os.Symlink("../../storage/pub", dir+"/public/a/storage")); err != nil {
		t.Fatal(err)
	}
	result := mustConvert(t, "server { root "+dir+"/public; location /b/ { disable_symlinks on; } }")
	if strings.Count(string(result.Text), `links = ["`) != 1 || !strings.Contains(string(result.Text), `/storage/pub"]`) {
		t.Errorf("%s", result.Text)
	}
}

func TestConvert_looksForNoLinksInAFile(t *testing.T) {
	t.Parallel()
	name := t.TempDir() + "/robots.txt"
	if err := os.WriteFile(name, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if notes := fmt.Sprint(mustConvert(t, "server { root /r; location = /robots.txt { alias "+name+"; } }").Notes); strings.Contains(notes, "symbolic") {
		t.Error(notes)
	}
}

func TestConvert_reportsDirectoriesThatScriptsTreatDifferently(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{"/chart.php/a.js": "takes that directory for a script", "/a[1]/.well-known/b.php": "do not run", "/a/.well-known/b.php": "", "/.well-known/a/b.php": "", "/.well-known/a/b.txt": "", "/vendor/a.php/b": ""} {
		root := t.TempDir()
		if err := errors.Join(os.MkdirAll(path.Dir(root+file), 0o755), os.WriteFile(root+file, nil, 0o644)); err != nil {
			t.Fatal(err)
		}
		said := messages(mustConvert(t, "server { root "+root+`; location ~ ^/vendor/ { deny all; } location ~ \.php(/|$) { include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; } }`))
		if !strings.Contains(said, want) || (said == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", file, said, want)
		}
	}
}

func TestConvert_sendsNoIndexThatNginxDiverts(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	if err := errors.Join(os.Mkdir(root+"/d", 0o755), os.WriteFile(root+"/d/index.html", nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"location = /d/index.html { return 302 /login; }",
		"location = /d/index.html { deny all; error_page 403 https://login.test/; }",
		`location ~ ^/d/.*\.html$ { deny all; error_page 403 https://login.test/; }`,
		`location ~ ^/d/.*\.html$ { try_files /none =403; }`,
		`rewrite ^/d/index\.html$ /new permanent;`,
		`rewrite ^/[a-z]/[^/]+$ /new redirect;`,
		`if ($uri ~ ^/d/.+) { return 302 /login; }`,
	} {
		result := mustConvert(t, "server { root "+root+"; "+line+" }")
		files := load(t, result).table.Match([]byte("a.test"), []byte("/d/")).Files
		findsIndex := !slices.Equal(files.Index, []string{"no-index"}) && (len(files.Try) == 0 || slices.Contains(files.Try, "{path}/"))
		isDiverted := strings.HasPrefix(load(t, result).ask("/d/"), "30") && messages(result) == ""
		if findsIndex || !isDiverted && !strings.Contains(messages(result), "count as missing") {
			t.Errorf("%s:\n%s%s", line, messages(result), result.Text)
		}
	}
}

func TestConvert_keepsATestOfAnotherFileThanTheAnswer(t *testing.T) {
	t.Parallel()
	const front = "include fastcgi.conf; fastcgi_param SCRIPT_FILENAME $document_root/index.php; fastcgi_pass 127.0.0.1:9000;"
	for _, text := range []string{
		`location ~ \.php$ { if (!-f $request_filename) { return 403; } ` + front + " }",
		`location ~ \.php$ { try_files $uri =403; ` + front + " }",
		"location /a/ { deny 10.0.0.1; } location / { if (-e $request_filename) { rewrite ^ /a/page last; } }",
		"set $d /a; location / { root $d; if (!-f $request_filename) { return 403; } set $d /b; }",
	} {
		result := mustConvert(t, "server { root /r; "+text+" }")
		if load(t, result).table.Match([]byte("a.test"), []byte("/b.php")).Respond.Status != 403 || messages(result) == "" {
			t.Errorf("%s:\n%s", text, result.Text)
		}
	}
}

func TestConvert_keepsARejectedIndexBeforeLaterOnes(t *testing.T) {
	t.Parallel()
	const front = `location = /index.php { include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; } location / { try_files $uri $uri/ /index.php; } `
	for _, rule := range []string{
		`location ^~ /up/ { location ~ \.php$ { deny all; } }`,
		`location ^~ /x/ { alias /r/up/; location ~ \.php$ { deny all; } }`,
		`location ~ ^/up/.*\.php$ { deny all; }`,
		`location ~ /(up|files)/.*\.php$ { allow 10.0.0.1; deny all; }`,
		`location = /up/a/b/index.php { return 404; }`,
		`if ($uri ~ ^/up/.*\.php$) { return 403; }`,
		front + `location ~ \.php$ { return 404; }`,
	} {
		result := mustConvert(t, "server { root /r; index index.php index.html; "+rule+" }")
		for _, r := range load(t, result).written {
			if r.Files.Root != "" && r.Pattern == "" && !r.Exact && !slices.Equal(r.Files.Index, []string{"index.php", "index.html"}) {
				t.Errorf("%s: the route %s has the index %q", rule, r.Name, r.Files.Index)
			}
		}
		if said := messages(result); said != "" {
			t.Errorf("%s: %s", rule, said)
		}
	}
}

func TestConvert_reportsARewriteToADirectoryWithoutItsSlash(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	if err := os.Mkdir(root+"/v1.2", 0o755); err != nil {
		t.Fatal(err)
	}
	for target, isReported := range map[string]bool{"/v1.2": true, "/v1.2/": false, "/v1.3": false} {
		result := mustConvert(t, "server { root "+root+"; location /old/ { rewrite ^ "+target+" last; } }")
		if strings.Contains(messages(result), "nginx redirects to /v1.2/") != isReported {
			t.Errorf("%s: %q", target, messages(result))
		}
	}
}

func TestConvert_citesAndNamesEachRoute(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/proxies.conf")
	if err != nil {
		t.Fatal(err)
	}
	for block := range strings.SplitSeq(string(mustConvert(t, string(text)).Text), "\n\n") {
		_, rest, isRoute := strings.Cut(block, `route "`)
		if name, _, _ := strings.Cut(rest, `"`); isRoute && (!strings.HasPrefix(block, "# site.conf:") || strings.HasSuffix(name, "-2")) {
			t.Errorf("%s", block)
		}
	}
}

func TestConvert_anExactAliasOfADirectoryAddsItsSlash(t *testing.T) {
	t.Parallel()
	result := mustConvert(t, "server { location = /docs { alias /srv/manual; } }")
	if want := `"/manual/{rest}/"`; !strings.Contains(string(result.Text), want) {
		t.Errorf("no candidate %s in:\n%s", want, result.Text)
	}
}

func TestConvert_takesNoTestOfARequestsFileForASwitch(t *testing.T) {
	t.Parallel()
	for _, test := range []string{"!-d $request_filename", "-f $request_filename.html", "-f $document_root${uri}/index.html"} {
		said := messages(mustConvert(t, `server { root /r; if (`+test+`) { rewrite ^/a/(.*)$ /b/$1 last; } location / { try_files $uri /x.html; } }`))
		if !strings.Contains(said, "cannot translate this condition") || strings.Contains(said, "maintenance") {
			t.Errorf("%s: %s", test, said)
		}
	}
}

func TestConvert_followsEachConditionOfAnIndexOnce(t *testing.T) {
	t.Parallel()
	const conditions = 40
	var tests strings.Builder
	for n := range conditions {
		fmt.Fprintf(&tests, `if ($http_user_agent ~* "bot%dx") { return %d; } `, n, 403+n%2)
	}
	result := mustConvert(t, `server { root /r; index index.php; location / { try_files $uri $uri/ =404; }
		location ~ \.php$ { `+tests.String()+`include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; } }`)
	if routes, said := strings.Count(string(result.Text), "\nroute "), messages(result); routes > 2*conditions || said != "" {
		t.Errorf("%d routes\n%s", routes, said)
	}
}

func TestConvert_reportsAVariableThatLeadsToTwoSlashes(t *testing.T) {
	t.Parallel()
	for rewrite, want := range map[string]bool{
		"^/a/([^/]+)/(.*)$ /b/$2/$1": true, "^/a/(.*)$ /b/$1/edit": true, "^/a/(.+)$ /b/$1/": true,
		"^/a/([^/]+)/(.*)$ /b/$1/$2": false, "^/a/(.+)/$ /b/$1/edit": false, `^/a/(\w+)$ /b/$1/`: false,
	} {
		said := messages(mustConvert(t, "server { location / { rewrite "+rewrite+" break; proxy_pass http://app; } }"))
		if strings.Contains(said, "one slash where nginx may write two") != want {
			t.Errorf("%s: %s", rewrite, said)
		}
	}
}

func TestConvert_saysThatANewPathLosesAnException(t *testing.T) {
	t.Parallel()
	said := messages(mustConvert(t, `server { rewrite ^/api/v\d+/(.*)$ /api/$1 last;
		location /api/ { allow 10.0.0.1; deny all; proxy_pass http://app; }
		location /api/public/ { proxy_pass http://app; } }`))
	if !strings.Contains(said, "location of line 3 or its headers, so the rules of line 2 may reject it") {
		t.Error(said)
	}
}

func TestConvert_keepsTheScriptsThatNginxFinds(t *testing.T) {
	t.Parallel()
	const run = " include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; }"
	for site, script := range map[string]string{
		"location = /docs/ { alias /r/a.php; try_files $uri =404;" + strings.Replace(run, ";", "; fastcgi_param SCRIPT_FILENAME $request_filename;", 1): `"/a.php"`,
		"set $s $fastcgi_script_name; fastcgi_index index.php; location = /docs/ { try_files $s =404;" + run:                                            `"/docs/index.php"`,
		"location = /docs/ { fastcgi_index index.php; try_files $uri $uri/ =404;" + run:                                                                 `"/docs/index.php"`,
		`location ~ \.php$ { fastcgi_split_path_info (?i)^(.+\.php)(/.*)$;` + run:                                                                       `"/**/*.php"`,
		`location ~ \.php { fastcgi_split_path_info \A(.+\.php)(/.*)$;` + run:                                                                           `"/**/*.php"`,
	} {
		if result := mustConvert(t, "server { root /r; "+site+" }"); !strings.Contains(string(result.Text), script) {
			t.Errorf("%s does not run %s:\n%s", site, script, result.Text)
		}
	}
}

func TestConvert_keepsTheMessagesOfPathsThatOnlyLookLikeSiblings(t *testing.T) {
	t.Parallel()
	const php = `location ~ \.php$ { include fastcgi_params; fastcgi_param SCRIPT_FILENAME $request_filename; fastcgi_pass 127.0.0.1:9000; }`
	const captured = `location ~ ^/app(/.+\.php)$ { include fastcgi_params; fastcgi_param SCRIPT_FILENAME /srv/app$1; fastcgi_pass 127.0.0.1:9000; }`
	for text, want := range map[string]string{
		`rewrite ^/old/(.*)$ /app/$1; location /app { alias /srv/app; ` + php + " }":                                                  "nginx redirects to the new path",
		`location /app { alias /srv/app; rewrite ^/app-(\w+)$ /app/index.php?h=$http_x last; ` + php + " }":                           "requests get 501",
		"location /app { alias /srv/app; index main.php index.php; try_files $uri $uri/ /app/app/index.php?$args; " + captured + " }": "SCRIPT_NAME is /app/index.php",
	} {
		if said := messages(mustConvert(t, "server { root /r; index index.php; "+text+" }")); !strings.Contains(said, want) || strings.Contains(said, "another response") {
			t.Errorf("%s\n%s", text, said)
		}
	}
}

func TestConvert_aFallbackInAnotherRootCostsNothingElse(t *testing.T) {
	t.Parallel()
	result := mustConvert(t, `server { root /r; index index.php; error_page 404 /404.html;
		location /old/ { rewrite ^/old/(.*)$ /$1 last; }
		location / { try_files $uri $uri/ @other; } location @other { root /other; try_files $uri =404; }
		location ~ \.php$ { include fastcgi.conf; fastcgi_pass 127.0.0.1:9000; } }`)
	text, said := string(result.Text), messages(result)
	keepsPage := strings.Contains(text, "{status}.html")
	if !strings.Contains(said, "/other/ is outside of /r") || strings.Contains(said, "no directory below the root") || !keepsPage || strings.Contains(text, "status = 404") {
		t.Errorf("%s\n%s", said, text)
	}
}

func TestConvert_advisesASlashForACaptureAfterAnAlias(t *testing.T) {
	t.Parallel()
	const site = `server { root /r; location /app { alias /srv/app; location ~ ^/app/(.+\.php)$ {
		include fastcgi_params; fastcgi_param SCRIPT_FILENAME $document_root%s; fastcgi_pass 127.0.0.1:9000; } } }`
	if said := messages(mustConvert(t, fmt.Sprintf(site, "$1"))); !strings.Contains(said, "write a slash before the capture") {
		t.Errorf("without the slash: %s", said)
	}
	if said := messages(mustConvert(t, fmt.Sprintf(site, "/$1"))); said != "" {
		t.Errorf("with the slash: %s", said)
	}
}
