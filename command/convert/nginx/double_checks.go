package nginx

import (
	"slices"
	"strconv"
	"strings"
)

// A location may test its script twice, with if and then with try_files. "/a.php/b" or a directory may pass only the first test.
// nginx then has three answers, and a route has two: one if it finds a script, and one if it does not.

// hasStricterTryFiles reports whether a location's try_files does not accept the PATH_INFO or the directories that its if lets pass.
func (c *converter) hasStricterTryFiles(r request, test *directive) bool {
	tries := r.scope.own["try_files"]
	if tries == nil {
		return false
	}
	findsDirectories := r.scope.acceptsDirectories(tries[0]) || slices.Contains(tries[0].Args, "$uri/")
	return c.allowsPathInfo(r, test) && !c.allowsPathInfo(r, tries[0]) || r.scope.runsIndexes() && r.scope.acceptsDirectories(test) && !findsDirectories
}

// splitBeforeTryFiles follows such an if.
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
	switch {
	case saysOnlyMissing: // the manual says for every site that a script may get PATH_INFO
	case strings.HasPrefix(last, "=") || c.fallbackRejectsMore(r, tries, answers):
		r.deniedFallback = tries
		return exists(r)
	default:
		for i, a := range answers {
			answers[i].Notes = append(slices.Clip(a.Notes), note(tries, "a request that passes the if runs its script, and never gets this fallback"+removeOneTest))
		}
	}
	return answers
}

const removeOneTest = ": a route has one test of a file, so remove the if or try_files"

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
