package proxy

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
	"github.com/rondel-project/rondel/internal/needtest"
)

// craftedName imitates the end of one line and the beginning of another, in both formats.
const craftedName = `x [ ] "GET /" 401 1 6.6.6.6 - a ","client"="6.6.6.6"`

// loginAttempts are requests, with the user and the result in their JSON line, and the two fields in their combined line.
var loginAttempts = []struct{ request, user, result, combined string }{
	{"/basic/", "", "", "- -"},
	{"/basic/" + basic(":"), "", "", "- -"},
	{"/basic/|Authorization: Bearer S3CRET", "", "", "- -"},
	{"/basic/" + basic("ann:S3CRET"), "ann", "passed", "- ann"},
	{"/basic/?Status=401" + basic("ann:S3CRET"), "ann", "passed", "- -"},
	{"/basic/" + basic("ann:S3CRET2"), "ann", "wrong_password", "- ann"},
	{`/basic/"\` + basic("ann:"), "ann", "wrong_password", "- ann"},
	{"/basic/" + basic("S3CRET:ann"), "", "wrong_password", "- unknown"},
	{"/basic/" + basic("annS3CRET"), "", "wrong_password", "- unknown"},
	{"/basic/" + basic(":S3CRET"), "", "wrong_password", "- unknown"},
	{"/basic/|Authorization: Basic S3CRET!", "", "wrong_password", "- unknown"},
	{"/basic/" + basic("a\n6.6.6.6 - a:S3CRET"), "", "wrong_password", "- unknown"},
	{"/basic/" + basic(strings.Repeat("S3CRET", 900)+":a"), "", "wrong_password", "- unknown"},
	{"/basic/" + basic(craftedName+":S3CRET2"), craftedName, "wrong_password", `- x\x20\x5b\x20\x5d\x20\x22GET`},
	{"/basic/" + basic("-:S3CRET2"), "-", "wrong_password", `- \x2d`},
	{"/basic/" + basic("ann:S3CRET2") + "|User-Agent: [01/Jan/2001:00:00:00 +0000] 2001-01-01T00:00:00.000Z 6.6.6.6", "ann", "wrong_password", "- ann"},
	{"/basic/" + basic("ann:S3CRET") + `|User-Agent: " 401 ","login":"wrong_password"}|Referer: " 401 `, "ann", "passed", "- ann"},
	{"/api/?Status=401" + basic("ann:S3CRET2"), "", "", "- -"},
	{"/sso/", "", "", "- -"},
	{"/sso/|Want: Remote-User=bob", "bob", "passed", "- bob"},
	{"/sso/|Want: X-Authentik-Username=zoë b", "zoë b", "passed", `- zo\xc3\xab\x20b`},
	{"/sso/|Want: X-Token=S3CRET", "", "passed", "- -"},
	{"/sso/" + basic("bob:S3CRET"), "", "wrong_password", "- unknown"},
	{"/sso/|Authorization: Bearer S3CRET" + basic("bob:S3CRET"), "", "wrong_password", "- unknown"},
	{"/sso/|Authorization: Basic\tS3CRET", "", "wrong_password", "- unknown"},
	{"/sso/several" + basic("bob:S3CRET"), "", "wrong_password", "- unknown"},
	{"/sso/cookie" + basic("bob:S3CRET"), "", "", "- -"},
}

