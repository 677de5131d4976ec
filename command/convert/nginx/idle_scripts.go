package nginx

import (
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A script is idle if its own path gets a location that does not run it. Sites rely on that for uploads. A route with a wildcard in
// fastcgi.scripts would still run such a script as an index, with PATH_INFO, or at a new path that skips its location. So idle scripts
// get a denial, which the proxy applies to all their names. A condition on the target leaves the other requests their answers.

// wildcardEndings returns what follows the wildcards in an answer's scripts, such as "/index.php" or ".php".
func (a answer) wildcardEndings() (endings []string) {
	for _, script := range a.Scripts {
		if isInEveryDirectory(script) {
			endings = append(endings, script[strings.LastIndex(script, "*")+1:])
		}
	}
	return endings
}

// denyIdleScripts adds the denials to the answers of a server's zones.
func denyIdleScripts(patterns *pattern.Comparer, zones []*draft.Zone, answers [][]answer) {
	var endings, running []string
	byPrefix := map[string][]answer{}
	for i, z := range zones {
		for _, a := range answers[i] {
			endings, running = append(endings, a.wildcardEndings()...), append(running, a.fixedScripts()...)
		}
		if !z.Exact {
			byPrefix[z.Path] = answers[i]
		}
	}
	endings, running = unique(endings), unique(running)
	slices.SortStableFunc(endings, func(a, b string) int { return len(a) - len(b) }) // a denial for ".php" may make one for "/index.php" needless
	for i, z := range zones {
		prefix := z.Path // whose answers get the directories of this zone's scripts
		for prefix != "" && byPrefix[prefix] == nil {
			prefix = prefix[:len(prefix)-1]
		}
		for _, ending := range endings {
			isFoundNearby := slices.ContainsFunc(byPrefix[prefix], func(o answer) bool { return findsScriptsByClientsPath(o, ending) })
			var out []answer
			for _, a := range answers[i] {
				if denial, isNeeded := denialFor(a, out, ending, isFoundNearby); isNeeded {
					out = withDenial(append(out, a), denial, running)
				} else {
					out = append(out, a)
				}
			}
			answers[i] = out
		}
	}
}

// fixedScripts returns the scripts that an answer runs by a fixed name. They are not idle, whatever their own paths get.
func (a answer) fixedScripts() (scripts []string) {
	for _, f := range a.files {
		if f.isScript && isFixed(f.path) {
			scripts = append(scripts, f.path)
		}
	}
	return scripts
}

// findsScriptsByClientsPath reports whether an answer's route may run scripts with an ending as an index, or with PATH_INFO.
func findsScriptsByClientsPath(a answer, ending string) bool {
	switch {
	case !slices.Contains(a.wildcardEndings(), ending), !strings.HasPrefix(a.uri, vPath):
		return false
	case a.runsNamedScript():
		return a.from.testsPathInfoToo() && a.patterns.Overlap(a.zonePaths(), a.Pattern, withPathInfo)
	}
	return true
}

// denialFor returns the denial for an answer's idle scripts with an ending. isFoundNearby says that a route of its zone finds such scripts by the client's path.
func denialFor(a answer, earlier []answer, ending string, isFoundNearby bool) (denial answer, isNeeded bool) {
	detours := a.found.detoursTo(a.first, ending)
	runsInOwnRoute := slices.Contains(a.wildcardEndings(), ending) && !a.mayRunUploads() && slices.ContainsFunc(a.files, candidate.isOwnFile)
	// An earlier route may take "/a.php/b" although this answer has "/a.php".
	takesTheirPathInfo := func(o answer) bool {
		return o.runsNamedScript() && findsScriptsByClientsPath(o, ending) && matchesByPathInfo(o)
	}
	switch {
	case !isFoundNearby && detours == nil: // no route could run them
		return answer{}, false
	case !hasIdleScripts(a, ending, earlier):
		return answer{}, false
	case !runsInOwnRoute && detours == nil && getsOtherNames(a, ending) && !slices.ContainsFunc(earlier, takesTheirPathInfo): // no other route gets a request for them
		return answer{}, false
	}
	denial = answer{patterns: a.patterns, found: a.found, zone: a.zone, exact: a.exact, from: a.from, first: a.first}
	denial.At, denial.Cites, denial.Hint, denial.Status = a.At, a.Cites, a.Hint+"-scripts", 403
	which, remedy := "its scripts", "remove the route if they may run"
	if !a.exact {
		if denial.Pattern = scriptsAmong(a, ending); denial.Pattern == nil {
			denial.Pattern, remedy = a.Pattern, "the route may deny the location's other files too, so limit its pattern to scripts"
		}
	}
	if !runsInOwnRoute { // otherwise that route lists the scripts as indexes, and would run them by their own paths too
		which += " under other names, such as an index, /a.php/b or a new path"
		extension := path.Ext(ending)
		denial.When = denial.When.With(draft.Target, slices.Concat(draft.List{indirectTarget(extension)}, detours))
	}
	n := denialNote(a.first.d, "only those for "+which+", because nginx does not run them here: "+remedy)
	n.Place = a.Cites[0] // that may be an if of the server
	denial.Notes = []draft.Note{n}
	return denial, true
}

// indirectTarget returns the item for the targets that name a directory or have PATH_INFO. It also matches those that could hide such
// a path or a detour, because they have an empty segment, a dot segment, or an escape for a letter, a digit, a dot or a slash.
func indirectTarget(extension string) string {
	return "~^[^?]*(/([?./]|$)|" + pattern.Quote(extension) + "/|%(2[D-Fd-f]|[3-6]|7[0-9Aa]))"
}

// withDenial puts a denial before the last answer. An earlier route is an exception to a denial, so the denial also goes before each
// answer that takes the same scripts under a condition. The scripts in running keep their answers as such exceptions.
func withDenial(answers []answer, denial answer, running []string) (out []answer) {
	if denial.exact && slices.Contains(running, denial.zone) {
		return answers
	}
	for i, a := range answers {
		if i < len(answers)-1 && !wouldExempt(a, denial) {
			out = append(out, a)
			continue
		}
		for _, script := range running {
			isDenied := !a.exact && strings.HasPrefix(script, a.zone) && denial.Pattern.Matches(script) && a.Pattern.Matches(script)
			usesCaptures := capture.MatchString(a.Location+a.Rewrite) || slices.ContainsFunc(a.files, candidate.hasCapture)
			if isDenied && !usesCaptures { // the exception's pattern has none
				exception := a
				exception.Pattern = pattern.Exact(script)
				out = append(out, exception)
			}
		}
		own := denial
		if own.When = a.When; denial.hasCondition() {
			own.When = a.When.With(draft.Target, denial.When.Raw[draft.Target])
		}
		out = append(out, own, a)
	}
	return out
}

// wouldExempt reports whether an earlier answer would keep a denial from holding for scripts that it does not run either.
func wouldExempt(a, denial answer) bool {
	switch {
	case !a.hasCondition(): // it has a denial of its own if it needs one
		return false
	case a.Status >= 400, a.runsNamedScript():
		return false
	case !a.exact && a.Pattern == nil: // it also gets the requests for the other names
		return false
	}
	return a.patterns.Overlap(a.zonePaths(), a.Pattern, denial.Pattern)
}

// hasIdleScripts reports whether an answer takes scripts with an ending, and neither runs nor rejects them.
func hasIdleScripts(a answer, ending string, earlier []answer) bool {
	named := a.patterns.Compiled(pattern.Quote(ending) + "$")
	switch {
	case a.Status >= 400, a.runsNamedScript():
		return false
	case a.hasCondition(): // a later answer has the other requests for the same scripts, and may run them
		return false
	case a.exact && !named.Matches(a.zone), !a.exact && !a.patterns.Overlap(a.zonePaths(), a.Pattern, named):
		return false
	}
	return !getsNoScripts(a, named, earlier)
}

// getsOtherNames reports whether an answer also gets the requests for its scripts' directories, and those with PATH_INFO.
func getsOtherNames(a answer, ending string) bool {
	if a.Pattern == nil {
		return !a.exact
	}
	gets := func(names, script string) bool {
		paths := a.patterns.Compiled(names).Origins(script, a.zone, a.Pattern)
		return paths != nil && a.patterns.Covers(a.Pattern, a.zonePaths(), paths)
	}
	return gets("^(.*)/$", "${1}/index"+path.Ext(ending)) && gets("^(.*)"+pattern.Quote(ending)+"/", "${1}"+ending)
}

// scriptsAmong returns a pattern for the paths of an answer that have an ending, and for none of another location, whose scripts may
// have to run. It returns nil if it finds no such pattern, as for an expression with \b.
func scriptsAmong(a answer, ending string) *pattern.Pattern {
	zone, all := a.zonePaths(), a.patterns.Compiled(pattern.Quote(ending)+"$")
	switch {
	case a.Pattern == nil:
		return all
	case a.patterns.Covers(a.patterns.Compiled(pattern.Quote(path.Ext(ending))+"$"), zone, a.Pattern):
		return a.Pattern
	}
	found := a.patterns.Compiled("^(.*)"+all.Source).Origins("${1}"+ending, a.zone, a.Pattern) // it may match too much
	if found != nil && a.patterns.Covers(a.Pattern, zone, found) {
		return found
	}
	return a.patterns.Both(zone, a.Pattern, all)
}

func (a answer) hasCondition() bool { return draft.Key(a.When) != draft.Key(draft.When{}) }

// runsNamedScript reports whether nginx runs the script that the client's path names.
func (a answer) runsNamedScript() bool {
	if own := slices.IndexFunc(a.files, candidate.isOwnScript); own >= 0 {
		return !slices.Contains(a.files[:own], candidate{path: a.base + vPath}) // otherwise it sends the source
	}
	return len(a.files) > 0 && a.files[0].isScript && a.uri == vPath && !a.runsOtherScript // as in an alias
}
