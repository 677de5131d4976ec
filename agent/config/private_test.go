package config

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/auth/secret"
)

func TestRoute_thatNamesSomethingPrivateIsReported(t *testing.T) {
	t.Parallel()
	dir, site := t.TempDir(), t.TempDir()
	key := write(t, dir, "cluster.key", secret.New().Text())
	if err := os.Symlink(dir, site+"/link"); err != nil {
		t.Fatal(err)
	}
	const rejected, warned = "are never served", "is never served"
	for body, want := range map[string]string{
		`files { root = "DIR/data" }`:                                                        rejected, // it does not exist yet
		`files { root = "SITE/link/data/acme/" }`:                                            rejected,
		`files { accel_redirect = { "/a" = "DIR/data" } }`:                                   rejected,
		`error_page = "DIR/data/{status}.html"`:                                              rejected,
		`error_page = "SITE/link/cluster.key"`:                                               rejected,
		`error_page = "DIR/tls.key"`:                                                         rejected,
		`error_page = "DIR/db.key"`:                                                          rejected,
		`error_page = "DIR/a.hcl"`:                                                           rejected,
		`fastcgi { params = { SCRIPT_FILENAME = "DIR/data/table" } }`:                        rejected,
		`files { root = "SITE/link" }`:                                                       warned,
		"files {\nroot = \"/\"\ntry = [\"SITE/{rest}\", \"SITE{path}\", \"SITE/a.html\"]\n}": "",
		"files {\nroot = \"/\"\ntry = [\"SITE/{rest}\", \"DIR{path}\"]\n}":                   warned,
		"files {\nroot = \"/\"\ntry = [\"DIR/data/{rest}\"]\n}":                              rejected,
		`files { root = "SITE" }`:                                                            "",
		`files { root = "DIR/database" }`:                                                    "",
	} {
		text := fmt.Sprintf(`data_dir = "DIR/data"
bind = "127.0.0.1"
node_name = "a"
secret_file = %q
proxy {
  cert_file = "DIR/tls.crt"
  key_file = "DIR/tls.key"
}
session {
  sql { dsn = "postgres://db/shop?sslkey=DIR/db.key" }
}
route "a" {
%s
}`, key, body)
		loaded, err := Load(Options{Paths: []string{write(t, dir, "a.hcl", strings.NewReplacer("DIR", dir, "SITE", site).Replace(text))}})
		said := fmt.Sprint(loaded.Warnings)
		problems, _ := loaded.Runtime.Exposed() // for which an entry is rejected
		if err != nil || (len(problems) > 0) != (want == rejected) || strings.Contains(said, rejected) != (want == rejected) || strings.Contains(said, warned) != (want == warned) {
			t.Errorf("%s: error %v, warnings %v", body, err, loaded.Warnings)
		}
	}
}
