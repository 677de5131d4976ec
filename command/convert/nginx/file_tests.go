package nginx

import (
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// ownFile has the ways to name the request's file in a condition.
var ownFile = []string{"$request_filename", "$document_root$uri", "$document_root$fastcgi_script_name", "$realpath_root$fastcgi_script_name"}

// splitExists tests whether the request names a file, or with -e also a directory. A route can tell that only by looking
// for the file that it sends or runs. The answer for a missing file then becomes its fallback.
func (c *converter) splitExists(r request, d *directive, exists, missing, unsure way) (answers []answer) {
	found, needsFile := r, strings.HasSuffix(d.Arg(0), "f")
	switch known, _ := r.knownPath(); {
	case !slices.Contains(ownFile, d.Arg(1)):
		return unsure(r)
	case needsFile && (strings.HasSuffix(known, "/") || r.namesGuardedDirectory()):
		return missing(r)
	case r.namesGuardedDirectory(), r.isIndex, r.internal && (isFixed(r.uri) || r.scope == r.server.scope): // a fallback is taken to exist
		return exists(r)
	case r.onlyFiles && needsFile && r.fileAt != r.uri: // an earlier test has also let directories pass
		return unsure(r)
	case r.onlyFiles:
		return exists(r)
	case needsFile:
		found.fileAt = r.uri
	}
	found.onlyFiles = true
	for _, first := range exists(found) {
		r.pattern, r.when = first.Pattern, first.When
		others := missing(r)
		if first.Status >= 400 {
			answers = append(answers, rejectAll(d, first, others))
			continue
		}
		for _, second := range others {
			if first.opensFileAt(r.uri, needsFile) {
				answers = append(answers, c.refusePathInfo(r, d, first, second)...)
				second = c.orElse(r, d, first.checkEarlyRefusal(d, second), second)
			} else if draft.Key(second.Body) != draft.Key(first.Body) || !slices.Equal(second.files, first.files) {
				second.Notes = append(second.Notes, note(d, "requests are answered as if their file were missing"+writeTry))
			}
			answers = append(answers, second)
		}
	}
	return answers
}

const writeTry = ": a route can test only the file that it sends, with files.try"

// rejectAll returns the refusal for a file that exists, with a note if a missing one gets other answers.
func rejectAll(d *directive, refusal answer, others []answer) answer {
	isOther := func(o answer) bool { return refusal.differsFrom(o) || len(o.Notes) > len(refusal.Notes) }
	if refusal.Status != notKept && slices.ContainsFunc(others, isOther) {
		refusal.Notes = append(refusal.Notes, note(d, "requests are rejected as if their file existed"+writeTry))
	}
	return refusal
}

// opensFileAt reports whether an answer sends or runs what a test has found at a path.
func (a answer) opensFileAt(uri string, isFile bool) bool {
	tries := a.from.own["try_files"]
	if tries == nil {
		return len(a.files) > 0 && a.uri == uri
	}
	isOwn := tries[0].Arg(0) == "$uri" || tries[0].Arg(0) == "$fastcgi_script_name"
	return len(a.files) > 0 && a.uri == uri && isOwn && (isFile || tries[0].Arg(1) == "$uri/" || a.from.handlerInForce() != nil)
}

// checkEarlyRefusal reports that a route asks for its login before it looks for a file, where nginx rejects a missing file first.
func (a answer) checkEarlyRefusal(d *directive, missing answer) answer {
	if a.Login != (draft.Login{}) && missing.Status != 0 {
		a.Notes = append(slices.Clip(a.Notes), note(d, "a request for a missing file needs the login too, where nginx responds before it: try_files does the same as the route"))
	}
	return a
}

// differsFrom reports whether a client can tell a refusal from another answer.
func (a answer) differsFrom(other answer) bool {
	return !areAlike(a.Status, other.Status) || len(lostHeaders(a, other)) > 0
}

// areAlike reports whether two statuses count as the same, as 403 and 404 do.
func areAlike(a, b int) bool { return a == b || (a == 403 || a == 404) && (b == 403 || b == 404) }
