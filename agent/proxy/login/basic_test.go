package login

import (
	"encoding/base64"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/internal/needtest"
)

func check(t *testing.T, f *File, credentials string) string {
	t.Helper()
	var q http1.Request
	if err := q.Parse([]byte("GET / HTTP/1.1\r\nHost: x\r\nAuthorization: basic " + base64.StdEncoding.EncodeToString([]byte(credentials)) + "\r\n\r\n")); err != nil {
		t.Fatal(err)
	}
	user, err := f.Check(&q, NewHashers())
	if err != nil {
		return "error"
	}
	return user
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestFile_readsWhatHtpasswdWrites(t *testing.T) {
	t.Parallel()
	program, f := needtest.Program(t, "htpasswd", "apache2-utils"), &File{Path: t.TempDir() + "/users"}
	for _, flags := range []string{"-m", "-B", "-s", "-2", "-5", "-5 -r 2000"} {
		line, err := exec.CommandContext(t.Context(), program, append(strings.Fields(flags), "-nb", "zoë", "pä:ss word")...).Output()
		if err != nil {
			t.Fatal(err)
		}
		write(t, f.Path, "\ufeff# staff\r\n\r\n"+strings.TrimSpace(string(line))+":a comment\r\nzoë:{PLAIN}second\r\n")
		for credentials, want := range map[string]string{"zoë:pä:ss word": "zoë", "zoë:pä": "", "zoë:": "", "zoë:second": "", "other:pä:ss word": ""} {
			if got := check(t, f, credentials); got != want {
				t.Errorf("%s: %q gives %q", flags, credentials, got)
			}
		}
	}
}

func TestFile_failsClosed(t *testing.T) {
	t.Parallel()
	var warning error
	f := &File{Path: t.TempDir() + "/users", Warn: func(err error) { warning = err }}
	if got := check(t, f, "a:b"); got != "error" {
		t.Errorf("without the file: %q", got)
	}
	unusable := []string{"empty:", "locked:!", "des:rqXexS6ZhobKA", "yes:$y$j9T$a$b", "plain:{PLAIN}", "short:$5$rounds=x$a$b"}
	write(t, f.Path, strings.Join(unusable, "\n")+"\n#gone:{PLAIN}x\nok:{PLAIN}1")
	for _, credentials := range append(unusable, "plain:", "#gone:x", "gone:x", "gone:1") {
		if got := check(t, f, credentials); got != "" {
			t.Errorf("%q logs in", credentials)
		}
	}
	if warning == nil || !strings.Contains(warning.Error(), ": 1, 2, 3, 4, 5, 6.") || check(t, f, "ok:1") != "ok" {
		t.Errorf("warning: %v", warning)
	}
	write(t, f.Path, strings.Join(unusable, "\n")+"\n#gone:{PLAIN}x\nok:{PLAIN}2") // with the same size, and perhaps time
	if old, changed := check(t, f, "ok:1"), check(t, f, "ok:2"); old != "" || changed != "ok" {
		t.Errorf("after a change: %q with the old password, %q with the new", old, changed)
	}
}

func FuzzUsers(f *testing.F) {
	for _, hash := range []string{"$apr1$a$b", "$1$$", "$apr1$", "{SHA}", "{SSHA}AAAA", "$2y$04$", "$5$a$b", "$6$rounds=1000$a$b", "$5$$", "$6$rounds=$a$b"} {
		f.Add("a:" + hash)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "$2") && !strings.Contains(text, "$04$") {
			return // a high cost takes hours
		}
		if parseUsers(text).matches("a", "no such password") && !strings.Contains(text, "no such password") {
			t.Errorf("%q lets everybody in", text)
		}
	})
}
