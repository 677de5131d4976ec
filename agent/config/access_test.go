package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestRoute_warnsOfALongerPathBelowAPattern(t *testing.T) {
	t.Parallel()
	const refuses, login = "\nrespond { status = 404 }", "\nbasic_auth { file = \"/htpasswd\" }"
	for _, tc := range []struct {
		guard, api string
		want       bool
	}{
		{`pattern = "[.]sql$"` + refuses, "", true},
		{`pattern = "(?i)^/(API|v2)/admin"` + login, "", true},
		{`pattern = "^/api$"` + login, "", true},
		{`pattern = "^/a"` + login, `host = "a.test"`, true},
		{`when { header = { User-Agent = "~bot" } }` + refuses, "", true},
		{`pattern = "[.]sql$"` + refuses, login, true},
		{`pattern = "/a"` + "\nallow = [\"10.0.0.1\"]\n}\nroute \"twin\" {\npath = \"/api\"\npattern = \"/a\"\nallow = [\"0.0.0.0/0\"]", "", true},
		{`pattern = "^/api/a"` + login + "\n}\nroute \"twin\" {\npath = \"/api\"\npattern = \"^/api/ab\"" + login, "", true},
		{`pattern = "^/api/a"` + login + "\n}\nroute \"twin\" {\npath = \"/api\"\npattern = \"^/api/a\"\nallow = [\"10.0.0.1\"]", "", true},

		{`pattern = "^/(admin|apis)/"` + login, "", false},
		{`pattern = "^/[^/]+[.]php$"` + login, "", false},
		{`pattern = "[.]sql$"` + "\npath = [\"/\", \"/api\"]" + refuses, "", false},
		{`pattern = "[.]sql$"` + "\nhost = \"b.test\"" + refuses, `host = "a.test"`, false},
		{`pattern = "[.]sql$"` + login, login, false},
		{`pattern = "[.]sql$"` + login, refuses, false},
		{`pattern = "[.]sql$"` + login, "exact = true", false},
		{`pattern = "[.]sql$"` + login, "pattern = \".\"\norder = -1", false},
		{`pattern = "[.]css$"`, "", false},
		{`pattern = "^/api/a"` + login + "\n}\nroute \"twin\" {\npath = \"/api\"\npattern = \"^/api/a\"" + login, "", false},
	} {
		text := fmt.Sprintf("route \"site\" {}\nroute \"guard\" {\n%s\n}\nroute \"api\" {\npath = \"/api\"\n%s\n}", tc.guard, tc.api)
		got := mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Flags: []Setting{devFlag()}}).Warnings
		if strings.Contains(fmt.Sprint(got), `does not protect anything below /api, because route "api" has a longer path`) != tc.want {
			t.Errorf("%s: %v", text, got)
		}
	}
}

func TestRoute_namesRemediesThatLeaveALongerPathItsRequests(t *testing.T) {
	t.Parallel()
	const guard = "route \"guard\" {\npattern = \"^/\"\norder = 1\nallow = [\"10.0.0.1\"]\n}\n"
	for options, wantsWarning := range map[string]bool{"": true, `allow = ["10.0.0.1"]`: false, "pattern = \"^/\"\norder = 0": false} {
		text := guard + "route \"api\" {\npath = \"/api\"\n" + options + "\n}"
		got := fmt.Sprint(mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Flags: []Setting{devFlag()}}).Warnings)
		const remedies = `give route "api" the same rules. If the exception is meant, give route "api" pattern = "^/" and order = 0`
		if strings.Contains(got, remedies) != wantsWarning {
			t.Errorf("%s: %s", text, got)
		}
	}
}

func TestRoute_namesTheWholeListOfPathsForARuleThatHasNone(t *testing.T) {
	t.Parallel()
	for path, remedy := range map[string]string{
		"":                     `and keep "/" in that list, as in path = ["/", "/api"]`,
		`path = ["/", "/old"]`: `add "/api" to the path of route "guard". If`,
	} {
		text := "route \"guard\" {\npattern = \"[.]log$\"\nrespond { status = 403 }\n" + path + "\n}\nroute \"api\" { path = \"/api\" }"
		got := fmt.Sprint(mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Flags: []Setting{devFlag()}}).Warnings)
		if !strings.Contains(got, remedy) {
			t.Errorf("%s: %s", text, got)
		}
	}
}

func TestRoute_warnsOfAnExceptionForFilesThatLeadsToTheApplication(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]bool{
		"order = -1\nservice = \"wiki\"": true, "order = -1": false, "service = \"wiki\"": false,
		"order = -1\nservice = \"wiki\"\nfastcgi { catch_all = false }": false,
	} {
		text := "route \"wiki\" {\npattern = \"^/\"\nbasic_auth { file = \"/htpasswd\" }\n}\nroute \"styles\" {\npattern = \"[.](css|png)$\"\nfiles { root = \"/usr\" }\n" + options + "\n}"
		got := mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Flags: []Setting{devFlag()}}).Warnings
		if strings.Contains(fmt.Sprint(got), `without the login of route "wiki"`) != want {
			t.Errorf("%s: %v", options, got)
		}
	}
}

func TestRoute_warnsOfPatternsThatAreSlowForAShortRequest(t *testing.T) {
	t.Parallel()
	for pattern, want := range map[string]bool{"[a-z]{1,200}[0-9]{%d}": true, "(?i)word%d.*[.]x$": false} {
		text := ""
		for i := range 100 {
			text += fmt.Sprintf("route \"r%d\" { pattern = \""+pattern+"\" }\n", i, i+1)
		}
		got := mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Flags: []Setting{devFlag()}}).Warnings
		if strings.Contains(fmt.Sprint(got), "more than 50 ms") != want {
			t.Errorf("%s: %v", pattern, got)
		}
	}
}

func TestRoute_warnsOfAStrippedPathBehindTheSitesLogin(t *testing.T) {
	t.Parallel()
	const login = "basic_auth { file = \"/htpasswd\" }"
	for options, want := range map[string]bool{"service = \"app\"": true, "service = \"other\"": false, "service = \"app\"\n" + login: false} {
		text := "route \"app\" {\n" + login + "\n}\nroute \"public\" {\npath = \"/public\"\nstrip_prefix = true\n" + options + "\n}"
		got := mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Flags: []Setting{devFlag()}}).Warnings
		if strings.Contains(fmt.Sprint(got), `leads to the pages of route "app"`) != want {
			t.Errorf("%s: %v", options, got)
		}
	}
}
