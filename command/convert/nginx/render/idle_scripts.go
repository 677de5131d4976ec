package render

import (
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A script is idle if its own path gets a location that does not run it. Sites rely on that for uploads. A route with a wildcard in
// fastcgi.scripts would still run such a script as an index, with PATH_INFO, or at a new path that skips its location. So idle scripts
// get a denial, which the proxy applies to all their names. A condition on the target leaves the other requests their answers.

// DenyIdleScripts adds the denials to the answers of a server's zones.
// Needed by: index index.php; location ~ ^/uploads/.*\.php$ { } location ~ \.php$ { include fastcgi.conf; fastcgi_pass php:9000; }
func DenyIdleScripts(zones []*draft.Zone, answers [][]answer.Answer) {
	var endings, running []string
	byPrefix := map[string][]answer.Answer{}
	for i, z := range zones {
		for _, a := range answers[i] {
			endings, running = append(endings, a.WildcardEndings()...), append(running, a.FixedScripts()...)
		}
		if !z.Exact {
			byPrefix[z.Path] = answers[i]
		}
	}
	endings, running = site.Unique(endings), site.Unique(running)
	slices.SortStableFunc(endings, func(a, b string) int { return len(a) - len(b) }) // a denial for ".php" may make one for "/index.php" needless
	for i, z := range zones {
		prefix := z.Path // whose answers get the directories of this zone's scripts
		for prefix != "" && byPrefix[prefix] == nil {
			prefix = prefix[:len(prefix)-1]
		}
		for _, ending := range endings {
			isFoundNearby := slices.ContainsFunc(byPrefix[prefix], func(o answer.Answer) bool { return findsScriptsByClientsPath(o, ending) })
			var out []answer.Answer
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

// findsScriptsByClientsPath reports whether an answer's route may run scripts with an ending as an index, or with PATH_INFO.
func findsScriptsByClientsPath(a answer.Answer, ending string) bool {
	switch {
	case !slices.Contains(a.WildcardEndings(), ending), !strings.HasPrefix(a.URI, tmpl.Path):
		return false
	case a.RunsNamedScript():
		return testsPathInfoToo(a.From) && a.Patterns.Overlap(a.ZonePaths(), a.Pattern, request.WithPathInfo)
	}
	return true
}

// testsPathInfoToo reports whether a location for scripts looks for the file "/a.php/b.php". Otherwise nginx lets PHP run "/a.php" for that path.
func testsPathInfoToo(s *site.Scope) bool {
	d := s.Last("fastcgi_split_path_info")
	splits := d != nil && answer.SplitOf(d) != nil && answer.SplitOf(d).Matches("/a.php/b")
	return slices.ContainsFunc(slices.Concat(s.Own["try_files"], s.Own["if"]), func(test *site.Directive) bool {
		isOfFile := test.Name == "try_files" || strings.HasSuffix(test.Arg(0), "-f") || strings.HasSuffix(test.Arg(0), "-e")
		return isOfFile && (!splits || !slices.ContainsFunc(answer.TestedNames(test), s.EndsInScriptName))
	})
}

// denialFor returns the denial for an answer's idle scripts with an ending. isFoundNearby says that a route of its zone finds such scripts by the client's path.
func denialFor(a answer.Answer, earlier []answer.Answer, ending string, isFoundNearby bool) (denial answer.Answer, isNeeded bool) {
	detours := a.Found.DetoursTo(a.First, ending)
	runsInOwnRoute := slices.Contains(a.WildcardEndings(), ending) && !a.MayRunUploads() && slices.ContainsFunc(a.Files, answer.Candidate.IsOwnFile)
	// An earlier route may take "/a.php/b" although this answer has "/a.php".
	takesTheirPathInfo := func(o answer.Answer) bool {
		return o.RunsNamedScript() && findsScriptsByClientsPath(o, ending) && matchesByPathInfo(o)
	}
	switch {
	case !isFoundNearby && detours == nil: // no route could run them
		return answer.Answer{}, false
	case !hasIdleScripts(a, ending, earlier):
		return answer.Answer{}, false
	case !runsInOwnRoute && detours == nil && getsOtherNames(a, ending) && !slices.ContainsFunc(earlier, takesTheirPathInfo): // no other route gets a request for them
		return answer.Answer{}, false
	}
	denial = answer.Answer{Patterns: a.Patterns, Found: a.Found, Zone: a.Zone, Exact: a.Exact, From: a.From, First: a.First}
	denial.At, denial.Cites, denial.Hint, denial.Status = a.At, a.Cites, a.Hint+"-scripts", 403
	which, remedy := "its scripts", "remove the route if they may run"
	if !a.Exact {
		if denial.Pattern = scriptsAmong(a, ending); denial.Pattern == nil {
			denial.Pattern, remedy = a.Pattern, "the route may deny the location's other files too, so limit its pattern to scripts"
		}
	}
	if !runsInOwnRoute { // otherwise that route lists the scripts as indexes, and would run them by their own paths too
		which += " under other names, such as an index, /a.php/b or a new path"
		extension := path.Ext(ending)
		denial.When = denial.When.With(draft.Target, slices.Concat(draft.List{indirectTarget(extension)}, detours))
	}
	n := site.DenialNote(a.First.Directive, "only those for "+which+", because nginx does not run them here: "+remedy)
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
func withDenial(answers []answer.Answer, denial answer.Answer, running []string) (out []answer.Answer) {
	if denial.Exact && slices.Contains(running, denial.Zone) {
		return answers
	}
	for i, a := range answers {
		if i < len(answers)-1 && !wouldExempt(a, denial) {
			out = append(out, a)
			continue
		}
		for _, script := range running {
			isDenied := !a.Exact && strings.HasPrefix(script, a.Zone) && denial.Pattern.Matches(script) && a.Pattern.Matches(script)
			usesCaptures := tmpl.Capture.MatchString(a.Location+a.Rewrite) || slices.ContainsFunc(a.Files, answer.Candidate.HasCapture)
			if isDenied && !usesCaptures { // the exception's pattern has none
				exception := a
				exception.Pattern = pattern.Exact(script)
				out = append(out, exception)
			}
		}
		own := denial
		if own.When = a.When; denial.HasCondition() {
			own.When = a.When.With(draft.Target, denial.When.Raw[draft.Target])
		}
		out = append(out, own, a)
	}
	return out
}

// wouldExempt reports whether an earlier answer would keep a denial from holding for scripts that it does not run either.
func wouldExempt(a, denial answer.Answer) bool {
	switch {
	case !a.HasCondition(): // it has a denial of its own if it needs one
		return false
	case a.Status >= 400, a.RunsNamedScript():
		return false
	case !a.Exact && a.Pattern == nil: // it also gets the requests for the other names
		return false
	}
	return a.Patterns.Overlap(a.ZonePaths(), a.Pattern, denial.Pattern)
}

// hasIdleScripts reports whether an answer takes scripts with an ending, and neither runs nor rejects them.
func hasIdleScripts(a answer.Answer, ending string, earlier []answer.Answer) bool {
	named := a.Patterns.Compiled(pattern.Quote(ending) + "$")
	switch {
	case a.Status >= 400, a.RunsNamedScript():
		return false
	case a.HasCondition(): // a later answer has the other requests for the same scripts, and may run them
		return false
	case a.Exact && !named.Matches(a.Zone), !a.Exact && !a.Patterns.Overlap(a.ZonePaths(), a.Pattern, named):
		return false
	}
	return !getsNoScripts(a, named, earlier)
}

// getsNoScripts reports whether one of the answers before a runs or rejects all of its paths that name a script, whenever a's condition holds.
func getsNoScripts(a answer.Answer, named *pattern.Pattern, earlier []answer.Answer) bool {
	return slices.ContainsFunc(earlier, func(o answer.Answer) bool {
		return (o.Status >= 400 || o.RunsNamedScript()) && o.When.Covers(a.When) && a.Patterns.Covers(o.Pattern, a.ZonePaths(), a.Pattern, named)
	})
}

// getsOtherNames reports whether an answer also gets the requests for its scripts' directories, and those with PATH_INFO.
func getsOtherNames(a answer.Answer, ending string) bool {
	if a.Pattern == nil {
		return !a.Exact
	}
	gets := func(names, script string) bool {
		paths := a.Patterns.Compiled(names).Origins(script, a.Zone, a.Pattern)
		return paths != nil && a.Patterns.Covers(a.Pattern, a.ZonePaths(), paths)
	}
	return gets("^(.*)/$", "${1}/index"+path.Ext(ending)) && gets("^(.*)"+pattern.Quote(ending)+"/", "${1}"+ending)
}

// scriptsAmong returns a pattern for the paths of an answer that have an ending, and for none of another location, whose scripts may
// have to run. It returns nil if it finds no such pattern, as for an expression with \b.
func scriptsAmong(a answer.Answer, ending string) *pattern.Pattern {
	zone, all := a.ZonePaths(), a.Patterns.Compiled(pattern.Quote(ending)+"$")
	switch {
	case a.Pattern == nil:
		return all
	case a.Patterns.Covers(a.Patterns.Compiled(pattern.Quote(path.Ext(ending))+"$"), zone, a.Pattern):
		return a.Pattern
	}
	found := a.Patterns.Compiled("^(.*)"+all.Source).Origins("${1}"+ending, a.Zone, a.Pattern) // it may match too much
	if found != nil && a.Patterns.Covers(a.Pattern, zone, found) {
		return found
	}
	return a.Patterns.Both(zone, a.Pattern, all)
}

var (
	scriptAndPathInfo = pattern.Must(`^(.*\.php)/.*$`)
	// afterOrdinaryScript matches a path with PATH_INFO whose first script a wildcard finds.
	// Before that script, no name begins with a dot, and none has ".p", which could be the extension of an earlier one.
	afterOrdinaryScript = pattern.Must(`^([^.]|[^/]\.[^p])*[^/.]\.php/`)
)

// matchesByPathInfo reports whether an answer may get a script with PATH_INFO, but not its own path. So `/api/.*\.php$` gets "/a.php/api/b.php".
func matchesByPathInfo(a answer.Answer) bool {
	if a.Pattern == nil {
		return false
	}
	ofOwnScripts := scriptAndPathInfo.Origins("${1}", a.Zone, a.Pattern)
	return ofOwnScripts == nil || !a.Patterns.Covers(ofOwnScripts, a.ZonePaths(), a.Pattern, afterOrdinaryScript)
}
