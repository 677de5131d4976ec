package nginx

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A location may test its script twice, with if and then with try_files. "/a.php/b" or a directory may pass only the first test.
// nginx then has three answers, and a route has two: one if it finds a script, and one if it does not.

// betweenTests returns patterns for the paths that may pass a location's if, and fail its try_files.
func (c *converter) betweenTests(r request, test *directive) (paths []*pattern.Pattern) {
	tries := r.scope.own["try_files"]
	if tries == nil {
		return nil
	}
	if c.allowsPathInfo(r, test) && !c.allowsPathInfo(r, tries[0]) {
		paths = append(paths, withPathInfo)
	}
	findsDirectories := r.scope.acceptsDirectories(tries[0]) || slices.Contains(tries[0].Args, "$uri/")
	if r.scope.runsIndexes() && r.scope.acceptsDirectories(test) && !findsDirectories {
		paths = append(paths, directoryPath)
	}
	return paths
}

// splitBeforeTryFiles is splitExists for an if that lets more requests pass than the location's try_files.
func (c *converter) splitBeforeTryFiles(r request, d *directive, exists, missing way) []answer {
	tries := r.scope.own["try_files"][0]
	if _, isNoneLeft := c.possibleCandidates(r, testedNames(tries)); isNoneLeft { // all these paths continue after a script
		return exists(r)
	}
	last, refusals := tries.Arg(len(tries.Args)-1), missing(r)
	isRefusal := len(refusals) == 1 && areAlike(refusals[0].Status, 403)
	saysOnlyMissing := last == "=404" && !r.scope.replaces(404)
	if isRefusal && c.onlyRejects(r, tries) && (!saysOnlyMissing || r.scope.runsIndexes()) {
		return c.leaveToTryFiles(r, d, exists, refusals[0])
	}
	answers := c.splitByLookingForFile(r, d, exists, missing)
	isScript := func(name string) bool { return !strings.Contains(name, "$") && scriptPath.Matches(name) } // it ends the search
	if saysOnlyMissing || slices.ContainsFunc(testedNames(tries), isScript) {                              // the manual says for every site that a script may get PATH_INFO
		return answers
	}
	for i, a := range answers {
		answers[i].Notes = append(slices.Clip(a.Notes), note(tries, "a request that passes the if never gets this fallback"+removeOneTest))
	}
	if !strings.HasPrefix(last, "=") && !c.fallbackRejectsMore(r, tries, answers) {
		return answers
	}
	var denials []answer
	for _, p := range c.betweenTests(r, d) {
		if some := r; c.Overlap(c.prefix(r.zone), r.pattern, p) {
			some.pattern = c.atLeast(r, p)
			denials = append(denials, some.deny(tries, "the paths that match "+p.Source+" may pass the if and be rejected here"+removeOneTest))
		}
	}
	return append(denials, answers...)
}

const removeOneTest = ": a route has one test of a file, so remove the if or try_files"

// atLeast returns a pattern for those requests whose own path matches p, and perhaps for more.
func (c *converter) atLeast(r request, p *pattern.Pattern) *pattern.Pattern {
	zone := c.prefix(r.zone)
	if both := c.Both(zone, r.pattern, p); both != nil {
		return both
	}
	afterScript := c.compiled("[^/][.]php/") // a dot file never runs
	if longer := c.compiled("(?:" + r.pattern.Text() + ").*/"); p == withPathInfo && longer != nil && c.Covers(longer, zone, r.pattern, afterScript) {
		return longer
	}
	return p
}

// onlyRejects reports whether try_files tests nothing but the request's own file, and otherwise responds with 403 or 404.
func (c *converter) onlyRejects(r request, tries *directive) bool {
	status, _ := strconv.Atoi(strings.TrimPrefix(tries.Arg(len(tries.Args)-1), "=")) // otherwise it is a path
	isOtherFile := func(name string) bool { return strings.TrimSuffix(c.expand(r, name), "/") != r.uri }
	isServed := func(a answer) bool { return a.Status == 0 } // by an error_page
	return areAlike(status, 403) && !slices.ContainsFunc(testedNames(tries), isOtherFile) && !slices.ContainsFunc(c.answerError(r, status), isServed)
}

// fallbackRejectsMore reports whether the last argument of try_files leads to rules that a location's own answers lack.
func (c *converter) fallbackRejectsMore(r request, tries *directive, own []answer) bool {
	r.isTrial = true
	others := c.redirectInternally(r, tries, tries.Arg(len(tries.Args)-1))
	return slices.ContainsFunc(others, func(a answer) bool { return c.rejectsMore(a, own) })
}

// leaveToTryFiles leaves out a test that only rejects, because the location's try_files rejects those requests too.
func (c *converter) leaveToTryFiles(r request, d *directive, exists way, refusal answer) []answer {
	answers := exists(r)
	for i, a := range answers {
		if refusal.ErrorPage != "" {
			a.Notes = append(slices.Clip(a.Notes), note(d, "a missing script lacks the error page, because try_files rejects it instead: remove try_files if scripts may get PATH_INFO"))
		}
		answers[i] = a.checkRulesForMissing(d, refusal)
	}
	return answers
}
