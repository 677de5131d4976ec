package pattern

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// asBytes returns a text with one character for each byte, which RE2 then reads as PCRE does.
func asBytes(text string) string {
	var characters []rune
	for _, b := range []byte(text) {
		characters = append(characters, rune(b))
	}
	return string(characters)
}

func TestFromPCRE_countsBytesBetweenDelimiters(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 0))
	pieces := []string{"a", "B", "1", "/", "/", "-", ".", "é", "€", "😀", "\xff", "\xc3", "\uFFFD"}
	for _, source := range []string{`^/../`, `^/(..)/`, `/.{3}$`, `^/\W\W$`, `^/[^/]{4}/`, `^/([^-/]{2})-(\D{2})$`, `\.(...)$`, `(?i)^/a[^b]{2}/`, `^/..{2}/`} {
		p, err := FromPCRE(source, false)
		if err != nil || p.CountsBytes {
			t.Fatalf("%s: %v, %+v", source, err, p)
		}
		oracle, matches := regexp.MustCompile(source), 0
		var doubts []*Pattern
		for _, doubt := range p.Doubts {
			doubts = append(doubts, Must(doubt))
		}
		for range 20_000 {
			path := "/"
			for range 1 + random.IntN(5) {
				path += pieces[random.IntN(len(pieces))]
			}
			if slices.ContainsFunc(doubts, func(doubt *Pattern) bool { return doubt.Matches(path) }) {
				continue
			}
			want := oracle.FindStringSubmatch(asBytes(path))
			var got []string
			for _, text := range p.FindStringSubmatch(path) {
				got = append(got, asBytes(text))
			}
			if matches += len(want); !slices.Equal(got, want) {
				t.Fatalf("%s finds %q in %q, want %q", source, got, path, want)
			}
		}
		if matches == 0 {
			t.Errorf("%s has matched no path", source)
		}
	}
}

func TestFromPCRE_takesAFinalByteForTheCharactersThatItBegins(t *testing.T) {
	t.Parallel()
	for _, source := range []string{`^/\xC2`, `^/\xC3`, `(?i)^/\xD0`, `^/a|/\xDF`} {
		p, err := FromPCRE(source, false)
		if err != nil || !slices.ContainsFunc(p.Doubts, func(doubt string) bool { return Must(doubt).Matches("/\xc3a") }) {
			t.Fatalf("%s: %v, %+v", source, err, p)
		}
		oracle := regexp.MustCompile(strings.TrimPrefix(source, "(?i)")) // PCRE ignores only the case of ASCII
		for r := range rune(0x1000) {
			if path := "/" + string(r); p.Matches(path) != oracle.MatchString(asBytes(path)) {
				t.Fatalf("%s is wrong about %q", source, path)
			}
		}
	}
}

func TestFromPCRE_doubtsBytesThatMaySplitACharacter(t *testing.T) {
	t.Parallel()
	for _, source := range []string{`^/..`, `..$`, `^/../?.`, `^/(..)(..)/`, `^/(..)+/`, `^/.{5}/`, `^/.{2,3}/`, `^/(a|..)/`, `^/a?../`, `^/[^/]../`, strings.Repeat("/.{4}", 20) + "/"} {
		if p, err := FromPCRE(source, false); err != nil || !p.CountsBytes {
			t.Errorf("%s: %v, %+v", source, err, p)
		}
	}
}
