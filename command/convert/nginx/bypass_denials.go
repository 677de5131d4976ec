package nginx

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// bypassingExpression is bypassing for a location with a regular expression. If that rejects all its requests and the proxy would
// not do so for a new path, it tries to deny only the paths that match the expression, so that the rewrite keeps its other requests.
func bypassingExpression(r request, l *scope) (request, []answer) {
	bypassing := withBypass(r, l)
	b := &bypassing.bypassed[len(bypassing.bypassed)-1]
	if r.isTrial || !l.refusesAll() || keepsRules(r, *b) || hasException(r, l) {
		return bypassing, nil
	}
	denial := r.deny(r.cause, fmt.Sprintf("only those that match the expression of line %d, because no route has its rules for the new path", l.d.Line))
	denial.Pattern = cmp.Or(r.patterns.Both(r.zonePaths(), r.pattern, l.re), l.re)
	if endingDecides(r, l) {
		return r, []answer{denial}
	}
	if b.isDenied = true; !keepsRules(r, *b) {
		b.isDenied = false
		return bypassing, nil
	}
	if _, regexes := r.server.descend(r.zone, r.exact); !slices.Contains(regexes, l) { // no path in this zone has the rules
		return bypassing, nil
	}
	return bypassing, []answer{denial}
}

// hasException reports whether an earlier expression opens some of the paths in a request's zone that a location would reject.
func hasException(r request, l *scope) bool {
	earlier := l.parent.regexes[:max(slices.Index(l.parent.regexes, l), 0)]
	return slices.ContainsFunc(earlier, func(o *scope) bool {
		return !o.refusesAll() && r.patterns.Overlap(r.zonePaths(), o.re) && r.patterns.Covers(l.re, o.re)
	})
}

var lastCapture = regexp.MustCompile(`^([^$]*/)\$\{(\d)\}$`)

// endingDecides reports whether a request's new path ends like the client's, and a location's expression tests only that ending.
func endingDecides(r request, l *scope) bool {
	found := lastCapture.FindStringSubmatch(r.uri)
	if found == nil || r.pattern == nil {
		return false
	}
	last := r.pattern.NumSubexp()
	keepsEnding := found[2] == strconv.Itoa(last) && r.pattern.FollowsSlash(last) && strings.HasSuffix(r.pattern.Source, "(.*)$")
	return keepsEnding && testsOnlyRest(r.patterns, l.re, found[1])
}

// readsBeginning finds what lets an expression see the text before its match.
var readsBeginning = regexp.MustCompile(`(^|[^\[])\^|\\[AbB]`)

// testsOnlyRest reports whether each path in a directory that matches a pattern has a match after the directory's name.
func testsOnlyRest(patterns *pattern.Comparer, p *pattern.Pattern, dir string) bool {
	inRest := patterns.Compiled("^" + pattern.Quote(strings.TrimSuffix(dir, "/")) + ".*(?:" + p.Source + ")")
	return !readsBeginning.MatchString(p.Source) && inRest != nil && patterns.Covers(inRest, patterns.Prefix(dir), p)
}
