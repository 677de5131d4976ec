package route

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/protocol/http1"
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
}

// patternMark begins a value that is a pattern.
const patternMark = "~"

// IsSet reports whether there is a condition.
func (w *When) IsSet() bool {
	return len(w.Method)+len(w.Header)+len(w.Query) > 0 || w.Scheme == "http" || w.Scheme == "https"
}

// IsConditional reports whether the route has a pattern or a condition.
func (r *Route) IsConditional() bool { return r.Pattern != "" || r.When.IsSet() }

// key returns a text that equal conditions share, also at other agents, or "" for none. It reveals no value.
func (w *When) key() string {
	if !w.IsSet() {
		return ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", slices.Sorted(slices.Values(w.Method)), w.Scheme, w.Header, w.Query))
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
				if rule := checkPattern(pattern); rule != "" {
					report(at+block, nil, "the pattern for "+option.Text(name)+" "+rule)
				}
			}
		}
	}
}

// Condition is a When that is ready for requests.
type Condition struct {
	// Key is the same for equal conditions, at all agents.
	Key string

	methods       []string // in lower case
	scheme        string
	header, query []wanted
}

// wanted is the value that a header or a parameter has to have.
type wanted struct {
	name, value string
	pattern     *regexp.Regexp // replaces value unless it is nil
}

func newCondition(w *When, all *compiled) *Condition {
	c := &Condition{Key: w.key(), scheme: w.Scheme}
	for _, method := range w.Method {
		if c.methods = append(c.methods, strings.ToLower(method)); strings.EqualFold(method, http.MethodGet) {
			c.methods = append(c.methods, "head")
		}
	}
	want := func(name, value string) wanted {
		if pattern, ok := strings.CutPrefix(value, patternMark); ok {
			return wanted{name: name, pattern: all.pattern(cmp.Or(pattern, "^"))}
		}
		return wanted{name: name, value: value}
	}
	for name, value := range w.Header {
		c.header = append(c.header, want(strings.ToLower(name), value))
	}
	for name, value := range w.Query {
		c.query = append(c.query, want(name, value))
	}
	return c
}

// Holds reports whether a request meets the condition. Frameworks take "post" for POST, and differ in
// which of several values they use. So case does not matter for the method, and any value counts.
func (c *Condition) Holds(q *http1.Request, https bool) bool {
	if c.scheme == "http" && https || c.scheme == "https" && !https {
		return false
	}
	if len(c.methods) > 0 && !slices.ContainsFunc(c.methods, func(m string) bool { return http1.EqualFold(q.Method, m) }) {
		return false
	}
	return !slices.ContainsFunc(c.header, func(w wanted) bool { return !w.isInHeaders(q) }) &&
		!slices.ContainsFunc(c.query, func(w wanted) bool { return !w.isInQuery(q.Query) })
}

func (w *wanted) accepts(value []byte) bool {
	if w.pattern != nil {
		return w.pattern.Match(value)
	}
	return w.value == string(value)
}

func (w *wanted) isInHeaders(q *http1.Request) bool {
	if w.name == "host" {
		return w.accepts(Hostname(q.Host))
	}
	missing := true
	for i := range q.Fields.Fields {
		if f := &q.Fields.Fields[i]; http1.EqualFold(f.Name, w.name) {
			if missing = false; w.accepts(f.Value) {
				return true
			}
		}
	}
	return missing && w.accepts(nil)
}

func (w *wanted) isInQuery(query []byte) bool {
	missing := true
	for parameter := range bytes.SplitSeq(query, []byte("&")) {
		if name, value, _ := bytes.Cut(parameter, []byte("=")); string(decodeParameter(name)) == w.name {
			if missing = false; w.accepts(decodeParameter(value)) {
				return true
			}
		}
	}
	return missing && w.accepts(nil)
}

// decodeParameter decodes a name or value of a query. Like PHP, it keeps a "%" that begins no escape.
func decodeParameter(text []byte) []byte {
	if !bytes.ContainsAny(text, "%+") {
		return text
	}
	var out []byte
	for len(text) > 0 {
		b, n := decodeByte(text)
		if b == '+' && n == 1 {
			b = ' '
		}
		out, text = append(out, b), text[n:]
	}
	return out
}
