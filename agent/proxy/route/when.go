package route

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/option"
)

// When limits a route to some requests. All of its options have to hold.
type When struct {
	// Method lists methods. GET includes HEAD.
	Method []string `opt:"method"`
	Scheme string   `opt:"scheme" default:"any" rule:"any|http|https"`
	// Header and Query have names with the whole value, or with patternMark and a pattern for it. A
	// missing one counts as empty.
	Header option.Map `opt:"header" secret:"value"`
	Query  option.Map `opt:"query" secret:"value"`
	// Raw has parts of the request as it was sent, each with a list that has an item in each line.
	Raw option.Map `opt:"raw,lines" secret:"value"`
}

// patternMark begins a value that is a pattern.
const patternMark = "~"

// IsSet reports whether there is a condition.
func (w *When) IsSet() bool {
	return len(w.Method)+len(w.Header)+len(w.Query)+len(w.Raw) > 0 || w.Scheme == "http" || w.Scheme == "https"
}

// IsConditional reports whether the route has a pattern or a condition.
func (r *Route) IsConditional() bool { return r.Pattern != "" || r.When.IsSet() }

// key returns a text that equal conditions share, also at other agents, or "" for none. It reveals no value.
func (w *When) key() string {
	if !w.IsSet() {
		return ""
	}
	text := fmt.Appendf(nil, "%q %q %q %q", slices.Sorted(slices.Values(w.Method)), w.Scheme, w.Header, w.Query)
	if len(w.Raw) > 0 { // the key of other conditions is part of the protocol
		text = fmt.Appendf(text, " %q", w.Raw)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// patterns returns those among the values.
func (w *When) patterns() (list []string) {
	for _, value := range slices.Concat(slices.Collect(maps.Values(w.Header)), slices.Collect(maps.Values(w.Query))) {
		if pattern, ok := strings.CutPrefix(value, patternMark); ok {
			list = append(list, pattern)
		}
	}
	return list
}

func (w *When) check(report option.Report, at string) {
	for _, method := range w.Method {
		if !option.IsToken(method) {
			report(at+".method", method, `must be a list of methods, as in ["POST", "PUT"]`)
		}
	}
	for _, name := range w.Header.Names() {
		if !option.IsToken(name) {
			report(at+".header", nil, option.Text(name)+" must be the name of a header, as in User-Agent")
		}
	}
	if _, unnamed := w.Query[""]; unnamed {
		report(at+".query", nil, "must have the name of a parameter for each value")
	}
	for block, values := range map[string]option.Map{".header": w.Header, ".query": w.Query} {
		for _, name := range values.Names() {
			if pattern, ok := strings.CutPrefix(values[name], patternMark); ok {
				if _, rule := parsePattern(pattern); rule != "" {
					report(at+block, nil, "the pattern for "+option.Text(name)+" "+rule)
				}
			}
		}
	}
}
