package header

import (
	"bytes"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/option"
)

// Locations replaces the beginning of the URLs in an application's Location and Refresh: see route.Headers.
type Locations option.Map

// Apply edits the response that begins at dst[from].
func (l Locations) Apply(dst []byte, from int) []byte {
	if len(l) == 0 {
		return dst
	}
	dst = replaceField(dst, from, "Location", l.replace)
	return replaceField(dst, from, "Refresh", l.replaceInRefresh)
}

// replaceField changes the value of the first header of a name.
func replaceField(dst []byte, from int, name string, change func(string) string) []byte {
	for line := range bytes.Lines(dst[from:]) {
		if own, value, _ := bytes.Cut(line, []byte(":")); len(own) == len(name) && bytes.EqualFold(own, []byte(name)) {
			after := bytes.Clone(dst[from+len(line):])
			return append(AppendField(dst[:from], name, change(string(bytes.TrimSpace(value)))), after...)
		}
		from += len(line)
	}
	return dst
}

// replaceInRefresh changes the URL of a value such as "5; url=/a".
func (l Locations) replaceInRefresh(value string) string {
	delay, url, found := strings.Cut(value, "=")
	if !found || !strings.HasSuffix(strings.ToLower(delay), "url") {
		return value
	}
	return delay + "=" + l.replace(url)
}

// replace applies the longest beginning that a location has.
func (l Locations) replace(location string) string {
	out, shortest := location, len(location)
	for old, replacement := range l {
		rest, found := cutBeginning(location, old)
		if !found || len(rest) >= shortest {
			continue
		}
		out, shortest = joinLocation(replacement, rest), len(rest)
	}
	return out
}

func (l Locations) matches(location string) bool {
	for old := range l {
		if _, found := cutBeginning(location, old); found {
			return true
		}
	}
	return false
}

// joinLocation appends a rest so that it cannot begin or continue a host. Browsers ignore tabs.
func joinLocation(beginning, rest string) string {
	_, afterScheme, hasHost := strings.Cut(beginning, "//")
	endsInHost := hasHost && !strings.Contains(afterScheme, "/")
	if rest != "" && (endsInHost || strings.HasSuffix(beginning, "/")) {
		return strings.TrimSuffix(beginning, "/") + "/" + strings.TrimLeft(rest, "/\\\t")
	}
	return beginning + rest
}

// cutBeginning is strings.CutPrefix, except that "//host" stands for both schemes, and a path for no host.
func cutBeginning(location, old string) (rest string, found bool) {
	if strings.HasPrefix(old, "//") {
		location = strings.TrimPrefix(strings.TrimPrefix(location, "http:"), "https:")
	} else if strings.HasPrefix(location, "//") {
		return "", false
	}
	return strings.CutPrefix(location, old)
}
