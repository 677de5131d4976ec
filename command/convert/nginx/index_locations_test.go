package nginx

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func createFile(t *testing.T, root, file string) {
	t.Helper()
	name := filepath.Join(root, file)
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestConvert_namesTheDirectoryWhoseIndexHasAnotherLocation(t *testing.T) {
	t.Parallel()
	root := filepath.Join(t.TempDir(), "root")
	site := "server { root " + root + `; location ~ /news\d+/.*\.html$ { expires 1h; } }`
	for _, c := range []struct{ file, want string }{
		{"", "if the site has such a directory"},
		{"a/index.html", ""},
		{"news1/a.html", ""},
		{"a/news2/index.html", ""},
		{"a b/news2/index.html", "the index of /a b/news2/ the location"},
	} {
		if c.file != "" {
			createFile(t, root, c.file)
		}
		if got := messages(mustConvert(t, site)); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("with %q: got %q, want %q", c.file, got, c.want)
		}
	}
}

func TestConvert_givesOnlyAFewDirectoriesARouteForTheirIndex(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for n := 1; n <= 9; n++ {
		createFile(t, root, fmt.Sprintf("news%d/index.html", n))
		result := mustConvert(t, "server { root "+root+`; location ~ /news\d+/.*\.html$ { return 302 /moved; } }`)
		hasRoute := strings.Contains(string(result.Text), fmt.Sprintf(`"/news%d/"`, n))
		if want := map[bool]string{true: "count as missing", false: "the index of /news"}[n <= 8]; hasRoute != (n <= 8) || !strings.Contains(messages(result), want) {
			t.Errorf("with %d directories: %s\n%s", n, messages(result), result.Text)
		}
	}
}

func TestConvert_reportsAnIndexThatALinkMayGiveAnotherLocation(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	if err := errors.Join(os.MkdirAll(root+"/real/a", 0o700), os.WriteFile(root+"/real/a/index.html", nil, 0o600), os.Symlink("real", root+"/news1")); err != nil {
		t.Fatal(err)
	}
	if got := messages(mustConvert(t, "server { root "+root+`; location ~ /news\d+/.*\.html$ { expires 1h; } }`)); !strings.Contains(got, "if the site has such a directory") {
		t.Errorf("got %q", got)
	}
}

func TestConvert_reportsADirectoryOnlyIfTheSiteMayHaveIt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ lines, harmless, concerned, want string }{
		{`location /a/ { try_files /a.txt $uri/ =404; rewrite ^/a/in /page last; }`, "b/index.html", "a/index.html", "nginx rewrites its path"},
		{`location = /a/ { try_files $uri.html $uri/ =404; } location / { return 302 /b; }`, "a/b/index.html", "a/index.html", "responds with 302"},
		{`location /a/ { rewrite (.*) $1.html break; }`, "a/b/index.html", "a/b.html/index.html", "nginx rewrites its path"},
		{`rewrite ^/a/(\d+)$ /b/$1 last;`, "b/x/a.txt", "b/12/a.txt", "nginx redirects to the new path"},
	} {
		root := filepath.Join(t.TempDir(), "root")
		site := "server { root " + root + "; " + c.lines + " }"
		if got := messages(mustConvert(t, site)); !strings.Contains(got, c.want) {
			t.Errorf("%s without its root: got %q", c.lines, got)
		}
		createFile(t, root, c.harmless)
		if got := messages(mustConvert(t, site)); got != "" {
			t.Errorf("%s with %s: got %q", c.lines, c.harmless, got)
		}
		createFile(t, root, c.concerned)
		if got := messages(mustConvert(t, site)); !strings.Contains(got, c.want) {
			t.Errorf("%s with %s: got %q", c.lines, c.concerned, got)
		}
	}
}

func TestConvert_reportsAFileThatNginxPrefersToAnIndex(t *testing.T) {
	t.Parallel()
	for candidates, want := range map[string]bool{"$uri.en $uri $uri/": true, "$uri.de $uri.en $uri/": true, "$uri $uri.en $uri/": false, "$uri.de $uri $uri/": false} {
		root := t.TempDir()
		createFile(t, root, "docs/index.html")
		createFile(t, root, "docs/index.html.en")
		said := messages(mustConvert(t, "server { root "+root+"; location / { try_files "+candidates+" =404; } }"))
		if strings.Contains(said, "/docs/ gets index.html, where nginx prefers index.html.en") != want {
			t.Errorf("%s has the messages %q", candidates, said)
		}
		remedied := "server { root " + root + "; index index.html.en index.html; location / { try_files " + candidates + " =404; } }"
		if said := messages(mustConvert(t, remedied)); strings.Contains(said, "prefers") {
			t.Errorf("%s has the messages %q after the remedy", candidates, said)
		}
	}
}

func TestConvert_reportsAnIndexThatNginxSendsFromAnotherRoot(t *testing.T) {
	t.Parallel()
	for _, roots := range [][]string{{"found"}, {"sent"}, {"found", "sent"}} {
		dir := t.TempDir()
		for _, root := range roots {
			createFile(t, dir, root+"/a/index.html")
		}
		result := mustConvert(t, "server { root "+dir+"/sent; location = /a/ { root "+dir+"/found; } }")
		if load(t, result).ask("/a/") != dir+"/found" || !strings.Contains(messages(result), "index.html is sent as a file of this location") {
			t.Errorf("with an index in %s: %s\n%s", roots, messages(result), result.Text)
		}
	}
}

func TestConvert_reportsWhatTheDiskCannotRuleOut(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	createFile(t, dir, "site/a/b/index.html")
	createFile(t, dir, "other/a/b/index.html")
	for lines, want := range map[string]string{
		`rewrite ^/e(/.*)$ /a/$1 last;`: "nginx redirects to the new path",
		"location = /a/b/ { root " + dir + "/other; } location = /a/b/index.html { internal; }":  "is internal",
		"location = /a/b/ { try_files /c $uri/ =404; } location = /a/b/index.html { internal; }": "is internal",
		`location ~ ^/a(.*) { alias ` + dir + `/other; try_files $1 $uri/ =404; }`:               "$uri/ is left out",
	} {
		if got := messages(mustConvert(t, "server { root "+dir+"/site; "+lines+" }")); !strings.Contains(got, want) {
			t.Errorf("%s: got %q", lines, got)
		}
	}
}
