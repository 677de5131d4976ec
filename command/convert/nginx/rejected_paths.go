package nginx

import (
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// nginx tests whether the whole path names a file, and may reject the request otherwise. A route with scripts would go on
// to a directory's index, or run "/a.php" for "/a.php/b".

// orRejection is like orElse, but the route finds no script for the paths that the fallback rejects.
func (c *converter) orRejection(r request, d *directive, first, fallback answer) []answer {
	a := c.orElse(r, d, first, fallback)
	acceptsDirectories := d.Name == "if" && strings.HasSuffix(d.Arg(0), "-e")
	switch {
	case first.Scripts == nil, r.exact, !fallback.isGuardOf(first):
		return []answer{a}
	case r.scope.handlerInForce() == nil, acceptsDirectories:
		return append(c.refusePathInfo(r, d, first, fallback), a)
	case a.Status != 0, isFixed(r.uri):
		return []answer{a}
	}
	a.files, a.Scripts = append(slices.Clip(a.files), noScript), append(slices.Clip(a.Scripts), noScript.path)
	a.Notes = slices.Concat(a.Notes, notesOnNoScript(d, fallback))
	return []answer{a}
}

// isGuardOf reports whether a fallback rejects requests. The "=404" of the same location says only that a file is missing.
func (a answer) isGuardOf(first answer) bool {
	isMissing := a.Status == 404 && a.from == first.from
	return a.Status >= 400 && a.Status != notKept && !isMissing
}

// noScript is a last candidate. The proxy takes a listed script to exist, so the search ends there.
var noScript = candidate{path: "/no-script.php", query: vQuery, isScript: true}

func notesOnNoScript(d *directive, fallback answer) []draft.Note {
	notes := []draft.Note{remark(d, "rejected requests go to "+noScript.path+", so that the FastCGI server responds with 404: do not create that file")}
	if fallback.ErrorPage != "" {
		notes = append(notes, note(d, "a missing script gets the FastCGI server's 404 instead of the error page: if scripts may get PATH_INFO, remove try from the route"))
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
