package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// addIndex adds the candidates for a directory's index, which nginx answers in the location of its own path.
func (c *converter) addIndex(r request, a answer, uri, dir string) answer {
	names, d := r.scope.indexes()
	if r.exact {
		r.directory, _ = r.server.descend(r.zone+"/", true)
	}
	if r.directory != nil && r.directory.hasOwnIndex() && c.lacksSlash(r, uri) { // the route redirects only if the directory has an index
		own, _ := r.directory.indexes()
		names = unique(slices.Concat(own, names))
	}
	a.index = nil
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
			answers, conditions = c.indexAnswers(r, d, uri, name)
			a.indexConditions = slices.Concat(a.indexConditions, conditions)
		}
		if c.lacksSlash(r, uri) { // it is only redirected, but a script has to count as an index
			answers = slices.DeleteFunc(answers, func(index answer) bool { return index.Scripts == nil })
		}
		a.Notes = append(a.Notes, checkIndexLocations(r, d, name)...)
		isMissing, isPHP := true, strings.HasSuffix(name, ".php")
		responds := len(answers) > 0 && !slices.ContainsFunc(answers, func(index answer) bool { return index.Status == 0 || index.Status == notKept })
		testedElsewhere := slices.IndexFunc(answers, func(index answer) bool {
			return !isPHP && index.Status == 0 && index.root != a.root && index.from.location().testsFile()
		})
		unguarded := slices.IndexFunc(answers, func(index answer) bool { return index.isOnlyForNewPath })
		switch {
		case unguarded >= 0: // the proxy would send it
			a.Notes = append(a.Notes, doubtsOf(answers[unguarded], name+" and later names count as missing")...)
			return a
		case testedElsewhere >= 0:
			a.Notes = append(a.Notes, note(d, fmt.Sprintf("%s and later names count as missing, because line %d tests the file in another root: give both locations the same root", name, answers[testedElsewhere].At.Line)))
			return a
		case responds && answers[0].Status != 403 && answers[0].Status != 404:
			a.Notes = append(a.Notes, note(d, fmt.Sprintf("%s and later names count as missing, where line %d responds with %d: give the directory a route that does the same", name, answers[0].At.Line, answers[0].Status)))
			return a // a later name would let the request pass
		case responds:
			a.Notes = slices.Concat(a.Notes, doubtsOf(answers[0], name+" counts as missing"), c.checkProxiedDirectories(r, d, name), c.checkExemptIndex(r, d, name, answers[len(answers)-1].from.location()))
			for _, header := range lostHeaders(a, answers[0]) {
				a.Notes = append(a.Notes, note(d, fmt.Sprintf("the error for a rejected %s lacks %s of line %d: add it to this location", name, header, answers[0].At.Line)))
			}
		case strings.HasPrefix(name, ".") && !strings.Contains(name, "/"): // a dot file is never sent
		default:
			if a = c.followIndex(r, a, d, name, answers); a.Status != 0 {
				return a
			}
			isMissing = isPHP && a.Service == "" // nor is the source of a script
		}
		if isMissing {
			if l := r.scope.location(); isPHP && len(answers) == 1 && l.re != nil && slices.ContainsFunc(l.regexes, hasHandler) {
				a.Notes = append(a.Notes, note(d, name+" is no index here, although a location within this one may run it: give the directory an exact route"))
			}
			hasLater := slices.ContainsFunc(names[i+1:], func(later string) bool { return !strings.HasPrefix(later, "/") })
			if hasLater && !r.isIndex && r.server.isGuarded() && !c.addBarrier(&a, d, name, answers) {
				return a
			}
			continue
		}
		f := candidate{path: joinFile(dir, "/")}
		if isFixed(dir) && c.lacksSlash(r, uri) { // only a candidate with a placeholder has the slash added
			f.path += vRest + "/"
		}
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

