package nginx

import (
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A location may test its script twice. Its if finds "/a.php" for "/a.php/b", and then try_files finds nothing.

// isStricterWithPathInfo reports whether a location's try_files does not accept the PATH_INFO that its if lets pass.
func (c *converter) isStricterWithPathInfo(r request, test *directive) bool {
	tries := r.scope.own["try_files"]
	return tries != nil && c.allowsPathInfo(r, test) && !c.allowsPathInfo(r, tries[0])
}

// splitBeforeTryFiles follows such an if. A route has only one test, so it cannot have two answers for paths that continue after a script.
func (c *converter) splitBeforeTryFiles(r request, d *directive, exists, missing way) []answer {
	tries := r.scope.own["try_files"][0]
	last, _ := cutQuery(c.expand(r, tries.Arg(len(tries.Args)-1)))
	if _, isNoneLeft := c.possibleCandidates(r, testedNames(tries)); isNoneLeft { // all these paths continue after a script
		return exists(r)
	}
	if last == "=403" && c.onlyRejects(r, tries) {
		return c.leaveToTryFiles(r, d, exists, missing)
	}
	answers := c.splitByLookingForFile(r, d, exists, missing)
	isListed := last == "=404" && !r.scope.replaces(404) || scriptPath.Matches(last) // the manual says for every site that a script may get PATH_INFO
	if isListed || !c.Overlap(c.pathsOf(r), withPathInfo) || !c.Overlap(c.prefix(r.zone), r.pattern, withPathInfo) {
		return answers
	}
	r.pattern = c.withPathInfo(r)
	denial := r.deny(tries, "a path with .php/ passes the if and fails this test, and a route has only one: remove one of the two tests")
	denial.Hint += "-path-info"
	return append([]answer{denial}, answers...)
}

// withPathInfo returns a pattern for at least those requests whose own path continues after a script.
func (c *converter) withPathInfo(r request) *pattern.Pattern {
	zone := c.prefix(r.zone)
	if both := c.Both(zone, r.pattern, withPathInfo); both != nil {
		return both
	}
	afterScript := c.compiled("[^/][.]php/") // a dot file never runs
	if longer := c.compiled("(?:" + r.pattern.Text() + ").*/"); longer != nil && c.Covers(longer, zone, r.pattern, afterScript) {
		return longer
	}
	return withPathInfo
}

// onlyRejects reports whether try_files tests nothing but the request's own file, and no error_page serves those that get its 403.
func (c *converter) onlyRejects(r request, tries *directive) bool {
	isOtherFile := func(name string) bool { return strings.TrimSuffix(c.expand(r, name), "/") != r.uri }
	isServed := func(a answer) bool { return a.Status == 0 }
	return !slices.ContainsFunc(testedNames(tries), isOtherFile) && !slices.ContainsFunc(c.answerError(r, 403), isServed)
}

// leaveToTryFiles leaves out a test that only rejects, because the location's try_files rejects those requests too.
func (c *converter) leaveToTryFiles(r request, d *directive, exists, missing way) []answer {
	refusals := missing(r)
	if len(refusals) != 1 || !areAlike(refusals[0].Status, 403) {
		return c.splitByLookingForFile(r, d, exists, missing)
	}
	answers := exists(r)
	for i, a := range answers {
		if refusals[0].ErrorPage != "" {
			a.Notes = append(slices.Clip(a.Notes), note(d, "a missing script lacks the error page, because try_files rejects it instead: remove try_files if scripts may get PATH_INFO"))
		}
		answers[i] = a.checkRulesForMissing(d, refusals[0])
	}
	return answers
}
