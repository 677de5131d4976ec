package nginxconf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// readTree writes files into a new directory, and reads the first.
func readTree(t *testing.T, files ...string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	for i := 0; i < len(files); i += 2 {
		name := filepath.Join(dir, files[i])
		err := os.MkdirAll(filepath.Dir(name), 0o755)
		if err == nil && files[i+1] == "a pipe" {
			err = syscall.Mkfifo(name, 0o600)
		} else if err == nil {
			err = os.WriteFile(name, []byte(files[i+1]), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	main := filepath.Join(dir, files[0])
	text, err := Disk{}.Read(main)
	if err != nil {
		return "", err
	}
	config, err := Read(main, text, Disk{})
	if err != nil {
		return "", err
	}
	return strings.ReplaceAll(flatten(config.Directives), dir+"/", ""), nil
}

func flatten(list []*Directive) (text string) {
	for _, d := range list {
		text += fmt.Sprintf("%s:%d %s; ", d.File, d.Line, d) + flatten(d.Block)
	}
	return text
}

func TestRead_findsEveryLine(t *testing.T) {
	t.Parallel()
	const dump = "nginx: the configuration file /x/nginx.conf syntax is ok\nnginx: configuration file /x/nginx.conf test is successful\n" +
		"# configuration file /x/nginx.conf:\nhttp {\ninclude on/*;\n}\n\n# configuration file /x/on/a:\n\nroot /a;\n\n"
	for _, c := range []struct {
		files []string
		want  string
	}{
		{[]string{"n.conf", "include on/*.conf;\nroot /c;", "on/b.conf", "root /b;", "on/a.conf", "\nroot /a;", "on/.x.conf", "x;"},
			"on/a.conf:2 root /a; on/b.conf:1 root /b; n.conf:2 root /c; "},
		{[]string{"sites-available/a", "include snippets/s;", "snippets/s", "root /s;"}, "snippets/s:1 root /s; "},
		{[]string{"n.conf", "include /etc/nginx/of-this-test/a;", "of-this-test/a", "root /a;"}, "of-this-test/a:1 root /a; "},
		{[]string{"n.conf", "\ninclude proxy_params; include none/*; include own;"}, "n.conf:2 proxy_set_header Host $http_host; n.conf:2 include own; "},
		{[]string{"n.conf", "\ufeffroot /a;\r\nindex 'a b' \\\\c;\r\n# caf\u00e9"}, `n.conf:1 root /a; n.conf:2 index "a b" \c; `},
		{[]string{"n.conf", "# caf\xe9\r\nroot /a;\r\n"}, "n.conf:2 root /a; "},
		{[]string{"all.txt", dump}, "/x/nginx.conf:1 http; /x/on/a:2 root /a; "},
	} {
		if got, err := readTree(t, c.files...); err != nil || got != c.want {
			t.Errorf("%q:\ngot  %q, %v\nwant %q", c.files, got, err, c.want)
		}
	}
}

func TestRead_matchesNamesAsTheCLibraryDoes(t *testing.T) {
	t.Parallel()
	for pattern, want := range map[string]string{
		"i/[!_]*": "a b", "i/[^a]*": "_ b", "i/[[:alpha:]].c": "a b", "i/[]a].c": "a", `i/\b*`: "b", "*/a.c": "a", "i/.*": "dot", "i/[b-a].c": "i/[b-a].c",
	} {
		got, err := readTree(t, "main", "include "+pattern+";", "i/a.c", "root a;", "i/b.c", "root b;", "i/_.c", "root _;", "i/.d", "root dot;", ".j/a.c", "root j;")
		var found []string
		for line := range strings.SplitSeq(strings.TrimSuffix(got, "; "), "; ") {
			found = append(found, line[strings.LastIndex(line, " ")+1:])
		}
		if err != nil || strings.Join(found, " ") != want {
			t.Errorf("%s: got %q, %v", pattern, got, err)
		}
	}
}

func TestRead_namesTheCause(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		files []string
		want  string
	}{
		{[]string{"a", "server {\nroot /a\nindex b;\n}"}, `a:2: invalid number of arguments in "root"`},
		{[]string{"a", "server {\nroot /a }"}, `a:2: a ";" is missing`},
		{[]string{"a", "root /a"}, `a:1: a ";" is missing`},
		{[]string{"a", "server {\nlocation / {\n}\n"}, `a:1: the "}" for this block is missing`},
		{[]string{"a", "root /a;\n}"}, `a:2: unexpected "}"`},
		{[]string{"a", "\nroot '/a;"}, "a:2: a quote is not closed"},
		{[]string{"a", "root /caf\xe9;"}, "a:1: the line is not UTF-8"},
		{[]string{"a", "\x7fELF\x00\x01"}, "binary file"},
		{[]string{"a", "a pipe"}, "a pipe or a device"},
		{[]string{"a", "include b;", "b", "a pipe"}, "a:1: "},
		{[]string{"a", "include b;", "b", "\ninclude *;"}, "b:2: the includes are circular"},
		{[]string{"a", strings.Repeat("a {", 100_000)}, "nested more than 32 deep"},
		{[]string{"a", strings.Repeat("#", 5<<20)}, "larger than 4MiB"},
		{[]string{"a", strings.Repeat("include b;", 101), "b", strings.Repeat("include c;", 101), "c", ""}, "10000 files"},
	} {
		if _, err := readTree(t, c.files...); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.60q: got %v, want %q", c.files, err, c.want)
		}
	}
}

func TestRead_unreadableDirectoryIsNotEmpty(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "rules")
	if err := os.Symlink(dir, dir); err != nil { // not even root can read that
		t.Fatal(err)
	}
	if _, err := Read("a", []byte("include "+dir+"/*.conf;"), Disk{}); err == nil || !strings.Contains(err.Error(), "symbolic links") {
		t.Errorf("got %v", err)
	}
}

func TestResembles(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"server {\n  listen 80;\n}":             true,
		"server { root /a; }":                   true,
		"location /a {\n  proxy_pass http://a;": true,
		"server {\n  port = 80;\n}":             false,
		"route \"a\" {\n  root = \"/a\";\n}":    false,
	} {
		if Resembles([]byte(text)) != want {
			t.Errorf("%q: want %t", text, want)
		}
	}
}
