package report

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

func TestWrite_changesOnlyItsSection(t *testing.T) {
	t.Setenv("BENCH_COMMAND", "make bench-a")
	const section = "<!-- a -->\n\nnew\n\n`make bench-a`: Rondel .*, Redis 7.0; \\d+ cores of .*\n\n<!-- /a -->\n"
	for _, c := range []struct {
		page, want string
		fails      bool
	}{
		{page: "top\n<!-- a -->\nold\n<!-- /a -->\n<!-- ab -->\nkept\n<!-- /ab -->\n", want: "top\n" + section + "<!-- ab -->\nkept\n<!-- /ab -->\n"},
		{page: "top\n", want: "top\n" + section},
		{page: "<!-- a -->\nprose\n", want: "<!-- a -->\nprose\n", fails: true},
	} {
		file := filepath.Join(t.TempDir(), "page.md")
		if err := os.WriteFile(file, []byte(c.page), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := Write(file, "a", "new\n", "Redis 7.0"); (err != nil) != c.fails {
			t.Errorf("%q: error %v", c.page, err)
		}
		if got, err := os.ReadFile(file); err != nil || !regexp.MustCompile("^"+c.want+"$").Match(got) {
			t.Errorf("%q became %q, %v", c.page, got, err)
		}
	}
}

func TestFormats(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{
		{Ratio(Decimal(1.44), Decimal(1.76)), "0.78"}, // 1.4 / 1.8
		{Ratio("1.0", "0.0"), ""},
		{Ratio("failed", "1.0"), ""},
		{Count(999.4), "999"},
		{Count(1234567), "1,234,567"},
		{cpuModel("cpu family\t: 25\nmodel\t\t: 1\nmodel name\t: AMD EPYC\n"), "AMD EPYC (family 25, model 1)"},
		{Version("Redis", "echo", "Redis server v=7.0.15 malloc=jemalloc-5.3.0"), "Redis 7.0.15"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}
