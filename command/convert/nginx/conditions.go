package nginx

import (
	"net/textproto"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// test compares a value with a text, or with a pattern if it has one.
type test struct {
	text string
	re   *pattern.Pattern
	// strict says that HEAD must not pass for GET.
	strict bool
}

// isSet is the test of "if ($name)".
var isSet = pattern.Must("^([^0]|..)")

// runIf follows the requests for which a condition holds, and then the others.
func (c *converter) runIf(r request, st *step, then, otherwise way) []answer {
	d := st.d
	unsure := func(r request) []answer { return c.skipIf(r, st, then, otherwise) }
	operator, negated := strings.CutPrefix(d.Arg(1), "!")
	if len(d.Args) == 2 {
		operator, negated = strings.CutPrefix(d.Arg(0), "!")
	}
	yes, no := then, otherwise
	if negated {
		yes, no = no, yes
	}
	t := test{text: d.Arg(2), re: st.re, strict: st.body.mayReject()}
	switch {
	case len(d.Args) == 1:
		t.re = isSet
	case len(d.Args) == 2 && (operator == "-f" || operator == "-e"):
		return c.splitExists(r, d, yes, no, unsure)
	case len(d.Args) == 3 && operator == "=":
		if t.text = r.settled(c.expand(r, t.text)); !isFixed(t.text) {
			return unsure(r)
		}
	case len(d.Args) != 3 || st.re == nil:
		return unsure(r)
	}
	compare := func(r request) []answer { return c.compare(r, c.expand(r, d.Arg(0)), t, yes, no, unsure) }
	name := strings.ToLower(strings.Trim(d.Arg(0), "${}"))
	if m := c.maps[name]; m != nil && c.valueOf(r, name) == unknown(name) {
		return c.splitMap(r, name, m, compare, unsure)
	}
	return compare(r)
}

// aboutURL finds the conditions that say nothing about who the client is.
var aboutURL = regexp.MustCompile(`^(!?-[a-z]|\$(uri|document_uri|request_uri|request|args|query_string|host|http_host|request_method|http_user_agent|http_accept\w*))$`)

// skipIf continues a request as if a condition that cannot be kept were false, unless it may keep clients out.
func (c *converter) skipIf(r request, st *step, then, otherwise way) []answer {
	const reason = "Rondel has no variables, and when cannot express this condition"
	diverts := slices.ContainsFunc(st.body.script.steps, func(s *step) bool { return s.d.Name == "return" || s.d.Name == "rewrite" })
	isAboutClients := !aboutURL.MatchString(st.d.Arg(0)) && !c.isAboutPaths(st.d)
	isAboutFiles := len(st.d.Args) == 2 // as for a maintenance page, which keeps nobody in particular out
	if st.body.mayReject() || diverts && (isAboutClients || !isAboutFiles && r.isRejectedBy(then)) {
		return []answer{r.deny(st.d, reason)}
	}
	for _, inner := range st.body.script.steps {
		if name := strings.ToLower(strings.TrimPrefix(inner.d.Arg(0), "$")); inner.d.Name == "set" {
			r = r.set(name, unknown(name))
		}
	}
	return otherwise(r.with(note(st.d, "the block never applies: "+reason)))
}

// isRejectedBy reports whether a way ends only in errors. 501 is none, but stands for what cannot be kept.
func (r request) isRejectedBy(then way) bool {
	if r.isTrial { // trials within trials would multiply
		return false
	}
	r.isTrial = true
	answers := then(r)
	return len(answers) > 0 && !slices.ContainsFunc(answers, func(a answer) bool { return a.Status < 400 || a.Status == 501 })
}

func (c *converter) isAboutPaths(condition *directive) bool {
	m := c.maps[strings.ToLower(strings.Trim(condition.Arg(0), "${}"))]
	return m != nil && aboutURL.MatchString(m.d.Arg(0))
}

// compare follows the requests in which a template passes a test, and then the others.
func (c *converter) compare(r request, value string, t test, yes, no, unsure way) []answer {
	if value == r.uri && !isFixed(r.settled(value)) {
		if t.re == nil {
			t.re = pattern.Exact(t.text)
		}
		return c.split(r, t.re, yes, no, unsure)
	}
	if value = r.settled(value); r.host != "" {
		value = strings.ReplaceAll(value, vHost, r.host)
	}
	name := strings.TrimSuffix(strings.TrimPrefix(value, "${?"), "}")
	switch {
	case isFixed(value) && t.re != nil:
		return splitText(r, t.re, value, yes, no)
	case isFixed(value) && value == t.text, t.re == isSet && strings.HasPrefix(r.lead(value), "/"), t.re == isSet && strings.HasPrefix(value, "http"):
		return yes(r)
	case isFixed(value), t.re == nil && !strings.HasPrefix(t.text, r.lead(value)):
		return no(r)
	case value == vHost && t.re == nil && c.named[t.text]: // that host has routes of its own
		return no(r)
	case value == vHost:
		return compareField(r, true, "Host", t, yes, no, unsure)
	case value == vTarget:
		return c.compareTarget(r, t, yes, no, unsure)
	case value != unknown(name) || strings.Contains(name, "}"):
	case name == "request_method":
		return c.compareMethod(r, t, yes, no, unsure)
	case strings.HasPrefix(name, "http_"):
		return compareField(r, true, textproto.CanonicalMIMEHeaderKey(strings.ReplaceAll(name[len("http_"):], "_", "-")), t, yes, no, unsure)
	case strings.HasPrefix(name, "arg_") && r.query == vQuery:
		return compareField(r, false, name[len("arg_"):], t, yes, no, unsure)
	}
	return unsure(r)
}

func compareField(r request, isHeader bool, name string, t test, yes, no, unsure way) []answer {
	switch {
	case t.re == nil && strings.HasPrefix(t.text, "~"):
		t.re = pattern.Exact(t.text)
	case t.re == nil:
		return splitField(r, isHeader, name, t.text, yes, no, unsure)
	case t.re.Except != nil:
		return unsure(r)
	}
	return splitField(r, isHeader, name, "~"+t.re.Source, func(r request) []answer {
		return yes(r.captured(t.re, func(n int) string { return unknown(strconv.Itoa(n)) }))
	}, no, unsure)
}

var (
	usualMethods = strings.Fields("GET HEAD POST PUT PATCH DELETE OPTIONS TRACE")
	methodName   = regexp.MustCompile(`[A-Z]{3,}`)
)

func (c *converter) compareMethod(r request, t test, yes, no, unsure way) []answer {
	methods := []string{t.text}
	if t.re != nil {
		if t.re.Matches("ZZZ") { // it is no list
			return unsure(r)
		}
		methods = nil
		for _, m := range slices.Concat(usualMethods, methodName.FindAllString(strings.ToUpper(t.re.Source), -1)) {
			if t.re.Matches(m) && !slices.Contains(methods, m) {
				methods = append(methods, m)
			}
		}
	}
	if len(methods) == 0 || methods[0] != strings.ToUpper(methods[0]) || methods[0] == "" {
		return no(r)
	}
	split := func(r request) []answer { return c.splitMethods(r, methods, yes, no) }
	if t.strict && slices.Contains(methods, "GET") && !slices.Contains(methods, "HEAD") {
		return c.splitMethods(r, []string{"HEAD"}, no, split)
	}
	return split(r)
}

var hasQuery = pattern.Must(`\?`)

// compareTarget tests $request_uri, if the query cannot matter: the pattern matches a beginning without a question mark.
func (c *converter) compareTarget(r request, t test, yes, no, unsure way) []answer {
	if t.re == nil || !t.re.Anchored || t.re.Except != nil || t.re.NumSubexp() > 0 && strings.Contains(t.re.Source, ".") || r.uri != vPath {
		return unsure(r)
	}
	if whole := c.compiled("(?:" + t.re.Source + ")$"); strings.Contains(t.re.Source, "$") || c.Overlap(whole, hasQuery) {
		return unsure(r)
	}
	return c.split(r, t.re, yes, no, unsure)
}

// splitExists tests whether the request names a file. The answer for one that does not becomes a fallback.
func (c *converter) splitExists(r request, d *directive, exists, missing, unsure way) (answers []answer) {
	if !slices.Contains([]string{"$request_filename", "$document_root$uri", "$document_root$fastcgi_script_name", "$realpath_root$fastcgi_script_name"}, d.Arg(1)) {
		return unsure(r)
	}
	if r.onlyFiles || r.internal && (isFixed(r.uri) || r.scope == r.server.scope) { // a fallback is taken to exist
		return exists(r)
	}
	found := r
	found.onlyFiles = true
	for _, first := range exists(found) {
		if first.Status >= 400 {
			if !strings.HasPrefix(d.Arg(0), "!") {
				first.Notes = append(first.Notes, note(d, "requests are rejected as if their file existed"))
			}
			answers = append(answers, first)
			continue
		}
		r.pattern, r.when = first.Pattern, first.When
		for _, second := range missing(r) {
			if len(first.files) > 0 {
				second = c.orElse(r, d, first, second)
			} else if draft.Key(second.Body) != draft.Key(first.Body) {
				second.Notes = append(second.Notes, note(d, "requests are answered as if their file were missing"))
			}
			answers = append(answers, second)
		}
	}
	return answers
}
