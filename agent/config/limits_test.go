package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// numbered joins n texts, in which %d is their number.
func numbered(format string, n int) string {
	var b strings.Builder
	for i := range n {
		_, _ = fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

func TestLoad_limits(t *testing.T) {
	t.Parallel()
	const join, many, tooLarge = "retry_join = ", maxOperators + 1, "larger than 32MiB"
	times, number := strings.Repeat, errNumber.Error()
	for name, c := range map[string]struct{ text, want string }{
		"brackets.hcl":     {join + times("[", 1e6) + times("]", 1e6), ruleDepth},
		"parentheses.hcl":  {join + times("(", 100), ruleDepth},
		"wrong ends.hcl":   {join + times("[)", 100), ruleDepth},
		"objects.hcl":      {join + times("{a=", 100), ruleDepth},
		"blocks.hcl":       {times("a { ", 100), ruleDepth},
		"templates.hcl":    {join + times(`"${`, 100), ruleDepth},
		"for.hcl":          {join + times("[for a in ", 100), ruleDepth},
		"minus.hcl":        {join + times("-", many) + "1", ruleOperators},
		"not.hcl":          {join + times("!", many) + "true", ruleOperators},
		"sums.hcl":         {join + times("1+", many) + "1", ruleOperators},
		"conditionals.hcl": {join + times("true ? 1 : ", many) + "1", ruleOperators},
		"splats.hcl":       {join + "[]" + times("[*]", many), ruleOperators},
		"directives.hcl":   {join + `"` + times("%{if true}", many) + `"`, ruleOperators},
		"comment.hcl":      {times("/* ", 200_000), "has no end"},
		"dollars.hcl":      {join + `"` + times("a$", 20_000) + `"`, "too many $"},
		"digits.hcl":       {join + times("1", 1000), ruleWord},
		"exponent.hcl":     {"session { max_count = 1e99999999 }", "must be a whole number"},
		"fraction.hcl":     {"node_name = 1e-99999999", number},
		"in a text.hcl":    {`node_name = "a${1e99999999}"`, number},
		"as a text.hcl":    {`node_name = "${1e99999999}${""}"`, number},
		"as a key.hcl":     {join + "{ 1e99999999 = 1 }", number},
		"compared.hcl":     {join + "1e99999999 == 1", number},
		"converted.hcl":    {join + `"1e9999${"9999"}" % 7`, number},
		"index.hcl":        {join + `[1]["1e99999999"]`, number},
		"branch.hcl":       {join + `true ? [1e99999999] : ["a"]`, number},
		"squares.hcl":      {join + "[for a in [10]: " + times("[for a in [a*a]: ", 40) + "a" + times("]", 41), number},
		"loops.hcl":        {join + times("[for a in [1,2,3,4]: ", 30) + "1" + times("]", 30), tooLarge},
		"doubled text.hcl": {join + `[for a in ["x"]: ` + times(`[for a in ["${a}${a}"]: `, 50) + "a" + times("]", 51), tooLarge},
		"doubled list.hcl": {join + "[for a in [1]: " + times("[for a in [[a, a]]: ", 50) + "a" + times("]", 51), tooLarge},
		"long branch.hcl":  {join + "true ? [" + times(`"a",`, 8000) + "] : []", tooLarge},
		"size.hcl":         {`session { max_size = "1e99999999B" }`, "write a number with the unit"},
		"duration.hcl":     {`session { ttl = "` + times("9", 100_000) + `s" }`, "write a number with a unit"},
		"arrays.json":      {`{"retry_join":` + times("[", 1e6), ruleDepth},
		"objects.json":     {times(`{"a\"":`, 100), ruleDepth},
		"values.json":      {`{"retry_join":[` + times("1,", maxTokens/2) + "1]}", ruleTokens},
		"digits.json":      {`{"node_name":` + times("1", 1000) + "}", ruleWord},
		"exponent.json":    {`{"session":{"max_count":1e99999999}}`, "must be a whole number"},
		"pairs.json":       {`{"route":{"a":{"host":[` + numbered(`"h%d",`, 600) + `"h"],"path":[` + numbered(`"/%d",`, 600) + `"/"]}}}`, "pairs of a host and a path"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := write(t, t.TempDir(), name, "\n"+c.text+"\n")
			_, err := Load(Options{Paths: []string{path}, Flags: []Setting{devFlag()}, Host: testHost()})
			var problems Problems
			if !errors.As(err, &problems) || len(problems) != 1 || problems[0].Origin != (Origin{path, 2}) || !strings.Contains(problems[0].Rule, c.want) {
				t.Errorf("%.600v, want %q in line 2", err, c.want)
			}
		})
	}
}

func TestDecode_limitsBlocks(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`{"service":{"last":{},"further":{}}}`:                                     "a.json:1: has more than 20000 service blocks",
		`{"service":{"a":{"check":[` + strings.Repeat("{},", maxBlocks) + `{}]}}}`: "a.json:1: has more than 100000 blocks",
	} {
		l := newLoader(testHost())
		l.file.Services = make([]service, maxLabelled-1)
		if l.decode("a.json", []byte(text)); l.allProblems().Error() != want {
			t.Errorf("%.200v, want %q", l.allProblems(), want)
		}
	}
}

func TestLoad_doesNotWarnOfEachPairOfRoutes(t *testing.T) {
	t.Parallel()
	text := numbered("route \"site%d\" { host = \"h%[1]d.test\" }\nroute \"rule%[1]d\" {\n path = \"/hidden%[1]d\"\n respond { status = 404 }\n}\n", 30)
	got := mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Flags: []Setting{devFlag()}})
	if n := strings.Count(fmt.Sprint(got.Warnings), "does not protect"); n != maxProblems {
		t.Errorf("%d warnings", n)
	}
}

