package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestRoute_warnsOfHabitsFromNginx(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		`host = "_"`: "matches only that name",
		"respond {\nstatus = 301\nlocation = \"https://a.test/$request_uri\"\n}":                    "{target} is the request's",
		"path = \"/a\"\nstrip_prefix = true\nrespond {\nstatus = 301\nlocation = \"/b{target}\"\n}": "no effect with respond",
		`headers { request = { X-Real-IP = "$remote_addr" } }`:                                      "X-Real-IP has a variable",
		`headers { response = { Link = "hunter2 $host" } }`:                                         "Link has a variable",
		`fastcgi { params = { A = "$document_root/a" } }`:                                           "A has a variable",
		`fastcgi { params = { A = "$2y$10$hostile" } }`:                                             "",
	} {
		path := write(t, t.TempDir(), "a.hcl", "route \"a\" {\n"+body+"\n}")
		list := mustLoad(t, Options{Paths: []string{path}, Flags: []Setting{devFlag()}}).Warnings
		if got := fmt.Sprint(list); !strings.Contains(got, want) || want == "" && len(list) > 0 || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %q", body, got, want)
		}
	}
}
