package nginx

import (
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// In nginx, the location decides whether a candidate is sent or run. In a route its name does. So a route that may run
// the request's own script, and has other candidates, must get only the paths of scripts.

const giveScriptsALocation = `: move fastcgi_pass into a location for \.php$`

// separateScripts splits such answers into one for the paths of scripts and one for all other paths.
func separateScripts(patterns *pattern.Comparer, answers []answer) (out []answer) {
	for _, a := range answers {
		a.files = unique(a.files)
		own := slices.IndexFunc(a.files, candidate.isOwnScript)
		switch {
		case a.mayRunUploads():
			out = append(out, keepUploadsFromRunning(a, out))
		case own < 0, len(a.files) == 1:
			out = append(out, a)
		case !a.runsNamedScript():
			out = append(out, a.withoutOwnScript().withAdvice("nginx sends the source of a script from here instead of running it, and Rondel does not"))
		case a.exact, patterns.Covers(scriptPath, patterns.Prefix(a.zone), a.Pattern):
			out = append(out, a.withoutSources())
		default:
			out = append(out, splitByScripts(a)...)
		}
	}
	return out
}

// splitByScripts denies an answer whose paths no pattern can divide, or whose candidates need its captures.
func splitByScripts(a answer) []answer {
	scripts := a.withoutSources()
	scripts.Pattern = a.patterns.Both(a.zonePaths(), a.Pattern, a.patterns.Compiled(anyExtensionOf(wildcardsIn(a.Scripts))+"(?:$|/)"))
	if scripts.Pattern == nil || slices.ContainsFunc(scripts.files, candidate.hasCapture) {
		return []answer{a.denied(a.from.location().d, "a route cannot tell the scripts of this location from its other files"+giveScriptsALocation)}
	}
	others := a.withoutOwnScript().withAdvice("a file that is no script counts as missing, whereas nginx lets the FastCGI server refuse it")
	others.Hint += "-other"
	return []answer{scripts, others}
}

func (f candidate) hasCapture() bool { return capture.MatchString(f.path + f.query) }

func (f candidate) isOwnScript() bool { return f.isScript && f.path == vPath }

// isOwnFile reports whether a candidate is the file or directory that has the request's path, below any root.
func (f candidate) isOwnFile() bool {
	return !f.isScript && strings.HasSuffix(strings.TrimSuffix(f.path, "/"), vPath)
}

// withoutOwnScript returns an answer that does not run the script that a request names. No later candidate may send
// that file instead, and a wildcard stays only if another candidate needs it.
func (a answer) withoutOwnScript() answer {
	own := slices.IndexFunc(a.files, candidate.isOwnScript)
	a.files = slices.Concat(a.files[:own], slices.DeleteFunc(slices.Clone(a.files[own+1:]), candidate.isOwnFile))
	if !slices.ContainsFunc(a.files, func(f candidate) bool { return f.isScript && !isFixed(f.path) }) { // such as "$uri.php"
		a.Scripts = slices.DeleteFunc(slices.Clone(a.Scripts), isWildcard)
	}
	return a
}

// withAdvice reports a difference that a location for scripts would avoid.
func (a answer) withAdvice(difference string) answer {
	a.Notes = append(slices.Clone(a.Notes), note(a.from.location().d, difference+giveScriptsALocation))
	return a
}

// withoutSources returns the answer for the paths of scripts. A file with such a name is never sent, and it must not run either.
func (a answer) withoutSources() answer {
	a.files = slices.DeleteFunc(slices.Clone(a.files), candidate.isOwnFile)
	return a
}

func isWildcard(script string) bool { return strings.HasPrefix(script, "/**/*.") }

// wildcardsIn returns the elements of fastcgi.scripts that stand for all scripts of an extension, or else that for PHP.
func wildcardsIn(scripts []string) []string {
	if !slices.ContainsFunc(scripts, isWildcard) {
		return []string{"/**/*.php"}
	}
	return slices.DeleteFunc(slices.Clone(scripts), func(script string) bool { return !isWildcard(script) })
}

// anyExtensionOf returns an expression for the extensions of some scripts.
func anyExtensionOf(scripts []string) string {
	var extensions []string
	for _, script := range scripts {
		extensions = append(extensions, pattern.Quote(path.Ext(script)))
	}
	if extensions = unique(extensions); len(extensions) == 1 {
		return extensions[0]
	}
	return "(?:" + strings.Join(extensions, "|") + ")"
}