// The parser skips the brace in each of these blocks, so that it takes the next one for an inner block.
func TestParseHCL_stopsAtThePartWithAnError(t *testing.T) {
	t.Parallel()
	_, diags, p := parseHCL("a.hcl", []byte(strings.Repeat("a {\n b }\n", 4*maxOperators)))
	if p != nil || !diags.HasErrors() || len(diags) > 2*maxOperators {
		t.Errorf("%d errors, %v", len(diags), p)
	}
}

// A character that joins the quote after it must not turn the next string into brackets.
func TestParseJSON_seesTheStringsThatWereMeasured(t *testing.T) {
	t.Parallel()
	tags := []string{"\u0600", ",[[[[", "\U000110bd\""}
	list, err := ParseServices("a.json", []byte("{\"service\":{\"a\":{\"port\":1,\"tags\":[\"\u0600\",\",[[[[\",\"\U000110bd\\\"\"]}}}"))
	if err != nil || !slices.Equal(list[0].Tags, tags) {
		t.Errorf("%+v, %v", list, err)
	}
}

func TestLoad_expressionsAndLargeFilesWork(t *testing.T) {
	t.Parallel()
	text := `bootstrap_expect = 3
retry_join = [for i in [1, 2, 3] : "10.0.0.${i * 10}" if i != 2]
node_name = "%{if 1 < "2"}web%{else}x%{endif}${([{ n = 1 }][*].n)[0] == null ? "" : {a = "1"}["a"]}"
/* ` + strings.Repeat("[", lexStep) + " */\n" + numbered("route \"r%d\" {\n path = ([\"/%[1]d/*\"])\n}\n", 2000)
	r := mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Flags: []Setting{devFlag()}}).Runtime
	if r.Node.Name != "web1" || !slices.Equal(r.Join.Retry, []string{"10.0.0.10:8701", "10.0.0.30:8701"}) || len(r.Routes) != 2000 {
		t.Errorf("%s joins %v, with %d routes", r.Node.Name, r.Join.Retry, len(r.Routes))
	}
}

func TestLoad_skipsAPipeInADirectory(t *testing.T) {
	t.Parallel()
	pipe := filepath.Join(t.TempDir(), "a.hcl")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := mustLoad(t, Options{Paths: []string{filepath.Dir(pipe)}, Flags: []Setting{devFlag()}}); !slices.Equal(got.Skipped, []string{pipe}) {
		t.Errorf("skipped %v", got.Skipped)
	}
}

func TestCheckEntry_limits(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]string{
		`{"max_count":1e99999999}`: "session.max_count = 1e99999999: must be a whole number",
		`{"ttl":-1e-99999999}`:     errNumber.Error(),
		`{"ttl":` + strings.Repeat("[", 100) + strings.Repeat("]", 100) + "}":       ruleDepth,
		`{"ttl":` + strings.Repeat("[", 20_000) + strings.Repeat("]", 20_000) + "}": ruleDepth,
	} {
		if _, err := CheckEntry(Entry{KindSession, GlobalName, []byte(options)}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %v, want %q", options, err, want)
		}
	}
}

// FuzzDecode_repeated nests what it gets, since mutations alone do not reach the depth that harms.
func FuzzDecode_repeated(f *testing.F) {
	for _, s := range [][3]string{{"[", "1", "]"}, {"-", "1e9", "*9"}, {"[for a in [1,2]:", "a", "]"}, {`"${`, "1", `}a"`}, {"true?1:", "2", ""}, {`{"a":`, "1", "}"}} {
		f.Add(s[0], s[1], s[2], uint16(3))
		f.Add(s[0], s[1], s[2], uint16(60))
	}
	f.Fuzz(func(t *testing.T, before, inner, after string, n uint16) {
		times := min(int(n), (1<<18)/(1+len(before)+len(after)))
		value := strings.Repeat(before, times) + inner + strings.Repeat(after, times)
		for name, text := range map[string]string{"a.hcl": "retry_join = " + value, "a.json": `{"retry_join":` + value + "}"} {
			l := newLoader(testHost())
			l.decode(name, []byte(text))
			for _, p := range l.allProblems() {
				if p.Source != name || p.Line == 0 {
					t.Errorf("%s: no file and line in %v", name, p)
				}
			}
		}
	})
}

// A large file is parsed in parts.
func TestLoad_largeFileIsReadAsAWhole(t *testing.T) {
	t.Parallel()
	var routes strings.Builder
	for n := range maxOperators {
		fmt.Fprintf(&routes, "route \"r%d\" { path = \"/%[1]d\" }\n", n)
	}
	dir := t.TempDir()
	path := write(t, dir, "a.hcl", "zone = \"a\"\n"+routes.String()+"node_name = \"last\"\n")
	r := mustLoad(t, Options{Paths: []string{path}, Flags: []Setting{devFlag()}, Host: testHost()}).Runtime
	if len(r.Routes) != maxOperators || r.Node.Name != "last" || r.Origins["zone"].Line != 1 || r.Origins["node_name"].Line != maxOperators+2 {
		t.Errorf("%d routes, node_name %q at %s, zone at %s", len(r.Routes), r.Node.Name, r.Origins["node_name"], r.Origins["zone"])
	}
	path = write(t, dir, "b.hcl", "zone = \"a\"\n"+routes.String()+"zone = \"b\"\n")
	problems := mustFail(t, Options{Paths: []string{path}, Flags: []Setting{devFlag()}, Host: testHost()})
	if p := problems[0]; p.Line != maxOperators+2 || !strings.Contains(p.Rule, "already set") {
		t.Errorf("an option at both ends: %v", problems)
	}
}
