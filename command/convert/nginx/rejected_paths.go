package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// nginx tests whether the whole path names a file, and may reject the request otherwise. A route with scripts would go on
// to a directory's index, or run "/a.php" for "/a.php/b".

// orRejection is like orElse, but the route finds no script for the paths that the fallback rejects.
// The directive is try_files, or an if that tests a file.
func (c *converter) orRejection(r request, d *directive, first, fallback answer) (answers []answer) {
	a := c.orElse(r, d, first, fallback)
	a.testsWholePath = a.testsWholePath || first.Scripts != nil && first.from.handlerInForce() != nil && !c.allowsPathInfo(r, d)
	if c.losesRulesOfFallback(r, d, first, fallback) && a.Status == 0 {
		missing := c.findNoFile(r, first.Guards)
		missing.Pattern, missing.When = fallback.Pattern, fallback.When
		return append(c.refuseAfterScript(r, d, first, missing, "/"), a)
	}
	if fallback.refusal != nil { // its own files do not exist below a script, so only its refusal matters from here on
		fallback = *fallback.refusal
	}
	a.refusal = a.refusalForMissing(d, fallback)
	switch {
	case first.Scripts == nil, r.exact: // the route has no script to go on to, or only one path
		return []answer{a}
	case !fallback.isRefusalAfter(d), a.Status == 403: // it guards nothing, or the route rejects all its paths anyway
		return []answer{a}
	case r.scope.saysOnlyMissing(d, first, fallback) && !r.scope.runsIndexes(): // the manual says for every site that a script may get PATH_INFO
		return []answer{a}
	case r.scope.handlerInForce() != nil && isFixed(r.uri): // its one script ends the search
		return []answer{a}
	case c.allowsPathInfo(r, d): // nginx runs "/a.php/b" too, but perhaps not "/a.php/"
		if r.uri == vPath && r.scope.needsMoreThanASlash() {
			answers = c.refuseAfterScript(r, d, first, fallback, "/$")
		}
		return append(answers, a)
	case r.scope.handlerInForce() == nil, r.scope.acceptsDirectories(d): // the search must go on to an index
		return append(c.refuseAfterScript(r, d, first, fallback, "/"), a)
	case a.Status != 0: // the route responds itself
		return []answer{a}
	}
	if slices.ContainsFunc(first.files, candidate.mayGetPathInfo) { // the search would end before noScript
		answers = c.refuseAfterScript(r, d, first, fallback, "/")
	}
	a.files, a.Scripts = append(slices.Clip(a.files), noScript), append(slices.Clip(a.Scripts), noScript.path)
	a.Notes = slices.Concat(a.Notes, notesOnNoScript(d, fallback))
	return append(answers, a)
}

// losesRulesOfFallback reports whether a fallback is left out although it has rules, which nginx applies to "/a.php/b".
func (c *converter) losesRulesOfFallback(r request, d *directive, first, fallback answer) bool {
	rules := fallback.Guards
	rules.Rate = draft.Rate{}
	return !r.exact && !first.Include(rules) && r.checkRootOfFallback(d, first, fallback) != nil && !c.allowsPathInfo(r, d)
}

// refusalForMissing returns an answer's fallback if that rejects all paths that name no file, with another status than 404. Otherwise it returns nil.
func (a answer) refusalForMissing(d *directive, fallback answer) *answer {
	if a.Status != 0 || a.Scripts != nil || slices.ContainsFunc(a.files, candidate.mayExistForPathInfo) || !fallback.isRefusalAfter(d) || fallback.Status == 404 {
		return nil
	}
	fallback = fallback.withLoginOf(a, d)
	return &fallback
}

// mayExistForPathInfo reports whether a candidate may exist for a path such as "/a.php/b". One that contains that path is below a file.
func (f candidate) mayExistForPathInfo() bool { return f.isScript || !strings.Contains(f.path, vPath) }

// withLoginOf returns a refusal with the login of the answer whose test d leads to it. Only an if comes before the login.
func (a answer) withLoginOf(first answer, d *directive) answer {
	if d.Name != "if" && a.Login == (draft.Login{}) {
		a.Login, a.SkipFrom = first.Login, first.SkipFrom
	}
	return a
}

// isRefusalAfter reports whether an answer is an error, or the response that error_page makes of a directive's error, such as a redirect to a login.
func (a answer) isRefusalAfter(d *directive) bool {
	return a.Status != notKept && (a.Status >= 400 || a.Status != 0 && mayReject([]*directive{d}))
}

// saysOnlyMissing reports whether a fallback is the location's own 404 for a file, as in "try_files $uri =404". There noScript
// would cost a missing script its error page. A test with -e does not count, because its refusal needs no noScript.
func (s *scope) saysOnlyMissing(d *directive, first, fallback answer) bool {
	isLikeTryFiles := d.Name == "if" && strings.HasSuffix(d.Arg(0), "-f") && s.handlerInForce() != nil
	return fallback.Status == 404 && (fallback.from == first.from || isLikeTryFiles)
}

