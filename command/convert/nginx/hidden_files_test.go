package nginx

import "testing"

func TestConvert_aRewriteThatIsLeftOutStillHidesFiles(t *testing.T) {
	t.Parallel()
	const rewrite = "rewrite ^/old/(.*)$ /new/$1 last;"
	for _, lines := range []string{
		"rewrite ^/old/(?<!x)(.*)$ /new/$1 last;",
		"location ~ ^/old/(?<!x) { rewrite ^ /new/ last; }",
		"location ~ (?<!x)/old/ { " + rewrite + " }",
		"if ($uri ~ ^/old/(?<!x)) { rewrite ^ /new/ last; }",
		"if (!-f $request_filename) { rewrite ^/x /a last; } rewrite ^/old/(?<!x) /new/ last;",
		"if ($uri ~ (?<!x)old) { " + rewrite + " }",
	} {
		for _, others := range []string{"", `location ~ \.css$ { expires 1h; }`, "location / { try_files $uri @app; } location @app { " + toApp + " }"} {
			routes := load(t, mustConvert(t, "server { root /r; "+lines+others+" }"))
			if got := routes.ask("/old/a.css"); got != "403" {
				t.Errorf("%s %s: a hidden file gets %s", lines, others, got)
			}
			if got := routes.ask("/a.css"); got != "/r" {
				t.Errorf("%s %s: another file gets %s", lines, others, got)
			}
		}
	}
}

func TestConvert_aRewriteThatIsLeftOutHidesNoOtherFiles(t *testing.T) {
	t.Parallel()
	const rewrite = "rewrite ^ /index.html last;"
	for _, lines := range []string{
		`location ~ (?<!x)\.bak$ { ` + rewrite + " } location /docs/ { expires 1h; }",
		`if ($uri ~ (?<!x)\.bak$) { ` + rewrite + " } location = /docs/a.css { expires 1h; }",
		`location /docs/ { if ($uri ~ (?<!x)\.bak$) { ` + rewrite + " } }",
		"location /docs/ { if ($request_uri ~ (?<!x)a=) { " + rewrite + " } }",
		"location ~ ^/docs/(?<!x) { if (!-f $request_filename) { " + rewrite + " } }",
		"location /docs/ { if (!-f $request_filename) { rewrite ^/docs/(?<!x) /index.html last; } }",
		"location ^~ /doc { location /docs/ { } } location ~ ^/do(?<!x) { " + rewrite + " }",
		"location ^~ /docs/ { } location ~ ^/do(?<!x) { " + rewrite + " }",
		`location ~ \.css$ { expires 1h; } location ~ ^/docs/(?<!x) { ` + rewrite + " }",
	} {
		result := mustConvert(t, "server { root /r; "+lines+" }")
		if got := load(t, result).ask("/docs/a.css"); got != "/r" {
			t.Errorf("%s: the file gets %s\n%s", lines, got, result.Text)
		}
	}
}
