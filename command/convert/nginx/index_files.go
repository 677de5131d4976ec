package nginx

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// nginx gives an index the location of its own path, which may do anything. A route with files can only send or run it. But for a
// single directory, a condition can test for each index file, and then the request goes on as it does in nginx.

// indexMethods are those for which nginx looks for an index.
var indexMethods = draft.List{"GET", "HEAD", "POST"}

// byIndexFiles answers in the usual way, unless the request is for one directory, and such conditions avoid a difference.
func (c *converter) byIndexFiles(r request, guards draft.Guards, usual way) []answer {
	answers := usual(r)
	dir := c.directoryToTest(r)
	if dir == "" || differencesIn(answers) == nil {
		return answers
	}
	passed, isPossible := c.begin(r, guards).Guards, true
	giveUp := func(request) []answer {
		isPossible = false
		return nil
	}
	names, d := r.scope.indexes()
	var branches []branch
	for _, name := range names {
		branches = append(branches, branch{draft.File + dir + name, draft.List{"!missing"}, func(r request) []answer {
			found, ok := withGuards(c.followIndexFile(r, d, name), passed)
			isPossible = isPossible && ok
			r.checkHeadersOfRejection(found, passed)
			return found
		}})
	}
	withoutIndex := func(r request) []answer {
		r.noIndexIn = r.scope
		return usual(r)
	}
	byFiles := func(r request) []answer { return c.splitRaw(r, branches, withoutIndex, giveUp) }
	tested := c.splitRaw(r, []branch{{draft.Method, indexMethods, byFiles}}, withoutIndex, giveUp)
	before, after := differencesIn(answers), differencesIn(tested)
	isAvoided := func(n draft.Note) bool { return !slices.Contains(after, n) }
	if !isPossible || !slices.ContainsFunc(before, isAvoided) || len(after) > len(before) {
		return answers
	}
	r.server.testedDirs = unique(append(r.server.testedDirs, r.zone))
	return tested
}

// directoryToTest returns the one directory in which nginx looks for a request's index before it tries anything else, or "".
// It lacks its final slash if an alias does.
func (c *converter) directoryToTest(r request) string {
	names, _ := r.scope.indexes()
	switch {
	case !r.exact, !strings.HasSuffix(r.zone, "/"), r.uri != vPath, !r.scope.triesDirectoryFirst():
		return ""
	case r.internal, r.onlyFiles, r.testedBy != nil, r.isTrial: // its answer has to share a route with another
		return ""
	case slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, "/") || !isPlain("/"+name) }):
		return ""
	}
	_, file := c.fileOf(r)
	if dir := r.settled(file); isFixed(dir) && !strings.ContainsFunc(dir, unicode.IsControl) {
		return dir
	}
	return ""
}

// triesDirectoryFirst reports whether no candidate of a scope's try_files comes before the directory that a request names.
func (s *scope) triesDirectoryFirst() bool {
	tries := s.own["try_files"]
	if tries == nil {
		return true
	}
	candidates := tries[0].Args[:len(tries[0].Args)-1]
	first := slices.IndexFunc(candidates, func(name string) bool { return name != "$uri" }) // a directory is no file
	return first >= 0 && candidates[first] == "$uri/"
}

// followIndexFile gives a request for a directory the path of an index that exists.
func (c *converter) followIndexFile(r request, d *directive, name string) []answer {
	r = r.withoutUnread().with(remark(d, "the directory's route depends on whether its index exists on the agent's own machine, because nginx gives an index the location of its own path"))
	r.uri, r.cause = r.zone+name, d
	r.internal, r.relocated, r.isDecoded = true, true, true
	return c.serve(r)
}

// withGuards adds the guards that requests have passed before their answers. It reports whether a route can have both.
func withGuards(answers []answer, passed draft.Guards) (_ []answer, ok bool) {
	for i := range answers {
		if answers[i].Guards, ok = answers[i].And(passed); !ok {
			return nil, false
		}
	}
	return answers, true
}

// checkHeadersOfRejection reports a header that nginx sends if the directory's guards reject a request, and that the routes for its index lack.
func (r request) checkHeadersOfRejection(indexes []answer, guards draft.Guards) {
	for i, a := range indexes {
		if d := firstLostHeader(r.scope, a.from); d != nil && !(draft.Guards{}).Include(guards) {
			text := fmt.Sprintf("the error for a rejected request lacks this header if the directory has an index: add it to the block of line %d", a.from.d.Line)
			indexes[i].Notes = append(slices.Clip(a.Notes), note(d, text))
		}
	}
}

// differencesIn returns the messages of some answers that are no mere notes.
func differencesIn(answers []answer) (differences []draft.Note) {
	for _, a := range answers {
		for _, n := range a.Notes {
			if !n.Minor {
				differences = append(differences, n)
			}
		}
	}
	return unique(differences)
}
