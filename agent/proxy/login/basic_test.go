package login

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/internal/needtest"
)

func check(t *testing.T, f *File, credentials string) string {
	t.Helper()
	return checkWith(t, f, NewHashers(), credentials)
}

func checkWith(t *testing.T, f *File, h *Hashers, credentials string) string {
	t.Helper()
	var q http1.Request
	if err := q.Parse([]byte("GET / HTTP/1.1\r\nHost: x\r\nAuthorization: basic " + base64.StdEncoding.EncodeToString([]byte(credentials)) + "\r\n\r\n")); err != nil {
		t.Fatal(err)
	}
	user, passed, err := f.Check(&q, netip.Addr{}, h)
	if err != nil {
		return "error"
	}
	if !passed {
		return ""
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

func TestUsers_namesHashesThatAreCutOff(t *testing.T) {
	t.Parallel()
	program := needtest.Program(t, "htpasswd", "apache2-utils")
	for _, flag := range []string{"-m", "-B", "-s", "-2", "-5"} {
		out, err := exec.CommandContext(t.Context(), program, flag, "-nb", "ann", "secret").Output()
		if err != nil {
			t.Fatal(err)
		}
		line := strings.TrimSpace(string(out))
		for end := len("ann:"); end <= len(line); end++ {
			if problem := parseUsers(line[:end]).Problem(); (problem == nil) != (end == len(line)) {
				t.Errorf("%s: %d of %d bytes: %v", flag, end, len(line), problem)
			}
		}
	}
}

// With no hasher left, only credentials that need no hash get an answer.
func TestFile_hashesCredentialsOnceForEachVersionOfTheirLine(t *testing.T) {
	t.Parallel()
	f := &File{Path: t.TempDir() + "/users"}
	write(t, f.Path, "ann:{PLAIN}a\nbob:{PLAIN}old")
	check(t, f, "ann:a")
	check(t, f, "bob:old")
	write(t, f.Path, "ann:{PLAIN}a\nbob:{PLAIN}changed")
	if got := check(t, f, "bob:old"); got != "" {
		t.Errorf("the old password gives %q", got)
	}
	for i := range 2 * maxRemembered {
		f.remember(sha256.Sum256(fmt.Append(nil, i)), false)
	}
	check(t, f, "bob:old")
	synctest.Test(t, func(t *testing.T) {
		busy := &Hashers{all: semaphore.NewWeighted(0), clients: map[netip.Addr]*clientQueue{}}
		for credentials, want := range map[string]string{"ann:a": "ann", "bob:old": "", "bob:changed": "error"} {
			if got := checkWith(t, f, busy, credentials); got != want {
				t.Errorf("%s gives %q, want %q", credentials, got, want)
			}
		}
	})
}

func TestHashers_clientsTakeTurns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := &Hashers{all: semaphore.NewWeighted(1), clients: map[netip.Addr]*clientQueue{}}
		var guesses sync.WaitGroup
		for range 50 {
			guesses.Go(func() { _ = h.run(netip.MustParseAddr("192.0.2.1"), func() { time.Sleep(time.Second) }) }) // most get ErrBusy
		}
		synctest.Wait()
		began := time.Now()
		if err := h.run(netip.MustParseAddr("192.0.2.2"), func() {}); err != nil || time.Since(began) > time.Second {
			t.Errorf("another client waits for %v: %v", time.Since(began), err)
		}
		if guesses.Wait(); len(h.clients) > 0 {
			t.Errorf("%d clients are kept", len(h.clients))
		}
	})
}
