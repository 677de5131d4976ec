package route

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

// wantSameAsRegexp compares a route's pattern with package regexp.
func wantSameAsRegexp(t *testing.T, pattern string, paths ...string) (matches int) {
	t.Helper()
	if _, rule := parsePattern(pattern); rule != "" || pattern == "" {
		return 0
	}
	re, table := regexp.MustCompile(anyByte+pattern), NewTable([]Route{routeAt("a", "", "/", matching(pattern, 0))}, nil)
	for _, path := range paths {
		site := table.At(nil)
		got := len(site.Matching([]byte(path), nil))
		if site.Excess() == NoExcess && (got > 0) != re.MatchString(path) {
			t.Errorf("%q for %q: %d hits", pattern, path, got)
		}
		matches += got
	}
	return matches
}

func TestLiterals_hideNoMatch(t *testing.T) {
	t.Parallel()
	rnd := rand.New(rand.NewPCG(1, 1))
	pick := func(list ...string) string { return list[rnd.IntN(len(list))] }
	var expression func(depth int) string
	expression = func(depth int) (text string) {
		for range 1 + rnd.IntN(3) {
			part := pick("a", "ab", "abs", "Sk", "k", "é", `\x{fffd}`, "[ab]", "[^a]", ".", "^", "$", `\b`, "/")
			if depth > 0 && rnd.IntN(3) == 0 {
				part = pick("(", "(?:", "(?i:") + expression(depth-1) + "|" + expression(depth-1) + ")"
			}
			if rnd.IntN(4) == 0 {
				part = "(?:" + part + ")" + pick("?", "*", "+", "{2}", "{0,2}")
			}
			text += part
		}
		return text
	}
	matches := 0
	for range 2000 {
		paths := make([]string, 20)
		for i := range paths {
			paths[i] = "/"
			for range rnd.IntN(7) {
				paths[i] += pick("a", "ab", "AB", "abs", "Sk", "ſ", "\u212a", "k", "É", "é", "\xff", "/")
			}
		}
		matches += wantSameAsRegexp(t, pick("", "(?i)")+expression(2), paths...)
	}
	if matches < 4000 || matches > 36000 {
		t.Errorf("%d of 40000 paths match, which shows little", matches)
	}
}

func FuzzLiterals(f *testing.F) {
	f.Add(`(?i)(googlebot|gigabot|^java/\d)`, "a GigaBot")
	f.Add(`a[bc]?d+(e|)$`, "acdd")
	f.Fuzz(func(t *testing.T, pattern, path string) { wantSameAsRegexp(t, pattern, "/"+path) })
}

func TestLiterals_areTheWordsOfAList(t *testing.T) {
	t.Parallel()
	tree, _ := parsePattern(`(?i)^.*(Googlebot|Gigabot|Go-http|[Ww]get/\d+).*$`)
	words, _ := wordsOf(tree)
	for _, word := range words {
		if strings.Contains("MOZILLA/5.0 (X11; LINUX) GECKO/20100101 GOOGLE", word) {
			t.Errorf("a browser has %q, of %q", word, words)
		}
	}
}