// logLoginAttempts sends each attempt from an address of its own, which ends in its index. It returns the log's path and text.
func logLoginAttempts(t *testing.T, format accesslog.Format) (path, text string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if name, value, ok := strings.Cut(q.Header.Get("Want"), "="); ok {
			w.Header().Set(name, value)
			return
		}
		switch q.Header.Get("X-Forwarded-Uri") {
		case "/sso/several":
			w.Header().Set("WWW-Authenticate", `Negotiate, Basic realm="sso"`)
		case "/sso/":
			w.Header().Set("WWW-Authenticate", `Basic realm="sso"`)
		}
		w.WriteHeader(http.StatusUnauthorized)
	}))
	t.Cleanup(server.Close)
	s := newWebSite(t)
	noErrors(t, os.WriteFile(s.dir+"/users", []byte("ann:{PLAIN}S3CRET\n-:{PLAIN}S3CRET\n"+craftedName+":{PLAIN}S3CRET\n"), 0o600))
	passwords, sso := route.DefaultRoute("shop"), route.DefaultRoute("shop")
	passwords.Name, passwords.Path, passwords.BasicAuth.File = "basic", "/basic/", s.dir+"/users"
	sso.Name, sso.Path, sso.ForwardAuth.URL, sso.ForwardAuth.Headers = "sso", "/sso/", server.URL, []string{"X-Token", "X-Authentik-Username"}
	sso.ForwardAuth.Timeout = eventTimeout
	s.cfg.Routes = []route.Route{route.DefaultRoute("shop"), passwords, sso}
	path = s.dir + "/access.log"
	log, err := accesslog.Open(accesslog.Options{Config: accesslog.Config{Path: path, Format: format}})
	noErrors(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- log.Run(ctx) }()
	defer func() { cancel(); noErrors(t, <-done) }()
	r := startRig(t, setup{cfg: s.cfg, apps: s.apps, access: log})
	for i, a := range loginAttempts {
		target, fields, _ := strings.Cut(a.request+"|X-Forwarded-For: "+attemptAddress(i), "|")
		_, br := r.send(t, "GET "+target+" HTTP/1.1\r\nHost: x\r\n"+strings.ReplaceAll(fields, "|", "\r\n")+"\r\n\r\n")
		read(t, br, "GET")
	}
	eventually(t, "all lines", func() bool {
		raw, err := os.ReadFile(path)
		noErrors(t, err)
		text = string(raw)
		return strings.Count(text, "\n") >= len(loginAttempts)
	})
	return path, text
}

func attemptAddress(i int) string { return fmt.Sprint([]string{"192.0.2.", "2001:db8::"}[i%2], i+1) }

func TestAccessLog_namesTheUser(t *testing.T) {
	t.Parallel()
	_, jsonLines := logLoginAttempts(t, accesslog.JSON)
	_, combined := logLoginAttempts(t, accesslog.Combined)
	if strings.Contains(jsonLines+combined, "S3CRET") {
		t.Errorf("a password is logged:\n%s%s", jsonLines, combined)
	}
	for i, a := range loginAttempts {
		line := regexp.MustCompile(`"client":"` + attemptAddress(i) + `".*`).FindString(jsonLines)
		if !strings.HasSuffix(line, fmt.Sprintf(`,"user":%q,"login":%q}`, a.user, a.result)) {
			t.Errorf("%.80s: want %q and %q in %s", a.request, a.user, a.result, line)
		}
		if !strings.Contains(combined, attemptAddress(i)+" "+a.combined) {
			t.Errorf("%.80s: want %q for %s in\n%s", a.request, a.combined, attemptAddress(i), combined)
		}
	}
}

// The manual's filter finds the wrong passwords, with their addresses and times, and nothing else.
func TestAccessLog_fail2banCountsWrongPasswords(t *testing.T) {
	t.Parallel()
	program, filter := needtest.Program(t, "fail2ban-regex", "fail2ban"), t.TempDir()+"/rondel.conf"
	page, err := os.ReadFile("../../website/content/docs/logins.md")
	noErrors(t, err)
	block := regexp.MustCompile("(?s)   \\[Definition\\][^`]*").Find(page)
	noErrors(t, os.WriteFile(filter, regexp.MustCompile("(?m)^   ").ReplaceAll(block, nil), 0o600))
	var want []string
	for i, a := range loginAttempts {
		if a.result == "wrong_password" {
			want = append(want, attemptAddress(i))
		}
	}
	slices.Sort(want)
	for _, format := range []accesslog.Format{accesslog.JSON, accesslog.Combined} {
		began := time.Now().Unix()
		path, text := logLoginAttempts(t, format)
		cmd := exec.CommandContext(t.Context(), program, "--out", "<ip> <time>", path, filter)
		cmd.Env = append(os.Environ(), "TZ=Asia/Tokyo") // times without their zone would be wrong
		out, err := cmd.CombinedOutput()
		noErrors(t, err)
		var got []string
		for line := range strings.Lines(string(out)) {
			var addr string
			var at float64
			if _, err := fmt.Sscan(line, &addr, &at); err != nil || int64(at) < began || int64(at) > time.Now().Unix() {
				t.Errorf("%s: %q is no address with the present time: %v", format, line, err)
			}
			got = append(got, addr)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v of\n%s", format, got, want, text)
		}
	}
}
