package site

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rondel-project/rondel/api/unit"
)

const day = 24 * time.Hour

var (
	durationPart = regexp.MustCompile(`^ *(\d{1,10})(ms|[smhdwMy]?)`)
	units        = map[string]time.Duration{
		"ms": time.Millisecond, "": time.Second, "s": time.Second, "m": time.Minute, "h": time.Hour, "d": day, "w": 7 * day, "M": 30 * day, "y": 365 * day,
	}
)

// ParseDuration reads a time such as "90" or "1h 30m", of up to 200 years.
func ParseDuration(text string) (total time.Duration, ok bool) {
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

func FormatDuration(d time.Duration) string {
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

// LongestTimeout is the limit of the options.
const LongestTimeout = 720 * time.Hour

// timeoutOptions has the option in the proxy's timeouts for each directive about clients.
var timeoutOptions = map[string]string{"keepalive_timeout": "idle", "client_header_timeout": "header", "client_body_timeout": "body", "send_timeout": "body"}

// readTimeout keeps a timeout for clients until addTimeouts compares it with the others.
func (rd *reader) readTimeout(d *Directive) {
	if timeOf(d) > 0 {
		rd.timeouts = append(rd.timeouts, d)
	} else {
		rd.log.Remark(d, "timeouts."+timeoutOptions[d.Name]+" keeps its default, since it must be a time above 0")
	}
}

// addTimeouts gives each option the longest time that a server has for it, since it holds for all routes.
func (rd *reader) addTimeouts() {
	longest := map[string]time.Duration{}
	for _, d := range rd.timeouts {
		longest[timeoutOptions[d.Name]] = max(longest[timeoutOptions[d.Name]], timeOf(d))
	}
	for name, option := range timeoutOptions {
		if slices.ContainsFunc(rd.site.Servers, func(s *Server) bool { return s.Last(name) == nil }) {
			longest[option] = max(longest[option], defaultTimeout(name))
		}
	}
	rd.site.Proxy.Timeouts = map[string]string{}
	for _, d := range rd.timeouts {
		option := timeoutOptions[d.Name]
		if rd.site.Proxy.Timeouts[option] = FormatDuration(longest[option]); timeOf(d) != longest[option] {
			rd.log.Remark(d, "timeouts."+option+" holds for all routes, so it has the longest time that nginx has for any of them")
		}
	}
}

func timeOf(d *Directive) time.Duration {
	wait, _ := ParseDuration(d.Arg(0)) // 0 if it is no time
	return min(wait, LongestTimeout)
}

func defaultTimeout(name string) time.Duration {
	if name == "keepalive_timeout" {
		return 75 * time.Second
	}
	return time.Minute
}

// noteTuning names what becomes of a timeout or a limit that is not translated, also of those within the block events.
func (l *Log) noteTuning(d *Directive) {
	for _, line := range append([]*Directive{d}, d.Block...) {
		if r := RowOfLine(line); r.effect == harmless && r.Differs != "" {
			l.Remark(line, r.Differs)
		}
	}
}

// BodyLimit is a client_max_body_size as Rondel writes it, or "" for no limit.
type BodyLimit string

func (l BodyLimit) IsBelow(other BodyLimit) bool { return l.bytes() < other.bytes() }

func (l BodyLimit) bytes() int64 {
	if size, err := unit.ParseSize(string(l)); err == nil && size > 0 {
		return size
	}
	return math.MaxInt64
}

func (s *Scope) MaxBody() BodyLimit {
	if size, ok := formatSize(s.Last("client_max_body_size").Arg(0)); ok { // readKept has reported an invalid one
		return BodyLimit(size)
	}
	return "1MiB"
}
