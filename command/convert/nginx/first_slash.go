package nginx

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// After "rewrite ^/api(.*) $1 break", nginx makes no valid request of "/apiadmin". A route's rewrite that begins with the
// capture rejects that too. With a slash before it, the application would get "/admin" without the rules for "/api/admin".

const writeFirstSlash = `write the slash yourself, as in "^/api/(.*)" with "/$1", and convert again`

var firstCapture = regexp.MustCompile(`^\$\{(\d+)\}`)

// forwardValid forwards requests, and reports those whose new path has no first slash.
func forwardValid(r request, guards draft.Guards, forward func(request) answer) []answer {
	report := func(result string) request {
		text := "where the new path has no first slash, nginx makes no valid request, and Rondel " + result + ": " + writeFirstSlash
		return r.with(note(cmp.Or(r.cause, r.scope.d), text))
	}
	switch {
	case r.cause != nil && r.cause.Name == "proxy_pass" && (r.uri == "" || mayBeEmpty(r)):
		return forwardEmptyCapture(r, forward)
	case isFixed(r.uri) && !strings.HasPrefix(r.uri, "/"):
		a := report("responds with 404").respond(404)
		a.Guards, a.Hint, a.dir, a.isInvalid = guards, a.Hint+"-invalid", fixedDir(r.root()+"/"), true
		addHeaders(r, &a)
		return []answer{a}
	case strings.HasPrefix(r.uri, vRest): // the client's path had a slash there, so it has met the rules
		return []answer{forward(report("adds one"))}
	case mayLackFirstSlash(r), mayBeEmpty(r):
		return []answer{forward(report("responds with 400"))}
	}
	return []answer{forward(r)}
}

// forwardEmptyCapture is forwardValid for a proxy_pass whose path may be empty. nginx accepts that as a URL without a path.
func forwardEmptyCapture(r request, forward func(request) answer) []answer {
	withSlash := func(r request) answer {
		r.uri = cmp.Or(r.uri, "/")
		a := forward(r.with(note(r.cause, "if the capture is empty, the application gets /, where nginx may send the client's path: write a slash before the capture")))
		if firstCapture.MatchString(a.Rewrite) {
			a.Rewrite = "/" + a.Rewrite
		}
		return a
	}
	if r.patterns.Covers(slashOrEnd, r.textsOf("/x"+r.uri)) {
		return []answer{withSlash(r)}
	}
	others := forward(r.with(note(r.cause, "a request gets 400 if its new path has no first slash: "+writeFirstSlash)))
	n, _ := leadingCapture(r.patterns, r.pattern, r.uri)
	empty := r.pattern.WithGroup(n, emptyGroup(r.pattern, n))
	if firstCapture.FindString(r.uri) != r.uri || empty == nil || r.patterns.Overlap(empty, r.pattern.WithGroup(n, ".+")) { // no pattern has just those requests
		return []answer{others}
	}
	r.pattern = empty
	return []answer{withSlash(r), others}
}

// checkScriptSlash reports a SCRIPT_FILENAME whose capture may continue the name of its directory. An alias has zones for that.
// Such a request gets 404. After a rewrite that is only advice, since nginx responds alike unless there is such a neighbour.
func checkScriptSlash(r request, filename *directive, base, name string) []draft.Note {
	if r.scope.alias() != nil || strings.HasSuffix(base, "/") || r.rootKeepsSlash() {
		return nil
	}
	isRewritten := r.uri != vPath
	if r.uri = name; !strings.HasPrefix(name, vRest) && !mayLackFirstSlash(r) {
		return nil
	}
	n := note(filename, "where the capture has no first slash, nginx looks for the script beside "+base+", and Rondel does not: "+writeFirstSlash)
	n.Minor = isRewritten
	return []draft.Note{n}
}

// leadingCapture returns the number of the capture that a template begins with, or 0, and a pattern for its values after "/x".
func leadingCapture(patterns *pattern.Comparer, p *pattern.Pattern, template string) (n int, values *pattern.Pattern) {
	found := firstCapture.FindStringSubmatch(template)
	if found == nil || p == nil {
		return 0, nil
	}
	n, _ = strconv.Atoi(found[1]) // it has only digits
	return n, patterns.Compiled("^/x" + p.Group(n) + "$")
}

// mayLackFirstSlash reports whether the present path begins with a capture that may begin with another character.
func mayLackFirstSlash(r request) bool {
	n, values := leadingCapture(r.patterns, r.pattern, r.uri)
	return n > 0 && !r.patterns.Covers(slashOrEnd, values) && mayCapture(r, n, "[^/].*")
}

// mayCapture reports whether a capture may match an expression for some of these requests, as far as their location leaves that open.
func mayCapture(r request, n int, expression string) bool {
	zone := r.zonePaths()
	own := cmp.Or(r.patterns.AtStart(zone, r.pattern), r.pattern)
	return r.patterns.Overlap(zone, r.pattern, own.WithGroup(n, expression))
}

// beginsWithSlash reports whether a template begins with one of a pattern's captures that always has a first slash.
func beginsWithSlash(patterns *pattern.Comparer, p *pattern.Pattern, template string) bool {
	n, values := leadingCapture(patterns, p, template)
	return n > 0 && patterns.Covers(patterns.Prefix("/x/"), values)
}

// mayBeEmpty reports whether the present path begins with a capture that may be empty, and need not go on with a slash.
func mayBeEmpty(r request) bool {
	n, values := leadingCapture(r.patterns, r.pattern, r.uri)
	if n == 0 || !values.Matches("/x") || !mayCapture(r, n, emptyGroup(r.pattern, n)) {
		return false
	}
	return !r.patterns.Covers(r.patterns.Prefix("/x/"), r.textsOf("/x"+firstCapture.ReplaceAllString(r.uri, "")))
}

// emptyGroup returns the expression for a capture that is empty. A final ".*" is so only at the end of the path.
func emptyGroup(p *pattern.Pattern, n int) string {
	if n == p.NumSubexp() && strings.HasSuffix(strings.TrimRight(p.Source, ")"), ".*") {
		return "$"
	}
	return ""
}