// byUnusualDirectories answers "/a b" for a location "/a b/" with its own names of index, and then the other requests.
// A route's path cannot have such characters, so these requests have no zone.
func (c *converter) byUnusualDirectories(r request, respond way) (answers []answer) {
	for _, l := range r.server.unusualDirs {
		if stem := strings.TrimSuffix(l.path, "/"); r.includes(stem) && r.scope.location().mayRedirectToDirectory() {
			own := r.narrowed(pattern.Exact(stem))
			own.directory = l
			answers = append(answers, respond(own)...)
		}
	}
	return append(answers, respond(r)...)
}

// includes reports whether a client's path is among these requests, and is not the only one. It is not once they have a new path.
func (r request) includes(path string) bool {
	isInZone := r.uri == vPath && !r.exact && strings.HasPrefix(path, r.zone)
	return isInZone && r.pattern.Matches(path) && r.server.locationOf(path) == r.scope.location()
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

// checkProxiedDirectories reports an expression that gives directories to an upstream, in a route that counts their index as missing.
func (c *converter) checkProxiedDirectories(r request, d *directive, name string) []draft.Note {
	for _, l := range r.server.regexes {
		if l.handler != nil && l.handler.Name == "proxy_pass" && !r.exact && c.Overlap(c.prefix(r.zone), r.pattern, l.re, ordinaryDirectory) {
			return []draft.Note{noRedirect(d, name, l)}
		}
	}
	return nil
}

func noRedirect(d *directive, index string, l *scope) draft.Note {
	return note(d, fmt.Sprintf("%s counts as missing, so a directory of line %d gets no redirect to its final slash: give it an exact route with respond", index, l.d.Line))
}

// checkExemptIndex reports an expression that takes the index of some directories before a location rejects that of all others.
func (c *converter) checkExemptIndex(r request, d *directive, name string, rejecting *scope) []draft.Note {
	if r.exact || rejecting.re == nil {
		return nil
	}
	index, siblings := c.compiled("/"+pattern.Quote(name)+"$"), rejecting.parent.regexes
	for _, l := range siblings[:max(slices.Index(siblings, rejecting), 0)] {
		if l.refusesAll() || !c.Overlap(c.prefix(r.lead(vPath)), l.re, index) {
			continue
		}
		if c.Overlap(l.re, ordinaryDirectory) { // the directory itself has that location's route
			return []draft.Note{noRedirect(d, name, l)}
		}
		return []draft.Note{note(d, fmt.Sprintf("%s counts as missing, also where line %d takes it before line %d: give those directories exact routes", name, l.d.Line, rejecting.d.Line))}
	}
	return nil
}

// checkIndexLocations reports an expression that takes the index of one directory to an upstream or another root, but not that directory itself.
func checkIndexLocations(r request, d *directive, name string) []draft.Note {
	for _, l := range r.server.regexes {
		dir := l.lead[:strings.LastIndex(l.lead, "/")+1]
		if isBelow := !r.exact && len(dir) > len(r.zone) && strings.HasPrefix(dir, r.zone) && r.pattern.Matches(dir); !isBelow {
			continue
		}
		responds := slices.ContainsFunc(l.script.steps, func(st *step) bool { return st.d.Name != "set" && !mayReject([]*directive{st.d}) })
		isElsewhere := responds || l.handler != nil && l.handler.Name == "proxy_pass" || l.handler == nil && l.last("root") != r.scope.last("root")
		if isElsewhere && !l.re.Matches(dir) && l.re.Matches(dir+name) && !r.isIndex {
			return []draft.Note{note(d, fmt.Sprintf("%s is sent as a file of this location, although nginx gives it the location of line %d: give the directory an exact route", dir+name, l.d.Line))}
		}
	}
	return nil
}

func hasHandler(l *scope) bool { return l.handler != nil }

var directoryPath, ordinaryDirectory = pattern.Must("/$"), pattern.Must(`^[^.]*/$`)

// lacksSlash reports whether all these requests name a directory without its final slash.
func (c *converter) lacksSlash(r request, uri string) bool {
	if r.exact {
		return uri == vPath && !strings.HasSuffix(r.zone, "/")
	}
	return uri == vPath && !c.Overlap(c.prefix(r.zone), r.pattern, directoryPath)
}
