package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// ownFile has the ways to name the request's file in a condition.
var ownFile = []string{"$request_filename", "$document_root$uri", "$document_root$fastcgi_script_name", "$realpath_root$fastcgi_script_name"}

// splitExists tests whether the request names a file, or with -e also a directory. A route can tell that only by looking
// for the file that it sends or runs. The answer for a missing file then becomes its fallback.
func splitExists(r request, d *directive, exists, missing, unsure way) []answer {
	if !slices.Contains(ownFile, d.Arg(1)) || r.scope.alias() != nil && d.Arg(1) != "$request_filename" { // the others append the whole path to an alias
		return unsure(r)
	}
	known, _ := r.knownPath()
	needsFile := strings.HasSuffix(d.Arg(0), "f")
	switch {
	case needsFile && strings.HasSuffix(known, "/") && !r.scope.acceptsDirectories(d): // a directory is no file
		return missing(r)
	case continuesAfterScript(r, d.Arg(1)):
		return missing(r)
	case r.isIndex, r.isTakenToExist(d):
		return exists(r)
	case !r.onlyFiles && passesOnlyIf(r, d):
		return []answer{r.deny(d, "some paths pass this test and fail try_files, and a route has one test of a file: remove the if or try_files")}
	case !r.onlyFiles:
		return splitByLookingForFile(r, d, exists, missing)
	case needsFile && r.noDirAt != r.uri && !r.scope.onlyTestsScript(d): // an earlier test has also let directories pass
		return unsure(r)
	}
	return exists(r) // an earlier test has found it
}

// isTakenToExist reports whether an if counts a request's new path as a file. Another fixed path may be a page of the application.
func (r request) isTakenToExist(d *directive) bool {
	switch {
	case !r.internal || r.rewritten:
		return false
	case !isFixed(r.uri):
		return r.scope == r.server.scope
	}
	leadsToItself := slices.Contains(r.testedBy, d) // without the file, nginx would run in a cycle
	return leadsToItself || scriptPath.Matches(r.uri)
}

// onlyTestsScript reports whether an if gives 404 for a missing script. A directory gets that from the route too, unless it runs indexes.
func (s *scope) onlyTestsScript(d *directive) bool {
	handler := s.handlerInForce()
	givesNotFound := isFileCheck(d) && d.Arg(0) == "!-f" && d.Block[0].Arg(0) == "404"
	return givesNotFound && handler != nil && handler.Name == "fastcgi_pass" && !s.runsIndexes()
}

// splitByLookingForFile returns routes that answer with the request's file if they find it, and otherwise as for a missing one.
func splitByLookingForFile(r request, d *directive, exists, missing way) (answers []answer) {
	found, needsFile := r, strings.HasSuffix(d.Arg(0), "f")
	if needsFile {
		found.noDirAt = r.uri
	} else if r.scope.skipsDirectories() { // the block of an if has no try_files, and would add an index to the route
		r.noDirAt = r.uri
	}
	found.onlyFiles, r.testedBy = true, append(slices.Clip(r.testedBy), d)
	for _, first := range exists(found) {
		r.pattern, r.when = first.Pattern, first.When
		others := missing(r)
		if first.Pattern != nil && draft.Key(first.When) == draft.Key(found.when) { // later answers get none of its paths
			r = r.without(first.Pattern)
		}
		if first.Status >= 400 {
			answers = append(answers, rejectAll(d, first, others))
			continue
		}
		for _, second := range others {
			switch {
			case opensTestedFile(r, first):
				if !needsFile && first.from.skipsDirectories() {
					second = r.checkSkippedDirectory(d, first.from, second)
				}
				answers = append(answers, orRejection(r, d, first.checkRulesForMissing(d, second), second)...)
				continue
			case rejectsMore(first, []answer{second}):
				denial := r.deny(d, fmt.Sprintf("a file that exists gets the rules of line %d, and a missing one does not", first.At.Line)+writeTry)
				denial.Pattern, denial.When = second.Pattern, second.When
				second = denial
			case !first.isLike(second) && !first.isUntouchedIn(d, second):
				second.Notes = append(second.Notes, note(d, "requests are answered as if their file were missing"+writeTry))
			default: // the route stands for both
				second.Notes = slices.Concat(first.Notes, second.Notes)
			}
			answers = append(answers, second)
		}
	}
	return answers
}

