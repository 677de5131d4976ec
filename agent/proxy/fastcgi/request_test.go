package fastcgi

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func newSite(tb testing.TB) *Call {
	tb.Helper()
	root := (&script{mayWait: true}).resolve(tb.TempDir())
	for _, name := range strings.Fields(`index.php wp-login.php secret.php wp-admin/index.php wp-admin/.old.php wp-dir.php/a
		wp-content/up.php wp-content/index.php tools/a.php tools/photo.jpg pages/photo.jpg .open/a.php .open/.b.php .open/.c/d.php`) {
		file := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
			tb.Fatal(err)
		}
	}
	return &Call{Root: root, Scripts: []string{"/index.php", "/wp-*.php", "/wp-admin/*.php", "/tools/*", "/pages/*/*.php", "/.open/**/*.php"}}
}

// send encodes a request in pieces of one size, and reads the records as php-fpm does.
func send(t *testing.T, c *Call, request string, size int) (vars map[string]string, stdin string, err error) {
	t.Helper()
	var e encoder
	var out []byte
	for piece := range slices.Chunk(append(c.Append(nil), request...), size) {
		if out, err = e.encode(out, piece); err != nil {
			return nil, "", err
		}
	}
	vars = map[string]string{}
	for len(out) > 0 {
		end := headerLen + int(binary.BigEndian.Uint16(out[4:]))
		kind, content := out[1], bytes.NewBuffer(out[headerLen:end])
		out = out[end:]
		length := func() int {
			if content.Bytes()[0] < 128 {
				return int(content.Next(1)[0])
			}
			return int(binary.BigEndian.Uint32(content.Next(4)) << 1 >> 1)
		}
		for kind == typeParams && content.Len() > 0 {
			n, m := length(), length()
			name := string(content.Next(n))
			if _, twice := vars[name]; twice || content.Len() < m {
				t.Fatalf("%s is sent twice, or cut", name)
			}
			vars[name] = string(content.Next(m))
		}
		if kind == typeStdin {
			stdin += content.String()
		}
	}
	return vars, stdin, nil
}

func TestRequest_choosesTheScript(t *testing.T) {
	t.Parallel()
	site := newSite(t)
	for target, want := range map[string]string{
		"/":                                      "/index.php",
		"/cart?/wp-login.php":                    "/index.php",
		"/index.php/a%20b/c.php":                 "/index.php /a b/c.php",
		"/index.phpx":                            "/index.php",
		"//x/../%77p-login.php/":                 "/wp-login.php /",
		"/wp-admin/":                             "/wp-admin/index.php",
		"//wp-admin?a=1":                         "to /wp-admin/?a=1",
		"/secret.php":                            "/index.php",
		"/wp-missing.php":                        "/index.php",
		"/wp-dir.php":                            "/index.php",
		"/wp-admin/.old.php":                     "/index.php",
		"/.open/a.php":                           "/.open/a.php",
		"/.open/.b.php":                          "/index.php",
		"/.open/.c/d.php":                        "/index.php",
		"/wp-content/":                           "/index.php",
		"/wp-content/up.php":                     "/index.php",
		"/wp-content%2fup.php":                   "/index.php",
		"/wp-admin/..%2fwp-content/up.php":       "/index.php",
		"/wp-admin/..%252fwp-content%252fup.php": "/index.php",
		"/pages/photo.jpg/x.php":                 "/index.php",
		"/tools/photo.jpg":                       "/index.php",
		"/tools/a.php":                           "/tools/a.php",
		"/tools/photo.jpg%00.php":                errPath.text,
		"/index.php/%0a":                         errPath.text,
	} {
		vars, _, err := send(t, site, "GET "+target+" HTTP/1.1\r\nHost: x\r\n\r\n", 1<<20)
		got := strings.TrimSpace(strings.TrimPrefix(vars["SCRIPT_FILENAME"], site.Root) + " " + vars["PATH_INFO"])
		if r, ok := errors.AsType[*rejection](err); ok && r.location != "" {
			got = "to " + r.location
		} else if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: %q, want %q", target, got, want)
		}
	}
}

func TestRequest_rewrittenKeepsItsURI(t *testing.T) {
	t.Parallel()
	site := newSite(t)
	for uri, want := range map[string]string{"/page?a=1": "/index.php id=page&a=1", "/tools/a.php?a=1": "/tools/a.php a=1"} {
		site.URI = []byte(uri)
		vars, _, err := send(t, site, "GET /index.php?id=page&a=1 HTTP/1.1\r\nHost: x\r\n\r\n", 1<<20)
		if got := vars["SCRIPT_NAME"] + " " + vars["QUERY_STRING"]; err != nil || got != want || vars["REQUEST_URI"] != uri {
			t.Errorf("%s: %q for %s, %v", uri, got, vars["REQUEST_URI"], err)
		}
	}
}

func TestRequest_fillsInTheScript(t *testing.T) {
	t.Parallel()
	site := newSite(t)
	site.Params = map[string]string{"DOCUMENT_ROOT": "/app/", "A": "{script_filename} {other}"}
	vars, _, err := send(t, site, "GET /index.php/a HTTP/1.1\r\nHost: x\r\n\r\n", 1<<20)
	if want := "/app/index.php {other}"; err != nil || vars["A"] != want {
		t.Errorf("got %q, %v, want %q", vars["A"], err, want)
	}
}

