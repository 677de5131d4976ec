package nginx

import (
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// nginx tests whether the whole path names a file, and may reject the request otherwise. A route with scripts would go on
// to a directory's index, or run "/a.php" for "/a.php/b".

// orRejection is like orElse, but the route finds no script for the paths that the fallback rejects.
// The directive is try_files, or an if that tests a file.
func orRejection(r request, d *directive, first, fallback answer) (answers []answer) {
	a := orElse(r, d, first, fallback)
	if losesRulesOfFallback(r, d, first, fallback) && a.Status == 0 {
		missing := findNoFile(r, first.Guards)
		missing.Pattern, missing.When = fallback.Pattern, fallback.When
		return append(refuseAfterScript(r, d, first, missing, "/"), a)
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
	case allowsPathInfo(r, d): // nginx runs "/a.php/b" too, but perhaps not "/a.php/"
		if r.uri == vPath && r.scope.needsMoreThanASlash() {
			answers = refuseAfterScript(r, d, first, fallback, "/$")
		}
		return append(answers, a)
	case r.scope.handlerInForce() == nil, r.scope.acceptsDirectories(d): // the search must go on to an index
		return append(refuseAfterScript(r, d, first, fallback, "/"), a)
	case a.Status != 0: // the route responds itself
		return []answer{a}
	}
	return []answer{a.denied(d, "the route would run a script for a path such as /a.php/b, which this line rejects: let a missing script get 404")}
}

// losesRulesOfFallback reports whether a fallback is left out although it has rules, which nginx applies to "/a.php/b".
func losesRulesOfFallback(r request, d *directive, first, fallback answer) bool {
	rules := fallback.Guards
	rules.Rate = draft.Rate{}
	return !r.exact && !first.Include(rules) && r.checkRootOfFallback(d, first, fallback) != nil && !allowsPathInfo(r, d)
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

// saysOnlyMissing reports whether a fallback is the location's own 404 for a file, as in "try_files $uri =404".
func (s *scope) saysOnlyMissing(d *directive, first, fallback answer) bool {
	isLikeTryFiles := d.Name == "if" && strings.HasSuffix(d.Arg(0), "-f") && s.handlerInForce() != nil
	return fallback.Status == 404 && (fallback.from == first.from || isLikeTryFiles)
}

// runsIndexes reports whether a scope passes whole directories to a FastCGI server. Its route runs their indexes.
func (s *scope) runsIndexes() bool {
	return s.handlerInForce() != nil && (s.location().re == nil || s.location().takesDirectories)
}

// runsOwnScriptInstead reports whether a route may run the script or the index at the client's own path, if that of a new path or of a capture is missing.
func runsOwnScriptInstead(a *answer) bool {
	isCaptured := len(a.files) > 0 && a.files[0].isScript && firstCapture.MatchString(a.files[0].path) && a.from.alias() == nil
	namesOtherScript := isCaptured || a.isRewritten && a.uri != vPath
	endsAtFixedScript := a.fixedScripts() != nil
	if !namesOtherScript || endsAtFixedScript || a.Rewrite != "" || !slices.ContainsFunc(a.Scripts, isInEveryDirectory) {
		return false
	}
	runsByName := a.from.handlerInForce() != nil && slices.ContainsFunc(a.Scripts, isWildcard) && a.patterns.Overlap(a.zonePaths(), a.Pattern, scriptPath)
	return runsByName || a.hasDirectoryAtOwnPath()
}

// hasDirectoryAtOwnPath reports whether this machine has the directory that the clients' own paths are in. Only that can have an index.
func (a answer) hasDirectoryAtOwnPath() bool {
	lead := request{zone: a.zone, pattern: a.Pattern}.lead(vPath)
	return isDirectory(fixedDir(a.dir + lead))
}

// refuseAfterScript returns a fallback's refusal for paths such as "/index.php/a". They name no file, so nginx gives them
// to the fallback, but the route would run the script. following is a regular expression for the text after its extension.
func refuseAfterScript(r request, d *directive, first, fallback answer, following string) []answer {
	afterScript := r.patterns.Compiled(anyExtensionOf(first.Scripts) + following)
	switch both := r.patterns.Both(r.zonePaths(), fallback.Pattern, afterScript); {
	case !r.patterns.Overlap(r.zonePaths(), fallback.Pattern, afterScript):
		return nil
	case both == nil:
		r.pattern, r.when = afterScript, fallback.When
		return []answer{r.deny(d, "the fallback rejects some of the paths that continue after a script, and no pattern says which: write one by hand")}
	default:
		fallback.Pattern = both
		return []answer{fallback.withLoginOf(first, d)}
	}
}
