package nginx

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// Applications build their URLs from SCRIPT_NAME. A route can set it for one script. Among many, each gets its own path.

// addScriptName sets SCRIPT_NAME if the one script of a location has another path in URLs than below its root.
func addScriptName(r request, a *answer, script string) {
	d := r.scope.param("SCRIPT_NAME")
	if d == nil {
		return
	}
	name, isLiteral := r.lead(r.settled(r.expand(d.Arg(1)))), !strings.Contains(d.Arg(1), "$")
	pathBeginsWithScript := strings.HasPrefix(r.lead(r.uri), name) && strings.HasSuffix(name, script)
	if isLiteral && !pathBeginsWithScript && r.scope.param("DOCUMENT_URI").Arg(1) == "$document_uri" {
		a.Notes = append(a.Notes, note(d, otherDocumentURI))
	}
	switch end := strings.Index(name, script); {
	case end > 0:
		a.Params = map[string]string{"SCRIPT_NAME": name[:end+len(script)]}
	case isLiteral && name != script:
		a.Params = map[string]string{"SCRIPT_NAME": name}
	case end < 0 && r.scope.param("SCRIPT_FILENAME") != nil:
		a.Notes = append(a.Notes, note(r.scope.param("SCRIPT_FILENAME"), "SCRIPT_NAME is "+script+" instead of the request's path: if the application builds its URLs from it, give SCRIPT_NAME a fixed value, and convert again"))
	}
}

// checkScriptNames reports a SCRIPT_NAME that a route cannot give each of many scripts. name is a script's path below base.
func checkScriptNames(r request, base, name string) []draft.Note {
	d := r.scope.param("SCRIPT_NAME")
	if d == nil {
		return nil
	}
	lacksPrefix := "SCRIPT_NAME is the script's path below " + base + " instead of the request's path: " + useMountedForm
	switch value := r.expand(d.Arg(1)); {
	case r.whole(value) != r.whole(r.uri) && (value != name || !r.beginsWith(name)):
		return []draft.Note{note(d, "SCRIPT_NAME is each script's own path instead of this value: if only one script needs the value, give it an exact location")}
	case name == r.uri && movesPrefix(r.whole(name)):
		return []draft.Note{note(r.scope.location().d, hasClientsPrefix)}
	case !capture.MatchString(name), name == joinFile(r.uri, ""), r.beginsWith(name):
	case r.scope.alias() == nil:
		return []draft.Note{note(cmp.Or(r.scope.param("SCRIPT_FILENAME"), d), lacksPrefix)}
	case r.scope.alias().needsCapture():
		return []draft.Note{note(r.scope.last("root"), lacksPrefix)}
	}
	return nil
}

// checkSharedScriptName reports that a route with several scripts gives all of them the SCRIPT_NAME of its first one.
func checkSharedScriptName(a *answer, name string, runsAny bool) []draft.Note {
	n := draft.Note{Place: a.At, Text: "SCRIPT_NAME is " + name}
	isOtherScript := func(index string) bool { return index != "index.php" && scriptPath.Matches("/"+index) }
	switch {
	case runsAny:
		n.Text += " for every script of this location: let a missing script get 404 instead of the fallback"
	case a.exact && name == a.zone+"index.php" && !slices.ContainsFunc(a.index, isOtherScript): // there is only one index
		return nil
	default:
		n.Text += " for the index of every directory: " + useMountedForm
	}
	return []draft.Note{n}
}

const hasClientsPrefix = "SCRIPT_NAME may begin with the client's prefix, where nginx passes the new path: check the URLs that scripts build from it"

// movesPrefix reports whether a candidate has the client's path, or its rest, below another directory. The proxy takes that for an alias.
func movesPrefix(name string) bool {
	return strings.Contains(name, vRest) || strings.Index(name, vPath) > 0
}

// beginsWith reports whether the clients' paths begin with a template such as "/a/${1}", as they do for the pattern "^/a/(.+)".
func (r request) beginsWith(template string) bool {
	lead, ok := strings.CutSuffix(template, "${1}")
	source := r.pattern.Text()
	if strings.HasPrefix(source, "(.+") || strings.HasPrefix(source, "(.*") { // its first match is at the beginning
		source = "^" + source
	}
	group, hasLead := strings.CutPrefix(source, "^"+regexp.QuoteMeta(lead)+"(")
	return ok && hasLead && r.uri == vPath && !strings.HasPrefix(group, "?:")
}

// needsCapture reports whether the files of a location's alias are found by a capture, and not by the zones of its prefix.
func (l *scope) needsCapture() bool { return l.re != nil || l.aliasStem() == "" }

// checkMovedScripts deals with SCRIPT_NAME in a route that finds its scripts below another prefix. The proxy would begin
// it with the client's prefix, and nginx begins it with the new one.
func (a *answer) checkMovedScripts() {
	isMoved := func(f candidate) bool { // checkScriptNames has the candidates that are scripts themselves
		return !f.isScript && movesPrefix(strings.TrimPrefix(f.path, a.dir)) && !scriptEnd.MatchString(f.path)
	}
	switch {
	case !a.isRewritten || a.from.alias() != nil || a.Params["SCRIPT_NAME"] != "" || !slices.ContainsFunc(a.files, isMoved):
	case len(a.Scripts) == 1:
		a.Params = maps.Clone(a.Params)
		a.Params["SCRIPT_NAME"] = a.Scripts[0]
	default:
		a.Notes = append(a.Notes, draft.Note{Place: a.At, Text: hasClientsPrefix})
	}
}