// testsFile reports whether a scope may have another answer than 404 for a missing file.
func (s *scope) testsFile() bool {
	if tries := s.own["try_files"]; tries != nil && !slices.Contains(tries[0].Args, "=404") {
		return true
	}
	return slices.ContainsFunc(s.own["if"], func(d *directive) bool { return slices.Contains(ownFile, d.Arg(1)) })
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

// opensTestedFile reports whether an answer sends or runs what a test has found for a request.
func opensTestedFile(r request, a answer) bool {
	if len(a.files) == 0 || a.runsOtherScript || a.uri != r.uri || a.root != r.root() || a.from.alias() != r.scope.alias() {
		return false
	}
	tries := a.from.own["try_files"]
	return tries == nil || tries[0].Arg(0) == "$uri" || tries[0].Arg(0) == "$fastcgi_script_name"
}

// skipsDirectories reports whether a scope sends files, and its try_files goes on to something else if the path names a directory.
func (s *scope) skipsDirectories() bool {
	tries := s.own["try_files"]
	return tries != nil && tries[0].Arg(1) != "$uri/" && s.handlerInForce() == nil
}

// checkSkippedDirectory returns the answer for a missing file, which a directory gets too although it passes an if with -e.
// In nginx, the try_files of the location l decides about that directory.
func (r request) checkSkippedDirectory(d *directive, l *scope, missing answer) answer {
	const remedy = ": remove the if, and let try_files name what a missing file gets"
	tries, keepsPath := l.own["try_files"][0], missing.uri == r.uri && !missing.isRewritten
	_, statusOfPage := pageOf(l.errorPage(404))
	givesNotFound := tries.Arg(1) == "=404" && !l.replaces(404) && statusOfPage == ""
	switch {
	case keepsPath && missing.from == l: // the missing file meets the same try_files
	case givesNotFound && (missing.Status != 0 || keepsPath && missing.Service == ""): // so does the route, and orElse reports another status
	case l.leadsToRules(l.linesOfFileTest()) && !missing.isError():
		refusal := r.with(note(d, fmt.Sprintf("a missing file gets 404, because line %d may reject a directory", tries.Line)+remedy)).respond(404)
		refusal.Pattern, refusal.When = missing.Pattern, missing.When
		return refusal
	default:
		text := fmt.Sprintf("a directory counts as missing, where nginx leaves it to line %d", tries.Line)
		missing.Notes = append(slices.Clip(missing.Notes), note(d, text+remedy))
	}
	return missing
}

// checkRulesForMissing reports that a route applies its rules before it looks for a file, where nginx diverts a missing file first.
func (a answer) checkRulesForMissing(d *directive, missing answer) answer {
	rules := a.Guards
	rules.Rate = draft.Rate{}
	if isRejectedAlike := rules.Login == (draft.Login{}) && areAlike(missing.Status, 403); !missing.Include(rules) && !isRejectedAlike {
		text := fmt.Sprintf("the rules of line %d also hold for a missing file, which nginx diverts before them: give such paths a route of their own", a.At.Line)
		a.Notes = append(slices.Clip(a.Notes), note(d, text))
	}
	return a
}

// isLike reports whether two answers become the same route.
func (a answer) isLike(other answer) bool {
	return draft.Key(a.Body, a.headers) == draft.Key(other.Body, other.headers) && slices.Equal(a.files, other.files)
}

// isUntouchedIn reports whether a missing file's answer is this one with its fallback, because none of the rewrites in an if has applied.
// That answer is then right for a file that exists too.
func (a answer) isUntouchedIn(d *directive, missing answer) bool {
	onlyRewrites := !slices.ContainsFunc(d.Block, func(line *directive) bool { return line.Name != "rewrite" })
	keepsPath := a.uri == vPath && missing.uri == vPath && !missing.isRewritten && a.Status == 0 && missing.Status == 0
	return strings.HasPrefix(d.Arg(0), "!") && onlyRewrites && keepsPath && a.from == missing.from
}

// differsFrom reports whether a client can tell a refusal from another answer.
func (a answer) differsFrom(other answer) bool {
	return !areAlike(a.Status, other.Status) || len(lostHeaders(a, other)) > 0
}

// areAlike reports whether two statuses count as the same, as 403 and 404 do.
func areAlike(a, b int) bool { return a == b || (a == 403 || a == 404) && (b == 403 || b == 404) }
