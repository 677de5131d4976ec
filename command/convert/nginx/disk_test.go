package nginx

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"strings"
	"testing"
	"time"
)

func TestConvert_followsAnAliasThatIsALinkToAFile(t *testing.T) {
	t.Parallel()
	site, shared := t.TempDir(), t.TempDir()
	if err := errors.Join(os.WriteFile(shared+"/a.ico", nil, 0o600), os.Symlink(shared+"/a.ico", site+"/b.ico")); err != nil {
		t.Fatal(err)
	}
	for _, location := range []string{"= /favicon.ico", "/favicon.ico", "~ ico$"} {
		result := mustConvert(t, "server { location "+location+" { alias "+site+"/b.ico; } }")
		if !strings.Contains(string(result.Text), `links = ["`+shared+`"]`) {
			t.Errorf("the link is not followed:\n%s", result.Text)
		}
	}
}

func TestConvert_reportsAMissingFallbackThatLeadsToItself(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	if err := os.WriteFile(root+"/app.html", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for fallback, want := range map[string]bool{"/app.html": false, "/lost.html": true, "@lost": true, "/lost.html =404": false} {
		said := messages(mustConvert(t, "server { root "+root+"; location / { try_files $uri $uri/ "+fallback+"; } location @lost { rewrite ^ /lost.html last; } }"))
		if strings.Contains(said, "nginx fails with 500") != want {
			t.Errorf("%s has the messages %q", fallback, said)
		}
	}
}

func TestConvert_namesALinkForEachDirectoryOutsideTheRoot(t *testing.T) {
	t.Parallel()
	site, logs, uploads := t.TempDir(), t.TempDir(), t.TempDir()
	if err := errors.Join(os.Symlink(logs, site+"/log"), os.Symlink(uploads, site+"/storage")); err != nil {
		t.Fatal(err)
	}
	text := string(mustConvert(t, "server { root "+site+"; }").Text)
	if !strings.Contains(text, site+"/log leads into "+logs) || !strings.Contains(text, site+"/storage leads into "+uploads) {
		t.Errorf("a link is not named:\n%s", text)
	}
}

func TestConvert_givesTheDirectoryOfAnAliasNoFallback(t *testing.T) {
	t.Parallel()
	alias := t.TempDir()
	text := string(mustConvert(t, "server { root /r; location /a { alias "+alias+"; try_files $uri $uri/ /c.html; } location /b/ { fastcgi_pass 127.0.0.1:9000; } }").Text)
	_, exact, _ := strings.Cut(text, "exact = true")
	if exact, _, _ = strings.Cut(exact, "route "); !strings.Contains(exact, `root = "`+alias+`"`) {
		t.Errorf("/a looks for files outside of the alias:\n%s", text)
	}
}

func TestConvert_givesNoRouteToADirectoryThatAnAliasHides(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	if err := errors.Join(os.MkdirAll(root+"/app/public", 0o700), os.WriteFile(root+"/app/public/index.php", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	const php = `location ~ \.php$ { include fastcgi_params; fastcgi_param SCRIPT_FILENAME $request_filename; fastcgi_pass 127.0.0.1:9000; }`
	text := string(mustConvert(t, "server { root "+root+"; index index.php index.html; location /app { alias "+root+"/app/public; try_files $uri $uri/ @app; "+php+
		" } location @app { rewrite ^/app/ /app/index.php last; } }").Text)
	if strings.Contains(text, `"/app/public/"`) {
		t.Errorf("the root's directory has a route:\n%s", text)
	}
}

func TestConvert_givesAVerifiedUpstreamItsOwnCAFile(t *testing.T) {
	t.Parallel()
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{IsCA: true, BasicConstraintsValid: true, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	ca := t.TempDir() + "/ca.pem"
	if err := errors.Join(err, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600)); err != nil {
		t.Fatal(err)
	}
	result := mustConvert(t, `upstream bank { server 10.0.0.1:443; } upstream printer { server 10.0.0.2:443; }
		server { proxy_ssl_trusted_certificate `+ca+`;
		location /bank/ { proxy_pass https://bank; proxy_ssl_verify on; } location /printer/ { proxy_pass https://printer; } }`)
	load(t, result)
	text := strings.Join(strings.Fields(string(result.Text)), " ")
	for _, want := range []string{`instance_tls "bank" { server_name = "bank" ca_file = "` + ca + `" }`, `instance_tls "printer" { skip_verify = true }`} {
		if !strings.Contains(text, want) || len(result.Differences) > 0 {
			t.Errorf("want %s:\n%s%s", want, messages(result), result.Text)
		}
	}
}
