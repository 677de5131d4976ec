package config

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/auth/secret"
)

func TestLoad_secret(t *testing.T) {
	t.Parallel()
	one, two, three := secret.New(), secret.New(), secret.New()
	dir := t.TempDir()
	file := write(t, dir, "secret", "# both\n"+three.Line()+"\n\n"+one.Text()+"\n")
	for name, c := range map[string]struct {
		text    string
		environ string
		want    []secret.Secret
		problem string
	}{
		"one":                    {text: one.Line(), want: []secret.Secret{one}},
		"several":                {text: `secret = ["` + two.Text() + `", "` + one.Text() + `"]`, want: []secret.Secret{two, one}},
		"older name":             {text: `encrypt = "` + one.Text() + `"`, want: []secret.Secret{one}},
		"keygen in a variable":   {environ: "RONDEL_ENCRYPT=" + two.Line(), want: []secret.Secret{two}},
		"environment wins":       {text: one.Line(), environ: "RONDEL_SECRET=" + two.Text(), want: []secret.Secret{two}},
		"file":                   {text: `secret_file = "` + file + `"`, want: []secret.Secret{three, one}},
		"file beside another":    {text: one.Line() + "\nsecret_file = \"" + file + `"`, want: []secret.Secret{one, three}},
		"insecure":               {text: "insecure = true", want: []secret.Secret{secret.Known()}},
		"insecure with a secret": {text: "insecure = true\n" + one.Line(), want: []secret.Secret{one}},
		"on loopback":            {text: `bind = "127.0.0.12"`},
		"none":                   {problem: "other machines can reach this agent on 0.0.0.0"},
		"none on an address":     {text: `bind = "10.0.0.5"`, problem: "other machines can reach this agent on 10.0.0.5"},
		"no secret":              {text: `secret = "password"`, problem: "a.hcl:3: secret = (hidden): must be 16 to 64 random bytes"},
		"no file":                {text: `secret_file = "/no/such"`, problem: "no such file"},
		"empty file":             {text: `secret_file = "` + write(t, dir, "empty", "") + `"`, problem: "rondel keygen"},
	} {
		text := "bootstrap_expect = 3\ndata_dir = \"/nonexistent/x\"\n" + c.text
		got, err := Load(Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Environ: []string{c.environ}, Host: testHost()})
		if c.problem != "" {
			if err == nil || !strings.Contains(err.Error(), c.problem) || strings.Contains(err.Error(), "password") {
				t.Errorf("%s: %v, want a problem with %q", name, err, c.problem)
			}
			continue
		}
		if err != nil || !slices.Equal(got.Runtime.Join.Secrets, c.want) {
			t.Errorf("%s: %v, or other secrets than written", name, err)
		}
	}
}

// The line that a problem suggests makes the configuration valid.
func TestLoad_secretToPaste(t *testing.T) {
	t.Parallel()
	text := "bootstrap_expect = 3\ndata_dir = \"/nonexistent/x\"\n"
	problems := mustFail(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}})
	line := regexp.MustCompile(`secret = ".*"$`).FindString(problems.Error())
	got := mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text+line)}})
	if len(got.Runtime.Join.Secrets) != 1 {
		t.Errorf("%q is no secret", line)
	}
}

// A secret that other users can read causes a warning.
func TestLoad_secretThatOthersCanRead(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	key := write(t, dir, "secret", secret.New().Line())
	for _, text := range []string{secret.New().Line(), `secret_file = "` + key + `"`} {
		path := write(t, dir, "a.hcl", "bootstrap_expect = 3\ndata_dir = \"/nonexistent/x\"\n"+text)
		for mode, warned := range map[os.FileMode]bool{0o600: false, 0o640: true, 0o604: true} {
			if err := errors.Join(os.Chmod(path, mode), os.Chmod(key, mode)); err != nil {
				t.Fatal(err)
			}
			got := mustLoad(t, Options{Paths: []string{path}}).Warnings
			if warned != (len(got) == 1 && strings.Contains(got[0].Error(), "a.hcl:3: secret") && strings.Contains(got[0].Error(), "chmod 600")) || len(got) > 1 {
				t.Errorf("%o: %v", mode, got)
			}
		}
	}
}

// If a file cannot be parsed, options that seem to be missing are not reported: they may be
// in it.
func TestLoad_noWarningAboutUnreadableFiles(t *testing.T) {
	t.Parallel()
	for text, n := range map[string]int{"data_dir = \"/nonexistent/x\"\n" + secret.New().Line(): 1, "data_dir = \"/nonexistent/x\"\nbootstrap_expect = = 3": 0} {
		out, _ := Load(Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Host: testHost()})
		if len(out.Warnings) != n {
			t.Errorf("%v, want %d", out.Warnings, n)
		}
	}
}

// The API and the log show no passwords of a configuration, wherever an address contains
// them.
func TestEffective_addressesWithoutPasswords(t *testing.T) {
	t.Parallel()
	for dsn, want := range map[string]string{
		"postgres://rondel:Hunter2@db.example.com:5432/shop":               "postgres://db.example.com:5432/shop",
		"postgres://rondel@/shop?host=/run/postgresql&password=Hunter2":    "postgres:///shop",
		"postgres://db.example.com/shop?user=rondel&sslpassword=Hunter2":   "postgres://db.example.com/shop",
		"postgres://rondel:1/Hunter2@db.example.com/shop":                  "(hidden)",
		"postgres://rondel:a@b/Hunter2@db.example.com/shop":                "(hidden)",
		"host=db.example.com user=rondel password=Hunter2 dbname=shop":     "(hidden)",
		"rondel:Hunter2@tcp(db.example.com:3306)/shop?allowOldPasswords=1": "(hidden)",
	} {
		text := `session {
			sql { dsn = "` + dsn + `" }
		}
		service "shop" {
			port = 80
			check { http = "http://admin:Hunter2@127.0.0.1/up" }
		}`
		r := mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Flags: []Setting{devFlag()}}).Runtime
		if got := Masked(r)["session.sql.dsn"]; got != want {
			t.Errorf("%s is shown as %s, want %s", dsn, got, want)
		}
		for _, e := range r.Effective() {
			if strings.Contains(e.Value, "Hunter2") || e.Option == "service.shop.check[1].http" && e.Value != `"http://hidden@127.0.0.1/up"` {
				t.Errorf("%s: %+v", dsn, e)
			}
		}
	}
}
