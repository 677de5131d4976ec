package request

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

var ScriptEnd = regexp.MustCompile(`^[^$]*?\.php(/|\$|$)`)

var (
	ScriptExtensions = strings.Fields("php php5 php7 phtml phar cgi fcgi pl py")
	ScriptPath       = pattern.Must(`(?i)\.(php\d|` + strings.Join(ScriptExtensions, "|") + `)($|/)`)
	WithPathInfo     = pattern.Must(`[.]php/`)
)

// PresentPaths returns the patterns that a request's present path matches.
func (r Request) PresentPaths() []*pattern.Pattern {
	switch r.URI {
	case tmpl.Path:
		return []*pattern.Pattern{r.ZonePaths(), r.Pattern}
	case r.LocatedAs:
		return []*pattern.Pattern{r.Paths(), r.Scope.Location().Regex}
	}
	return []*pattern.Pattern{r.Paths()}
}

var EndsWithScript = pattern.Must(`(?i)\.php$`)

// A location for scripts tests a file with try_files or with if. Whether "/a.php/b" passes depends on the name that it tests.

// LeavesOutPathInfo reports whether a name ends with the script, even if the path continues after that.
func LeavesOutPathInfo(r Request, name string) bool {
	if r.Scope.HandlerInForce() == nil {
		return false
	}
	if r.Scope.EndsInScriptName(name) {
		return r.Scope.Last("fastcgi_split_path_info") != nil
	}
	value := r.Expand(name)
	if tmpl.LastVariable(name) == "" || !tmpl.Capture.MatchString(value) || strings.Contains(value, r.URI) {
		return false // only a capture at its end can have cut the path short
	}
	return r.Patterns.Covers(EndsWithScript, r.TextsOf(value))
}

// RunsIndexForDirectory reports whether fastcgi_index may name the script of a request, and no test changes or rejects its path.
func RunsIndexForDirectory(r Request, filename *site.Directive) bool {
	hasIndex := r.Scope.RunsIndexes() && r.Scope.Last("fastcgi_index") != nil && r.Scope.EndsInScriptName(filename.Arg(1))
	tries := r.Scope.Own["try_files"]
	isTested := tries != nil && !r.OnlyFiles
	if known, isKnown := r.KnownPath(); isKnown {
		return hasIndex && site.OrdinaryDirectory.Matches(known) && (!isTested || slices.Contains(tries[0].Args, "$uri/"))
	}
	return hasIndex && !isTested && r.Patterns.Overlap(append(r.PresentPaths(), site.OrdinaryDirectory)...)
}

// ContinuesAfterScript reports whether a location for scripts tests a new path such as "/index.php/a", which names no file.
func ContinuesAfterScript(r Request, name string) bool {
	if r.Scope.HandlerInForce() == nil || r.IsIndex || !strings.Contains(r.URI, ".php") || LeavesOutPathInfo(r, name) {
		return false
	}
	return strings.Contains(r.Expand(name), r.URI) && r.Patterns.Covers(WithPathInfo, r.Paths())
}

// testsDirectoryAsFile reports whether a location for scripts looks only for a file at the path of a directory. $uri lacks fastcgi_index.
func (r Request) testsDirectoryAsFile(names []string) bool {
	isOwnPath := r.Scope.HandlerInForce() != nil && r.Scope.Alias() == nil && !slices.Contains(names, "$uri/")
	return isOwnPath && strings.HasSuffix(r.Settled(r.URI), "/")
}

// PossibleCandidates returns the candidates of try_files that may name a file, and whether all of them have been dropped.
func PossibleCandidates(r Request, names []string) (possible []string, isNoneLeft bool) {
	possible = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return ContinuesAfterScript(r, name) || (name == "$uri" || name == "$document_uri") && r.testsDirectoryAsFile(names)
	})
	return possible, len(possible) == 0 && len(names) > 0
}

// WithoutLostPathInfo ends the path of a candidate after its script, as "$fastcgi_script_name" does with a new path. The script
// then gets PATH_INFO only from a variable that set has filled before.
func WithoutLostPathInfo(r, named Request, name string) Request {
	info := r.Scope.Param("PATH_INFO").Arg(1)
	if r.URI == tmpl.Path || !LeavesOutPathInfo(r, name) || info != "" && info != "$fastcgi_path_info" {
		return named
	}
	if script, continues := strings.CutSuffix(ScriptEnd.FindString(r.Lead(named.URI)), "/"); continues {
		named.URI = script
	}
	return named
}

// UseMountedForm is the remedy for the forms that routes cannot follow. The manual's form runs the scripts of its directory.
const UseMountedForm = `write the locations as the manual does in "An application below a path"`

// OrMountedForm returns a remedy, or UseMountedForm if the request's location has a directory of its own, and a location for its scripts.
func (r Request) OrMountedForm(remedy string) string {
	l := cmp.Or(r.Scope.Alias(), r.Scope.Location())
	runsItsScripts := func(o *site.Scope) bool {
		return site.PassesToFastCGI(o) && (o.Parent == l || len(l.Path) > 1 && strings.HasPrefix(o.Regex.Lead, l.Path))
	}
	if l != r.Server.Scope && l.Own["root"] != nil && slices.ContainsFunc(slices.Concat(l.Regexes, r.Server.Regexes), runsItsScripts) {
		return UseMountedForm
	}
	return remedy
}

// LeavesToMountZone reports whether a location for "/app/" has no use in the zone "/", because clients' paths and their indexes
// get it only in the zone "/app/".
func (r Request) LeavesToMountZone(l *site.Scope) bool {
	dir := l.DirOfCapturedScripts()
	isClientsPath := r.URI == tmpl.Path || r.IsOwnIndex()
	return isClientsPath && !r.Exact && len(dir) > len(r.Zone) && r.Found.hasZoneBelow(dir) && strings.HasPrefix(l.Regex.Lead, dir)
}

// WithRestForCapture writes the capture that names a script as what follows the zone's prefix.
func WithRestForCapture(r Request) Request {
	l := r.Scope.Location()
	dir := l.DirOfCapturedScripts()
	isLastMatch := r.URI == r.LocatedAs && l.Script.OnlyTestsFiles() // so no later expression has replaced $1
	if dir == "" || !isLastMatch || !strings.HasPrefix(r.URI, tmpl.Path) || !strings.HasPrefix(r.Zone, dir) || tmpl.IsFixed(r.Variables["1"]) {
		return r
	}
	r, rest := r.After(l.Regex.LeadOfTail())
	return r.Set("1", rest)
}

// BeginsWith reports whether the clients' paths begin with a template such as "/a/${1}", as they do for the pattern "^/a/(.+)".
func (r Request) BeginsWith(template string) bool {
	lead, ok := strings.CutSuffix(template, "${1}")
	source := r.Pattern.Text()
	if strings.HasPrefix(source, "(.+") || strings.HasPrefix(source, "(.*") { // its first match is at the beginning
		source = "^" + source
	}
	group, hasLead := strings.CutPrefix(source, "^"+regexp.QuoteMeta(lead)+"(")
	return ok && hasLead && r.URI == tmpl.Path && !strings.HasPrefix(group, "?:")
}

const GiveScriptsALocation = `: move fastcgi_pass into a location for \.php$`
