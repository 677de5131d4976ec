package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

var noIndex = []string{draft.NoIndex}

// addDirectory adds the candidate for a directory. With redirect_directories, the proxy adds a missing final slash whatever the index is.
func addDirectory(r request, a answer, uri, dir string) answer {
	f := candidate{path: joinFile(dir, "/")}
	if r.lacksSlash(uri) {
		if isFixed(dir) { // only a candidate with a placeholder has the slash added
			f.path += vRest + "/"
		}
		a.files = append(a.files, f)
		return a
	}
	a = addIndex(r, a, uri, dir)
	if a.Status == 0 && uri == vPath && !r.exact && !slices.Contains(a.files, f) {
		a.files, a.index = append(a.files, f), noIndex
	}
	return a
}

// addIndex adds the candidates for a directory's index, which nginx answers in the location of its own path.
func addIndex(r request, a answer, uri, dir string) answer {
	names, d := r.scope.indexes()
	a.index = nil
	if joinsIndexWithoutSlash(r, uri) {
		a.Notes = append(a.Notes, note(r.scope.last("root"), "the directory has no index, where nginx looks for "+r.settled(dir)+names[0]+": end the alias with a slash"))
		return a
	}
	for i, name := range names {
		if strings.HasPrefix(name, "/") || strings.Contains(name, "$") {
			if r.scope.own["try_files"] == nil {
				a.Notes = append(a.Notes, note(d, "a directory without an index of its own gets 404: files.fallback names one page for all"))
			}
			continue
		}
		var answers []answer
		if !r.isIndex {
			var conditions []draft.When
			answers, conditions = indexAnswers(r, d, uri, name)
			a.indexConditions = slices.Concat(a.indexConditions, conditions)
		}
		a.Notes = append(a.Notes, checkIndexLocations(r, d, name, answers)...)
		isMissing, isPHP := true, strings.HasSuffix(name, ".php")
		responds := len(answers) > 0 && !slices.ContainsFunc(answers, func(index answer) bool { return index.Status == 0 || index.Status == notKept })
		testedElsewhere := slices.IndexFunc(answers, func(index answer) bool {
			return !isPHP && index.Status == 0 && index.root != a.root && index.from.location().testsFile()
		})
		diverted := slices.IndexFunc(answers, func(index answer) bool { return !areAlike(index.Status, 403) })
		unguarded := slices.IndexFunc(answers, func(index answer) bool { return index.isOnlyForNewPath })
		switch {
		case unguarded >= 0: // the proxy would send it
			a.Notes = append(a.Notes, doubtsOf(answers[unguarded], name+" and later names count as missing")...)
			return a
		case !isPHP && slices.ContainsFunc(answers, answer.isRewrittenToInternal):
			a.Notes = append(a.Notes, indexNote(r, d, uri, name+" and later names count as missing, because nginx rewrites its path to an internal location: give the directory an exact route"))
			return a
		case testedElsewhere >= 0:
			a.Notes = append(a.Notes, indexNote(r, d, uri, fmt.Sprintf("%s and later names count as missing, because line %d tests the file in another root: if the site has such a directory, give it an exact route", name, answers[testedElsewhere].At.Line)))
			return a
		case responds && diverted >= 0:
			a.Notes = append(a.Notes, indexNote(r, d, uri, fmt.Sprintf("%s and later names count as missing, where line %d responds with %d: give the directory a route that does the same", name, answers[diverted].At.Line, answers[diverted].Status)))
			return a // a later name would let the request pass
		case responds:
			a.Notes = append(a.Notes, doubtsOf(answers[0], name+" counts as missing")...)
			for _, header := range lostHeaders(a, answers[0]) {
				a.Notes = append(a.Notes, note(d, fmt.Sprintf("the error for a rejected %s lacks %s of line %d: add it to this location", name, header, answers[0].At.Line)))
			}
		case strings.HasPrefix(name, ".") && !strings.Contains(name, "/"): // a dot file is never sent
		default:
			if a = followIndex(r, a, d, uri, name, answers); a.Status != 0 {
				return a
			}
			isMissing = isPHP && a.Service == "" // nor is the source of a script
			if isPHP && !isMissing && r.query != vQuery && r.cause != nil {
				a.Notes = append(a.Notes, note(r.cause, "the new query is the client's if the new path gets "+name+" as its index: name that script in this line"))
			}
		}
		if isMissing {
			if l := r.scope.location(); isPHP && len(answers) == 1 && l.re != nil && slices.ContainsFunc(l.regexes, hasHandler) {
				a.Notes = append(a.Notes, note(d, name+" is no index here, although a location within this one may run it: "+r.orMountedForm("give the directory an exact route")))
			}
			hasLater := slices.ContainsFunc(names[i+1:], func(later string) bool { return !strings.HasPrefix(later, "/") })
			if hasLater && !r.isIndex && r.server.isGuarded() && !addBarrier(&a, d, name, answers) {
				return a
			}
			continue
		}
		f := candidate{path: joinFile(dir, "/")}
		if strings.Contains(name, "/") {
			f.path += name
			a.Notes = append(a.Notes, note(d, "a directory with "+name+" gets no redirect to its final slash: give it an exact route with respond"))
		} else {
			a.index = unique(append(a.index, name))
		}
		if !slices.Contains(a.files, f) {
			a.files = append(a.files, f)
		}
	}
	return a
}

// joinsIndexWithoutSlash reports whether a request's one path ends in a slash, and its file in an alias does not. nginx adds none before the index.
func joinsIndexWithoutSlash(r request, uri string) bool {
	own := r.settled(r.uri)
	if r.scope.alias() == nil || uri != strings.TrimRight(r.uri, "/") || !isFixed(own) || !strings.HasSuffix(own, "/") {
		return false
	}
	_, file := r.file()
	return isFixed(r.settled(file)) && !strings.HasSuffix(r.settled(file), "/")
}

// isRewrittenToInternal reports whether a rewrite has led to a file that clients cannot request themselves.
func (a answer) isRewrittenToInternal() bool {
	return a.isRewritten && a.Status == 0 && a.Service == "" && a.from.last("internal") != nil
}

// doubtsOf returns the notes of an index that is denied although nginx may send it, with another beginning.
func doubtsOf(index answer, outcome string) (notes []draft.Note) {
	for _, n := range index.Notes {
		if why, isDenied := strings.CutPrefix(n.Text, "requests are denied"); isDenied {
			n.Text = outcome + why
			notes = append(notes, n)
		}
	}
	return notes
}

// indexes returns the names of index that are in force, and the directive for messages about them.
func (s *scope) indexes() (names []string, d *directive) {
	lines := s.all("index")
	if lines == nil {
		return []string{"index.html"}, s.d
	}
	for _, line := range lines {
		names = append(names, line.Args...)
	}
	return names, lines[0]
}

func hasHandler(l *scope) bool { return l.handler != nil }

var directoryPath = pattern.Must("/$")

// lacksSlash reports whether all these requests name a directory without its final slash.
func (r request) lacksSlash(uri string) bool {
	if r.exact {
		return uri == vPath && !strings.HasSuffix(r.zone, "/")
	}
	return uri == vPath && !r.patterns.Overlap(r.zonePaths(), r.pattern, directoryPath)
}
