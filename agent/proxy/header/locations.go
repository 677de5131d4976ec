package header

import (
	"bytes"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// Locations replaces the beginning of an application's Location: see route.Headers.
type Locations option.Map

// Apply edits the response that begins at dst[from].
func (l Locations) Apply(dst []byte, from int) []byte {
	if len(l) == 0 {
		return dst
	}
	for line := range bytes.Lines(dst[from:]) {
		if name, value, _ := bytes.Cut(line, []byte(":")); http1.EqualFold(name, "location") {
			after := bytes.Clone(dst[from+len(line):])
			return append(AppendField(dst[:from], "Location", l.replace(string(bytes.TrimSpace(value)))), after...)
		}
		from += len(line)
	}
	return dst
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
