package nginx

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

var (
	durationPart = regexp.MustCompile(`^ *(\d{1,10})(ms|[smhdwMy]?)`)
	units        = map[string]time.Duration{
		"ms": time.Millisecond, "": time.Second, "s": time.Second, "m": time.Minute, "h": time.Hour, "d": day, "w": 7 * day, "M": 30 * day, "y": 365 * day,
	}
)

// parseDuration reads a time such as "90" or "1h 30m", of up to 200 years.
func parseDuration(text string) (total time.Duration, ok bool) {
	for text != "" {
		part := durationPart.FindStringSubmatch(text)
		if part == nil {
			return 0, false
		}
		n, _ := strconv.ParseInt(part[1], 10, 64)
		if time.Duration(n) > (200*units["y"]-total)/units[part[2]] {
			return 0, false
		}
		total, text, ok = total+time.Duration(n)*units[part[2]], text[len(part[0]):], true
	}
	return total, ok
}

func formatDuration(d time.Duration) string {
	for _, unit := range []string{"d", "h", "m", "s"} {
		if d%units[unit] == 0 {
			return strconv.FormatInt(int64(d/units[unit]), 10) + unit
		}
	}
	return strconv.FormatInt(d.Milliseconds(), 10) + "ms"
}

// formatSize returns a size such as "10m" as Rondel writes it, or "" if it is no limit.
func formatSize(text string) (string, bool) {
	number := strings.TrimRight(text, "kKmMgG")
	unit := strings.ToUpper(text[len(number):])
	n, err := strconv.ParseUint(number, 10, 40)
	shift, known := map[string]int{"": 0, "K": 10, "M": 20, "G": 30}[unit]
	switch {
	case err != nil || !known:
		return "", false
	case n == 0 || n > 1<<(40-shift):
		return "", true
	case unit == "":
		return number + "B", true
	}
	return number + unit + "iB", true
}
