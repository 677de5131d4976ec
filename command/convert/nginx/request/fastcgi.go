package request

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

var (
	ScriptExtensions = strings.Fields("php php5 php7 phtml phar cgi fcgi pl py")
	ScriptPath       = pattern.Must(`(?i)\.(php\d|` + strings.Join(ScriptExtensions, "|") + `)($|/)`)
	WithPathInfo     = pattern.Must(`[.]php/`)
	EndsWithScript   = pattern.Must(`(?i)\.php$`)
	ScriptEnd        = regexp.MustCompile(`^[^$]*?\.php(/|\$|$)`) // finds a template's fixed beginning, up to the name of a script
)

// These are remedies for the forms that routes cannot follow.
const (
	UseMountedForm       = `write the locations as the manual does in "An application below a path"`
	GiveScriptsALocation = `: move fastcgi_pass into a location for \.php$`
)

// LeavesOutPathInfo reports whether a name that try_files or an if tests ends with the script, so that "/a.php/b" passes.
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
// Needed by: location / { fastcgi_index index.php; include fastcgi.conf; fastcgi_pass unix:/s; }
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
// Needed by: rewrite ^/a(.*) /index.php/a$1; location ~ \.php { try_files $uri =404; fastcgi_pass unix:/s; }
func ContinuesAfterScript(r Request, name string) bool {
	if r.Scope.HandlerInForce() == nil || r.IsIndex || !strings.Contains(r.URI, ".php") || LeavesOutPathInfo(r, name) {
		return false
	}
	return strings.Contains(r.Expand(name), r.URI) && r.Patterns.Covers(WithPathInfo, r.Paths())
}

// testsDirectoryAsFile reports whether a location for scripts looks only for a file at the path of a directory. $uri lacks fastcgi_index.
// Needed by: location = /a/ { try_files $uri =404; fastcgi_index index.php; fastcgi_pass unix:/s; }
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
// Needed by: rewrite ^ /a.php/b; location / { fastcgi_split_path_info ^(.+\.php)(/.*)$; try_files $fastcgi_script_name =404; fastcgi_pass unix:/s; }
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
	isInMountZone := dir != "" && strings.HasPrefix(r.URI, tmpl.Path) && strings.HasPrefix(r.Zone, dir)
	if !isInMountZone || !isLastMatch || tmpl.IsFixed(r.Variables["1"]) {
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

// CheckDirectoryCandidate reports that a location for scripts does not run a directory's fastcgi_index before its fallback.
// Needed by: location / { try_files $uri $uri/ /a.php; fastcgi_index index.php; fastcgi_pass unix:/s; }
func CheckDirectoryCandidate(r Request, name string) []draft.Note {
	d := r.Scope.Own["try_files"][0]
	if r.Scope.Last("fastcgi_index") == nil || slices.Contains(d.Args, "=404") || !r.Patterns.Overlap(append(r.PresentPaths(), site.OrdinaryDirectory)...) {
		return nil
	}
	return []draft.Note{site.Note(d, "the candidate "+name+" is left out, so a directory does not run its fastcgi_index"+GiveScriptsALocation)}
}

// CheckOtherScript is for a location whose SCRIPT_FILENAME is fixed. The proxy also gives that script the headers of the route
// that matches the script's own path, and nginx does not.
// Needed by: location /a/ { fastcgi_param SCRIPT_FILENAME /r/b.php; fastcgi_pass unix:/s; } location = /b.php { expires 1h; }
func CheckOtherScript(r Request, d *site.Directive, script string) []draft.Note {
	l := r.Server.LocationOf(script)
	own := headerLines(r.Scope)
	isForeign := func(d *site.Directive) bool {
		return !slices.ContainsFunc(own, func(o *site.Directive) bool { return o.Name == d.Name && slices.Equal(o.Args, d.Args) })
	}
	if !slices.ContainsFunc(headerLines(l), isForeign) || l.RefusesAll() || !l.MayLendHeaders() {
		return nil
	}
	return []draft.Note{site.Note(d, fmt.Sprintf("the script also gets the headers of line %d: give both locations the same add_header and expires lines", l.Directive.Line))}
}

func headerLines(s *site.Scope) []*site.Directive {
	return slices.Concat(s.All("add_header"), s.All("expires"))
}

// CheckScriptDirectories reports the directories that a route for scripts treats differently from the request's location.
// Needed by: location ~ \.php(/|$) { fastcgi_pass unix:/s; } (with a directory chart.php in the root)
func CheckScriptDirectories(r Request) Request {
	l := r.Scope.Location()
	if l.Regex == nil {
		return r
	}
	if _, known := r.Conv.scriptNotes[l]; !known {
		r.Conv.scriptNotes[l] = r.Conv.notesAboutDirectories(l)
	}
	return r.With(r.Conv.scriptNotes[l]...)
}

func (c *Conversion) notesAboutDirectories(l *site.Scope) (notes []draft.Note) {
	dirs := c.DirectoriesOf(l.Server)
	isNamedLikeScript := func(d Directory) bool {
		return strings.HasSuffix(d.Path, ".php") && l.Server.LocationOf(d.Path+"/a") == l
	}
	if i := slices.IndexFunc(dirs, isNamedLikeScript); i >= 0 {
		notes = append(notes, site.Note(l.Directive, "the files in "+dirs[i].OnDisk+" are sent, where nginx takes that directory for a script: rename it, or list it in hide"))
	}
	hasSkippedScript := func(d Directory) bool {
		if dir := WellKnownAround(d.inRoot); dir == "" || IsListable(dir) { // package render lists those
			return false
		}
		return slices.ContainsFunc(ScriptsIn(d.OnDisk), func(name string) bool { return l.Server.LocationOf(d.Path+"/"+name) == l })
	}
	if i := slices.IndexFunc(dirs, hasSkippedScript); i >= 0 {
		notes = append(notes, site.Note(l.Directive, "the scripts in "+dirs[i].OnDisk+" do not run, because a wildcard skips names with a first dot: add them to fastcgi.scripts"))
	}
	return notes
}

// wellKnown is the only directory with a first dot that routes serve. A wildcard skips it all the same.
const wellKnown = "/.well-known"

// WellKnownAround returns the innermost .well-known in a path, or "".
func WellKnownAround(name string) string {
	if at := strings.LastIndex(name+"/", wellKnown+"/"); at >= 0 {
		return name[:at] + wellKnown
	}
	return ""
}

// IsListable reports whether fastcgi.scripts would take a directory's name as it is.
func IsListable(dir string) bool { return !strings.ContainsAny(dir, `*?[\`) && utf8.ValidString(dir) }

func ScriptsIn(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // the search for links reports what cannot be read
	for _, e := range entries {
		if path.Ext(e.Name()) == ".php" {
			names = append(names, e.Name())
		}
	}
	return names
}
