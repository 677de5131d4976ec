package nginx

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// test compares a value with a text or an expression.
type test struct {
	text                            string
	isRegex, ignoresCase, isNegated bool
	re                              *pattern.Pattern // the expression for paths; nil if it has no form in RE2
	network                         netip.Prefix     // replaces the text for a line of geo
	isLiteral                       bool             // it is an expression or a network that nginx finds in a table, which leaves the captures as they are
	isAny                           bool             // see anyValue
}

// hasGroups reports whether a match may fill the captures.
func (t test) hasGroups() bool {
	return t.isRegex && t.re != isSet && strings.Contains(t.text, "(") && (t.re == nil || t.re.NumSubexp() > 0)
}

// isSet is the test of "if ($name)".
var isSet = pattern.Must("^([^0]|..)")

// result reports whether a value as it is written passes the test, if that is known.
func (t test) result(value string) (passes, known bool) {
	switch {
	case t.isAny:
		return true, true
	case strings.Contains(value, "$"), t.isRegex && t.re == nil:
		return false, false
	case t.isRegex:
		passes = t.re.Matches(value)
	case t.ignoresCase:
		passes = lowerASCII(value) == lowerASCII(t.text)
	default:
		passes = value == t.text
	}
	return passes != t.isNegated, true
}

// runIf follows the requests for which a condition holds, and then the others.
func runIf(r request, st *step, then, otherwise way) []answer {
	d := st.d
	unsure := func(r request) []answer { return skipIf(r, st, then, otherwise) }
	if len(d.Args) == 2 {
		if part, states := switchOf(r, d); part != "" {
			return splitSwitch(r, st, part, states, then, otherwise, unsure)
		}
		switch d.Arg(0) {
		case "-f", "-e":
			return splitExists(r, d, then, otherwise, unsure)
		case "!-f", "!-e":
			return splitExists(r, d, otherwise, then, unsure)
		}
	}
	operator, isNegated := strings.CutPrefix(d.Arg(1), "!")
	t := test{text: d.Arg(2), isNegated: isNegated}
	r = r.bindMaps(d.Arg(0))
	value, name := r.expand(d.Arg(0)), nameOf(d.Arg(0))
	if r.site.isFromClient(value) { // so a load balancer is likely to stand in front
		r.conv.log.Add(r.conv.forwardingNote(d))
	}
	if name == invalidReferer && r.referers == nil {
		r.referers = r.scope
	}
	switch {
	case name == "fastcgi_script_name" && r.scope.last("fastcgi_split_path_info") != nil:
		return unsure(r)
	case len(d.Args) == 1:
		t.isRegex, t.re = true, isSet
	case len(d.Args) == 3 && operator == "=":
		if t.re, t.text = st.re, r.settled(r.expand(t.text)); !isFixed(t.text) {
			return unsure(r)
		}
	case len(d.Args) == 3 && (operator == "~" || operator == "~*"):
		t.isRegex, t.ignoresCase, t.re = true, operator == "~*", st.re
		r = r.withoutCaptures()
		if matched := otherwise; isNegated && t.hasGroups() { // a match fills the captures, although the block does not apply
			otherwise = func(r request) []answer { return matched(r.withLostCaptures()) }
		}
	default:
		return unsure(r)
	}
	if settings := r.settings[name]; settings != nil {
		return splitSettings(r, name, slices.Concat(settings.lastFirst(), lastSettings(r, value)), t, then, otherwise, unsure)
	}
	if part := r.rawPart(value); part != "" && setsFlags(r, st) && r.conv.listOf(t) != nil {
		if t.hasGroups() {
			r = r.withLostCaptures()
		}
		return otherwise(withSettings(r, st, part, r.conv.listOf(t)))
	}
	return splitByTest(r, value, t, then, otherwise, unsure)
}

// aboutURL finds the conditions that say nothing about who the client is.
var aboutURL = regexp.MustCompile(`^(!?-[a-z]|\$(uri|document_uri|request_uri|request|args|query_string|scheme|host|http_host|request_method|http_user_agent|http_accept\w*))$`)

// namesPath finds the variables that have the request's path.
var namesPath = regexp.MustCompile(`(?i)\$\{?(uri|document_uri|request_uri|request_filename|fastcgi_script_name)\b`)

const hasNoForm = "has no form in RE2: write it without lookarounds and backreferences"

