package nginx

import (
	"strings"
	"testing"
)

func TestConvert_losesOnlyTheCapturesThatPCREFillsOtherwise(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		`location ~ ^/a(/?.*)+$ { return 302 /b; }`:        "302 /b",
		`location ~ ^/a(/?.*)+$ { return 302 /b$1; }`:      "501",
		`location ~ ^/a((?:/?\w*)*)$ { return 302 /b$1; }`: "302 /b{1}?",
		`location ~ ^/a/(\w)(/?)+$ { return 302 /b/$1; }`:  "302 /b/{1}?",
	} {
		if got := load(t, mustConvert(t, "server { "+line+" }")).ask("/a/c"); got != want {
			t.Errorf("%s: got %s", line, got)
		}
	}
}

func TestConvert_capturesTheNewPathInASecondRewrite(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ first, expression, want string }{
		{"rewrite ^/v1/(.*)$ /b/$1 last;", "^(.*)$", `"/c/b/{rest}"`},
		{"location /v1/ { rewrite ^ /b$uri last; }", "^(/b/.*)$", `"/c/b/v1/{rest}"`},
	} {
		result := mustConvert(t, "server { "+c.first+" location /b/ { rewrite "+c.expression+" /c$1 break; "+toApp+" } }")
		if !strings.Contains(string(result.Text), c.want) {
			t.Errorf("%+v:\n%s", c, result.Text)
		}
	}
}
