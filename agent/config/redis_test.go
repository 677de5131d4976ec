package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestLoad_redisPlaintextNeedsAPassword(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name, text string) string { return fmt.Sprintf("password_file = %q", write(t, dir, name, text)) }
	for text, want := range map[string]string{
		`password = "x"`:                       "",
		file("one", "x\n"):                     "",
		``:                                     "redis.plaintext = true: needs a password",
		`password = ""`:                        "redis.plaintext = true: needs a password",
		file("empty", "\n"):                    "must contain one line",
		file("two", "x\ny\n"):                  "must contain one line",
		`password_file = "` + dir + `/absent"`: "cannot be read",
		file("both", "x") + "\npassword = 1":   "cannot be used together with redis.password (set by ",
		file("long", strings.Repeat("x", maxPassword+1)): "longer than 4096 bytes",
	} {
		wantProblem(t, "redis {\naddress = \"0.0.0.0:6379\"\nplaintext = true\n"+text+"\n}", want)
	}
	wantProblem(t, "insecure = true\nredis {\naddress = \"0.0.0.0:6379\"\nplaintext = true\n}", "needs a password")
	wantProblem(t, "redis {\naddress = \"0.0.0.0:6379\"\npassword = \"x\"\n}", "you may set redis.plaintext")
}

func TestLoad_redisPasswordIsSecretAndReloads(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	load := func(variable string) Runtime {
		return mustLoad(t, Options{Environ: []string{variable}, Flags: []Setting{devFlag()}}).Runtime
	}
	path := write(t, dir, "password", "Hunter2, $x\r\n")
	old := load("RONDEL_REDIS_PASSWORD_FILE=" + path)
	for _, r := range []Runtime{old, load("RONDEL_REDIS_PASSWORD=Hunter2, $x")} {
		if shown := fmt.Sprint(Masked(r), r.Effective()); r.Redis.Password != "Hunter2, $x" || strings.Contains(shown, "Hunter2") {
			t.Errorf("the password is %q, and the options are %s", r.Redis.Password, shown)
		}
	}
	if !old.PrivateFiles().Survey().Covers(path) {
		t.Error("a route may serve the password's file")
	}
	write(t, dir, "password", "new")
	if can, restart := Changes(old, load("RONDEL_REDIS_PASSWORD_FILE="+path)); !slices.Equal(can, []string{"redis.password"}) || restart != nil {
		t.Errorf("a reload changes %v, and a restart %v", can, restart)
	}
	for _, text := range []string{`password = Hunter2`, `password = ["Hunter2", "b"]`, `password = "Hunter2`, `password = "a${Hunter2}"`, `requirepass = "Hunter2"`} {
		_, err := Load(Options{Paths: []string{write(t, dir, "a.hcl", "redis {\n"+text+"\n}")}, Flags: []Setting{devFlag()}, Host: testHost()})
		if err == nil || strings.Contains(err.Error(), "Hunter2") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestLoad_redisPasswordWithSpaces(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"correct horse\n":                 "correct horse",
		"\n \r\ncorrect horse\r\n\t \n\n": "correct horse",
		"correct horse \n":                "correct horse ",
		"\n\tcorrect horse":               "\tcorrect horse",
		"correct horse\u00a0\n":           "correct horse\u00a0",
	} {
		dir := t.TempDir()
		for _, option := range []string{fmt.Sprintf("password_file = %q", write(t, dir, "password", text)), fmt.Sprintf("password = %q", want)} {
			got := mustLoad(t, Options{Paths: []string{write(t, dir, "a.hcl", "redis {\n"+option+"\n}")}, Flags: []Setting{devFlag()}})
			warnings := fmt.Sprint(got.Warnings)
			if got.Runtime.Redis.Password != want || strings.Contains(warnings, "white space") != (want != "correct horse") || strings.Contains(warnings, "horse") {
				t.Errorf("%q by %s: password %q, warnings %s", text, option, got.Runtime.Redis.Password, warnings)
			}
		}
	}
}
