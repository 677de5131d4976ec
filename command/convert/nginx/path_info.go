package nginx

import (
	"regexp"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A route gives a script what follows its name in the candidate. With a fixed SCRIPT_FILENAME, nothing follows it there.

// fixedScript returns the candidate for a fixed script that many paths run. It reports if that lacks a part of the path.
func fixedScript(r request, script string) (string, []draft.Note) {
	paths, d, info := r.presentPaths(), r.scope.param("SCRIPT_FILENAME"), r.scope.param("PATH_INFO").Arg(1)
	if r.exact && r.uri == vPath {
		paths = []*pattern.Pattern{pattern.Exact(r.zone)}
	}
	const remedy = ", because its file is fixed: check that it reads REQUEST_URI, or name the file with $fastcgi_script_name"
	switch {
	case info == "$uri", info == "$fastcgi_script_name":
		return script + r.uri, nil
	case d == nil, !r.patterns.Overlap(append(paths, withPathInfo)...) && !splitsElsewhere(r.patterns, r.scope, paths):
		return script, nil
	case r.uri == vPath && r.patterns.Covers(r.patterns.Compiled("^"+pattern.Quote(script)+"(?:/|$)"), paths...):
		return vPath, nil
	case strings.Contains(info, "$") && !r.scope.losesPathInfo():
		return script, []draft.Note{note(d, "the script gets no PATH_INFO"+remedy)}
	case strings.Contains(r.lead(r.uri), script):
		return script, []draft.Note{note(d, "SCRIPT_NAME is the script's path without what follows it, and so is DOCUMENT_URI"+remedy)}
	}
	return script, nil // addScriptName reports that the request's path is another one
}

// checkScriptInAlias reports a fallback with PATH_INFO whose script has a second name below an alias. The route would find the script
// there, before its fallback.
func (r request) checkScriptInAlias(d *directive, own, fallback answer) []draft.Note {
	alias := r.scope.alias()
	if alias == nil || alias.re != nil || r.exact || own.Scripts != nil || len(own.files) == 0 || len(fallback.Scripts) == 0 || len(fallback.files) == 0 {
		return nil
	}
	script, last := fallback.Scripts[0], fallback.files[len(fallback.files)-1]
	path := strings.TrimSuffix(alias.path, "/") + script + "/a"
	if !last.isScript || isFixed(last.path) || !strings.HasPrefix(path, r.zone) || r.server.locationOf(path) != r.scope.location() {
		return nil
	}
	return []draft.Note{note(d, path+" gets the PATH_INFO /a, where nginx passes the fallback's: if the site has such links, give the location for scripts these paths too")}
}

var (
	scriptAndPathInfo = pattern.Must(`^(.*\.php)/.*$`)
	// afterOrdinaryScript matches a path with PATH_INFO whose first script a wildcard finds.
	// Before that script, no name begins with a dot, and none has ".p", which could be the extension of an earlier one.
	afterOrdinaryScript = pattern.Must(`^([^.]|[^/]\.[^p])*[^/.]\.php/`)
)

// matchesByPathInfo reports whether an answer may get a script with PATH_INFO, but not its own path. So `/api/.*\.php$` gets "/a.php/api/b.php".
func matchesByPathInfo(a answer) bool {
	if a.Pattern == nil {
		return false
	}
	ofOwnScripts := scriptAndPathInfo.Origins("${1}", a.zone, a.Pattern)
	return ofOwnScripts == nil || !a.patterns.Covers(ofOwnScripts, a.zonePaths(), a.Pattern, afterOrdinaryScript)
}

// group matches a group in an expression, which may have others within it.
const group = `\((?:[^()]|\([^()]*\))*\)`

var (
	// twoGroups matches an expression that has nothing before, between or after its groups.
	twoGroups = regexp.MustCompile(`^\^?` + group + group + `\??\$?$`)
	// beginsWithGroup matches one that has nothing before its first capture.
	beginsWithGroup = regexp.MustCompile(`^(\(\?[a-zA-Z]+\)|\^|\\A)*\((\?P?<\w|[^?])`)
	// takesTheRest matches one that goes on to the end of the path.
	takesTheRest = regexp.MustCompile(`(\$|\.[*+]\)\??)$`)
	// endsLikeScript matches the name of a script, also if an expression does not escape its dot.
	endsLikeScript     = pattern.Must(`(?i)(php\d*|` + strings.Join(scriptExtensions, "|") + `)$`)
	mentionsScript     = pattern.Must(`(?i)\.(` + strings.Join(scriptExtensions, "|") + `)`)
	withoutDoubleSlash = pattern.Must(`^(/[^/]+)*/?$`)
)

// splitOf returns the pattern of a fastcgi_split_path_info, or nil if it has no form in RE2.
func splitOf(d *directive) *pattern.Pattern {
	p, _ := pattern.FromPCRE(strings.ReplaceAll(d.Arg(0), "(?U)", ""), false) // the flag only chooses among several scripts in a path
	return p
}

// splitsElsewhere reports whether fastcgi_split_path_info may divide one of some paths elsewhere than after the name of a script.
func splitsElsewhere(patterns *pattern.Comparer, s *scope, paths []*pattern.Pattern) bool {
	d := s.last("fastcgi_split_path_info")
	if d == nil {
		return false
	}
	split := splitOf(d)
	if split == nil {
		return true
	}
	script, rest := split.Group(1), split.Group(2)
	keepsWholePath := twoGroups.MatchString(d.Arg(0)) && takesTheRest.MatchString(d.Arg(0)) && patterns.Covers(patterns.Compiled("^"+script+rest+"$"), split)
	isUsual := keepsWholePath && patterns.Covers(endsLikeScript, patterns.Compiled("^"+script+"$"))
	return !isUsual && patterns.Overlap(append(paths, split, withoutDoubleSlash)...)
}

// problemOfSplit says why $fastcgi_script_name may name another file than the script in a request's path, or returns "".
func problemOfSplit(r request) string {
	if !splitsElsewhere(r.patterns, r.scope, r.presentPaths()) {
		return ""
	}
	d := r.scope.last("fastcgi_split_path_info")
	switch split := splitOf(d); {
	case split == nil: // checkSplit reports it
	case !r.patterns.Overlap(mentionsScript, r.patterns.Compiled("^"+split.Group(1)+"$")):
		return `fastcgi_split_path_info ends the script's name at no usual extension: write ^(.+?\.php)(/.*)$ if that is meant`
	case !beginsWithGroup.MatchString(d.Arg(0)) || !r.patterns.Covers(r.patterns.Compiled("^"+split.Group(1)), split):
		return "fastcgi_split_path_info leaves out the beginning of the script's path: use a location with a prefix and an alias, and SCRIPT_FILENAME $request_filename"
	}
	return ""
}

// checkSplit reports a fastcgi_split_path_info that gives a script another name or PATH_INFO than a route does.
func checkSplit(r request) []draft.Note {
	switch d := r.scope.last("fastcgi_split_path_info"); {
	case splitsElsewhere(r.patterns, r.scope, r.presentPaths()):
		return []draft.Note{note(d, `PATH_INFO is what follows the script's name, although this line divides the path elsewhere: write ^(.+?\.php)(/.*)$ if that is meant`)}
	case d != nil && strings.HasPrefix(r.scope.last("fastcgi_index").Arg(0), "/") && r.patterns.Overlap(append(r.presentPaths(), withPathInfo)...):
		return []draft.Note{note(r.scope.last("fastcgi_index"), "a path such as /a.php/ gets the PATH_INFO /, where nginx appends this name: remove its first slash")}
	case d == nil, isFixed(r.uri), !r.patterns.Overlap(r.pattern, r.patterns.Compiled(`\.php[^/.]+$`)):
	case splitOf(d).Matches("/a.phpb") && !r.patterns.Covers(scriptPath, r.pattern): // the first case has taken a line without a pattern
		return []draft.Note{note(d, "PATH_INFO begins only at a slash after the script's name: check that no link continues a name such as index.php without one")}
	}
	return nil
}
