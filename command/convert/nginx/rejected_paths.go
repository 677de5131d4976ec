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
func (c *converter) orRejection(r request, d *directive, first, fallback answer) (answers []answer) {
	a := c.orElse(r, d, first, fallback)
	switch {
	case first.Scripts == nil, r.exact: // the route has no script to go on to, or only one path
		return []answer{a}
	case !r.scope.rejectsByTest(d, first, fallback):
		return []answer{a}
	case slices.ContainsFunc(testedNames(d), r.scope.leavesOutPathInfo): // nginx runs "/a.php/b" too
		return []answer{a}
	case r.scope.handlerInForce() == nil, r.scope.acceptsDirectories(d): // the search must go on to an index
		return append(c.refusePathInfo(r, d, first, fallback), a)
	case a.Status != 0, isFixed(r.uri): // the route responds itself, or its one script ends the search
		return []answer{a}
	case slices.ContainsFunc(first.files, candidate.mayGetPathInfo): // the search would end before noScript
		answers = c.refusePathInfo(r, d, first, fallback)
	}
	a.files, a.Scripts = append(slices.Clip(a.files), noScript), append(slices.Clip(a.Scripts), noScript.path)
	a.Notes = slices.Concat(a.Notes, notesOnNoScript(d, fallback))
	return append(answers, a)
}

// rejectsByTest reports whether the fallback of a test rejects requests. A location's own 404 for a missing file does not
// count: the manual says for every site that a script may get PATH_INFO.
func (s *scope) rejectsByTest(d *directive, first, fallback answer) bool {
	isOwn := fallback.from == first.from || d.Name == "if" && strings.HasSuffix(d.Arg(0), "-f") && s.handlerInForce() != nil
	return fallback.Status >= 400 && fallback.Status != notKept && (fallback.Status != 404 || !isOwn)
}

// testedNames returns the arguments of an if or of try_files that name files.
func testedNames(d *directive) []string {
	if d.Name == "try_files" {
		return d.Args[:len(d.Args)-1]
	}
	return []string{d.Arg(1)}
}

// acceptsDirectories reports whether a directory may pass a test.
func (s *scope) acceptsDirectories(d *directive) bool {
	if d.Name == "if" && strings.HasSuffix(d.Arg(0), "-e") {
		return true
	}
	return s.last("fastcgi_index") != nil && slices.ContainsFunc(testedNames(d), endsInScriptName)
}

// leavesOutPathInfo reports whether the name of a file ends with the script, even if the path continues after that.
func (s *scope) leavesOutPathInfo(name string) bool {
	return s.handlerInForce() != nil && endsInScriptName(name) && s.last("fastcgi_split_path_info") != nil
}

func endsInScriptName(name string) bool {
	return strings.HasSuffix(strings.TrimSuffix(name, "}"), "script_name")
}

// mayGetPathInfo reports whether the proxy finds "/a.php" for this candidate if a client asks for "/a.php/b".
func (f candidate) mayGetPathInfo() bool {
	return f.isScript && !isFixed(f.path) && !f.isOwnScript()
}

// continuesAfterScript reports whether a location for scripts tests a new path such as "/index.php/a", which names no file.
func (c *converter) continuesAfterScript(r request, name string) bool {
	if r.scope.handlerInForce() == nil || r.isIndex || !strings.Contains(r.uri, ".php") || r.scope.leavesOutPathInfo(name) {
		return false
	}
	return strings.Contains(c.expand(r, name), r.uri) && c.Covers(withPathInfo, c.pathsOf(r))
}

// possibleCandidates returns the candidates of try_files that may name a file.
func (c *converter) possibleCandidates(r request, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return c.continuesAfterScript(r, name) })
}

// noScript is a last candidate. The proxy takes a listed script to exist, so the search ends there.
var noScript = candidate{path: "/no-script.php", query: vQuery, isScript: true}

func notesOnNoScript(d *directive, fallback answer) []draft.Note {
	notes := []draft.Note{remark(d, "rejected requests go to "+noScript.path+", so that the FastCGI server responds with 404: do not create that file")}
	if fallback.ErrorPage != "" {
		notes = append(notes, note(d, "a missing script gets the FastCGI server's 404 instead of the error page: to get the page, remove try from the route, which then runs /a.php for /a.php/b"))
	}
	return notes
}

// refusePathInfo returns a fallback's refusal for paths such as "/index.php/a". They name no file, so nginx gives them
// to the fallback, but a route whose index is a script would run that.
func (c *converter) refusePathInfo(r request, d *directive, first, fallback answer) []answer {
	afterScript := c.compiled(anyExtensionOf(first.Scripts) + "/")
	switch both := c.Both(c.prefix(r.zone), fallback.Pattern, afterScript); {
	case !c.Overlap(c.prefix(r.zone), fallback.Pattern, afterScript):
		return nil
	case both == nil:
		r.pattern, r.when = afterScript, fallback.When
		return []answer{r.deny(d, "the fallback rejects some of the paths that continue after a script, and no pattern says which: write one by hand")}
	default:
		fallback.Pattern = both
		return []answer{fallback}
	}
}
