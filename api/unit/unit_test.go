package unit

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestParseDuration_verdicts(t *testing.T) {
	t.Parallel()
	const unit, malformed, negative, most = "add a unit", "write numbers with the units", "must not be negative", "must be at most 87600h"
	for text, want := range map[string]string{
		"30s": "", "1h30m": "", "1.5h": "", "250ms": "", "0s": "", "87600h": "",
		"30": unit, "0": unit, "1e9": unit, "0.5": unit, "": "write a number with a unit",
		"1h30": malformed, "1mo": malformed, "10y": "", "10y1s": most, "1 000s": malformed, "1M": "the unit M can mean", "1,5h": "a comma", "null": malformed, "NaN": malformed, "+1s": malformed, "s": malformed, "99999999999999h": most,
		"-1s": negative, "-1": negative, "87600h1s": most,
	} {
		if d, err := ParseDuration(text); (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("ParseDuration(%q) = %v, %v, want %q", text, d, err, want)
		}
	}
}

func TestParseSize_verdicts(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{"512B": 512, "1KiB": 1024, "1MiB": 1 << 20, "10MB": 10_000_000, "1TiB": 1 << 40, "0B": 0,
		"4 GB": 4e9, "4gb": 4e9, "4G": 4 << 30, "512m": 512 << 20, "512Mi": 512 << 20, "1.5GiB": 3 << 29, " 010\u00a0k\r": 10 << 10,
	} {
		if got, err := ParseSize(text); err != nil || got != want {
			t.Errorf("ParseSize(%q) = %d, %v, want %d", text, got, err, want)
		}
	}
	const malformed, most = "write a number with the unit", "must be at most 1TiB"
	for text, want := range map[string]string{
		"1048576": "add a unit", "": "write a number with a unit", "-1B": "must not be negative",
		"1G512M": malformed, "1,024MiB": "a comma", "MiB": malformed, "+1B": malformed, "9999TiB": most, "99999999999999999999B": most,
	} {
		if got, err := ParseSize(text); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("ParseSize(%q) = %d, %v, want %q", text, got, err, want)
		}
	}
}

func TestFormat_readsBack(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		d := time.Duration(rapid.Int64Range(0, int64(MaxDuration)).Draw(t, "duration"))
		if got, err := ParseDuration(FormatDuration(d)); err != nil || got != d {
			t.Fatalf("%s reads back as %s, %v", FormatDuration(d), got, err)
		}
		n := rapid.Int64Range(0, MaxSize).Draw(t, "size")
		if got, err := ParseSize(FormatSize(n)); err != nil || got != n {
			t.Fatalf("%s reads back as %d, %v", FormatSize(n), got, err)
		}
	})
}

func TestFormatDuration_dropsZeroParts(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{30 * time.Minute: "30m", 24 * time.Hour: "24h", 90 * time.Second: "1m30s", 0: "0s", 10 * time.Second: "10s"} {
		if got := FormatDuration(d); got != want {
			t.Errorf("FormatDuration = %q, want %q", got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, s := range []string{"30s", "1MiB", "", "-1", "1e400", "0x1p-2s", "1h1h"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if d, err := ParseDuration(s); err == nil && (d < 0 || d > MaxDuration) {
			t.Fatalf("accepted %q as %s", s, d)
		}
		if n, err := ParseSize(s); err == nil && (n < 0 || n > MaxSize) {
			t.Fatalf("accepted %q as %d", s, n)
		}
	})
}

func TestParseDuration_asPeopleWriteIt(t *testing.T) {
	t.Parallel()
	for text, minutes := range map[string]time.Duration{
		"1d": 1440, "1.5d": 2160, "1w": 10080, "30 m": 30, "30min": 30, "1H": 60, "1H30M": 90, "1 hour 30 Minutes": 90, " 60s\r": 1, "010 m": 10,
	} {
		if got, err := ParseDuration(text); err != nil || got != minutes*time.Minute {
			t.Errorf("ParseDuration(%q) = %v, %v", text, got, err)
		}
	}
}

func TestChoose(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"ROUND_ROBIN": "round_robin", "roundrobin": "round_robin", " Round-Robin": "round_robin", "True": "on", "WARNING": "warn", "round": "", "-1": "", "": "",
	} {
		if got, ok := Choose(text, "round_robin", "on", "warn"); ok != (want != "") || ok && got != want {
			t.Errorf("Choose(%q) = %q, %v", text, got, ok)
		}
	}
}

func TestParseDuration_aYearHas365Days(t *testing.T) {
	t.Parallel()
	for text, days := range map[string]time.Duration{"1y": 365, "2 Years": 730, "1y1w1d": 373} {
		if got, err := ParseDuration(text); err != nil || got != days*24*time.Hour {
			t.Errorf("ParseDuration(%q) = %v, %v, want %d days", text, got, err, days)
		}
	}
}