// skipIf continues a request as if a condition that cannot be kept were false, unless it may keep clients out.
func skipIf(r request, st *step, then, otherwise way) []answer {
	reason := "the converter cannot translate this condition: write the routes by hand, or let the application decide"
	if m := r.site.maps[nameOf(st.d.Arg(0))]; m != nil {
		reason = "no routes can test " + st.d.Arg(0) + " here: " + whyNoMap(m)
	} else if strings.Contains(st.d.Arg(1), "~") && st.re == nil {
		reason = "the regular expression " + hasNoForm
	}
	isAboutFiles := len(st.d.Args) == 2 // as for a maintenance page, which keeps nobody in particular out
	file := r.expand(st.d.Arg(1))
	isSwitch := isAboutFiles && !namesPath.MatchString(st.d.Arg(1)) && !refuses(st.d.Block) && isFixed(strings.ReplaceAll(file, vHost, ""))
	isCache := isAboutFiles && !st.redirectsOrRewrites() && !st.body.mayReject() && !isUnknown(file) && file != r.valueOf("request_filename") // a copy of the page, which is taken to be missing
	if isSwitch {
		reason = "a route can only test with -f, -d or -e for a file whose absolute path is fixed: write the test in that form"
	} else if st.body.mayReject() || st.body.leadsToRules(st.body.own["error_page"]) || sortsClients(r, st) {
		return []answer{r.deny(st.d, reason)}
	}
	skip := func(r request) []answer {
		for _, inner := range st.body.script.steps {
			if name := nameOf(inner.d.Arg(0)); inner.d.Name == "set" && !isSwitch && !isCache {
				r = r.set(name, uncertain(name))
			}
		}
		return otherwise(r.with(note(st.d, "the block never applies: "+reason)))
	}
	changesWay := func(s *step) bool { return s.d.Name != "set" || nameOf(s.d.Arg(0)) == "args" || isSwitch || isCache } // other variables are uncertain
	if !slices.ContainsFunc(st.body.script.steps, changesWay) {
		return skip(r)
	}
	applied := func(r request) []answer {
		return slices.DeleteFunc(then(r), func(a answer) bool { return a.Status >= 500 && isAboutFiles })
	}
	answers, deniesAll := leaveOut(r, denialNote(st.d, reason), nil, applied, skip)
	onlyIfFileExists := isAboutFiles && !strings.HasPrefix(st.d.Arg(0), "!") // without the block, nobody gets that file
	if deniesAll || onlyIfFileExists {
		return answers
	}
	if nameOf(st.d.Arg(0)) == "uri" { // otherwise clients get those files under other conditions
		answers = hideFiles(r, hiddenBy(r.patterns, r.scope, st.body.script.steps, st.testedPaths()), answers)
	}
	return withPathsToRulesDenied(r, append(st.body.rewrites(), st.body.jumpsBy(st.body.own["error_page"])...), answers)
}

// testedPaths returns a pattern for at least the paths that meet a condition on $uri, or nil.
func (st *step) testedPaths() *pattern.Pattern {
	if !strings.HasPrefix(st.d.Arg(1), "~") {
		return nil
	}
	return pattern.Loosen(st.d.Arg(2), st.d.Arg(1) == "~*")
}

// identifies finds the variables that have a client's address or name.
var identifies = regexp.MustCompile(`^(binary_|realip_)?remote_|^ssl_client_|^proxy_protocol_|^proxy_add_x_forwarded_for$`)

// sortsClients reports whether an if may keep clients from the usual answer without an error. Another root or upstream is
// mostly a variant of the site, so it counts only if the client's address or name chooses it.
func sortsClients(r request, st *step) bool {
	if st.redirectsOrRewrites() {
		return r.site.isAboutClients(st.d)
	}
	isIdentity := func(name string) bool { return identifies.MatchString(name) || r.site.definedBy[name] == "geo" }
	tested := strings.Join(st.d.Args, " ")
	for _, name := range r.site.variablesIn(tested) { // set may have copied the address
		tested += " " + strings.ReplaceAll(r.variables[name], "${?", "${")
	}
	return (st.body.handler != nil || st.body.own["root"] != nil) && slices.ContainsFunc(r.site.variablesIn(tested), isIdentity)
}

// isAboutClients reports whether a condition may say who the client is.
func (all *Site) isAboutClients(condition *directive) bool {
	m := all.maps[nameOf(condition.Arg(0))]
	return !aboutURL.MatchString(condition.Arg(0)) && (m == nil || !aboutURL.MatchString(m.d.Arg(0)))
}