func TestRequest_beginsDocumentURIWithScriptName(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"/shop/index.php": "/shop/index.php/a", "{script_filename}": "/app/index.php/a"} {
		site := newSite(t)
		site.Params = map[string]string{"DOCUMENT_ROOT": "/app", "SCRIPT_NAME": name}
		vars, _, err := send(t, site, "GET /index.php/a HTTP/1.1\r\nHost: x\r\n\r\n", 1<<20)
		if err != nil || vars["DOCUMENT_URI"] != want {
			t.Errorf("%s: got %q, %v, want %q", name, vars["DOCUMENT_URI"], err, want)
		}
	}
}

func TestRequest_variables(t *testing.T) {
	t.Parallel()
	site, long, body := newSite(t), strings.Repeat("x", 40_000), strings.Repeat("body", 25_000)
	site.HTTPS, site.Params = true, map[string]string{"DOCUMENT_ROOT": "/app", "HTTP_X_ROLE": "guest"}
	for _, size := range []int{1000, 1 << 20} {
		vars, stdin, err := send(t, site, "POST / HTTP/1.1\r\nHost: [::1]\r\nCookie: a=1\r\nX-A: 1\r\nX_A: 2\r\nX.A: 3\r\nx-a: 4\r\ncookie: b=2\r\n"+
			"pRoxy: x\r\nX-Role: admin\r\nB: "+long+"\r\nC: "+long+"\r\nContent-Length: 100000\r\n\r\n"+body, size)
		if err != nil || stdin != body {
			t.Fatalf("%v, with a body of %d bytes", err, len(stdin))
		}
		for name, want := range map[string]string{
			"HTTP_COOKIE": "a=1; b=2", "HTTP_X_A": "1, 4", "HTTP_PROXY": "", "HTTP_X_ROLE": "guest", "HTTP_B": long, "HTTP_C": long,
			"SCRIPT_FILENAME": "/app/index.php", "SERVER_NAME": "[::1]", "SERVER_PORT": "443", "HTTPS": "on", "CONTENT_LENGTH": "100000",
		} {
			if vars[name] != want {
				t.Errorf("%s = %.40q, want %.40q", name, vars[name], want)
			}
		}
	}
	if _, _, err := send(t, site, "GET / HTTP/1.1\r\nHost: x\r\nA: "+long+long+"\r\n\r\n", 1<<20); !errors.Is(err, errVariable) {
		t.Errorf("a header larger than a record: %v", err)
	}
	if _, err := new(encoder).encode(nil, []byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n")); !errors.Is(err, errCall) {
		t.Errorf("a request without a call: %v", err)
	}
}

// No request runs a script that is not listed, or sets a variable outside of HTTP_.
func FuzzRequest(f *testing.F) {
	site := newSite(f)
	f.Add("POST /wp-login.php/a?b HTTP/1.1\r\nHost: x:1\r\nProxy: a\r\nPhp-Value: b\r\nContent-Length: 2\r\n\r\nab", uint8(0))
	f.Add("GET /wp-admin/%2e%2e/wp-content/up.php HTTP/1.1\r\nHost: x\r\n\r\n", uint8(200))
	f.Add("OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n", uint8(9))
	f.Fuzz(func(t *testing.T, request string, size uint8) {
		known, _, _ := send(t, site, "GET /index.php/a HTTP/1.1\r\nHost: x\r\n\r\n", 100)
		vars, _, _ := send(t, site, request, int(size)+1)
		for name := range vars {
			if _, ok := known[name]; !ok && !strings.HasPrefix(name, "HTTP_") || name == "HTTP_PROXY" {
				t.Errorf("sets %s", name)
			}
		}
		script := strings.TrimPrefix(vars["SCRIPT_FILENAME"], site.Root)
		if !slices.Contains([]string{"", "/index.php", "/wp-login.php", "/wp-admin/index.php", "/tools/a.php"}, script) {
			t.Errorf("runs %s", script)
		}
	})
}

func FuzzCall(f *testing.F) {
	f.Add((&Call{Root: "/srv", Scripts: []string{"/index.php"}, Params: map[string]string{"A": "b"}, RemotePort: 9}).Append(nil))
	f.Fuzz(func(t *testing.T, p []byte) {
		c, again := Call{Params: map[string]string{}}, Call{Params: map[string]string{}}
		if fields, _, err := cutCall(p); err != nil || c.decode(fields) != nil {
			return
		}
		if err := again.decode(c.Append(nil)[callHeader:]); err != nil || !reflect.DeepEqual(c, again) {
			t.Errorf("%+v becomes %+v: %v", c, again, err)
		}
	})
}

func TestRequest_rootThatOnlyTheServerSees(t *testing.T) {
	t.Parallel()
	c := &Call{Root: t.TempDir() + "/missing", Scripts: []string{"/index.php", "/api.php"}}
	if vars, _, err := send(t, c, "GET /api.php HTTP/1.1\r\nHost: x\r\n\r\n", 1<<20); err != nil || vars["SCRIPT_FILENAME"] != c.Root+"/api.php" {
		t.Error(vars, err)
	}
}

func TestCall_keepsNothingOfTheLastOne(t *testing.T) {
	t.Parallel()
	last := []string{"/of-the-last-call"}
	c := Call{Index: last, Scripts: last, Links: last, Hide: last, Decided: last, User: "ada"}
	err := c.decode((&Call{Scripts: []string{"/index.php"}}).Append(nil)[callHeader:])
	if err != nil || len(c.Scripts) != 1 || len(c.Index)+len(c.Links)+len(c.Hide)+len(c.Decided)+len(c.User) > 0 {
		t.Error(c, err)
	}
}
