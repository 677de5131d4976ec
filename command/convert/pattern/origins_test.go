package pattern

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestOrigins_namesThePathsThatLeadToATarget(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ from, before, after, prefix, target, want string }{
		{`^/(?:en|de)/(.*)$`, "/", "", "/uploads/", `\.php$`, `^/(?:en|de)/(uploads/.*[.]php)$`},
		{`^/old/([a-z/]+)$`, "/", "", "/shop/", `/admin`, `^/old/(shop/[/a-z]*/admin[/a-z]*|shop/admin[/a-z]*)$`},
		{`^/(\w+)$`, "/", ".php", "", `^/config\.php$`, `^/(config)$`},
		{`^/([^/]+)/$`, "/new/", "", "/new/", `(?i)^/new/a$`, `^/([Aa][\n]?)/$`},
		{`^/old/([^/]+)$`, "/", "", "/shop/", `^/`, `^/old/([^\s\S])$`},
		{`^/v1/(.*)`, "/", "", "", `^/a\z`, `^/v1/(a(?:\n|$))`},
		{`(?i)^/v1/(.*)$`, "/", "", "", `^/[^a-z]$`, `(?i)^/v1/((?-i:[^\na-z]))$`},
		{`^/old(/.*)?$`, "/new", "", "/new/a/", `^/`, ""},
	} {
		got := Rewrite{From: Must(c.from), Capture: 1, Before: c.before, After: []Head{{Text: c.after}}}.Origins(c.prefix, Must(c.target))
		if got.Text() != c.want {
			t.Errorf("%+v: got %s", c, got.Text())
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
	met := 0
	for range 600 {
		from := Must(pick("", "", "(?i)") + "^/" + pick("", "a/", "(?:a|b/)", "b*") + pick("(.*)", "(.+)", "([^/]+)", "([ab/]*)", "(a.*|b)", "(/.*)") + pick("$", "$", "", "/$", `\.b$`))
		w := Rewrite{From: from, Capture: 1, Before: pick("", "/", "/a/", "/b")}
		for range 1 + random.IntN(2) {
			w.After = append(w.After, Head{Text: pick("", "", "/", ".b", "a/b"), Open: random.IntN(4) == 0})
		}
		prefix := pick("", "/", "/a/", "/b/", "/a/b")
		target := Must(pick("", "(?i)") + pick("", "^", "^/", "(^|/)") + some(3, "a", "b", "B", "/", `\.`, ".*", "[ab]+", "[^a]", "(a|/b)", "(ab)?", "a{2}", `\b`) + pick("", "$", "(/|$)", "|^/b$"))
		origins := w.Origins(prefix, target)
		if origins == nil {
			t.Fatalf("%+v, %s, %s: no pattern", w, prefix, target.Source)
		}
		for range 100 {
			path := "/" + some(6, "a", "b", "A", "/", ".")
			groups := from.FindStringSubmatch(path)
			if groups == nil {
				continue
			}
			end := w.After[random.IntN(len(w.After))]
			now := w.Before + groups[1] + end.Text
			if end.Open {
				now += some(2, "a", "b", "/")
			}
			if strings.HasPrefix(now, prefix) && target.Matches(now) {
				if met++; !origins.Matches(path) {
					t.Fatalf("%+v, %s, %s: %s misses %s", w, prefix, target.Source, origins.Source, path)
				}
			}
		}
	}
	if met < 1000 {
		t.Errorf("only %d paths have led to their target", met)
	}
}
