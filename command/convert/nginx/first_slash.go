package nginx

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// After "rewrite ^/api(.*) $1 break", nginx makes no valid request of "/apiadmin". The proxy would add the slash, and so
// the application would get "/admin" without the rules for "/api/admin".

const (
	lacksFirstSlash = "where the new path has no first slash, nginx makes no valid request, and Rondel responds with 404 or adds one: " + writeFirstSlash
	writeFirstSlash = `write the slash yourself, as in "^/api/(.*)" with "/$1", and convert again`
)

var firstCapture = regexp.MustCompile(`^\$\{(\d+)\}`)

// forwardValid forwards the requests whose new path begins with a slash, and gives the others 404. In doubt, it rejects a request.
func (c *converter) forwardValid(r request, guards draft.Guards, forward func(request) answer) []answer {
	reported := r.with(note(cmp.Or(r.cause, r.scope.d), lacksFirstSlash))
	reject := func(p *pattern.Pattern) answer {
		a := reported.respond(404)
		a.Pattern, a.Guards, a.Hint, a.dir, a.isInvalid = p, guards, a.Hint+"-invalid", fixedDir(c.rootOf(r)+"/"), true
		c.addHeaders(r, &a)
		return a
	}
	if isFixed(r.uri) && !strings.HasPrefix(r.uri, "/") {
		return []answer{reject(r.pattern)}
	}
	if strings.HasPrefix(r.uri, vRest) { // the client's path had a slash there, so it has met the rules
		return []answer{forward(reported)}
	}
	n, wrong := c.invalidCaptures(r)
	if n == 0 {
		return []answer{forward(r)}
	}
	zone := c.prefix(r.zone)
	own := cmp.Or(c.AtStart(zone, r.pattern), r.pattern) // if a match may begin anywhere, some valid paths may be rejected
	valid, invalid := own.WithGroup(n, "/.*"), own.WithGroup(n, wrong)
	switch {
	case valid == nil || invalid == nil: // the pattern is too large
		return []answer{reject(r.pattern)}
	case !c.Overlap(zone, r.pattern, invalid): // the location has the slash
		return []answer{forward(r)}
	case c.Overlap(zone, valid, invalid) && !c.Covers(valid, zone, invalid) && own.Anchored && c.Covers(r.pattern, zone, valid):
		others := reject(r.pattern) // in "^/v\d+(.*)", invalid would also match "/v12/a", by leaving a digit to the capture
		r.pattern = valid
		return []answer{forward(r), others}
	}
	answers := []answer{reject(invalid), forward(r)}
	if c.Covers(invalid, zone, r.pattern) { // it may also take paths that the rewrite leaves alone
		answers = []answer{reject(r.pattern)}
	}
	if first, err := pattern.Compile("^(?:" + own.Source + ")"); err == nil && !c.Overlap(zone, first, first.WithGroup(n, wrong)) {
		r.pattern = first // nginx takes a match at the beginning before any other
		answers = slices.Insert(answers, 0, forward(r))
	}
	return answers
}

// invalidCaptures returns the number of the capture that the present path begins with, and an expression for its values
// that leave the path without a first slash. The number is 0 if there are none.
func (c *converter) invalidCaptures(r request) (n int, expression string) {
	n, group := c.leadingCapture(r)
	if n == 0 {
		return 0, ""
	}
	var texts []string
	if !c.Covers(slashOrEnd, group) {
		texts = append(texts, "[^/].*")
	}
	if r.cause.Name == "rewrite" && c.mayBeEmpty(r) { // in proxy_pass, that is a URL without a path
		texts = append(texts, emptyGroup(r.pattern, n))
	}
	if texts == nil {
		return 0, ""
	}
	return n, strings.Join(texts, "|")
}

// leadingCapture returns the number of the capture that the present path begins with, or 0, and a pattern for its values after "/x".
func (c *converter) leadingCapture(r request) (n int, values *pattern.Pattern) {
	found := firstCapture.FindStringSubmatch(r.uri)
	if found == nil || r.pattern == nil {
		return 0, nil
	}
	n, _ = strconv.Atoi(found[1]) // it has only digits
	return n, c.compiled("^/x" + r.pattern.Group(n) + "$")
}

// mayLackFirstSlash reports whether the present path begins with a capture that may begin with another character.
func (c *converter) mayLackFirstSlash(r request) bool {
	n, values := c.leadingCapture(r)
	if n == 0 || c.Covers(slashOrEnd, values) {
		return false
	}
	zone := c.prefix(r.zone)
	own := cmp.Or(c.AtStart(zone, r.pattern), r.pattern)
	return c.Overlap(zone, r.pattern, own.WithGroup(n, "[^/].*"))
}

// beginsWithSlash reports whether a template begins with one of a pattern's captures that always has a first slash.
func (c *converter) beginsWithSlash(p *pattern.Pattern, template string) bool {
	n, values := c.leadingCapture(request{uri: template, pattern: p})
	return n > 0 && c.Covers(c.prefix("/x/"), values)
}

// mayBeEmpty reports whether the present path is only a capture, which may be empty.
func (c *converter) mayBeEmpty(r request) bool {
	n, values := c.leadingCapture(r)
	return n > 0 && firstCapture.FindString(r.uri) == r.uri && values.Matches("/x")
}

// emptyGroup returns the expression for a capture that is empty. A final ".*" is so only at the end of the path.
func emptyGroup(p *pattern.Pattern, n int) string {
	if n == p.NumSubexp() && strings.HasSuffix(strings.TrimRight(p.Source, ")"), ".*") {
		return "$"
	}
	return ""
}
