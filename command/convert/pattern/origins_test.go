package pattern

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

func TestOrigins_namesThePathsThatLeadToATarget(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ from, template, prefix, target, want string }{
		{`^/(?:en|de)/(.*)$`, "/${1}", "/uploads/", `\.php$`, `^/(?:en|de)/(uploads/.*[.]php)$`},
		{`^/old/([a-z/]+)$`, "/${1}", "/shop/", `/admin`, `^/old/(shop/[/a-z]*/admin[/a-z]*|shop/admin[/a-z]*)$`},
		{`^/(\w+)$`, "/${1}.php", "", `^/config\.php$`, `^/(config)$`},
		{`^/([^/]+)/$`, "/new/${1}", "/new/", `(?i)^/new/a$`, `^/([Aa])/$`},
		{`^/old/([^/]+)$`, "/${1}", "/shop/", `^/`, Nothing.Source},
		{`^/v1/(.*)`, "/${1}", "", `^/a\z`, `^/v1/(a$)`},
		{`(?i)^/v1/(.*)$`, "/${1}", "", `^/[^a-z]$`, `(?i)^/v1/((?-i:[^a-z]))$`},
		{`^/old(/.*)?$`, "/new${1}", "/new/a/", `^/`, `^/old(/a/.*)$`},
		{`^/old(?:/(.*))?$`, "/${1}", "", `^/a/|^/b/`, `^/old(?:/(a/.*|b/.*))$`},
		{`^/v1/(\w+)(.*)$`, "/${1}${2}", "/admin/", `^/`, `^/v1/(admin)(/.*)$`},
		{`^/(\w+)/(\w+)$`, "/${2}/${1}", "", `^/a/b$`, `^/(b)/(a)$`},
		{`^/([^/]+)/(.*)$`, "/x/${1}/${2}", "", `/\.`, `^/([.][^/]*)/(.*)$|^/([^/]+)/(.*/[.].*|[.].*)$`},
		{`^/(.+)\.\d+\.(css|js)$`, "/${1}.${2}", "", `\.js`, `^/(.*[.]js.*)\.\d+\.(css|js)$|^/(.+)\.\d+\.(js)$`},
		{`^/\w+(/.*\.php)$`, "${1}", "/private/", `^/`, `^/\w+(/private/.*[.]php)$`},
		{`^/(\w+)$`, "/${host}/${1}.txt", "", `/a\.txt$`, `^/(a)$`},
		{`^/(.+)$`, "/sites/${host}/${1}", "", `/\.`, `^/(.*/[.].*|[.].*)$`},
		{`^/a/(wp-.*|xmlrpc)$`, "/${1}", "", `/\.ht`, `^/a/(wp-.*/[.]ht.*)$`},
		{`^(/\w)+$`, "${1}", "", `^/a$`, `^(/\w)+$`},
	} {
		if got := Must(c.from).Origins(c.template, c.prefix, Must(c.target)); got.Text() != c.want {
			t.Errorf("%+v: got %s", c, got.Text())
		}
	}
}

func TestOrigins_missesNoPathOfALoosenedPattern(t *testing.T) {
	t.Parallel()
	for source, path := range map[string]string{
		`^/a(?=/(\w+))/\w+/(\w+)$`: "/a/admin/b",
		`^/a/(.*)(?=\.html)(?<!x)`: "/a/admin.html",
		`^/(\w+)/\1$`:              "/admin/admin",
	} {
		if origins := Loosen(source, false).Origins("/${1}", "", Must(`^/admin$`)); !origins.Matches(path) {
			t.Errorf("%s: got %s", source, origins.Source)
		}
	}
}

func TestOrigins_missesNoPath(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	some := func(most int, list ...string) (text string) {
		for range random.IntN(most + 1) {
			text += pick(list...)
		}
		return text
	}
	groups := []string{"(.*)", "(.+)", "([^/]+)", "([ab/]*)", "(a.*|b)", "(/.*)", "(a|b/)", "(/.*)?", "(?:/(a*))?", "(a|/b)+", "((a+)/(.*))", "(?:(a)|b(.))", `(\b.)`, "(.+?)", `(/.*\.b)?`, "(a[ab]{2}.*)"}
	met, narrowed := 0, 0
	for range 1000 {
		from := Must(pick("", "", "(?i)") + pick("^/", "^/", "/") + pick("", "a/", "(?:a|b/)", "b*") + pick(groups...) + pick("", "", "/", `\.`) + some(1, groups...) +
			pick("$", "$", "", "/$", `\.b$`, "$|^/b(.*)"))
		template := pick("", "/", "/a/", "/b")
		for range 1 + random.IntN(3) {
			template += "${" + pick(strconv.Itoa(1+random.IntN(from.NumSubexp())), "1", "other") + "}" + pick("", "", "/", ".b", "a/b")
		}
		prefix := pick("", "/", "/a/", "/b/", "/a/b")
		target := Must(pick("", "(?i)") + pick("", "^", "^/", "(^|/)") + some(3, "a", "b", "B", "/", `\.`, ".*", "[ab]+", "[^a]", "(a|/b)", "(ab)?", "(ab)+", "a{2}", `\b`) + pick("", "$", "(/|$)", "|^/b$"))
		origins := from.Origins(template, prefix, target)
		for range 100 {
			path := "/" + some(6, "a", "b", "A", "/", ".")
			match := from.FindStringSubmatchIndex(path)
			if match == nil {
				continue
			}
			now := string(from.ExpandString(nil, strings.ReplaceAll(template, "${other}", some(2, "a", "b", "/")), path, match))
			switch leadsThere := strings.HasPrefix(now, prefix) && target.Matches(now); {
			case !origins.Matches(path) && leadsThere:
				t.Fatalf("%s to %s, %s, %s: %s misses %s", from.Source, template, prefix, target.Source, origins.Source, path)
			case !origins.Matches(path):
				narrowed++
			case leadsThere && origins != nil:
				met++
			}
		}
	}
	if met < 1000 || narrowed < 1000 {
		t.Errorf("only %d paths have led to their target, and %d were left out", met, narrowed)
	}
}
