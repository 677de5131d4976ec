package pattern

import (
	"slices"
	"strings"
	"testing"
)

func TestFromPCRE_keepsLookaheads(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ source, yes, no string }{
		{`/\.(?!well-known).*`, "/. /.git /.well /a/.x /.well-known/.x", "/a /.well-known /a/.well-known/x"},
		{`^/(?!api|ws/).*\.js$`, "/a.js /ws.js", "/api.js /ws/a.js /a.css"},
		{`\.php(?=/|$)`, "/a.php /a.php/b", "/a.phps"},
	} {
		p, err := FromPCRE(c.source, false)
		if err != nil {
			t.Fatal(c.source, err)
		}
		for path := range strings.FieldsSeq(c.yes + " " + c.no) {
			if want := strings.Contains(" "+c.yes+" ", " "+path+" "); p.Matches(path) != want {
				t.Errorf("%s, %s: want %t", c.source, path, want)
			}
		}
	}
}

func TestFromPCRE_readsALastPossessiveRepetition(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]string{`^/a/(b)\w++$`: `^/a/(b)\w+$`, `^/a[^/]*+`: `^/a[^/]*`, `^/a\++$`: `^/a\++$`} {
		if p, err := FromPCRE(source, false); err != nil || p.Source != want {
			t.Errorf("%s: %v, %+v", source, err, p)
		}
	}
}

func TestFromPCRE_rejectsWhatRE2ReadsDifferently(t *testing.T) {
	t.Parallel()
	for _, source := range []string{`\v`, `\pL`, `\xC3a`, `\xC3$`, `\xC3+`, `(\xC3)`, `\xE2`, `\xA9`, `é+`, `[é]`, `[\x80-\xbf]`, `(?m)^a`, `(?U)a*`, `a{,2}`, `a{01}`, `a{1, 2}`, `\012`, `[\S]`, `(*UTF)a`, `[a`, `a\`, `a++a`, `(a|ab)++$`, `a+?+$`} {
		if p, err := FromPCRE(source, false); err == nil {
			t.Errorf("%s becomes %s", source, p.Source)
		}
	}
}

func TestFromPCRE_namesItsDoubts(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]string{
		`\.php$`: "", `.*\.css$`: "", `/\.ht.*`: "", `^/a/[^/]+$`: "", `^/a/(.*)$`: "", `^/a[^/]b`: `^/a(?-i:[^[:ascii:]])b`, `^/(x|a[^/]b|y)?z|w`: `^/(a(?-i:[^[:ascii:]])b)z`,
		`^/a/[^/]{2}`: `^/a/.*[^[:ascii:]]`,
	} {
		if p, err := FromPCRE(source, false); err != nil || strings.Join(p.Doubts, " ") != want {
			t.Errorf("%s: %v, %+v", source, err, p)
		}
	}
}

func TestFromPCRE_countsTheCapturesOfALookahead(t *testing.T) {
	t.Parallel()
	p, err := FromPCRE(`^/(?!(api|static)/)(.*)$`, false)
	if err != nil {
		t.Fatal(err)
	}
	if got := p.FindStringSubmatch("/a")[1:]; !slices.Equal(got, []string{"", "a"}) {
		t.Errorf("got %q", got)
	}
}

func TestLoosen_matchesAtLeastAsMuch(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]string{
		`(?<!a)\.sql$`: `\.sql$`, `^/db/ab?(c)\1`: `^/db/ab?(c).*`, `^/a|(b)\1+`: `^/a|(b).*`, `(?>a)\w++$`: `(?:a)\w+$`, `\pL`: ".*",
		`^/a[*+]b(?<=b)`: `^/a[*+]b`, `^/a\++(?<=.)`: `^/a\++`, `^/a[(?>](?<=.)`: `^/a[(?>]`, `^/ab(?<=b){2}`: `^/ab`, `^/ab\Q*+\E(?<=.)`: `^/ab\*\+`,
		`^/ab(?#c)?c(?<=c)`: "^/a", `^/ab\E?c(?<=c)`: "^/a", `(?x) a`: "^", `^/[]\p{L}]+/a`: `^/.*/a`, `^/(?!(a))(?!b)(c)`: `^/()(c)`,
		`^/(?!a)?b`: `^/b`, `^/é?/a`: `^/.*/a`, `^/.{9}(?<!a)/b`: `^/.*/b`, `^/(?<n>a)\k<n>(?1)\g{-1}\cAb`: `^/(?<n>a).*b`,
	} {
		if _, err := FromPCRE(source, false); err == nil || Loosen(source, false).Source != want {
			t.Errorf("%s: %v, %s", source, err, Loosen(source, false).Source)
		}
	}
}

func TestComparer_triesCharactersThatNoPatternNames(t *testing.T) {
	t.Parallel()
	var c Comparer
	if !c.Overlap(Must(`(?i)^/docs$`), Must(`[^[:ascii:]]`)) {
		t.Error(`U+017F is not taken for an "s"`)
	}
	if c.Covers(Must(`[\x{200}-\x{210}\x{2F0}-\x{300}]`), Must(`[\x{200}-\x{300}]`)) {
		t.Error("the characters between two ranges are covered")
	}
}

// FuzzComparer checks the answers about two patterns with a path.
func FuzzComparer(f *testing.F) {
	f.Add(`^/api`, `\.(js|css)$`, "/api/a.js")
	f.Add(`(?i)\.JS$`, `^/a/(.*)$`, "/a/b.js")
	f.Add(`^/(a|b)(/|$)`, `\bb`, "/b")
	f.Add(`^/a`, `/a/(.*)`, "/ab/a/c")
	f.Add(`^/api`, `(?i)^.+\.(js|css)$`, "/api.JS")
	f.Fuzz(func(t *testing.T, first, second, path string) {
		a, errA := FromPCRE(first, false)
		b, errB := FromPCRE(second, false)
		if errA != nil || errB != nil || !strings.HasPrefix(path, "/") || strings.ContainsFunc(path, func(r rune) bool { return r < ' ' || r > '~' }) {
			return
		}
		var c Comparer
		inA, inB := a.MatchString(path), b.MatchString(path)
		if inA && inB && !c.Overlap(a, b) || inB && !inA && c.Covers(a, b) || inA && !strings.HasPrefix(path, a.Lead) {
			t.Errorf("%q is a counterexample", path)
		}
		if both := c.Both(nil, a, b); both != nil && both.MatchString(path) != (inA && inB) {
			t.Errorf("both are %q", both.Source)
		}
	})
}