// splitByTest follows the requests in which a template passes a test, and then the others.
func splitByTest(r request, value string, t test, yes, no, unsure way) []answer {
	if t.isAny {
		return yes(r)
	}
	if name, m := r.site.mapOf(value); m != nil {
		return testMap(r, name, m, t, yes, no, unsure)
	}
	if settings := refererSettings(r, value); settings != nil {
		return splitSettings(r, invalidReferer, settings, t, yes, no, unsure)
	}
	if value == vIsArgs && !t.isRegex && t.text == "" { // it is empty if the query is
		value = vQuery
	}
	if part := r.rawPart(value); part != "" {
		return compareRaw(r, part, t, yes, no, unsure)
	}
	if t.isNegated {
		yes, no, t.isNegated = no, yes, false
	}
	if t.isRegex && t.re == nil {
		return unsure(r)
	}
	if value == r.uri && !isFixed(r.settled(value)) && t.re != isSet {
		if p := t.pathPattern(); p != nil {
			return splitByPattern(r, p, yes, no, unsure)
		}
		return unsure(r)
	}
	r.found.readsHost = r.found.readsHost || strings.Contains(value, vHost)
	if value = r.settled(value); r.host != "" {
		value = strings.ReplaceAll(value, vHost, r.host)
	}
	passes, known := t.result(value)
	switch {
	case isFixed(value) && t.isRegex && t.re != isSet:
		return splitText(r, t.re, value, yes, no)
	case known && passes, t.re == isSet && len(r.lead(value)) > 1, t.re == isSet && (r.lead(value) == "/" || value == vHost):
		return yes(r)
	case known, !t.isRegex && !strings.HasPrefix(lowerASCII(t.text), lowerASCII(r.lead(value))):
		return no(r)
	case value == vHost:
		return compareHost(r, t, yes, no, unsure)
	}
	return compareByLead(r, value, t, yes, no, unsure)
}

// compareByLead is compare for a template that begins with a text, as the key "$flag:$uri" does once the flag is known.
func compareByLead(r request, value string, t test, yes, no, unsure way) []answer {
	lead, _, _ := strings.Cut(value, "${")
	switch {
	case lead == "", lead == value:
	case !t.isRegex:
		if rest, ok := strings.CutPrefix(t.text, lead); ok {
			return splitByTest(r, value[len(lead):], test{text: rest, ignoresCase: t.ignoresCase}, yes, no, unsure)
		}
	case !strings.HasPrefix(lead, t.re.Lead) && !strings.HasPrefix(t.re.Lead, lead):
		return no(r)
	case beginsAll(t.re, lead) && t.re.NumSubexp() == 0 && t.re.Doubts == nil:
		return yes(r)
	case strings.HasPrefix(t.text, "^"+lead+"/") && strings.HasPrefix(t.re.Lead, lead+"/") && !pattern.HasChoice(t.text) && !strings.Contains(t.text, "(?<"):
		return splitByTest(r, value[len(lead):], expressionTest("^"+t.text[len("^"+lead):], t.ignoresCase), yes, no, unsure)
	}
	return unsure(r)
}

// pathPattern returns the pattern for the paths that pass a test, or nil.
func (t test) pathPattern() *pattern.Pattern {
	switch {
	case t.re != nil:
		return t.re
	case t.ignoresCase: // nginx ignores only the case of ASCII letters, as in an expression
		return expressionTest("^"+pattern.Quote(t.text)+`\z`, true).re
	}
	return pattern.Exact(t.text)
}

// compareHost tests $host, which is in lower case and has no port.
func compareHost(r request, t test, yes, no, unsure way) []answer {
	matched, name := r, t.text
	if t.ignoresCase {
		name = lowerASCII(name)
	}
	known, isPattern := strings.CutPrefix(r.when.Host, "~")
	switch {
	case known != "" && !isPattern:
		return splitByTest(r, known, t, yes, no, unsure)
	case t.isRegex && known == t.re.Source:
		return yes(r.captured(t.re, func(int) string { return unknown(hostCapture) }))
	case t.isRegex && (isPattern || t.re.Except != nil):
		return unsure(r)
	case t.isRegex:
		matched = r.captured(t.re, func(int) string { return unknown(hostCapture) })
		matched.when.Host = "~" + t.re.Source
	case strings.HasPrefix(name, "["): // an address of IPv6
		return unsure(r)
	case r.site.named[name], !isHost(name), isPattern && !pattern.Must(known).Matches(name): // a server's name has routes of its own
		return no(r)
	default:
		matched.when.Host = name
	}
	return append(yes(matched), no(r)...)
}
