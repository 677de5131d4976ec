package nginx

import (
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A location for scripts tests a file with try_files or with if. Whether "/a.php/b" passes depends on the name that it tests.

// testedNames returns the arguments of an if or of try_files that name files.
func testedNames(d *directive) []string {
	if d.Name == "try_files" {
		return d.Args[:len(d.Args)-1]
	}
	return []string{d.Arg(1)}
}

// allowsPathInfo reports whether a test finds "/a.php" for "/a.php/b".
func allowsPathInfo(r request, d *directive) bool {
	return slices.ContainsFunc(testedNames(d), func(name string) bool { return leavesOutPathInfo(r, name) })
}

// leavesOutPathInfo reports whether a name ends with the script, even if the path continues after that.
func leavesOutPathInfo(r request, name string) bool {
	if r.scope.handlerInForce() == nil {
		return false
	}
	if r.scope.endsInScriptName(name) {
		return r.scope.last("fastcgi_split_path_info") != nil
	}
	value := r.expand(name)
	if lastVariable(name) == "" || !capture.MatchString(value) || strings.Contains(value, r.uri) {
		return false // only a capture at its end can have cut the path short
	}
	return r.patterns.Covers(endsWithScript, r.textsOf(value))
}

// testsPathInfoToo reports whether a location for scripts looks for the file "/a.php/b.php". Otherwise nginx lets PHP run "/a.php" for that path.
func (s *scope) testsPathInfoToo() bool {
	d := s.last("fastcgi_split_path_info")
	splits := d != nil && splitOf(d) != nil && splitOf(d).Matches("/a.php/b")
	return slices.ContainsFunc(slices.Concat(s.own["try_files"], s.own["if"]), func(test *directive) bool {
		isOfFile := test.Name == "try_files" || strings.HasSuffix(test.Arg(0), "-f") || strings.HasSuffix(test.Arg(0), "-e")
		return isOfFile && (!splits || !slices.ContainsFunc(testedNames(test), s.endsInScriptName))
	})
}

// needsMoreThanASlash reports whether fastcgi_split_path_info splits "/a.php/b", but not "/a.php/".
func (s *scope) needsMoreThanASlash() bool {
	d := s.last("fastcgi_split_path_info")
	if d == nil {
		return false
	}
	p, err := pattern.FromPCRE(d.Arg(0), false)
	return err == nil && p.Matches("/a.php/b") && !p.Matches("/a.php/")
}

// endsInScriptName reports whether a name ends in $fastcgi_script_name, or in a variable that the location has set to that.
func (s *scope) endsInScriptName(name string) bool {
	last := lastVariable(name)
	for _, d := range slices.Backward(s.location().own["set"]) {
		if nameOf(d.Arg(0)) == last {
			last = lastVariable(d.Arg(1))
		}
	}
	return last == "fastcgi_script_name"
}

// lastVariable returns the name of the variable with which a text ends, or "".
func lastVariable(text string) string {
	all := variable.FindAllString(text, -1)
	if all == nil || !strings.HasSuffix(text, all[len(all)-1]) {
		return ""
	}
	return nameOf(all[len(all)-1])
}

// acceptsDirectories reports whether a directory may pass a test.
func (s *scope) acceptsDirectories(d *directive) bool {
	if d.Name == "if" && strings.HasSuffix(d.Arg(0), "-e") {
		return true
	}
	return s.last("fastcgi_index") != nil && slices.ContainsFunc(testedNames(d), s.endsInScriptName)
}

var unescapedDot = regexp.MustCompile(`(\w)\.php`)

// matchesDirectories reports whether a pattern is meant for directories too. Drupal's "^/update.php" is not.
func matchesDirectories(patterns *pattern.Comparer, p *pattern.Pattern) bool {
	return patterns.Overlap(patterns.Compiled(unescapedDot.ReplaceAllString(p.Source, `$1\.php`)), ordinaryDirectory)
}

// runsIndexForDirectory reports whether fastcgi_index may name the script of a request, and no test changes or rejects its path.
func runsIndexForDirectory(r request, filename *directive) bool {
	hasIndex := r.scope.runsIndexes() && r.scope.last("fastcgi_index") != nil && r.scope.endsInScriptName(filename.Arg(1))
	tries := r.scope.own["try_files"]
	isTested := tries != nil && !r.onlyFiles
	if known, isKnown := r.knownPath(); isKnown {
		return hasIndex && ordinaryDirectory.Matches(known) && (!isTested || slices.Contains(tries[0].Args, "$uri/"))
	}
	return hasIndex && !isTested && r.patterns.Overlap(append(r.presentPaths(), ordinaryDirectory)...)
}

// continuesAfterScript reports whether a location for scripts tests a new path such as "/index.php/a", which names no file.
func continuesAfterScript(r request, name string) bool {
	if r.scope.handlerInForce() == nil || r.isIndex || !strings.Contains(r.uri, ".php") || leavesOutPathInfo(r, name) {
		return false
	}
	return strings.Contains(r.expand(name), r.uri) && r.patterns.Covers(withPathInfo, r.paths())
}

// testsDirectoryAsFile reports whether a location for scripts looks only for a file at the path of a directory. $uri lacks fastcgi_index.
func (r request) testsDirectoryAsFile(names []string) bool {
	isOwnPath := r.scope.handlerInForce() != nil && r.scope.alias() == nil && !slices.Contains(names, "$uri/")
	return isOwnPath && strings.HasSuffix(r.settled(r.uri), "/")
}

// possibleCandidates returns the candidates of try_files that may name a file, and whether all of them have been dropped.
func possibleCandidates(r request, names []string) (possible []string, isNoneLeft bool) {
	possible = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return continuesAfterScript(r, name) || (name == "$uri" || name == "$document_uri") && r.testsDirectoryAsFile(names)
	})
	return possible, len(possible) == 0 && len(names) > 0
}

// withoutLostPathInfo ends the path of a candidate after its script, as "$fastcgi_script_name" does with a new path. The script
// then gets PATH_INFO only from a variable that set has filled before.
func withoutLostPathInfo(r, named request, name string) request {
	info := r.scope.param("PATH_INFO").Arg(1)
	if r.uri == vPath || !leavesOutPathInfo(r, name) || info != "" && info != "$fastcgi_path_info" {
		return named
	}
	if script, continues := strings.CutSuffix(scriptEnd.FindString(r.lead(named.uri)), "/"); continues {
		named.uri = script
	}
	return named
}

// passesOnlyIf reports whether "/a.php/b" or a directory may pass a location's if, and fail its try_files. nginx then
// has three answers, and a route has two: one if it finds a script, and one if it does not.
func passesOnlyIf(r request, test *directive) bool {
	tries := r.scope.own["try_files"]
	if tries == nil {
		return false
	}
	if allowsPathInfo(r, test) && !allowsPathInfo(r, tries[0]) {
		return true
	}
	findsDirectories := r.scope.acceptsDirectories(tries[0]) || slices.Contains(tries[0].Args, "$uri/")
	return r.scope.runsIndexes() && r.scope.acceptsDirectories(test) && !findsDirectories
}
