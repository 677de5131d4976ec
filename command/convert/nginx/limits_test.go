package nginx

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/command/convert/draft"
)

func repeat(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format+"\n", i)
	}
	return b.String()
}

func TestConvert_literalRedirectsBecomeExactRoutes(t *testing.T) {
	t.Parallel()
	result := mustConvert(t, "server {\n"+
		repeat(5000, `rewrite ^/old/%d\.html$ /new/%[1]d permanent;`)+
		repeat(5000, `location = /older/%d { return 301 /new/%[1]d; }`)+"}")
	text := string(result.Text)
	if n := strings.Count(text, "exact = true"); n != 10_000 || strings.Contains(text, "pattern") || len(result.Differences) > 0 {
		t.Errorf("%d exact routes; messages: %s", n, messages(result))
	}
}

func TestConvert_namesWhatItCannotRead(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, want string }{
		{"", "site.conf has no server and no location"},
		{"# nothing\nevents {}\nhttp {}", "site.conf has no server and no location"},
		{"server {\n proxy_pass http://app;\n}", "site.conf:2: proxy_pass is not allowed in server"},
		{"server {}\nlocation / {}", "site.conf:2: location is not allowed in http"},
		{"server { location /a {}\n location /a {} }", "site.conf:2: the location is given twice"},
		{"server { location /a {\n location /b {} } }", "site.conf:1: a location within this one has a path outside"},
		{"server { location ! /a {} }", "no modifier"},
		{"server {\n location ~ ^/(a\\1 {} }", "site.conf:2: the regular expression is not valid: it has a ( without a )"},
		{"server { location ~ *.php {} }", "it begins with *, which has nothing to repeat"},
		{"server { location ~*^/[a-z {} }", "it ends within a class"},
		{"server { rewrite ^/a) /b; }", "it has a ) without a ("},
		{`server { if ($arg_a !~* "a\\") { return 403; } }`, "or in a backslash"},
		{"map $host $a {\n ~*(a 1; } server {}", "site.conf:2: the regular expression is not valid"},
		{"server { return soon; }", "no status"},
		{"server {\n" + repeat(1001, `location ~ a%d { return 404; }`) + "}", "more than 1000 regular expressions"},
		{"server {\n" + repeat(20_001, `location = /%d {}`) + "}", "more than 20000 locations"},
		{"server { location / {\n" + repeat(40, `if ($http_a%d) { set $a "${a}1"; }`) + "} }", "too many combinations"},
	} {
		if _, err := convert("site.conf", c.text); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.60q: got %v, want %q", c.text, err, c.want)
		}
	}
}

// FuzzConvert checks that every input gets an error or a valid configuration, and always the same.
func FuzzConvert(f *testing.F) {
	names, _ := filepath.Glob("testdata/*.conf")
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(text))
	}
	f.Add(`location ~ "^/(?!a)(b)" { if ($arg_a ~ ${b}) { return 200 "%{ ${x"; } alias $1; try_files $1/ @a; }`)
	f.Fuzz(func(t *testing.T, text string) {
		result, err := convert("site.conf", text)
		if err != nil {
			return
		}
		if problems, err := draft.Check(result.Text); err != nil || len(problems) > 0 {
			t.Fatalf("%v %v\n%s", err, problems, result.Text)
		}
		if again, _ := convert("site.conf", text); string(again.Text) != string(result.Text) {
			t.Fatalf("first:\n%s\nthen:\n%s", result.Text, again.Text)
		}
	})
}

func TestConvert_namesAnUntranslatableRewriteOnce(t *testing.T) {
	t.Parallel()
	const n = 20
	result := mustConvert(t, "server { root /r;\n"+repeat(n, `rewrite ^/a%d/(?<!x)(.*) /b%[1]d/$1 last; location /b%[1]d/ { deny all; }`)+
		repeat(n, `rewrite ^/c%d/(?<!x)(.*) /d%[1]d/$1 last; location /d%[1]d/ { root /o%[1]d; }`)+"}")
	for _, text := range []string{string(result.Text), messages(result)} { // a rewrite that is left out denies the files that it hides
		if denied, leftOut := strings.Count(text, "requests are denied"), strings.Count(text, "is left out"); denied != 2*n || leftOut != n {
			t.Errorf("%d are denied, and %d left out:\n%s", denied, leftOut, text)
		}
	}
}
