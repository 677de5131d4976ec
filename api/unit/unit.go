package unit

import (
	"errors"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Limits for every option: a value above them is a typing mistake.
const (
	MaxDuration = 10 * 365 * 24 * time.Hour
	MaxSize     = 1 << 40
)

// maxText limits the length of a quantity, and with it the cost of its arithmetic.
const maxText = 128

var (
	durationUnits = byName(map[string]time.Duration{
		"ns": time.Nanosecond, "us µs μs": time.Microsecond, "ms msec millisecond milliseconds": time.Millisecond,
		"s sec secs second seconds": time.Second, "m min mins minute minutes": time.Minute, "h hr hrs hour hours": time.Hour,
		"d day days": 24 * time.Hour, "w week weeks": 7 * 24 * time.Hour, "y year years": 365 * 24 * time.Hour,
	})
	// A single letter is a power of two, as for nginx, systemd, Docker and the JVM.
	sizeUnits = byName(map[string]int64{
		"b byte bytes": 1, "k ki kib": 1 << 10, "m mi mib": 1 << 20, "g gi gib": 1 << 30, "t ti tib": 1 << 40,
		"kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	})
)

func byName[T ~int64](units map[string]T) map[string]int64 {
	out := map[string]int64{}
	for names, factor := range units {
		for _, name := range strings.Fields(names) {
			out[name] = int64(factor)
		}
	}
	return out
}

// ParseDuration reads "30s", "1h30m", "7d" or "30 min", in any case. Unlike time.ParseDuration it
// accepts no sign, and no zero without a unit.
func ParseDuration(s string) (time.Duration, error) {
	s = strings.TrimSpace(s)
	// Programs write this form in every request, and it needs no allocation.
	if d, err := time.ParseDuration(s); err == nil && d > 0 && d <= MaxDuration && s[0] != '+' {
		return d, nil
	}
	if err := check(s, `as in "30s", "5m" or "1h30m"`); err != nil {
		return 0, err
	}
	var sum time.Duration
	for rest := s; rest != ""; {
		n, after, ok := cutQuantity(rest, durationUnits)
		switch {
		case !ok:
			return 0, errors.New(`write numbers with the units y, w, d, h, m, s or ms, as in "1h30m" or "30d"`)
		case rest == s && after == "" && strings.HasSuffix(s, "M"):
			return 0, errors.New(`the unit M can mean minutes or months: write m or d, as in "30m" or "30d"`)
		case time.Duration(n) > MaxDuration-sum:
			return 0, errors.New("must be at most " + FormatDuration(MaxDuration))
		}
		sum, rest = sum+time.Duration(n), after
	}
	return sum, nil
}

var quantity = regexp.MustCompile(`^(\d+\.?\d*|\.\d+)[\s\pZ]*(\pL+)[\s\pZ]*`)

// cutQuantity reads the number and the unit that s begins with, and returns their product,
// rounded down and at most math.MaxInt64.
func cutQuantity(s string, units map[string]int64) (n int64, rest string, ok bool) {
	m := quantity.FindStringSubmatch(s)
	if m == nil {
		return 0, s, false
	}
	factor, known := units[strings.ToLower(m[2])]
	number, ok := new(big.Rat).SetString(m[1])
	if !known || !ok {
		return 0, s, false
	}
	product := big.NewInt(factor)
	if product.Mul(product, number.Num()).Quo(product, number.Denom()); !product.IsInt64() {
		product.SetInt64(math.MaxInt64)
	}
	return product.Int64(), s[len(m[0]):], true
}

// check refuses texts that are neither a duration nor a size.
func check(s, example string) error {
	f, err := strconv.ParseFloat(s, 64)
	isNumber := err == nil && !math.IsNaN(f) && !math.IsInf(f, 0)
	switch {
	case s == "", len(s) > maxText:
		return errors.New("write a number with a unit, " + example)
	case s[0] == '-':
		return errors.New("must not be negative")
	case strings.Contains(s, ","):
		return errors.New("a comma is ambiguous: write fractions with a point, and thousands without a separator")
	case isNumber:
		return errors.New("add a unit, " + example)
	}
	return nil
}

// FormatDuration writes d without the zero parts that time.Duration prints:
// "30m", not "30m0s".
func FormatDuration(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// ParseSize reads "512B", "64KiB", "1.5 GiB", "512m" or "10MB", in any case. kB, MB, GB and TB are
// powers of ten, all other units powers of two.
func ParseSize(s string) (int64, error) {
	s = strings.TrimSpace(s)
	if err := check(s, `as in "64KiB" or "1MiB"`); err != nil {
		return 0, err
	}
	n, rest, ok := cutQuantity(s, sizeUnits)
	switch {
	case !ok || rest != "":
		return 0, errors.New(`write a number with the unit B, KiB, MiB or GiB, as in "64KiB"`)
	case n > MaxSize:
		return 0, errors.New("must be at most " + FormatSize(MaxSize))
	}
	return n, nil
}

// FormatSize writes n with the largest unit that divides it.
func FormatSize(n int64) string {
	for _, name := range []string{"TiB", "TB", "GiB", "GB", "MiB", "MB", "KiB"} {
		if factor := sizeUnits[strings.ToLower(name)]; n != 0 && n%factor == 0 {
			return strconv.FormatInt(n/factor, 10) + name
		}
	}
	return strconv.FormatInt(n, 10) + "B"
}
