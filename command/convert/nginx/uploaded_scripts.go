package nginx

import (
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// nginx runs no script in a location that sends files, and sites rely on that for uploads. A route runs each candidate whose name is
// listed as a script, and at last the script at the client's own path, also as an index or with PATH_INFO.

// isInEveryDirectory reports whether an element of fastcgi.scripts is like "/**/index.php".
func isInEveryDirectory(script string) bool { return strings.HasPrefix(script, "/**/") }

// getsNoScripts reports whether one of the answers before a runs or rejects all of its paths that name a script, whenever a's condition holds.
func getsNoScripts(a answer, named *pattern.Pattern, earlier []answer) bool {
	return slices.ContainsFunc(earlier, func(o answer) bool {
		return (o.Status >= 400 || o.runsNamedScript()) && o.When.Covers(a.When) && a.patterns.Covers(o.Pattern, a.zonePaths(), a.Pattern, named)
	})
}

// mayRunUploads reports whether an answer sends files, and has a fallback that may be any script, as "/make$uri.php" is.
func (a answer) mayRunUploads() bool {
	return a.fallbackWidensScripts && a.from.handlerInForce() == nil && !slices.ContainsFunc(a.files, candidate.isOwnScript)
}

// widensScriptsOf reports whether a fallback lists scripts in every directory that the first answer does not.
func (a answer) widensScriptsOf(first answer) bool {
	isNew := func(script string) bool { return isInEveryDirectory(script) && !slices.Contains(first.Scripts, script) }
	return a.fallbackWidensScripts || slices.ContainsFunc(a.Scripts, isNew)
}

// mayRunFile reports whether a client can make a candidate name a script, although nginx only sends that file. A candidate that
// begins with the client's path gets no PATH_INFO, so an ending after that path is enough to keep it from running.
func (a answer) mayRunFile(f candidate) bool {
	ending, beginsWithPath := strings.CutPrefix(f.path, a.dir+vPath)
	return !f.isScript && !f.isDirectory() && !isFixed(f.path) && (!beginsWithPath || ending == "")
}

// keepUploadsFromRunning denies an answer whose route could run a file that nginx only sends. earlier has the answers before a.
func keepUploadsFromRunning(a answer, earlier []answer) answer {
	extension := anyExtensionOf(wildcardsIn(a.Scripts))
	named := a.patterns.Compiled(extension + "(?:$|/)")
	hasOtherFiles := slices.ContainsFunc(a.files, func(f candidate) bool { return a.mayRunFile(f) && f.path != a.dir+vPath })
	switch {
	case a.exact && !named.Matches(a.zone), !a.patterns.Overlap(a.zonePaths(), a.Pattern, named): // no path names a script
		return a
	case !hasOtherFiles && getsNoScripts(a, a.patterns.Compiled(extension+"$"), earlier): // clients can run these scripts anyway, or a rule rejects them
		return a
	}
	return a.denied(a.from.location().d, "the fallback may be any script, so the route would also run uploaded ones: let the fallback name one script, such as /index.php")
}