// runsIndexes reports whether a scope passes whole directories to a FastCGI server. Without noScript, its route runs their indexes.
func (s *scope) runsIndexes() bool {
	return s.handlerInForce() != nil && (s.location().re == nil || s.location().takesDirectories)
}

// mayGetPathInfo reports whether the proxy finds "/a.php" for this candidate if a client asks for "/a.php/b".
func (f candidate) mayGetPathInfo() bool {
	return f.isScript && !isFixed(f.path) && !f.isOwnScript()
}

// noScript is a last candidate. The proxy takes a listed script to exist, so the search ends there.
var noScript = candidate{path: "/no-script.php", query: vQuery, isScript: true}

// rejectsPathInfo reports whether neither nginx nor the route may run "/a.php" for "/a.php/b".
func (a answer) rejectsPathInfo() bool { return a.testsWholePath && slices.Contains(a.files, noScript) }

// endSearchForOtherScript keeps a route from running the script or the index at the client's own path if that of a new path, or of a capture, is missing.
func (c *converter) endSearchForOtherScript(a *answer) {
	isCaptured := len(a.files) > 0 && a.files[0].isScript && firstCapture.MatchString(a.files[0].path) && a.from.alias() == nil
	namesOtherScript := isCaptured || a.isRewritten && a.uri != vPath
	if !namesOtherScript || a.Rewrite != "" || !slices.ContainsFunc(a.Scripts, isInEveryDirectory) {
		return
	}
	runsByName := a.from.handlerInForce() != nil && slices.ContainsFunc(a.Scripts, isWildcard) && c.Overlap(c.prefix(a.zone), a.Pattern, scriptPath)
	if runsByName || a.hasDirectoryAtOwnPath() {
		*a = a.withSearchEnded(a.from.location().d)
	}
}

// hasDirectoryAtOwnPath reports whether this machine has the directory that the clients' own paths are in. Only that can have an index.
func (a answer) hasDirectoryAtOwnPath() bool {
	lead := request{zone: a.zone, pattern: a.Pattern}.lead(vPath)
	return isDirectory(fixedDir(a.dir + lead))
}

// withSearchEnded returns an answer with noScript as its last candidate, unless another fixed script ends the search.
func (a answer) withSearchEnded(d *directive) answer {
	if !slices.ContainsFunc(a.files, func(f candidate) bool { return f.isScript && isFixed(f.path) }) {
		a.files, a.Scripts = append(slices.Clip(a.files), noScript), append(slices.Clip(a.Scripts), noScript.path)
		a.Notes = slices.Concat(a.Notes, notesOnNoScript(d, a))
	}
	return a
}

// checkLoginOfNoScript reports a login that a route lacks, and that its rejected requests meet at the path of noScript.
func (c *converter) checkLoginOfNoScript(r request, from *scope, rule *draft.Rule) {
	if !slices.Contains(rule.Try, noScript.path) {
		return
	}
	r.scope = r.server.locationOf(noScript.path)
	other := c.accessOf(r)
	if rule.Include(draft.Guards{Login: other.Login, SkipFrom: other.SkipFrom}) {
		return
	}
	d := r.scope.last("auth_basic")
	if other.Login.URL != "" {
		d = r.scope.last("auth_request")
	}
	const text = `a request that names no script asks for the login of line %d, where nginx rejects it at once: add a "location = %s" that turns the login off, and convert again`
	rule.Notes = append(slices.Clip(rule.Notes), note(from.location().d, fmt.Sprintf(text, d.Line, noScript.path)))
}

func notesOnNoScript(d *directive, fallback answer) []draft.Note {
	notes := []draft.Note{remark(d, "rejected requests go to "+noScript.path+", so that the FastCGI server responds with 404: do not create that file")}
	remedy := "remove try from the route, which then runs /a.php for /a.php/b"
	if fallback.isRewritten { // try has the new path
		remedy = "remove " + noScript.path + " from try, which lets a script at the client's own path run"
	}
	if fallback.ErrorPage != "" {
		notes = append(notes, note(d, "a missing script gets the FastCGI server's 404 instead of the error page: to get the page, "+remedy))
	}
	return notes
}

// refuseAfterScript returns a fallback's refusal for paths such as "/index.php/a". They name no file, so nginx gives them
// to the fallback, but the route would run the script. following is a regular expression for the text after its extension.
func (c *converter) refuseAfterScript(r request, d *directive, first, fallback answer, following string) []answer {
	afterScript := c.compiled(anyExtensionOf(first.Scripts) + following)
	switch both := c.Both(c.prefix(r.zone), fallback.Pattern, afterScript); {
	case !c.Overlap(c.prefix(r.zone), fallback.Pattern, afterScript):
		return nil
	case both == nil:
		r.pattern, r.when = afterScript, fallback.When
		return []answer{r.deny(d, "the fallback rejects some of the paths that continue after a script, and no pattern says which: write one by hand")}
	default:
		fallback.Pattern = both
		return []answer{fallback.withLoginOf(first, d)}
	}
}
