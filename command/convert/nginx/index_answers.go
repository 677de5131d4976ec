package nginx

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// indexAnswers returns the answers for an index in the zone's own directory and in those below it, as far as requests can
// name these. It also returns the conditions under which an index has other answers.
func indexAnswers(r request, d *directive, uri, name string) (answers []answer, conditions []draft.When) {
	r.internal, r.isIndex, r.relocated, r.cause, r.notes, r.bypassed, r.onlyFiles = true, true, true, d, nil, nil, true
	r.indexName = name
	if r.uri != vPath { // a rewrite may have added the final slash
		r.missed = nil
	}
	add := func(found []answer) {
		for i, a := range found {
			isOwn := draft.Key(a.When) == draft.Key(r.when)
			if isOwn && a.Pattern == r.pattern || i == len(found)-1 {
				answers = append(answers, a)
				return
			} else if !isOwn {
				conditions = append(conditions, a.When)
			}
		}
	}
	top := r.topDirectory(uri)
	own := strings.TrimSuffix(r.lead(vPath), "/") + "/"
	hasOwnZone := uri == vPath && !r.exact && own != r.zone && r.found.hasZone(own) // these requests only get its final slash
	isBelowScript := !r.exact && withPathInfo.Matches(top+"/")                      // the index would count as that script's PATH_INFO
	if r.uri = top + "/" + name; isFixed(top) && !hasOwnZone && !isBelowScript && (r.exact || isFixed(uri) || r.pattern.Matches(own) && (uri != vPath || !r.isTakenEarlier(own))) {
		add(serveRequest(r))
	}
	if isFixed(r.settled(uri)) || uri == vPath && r.first.exact { // there is only one directory
		return answers, conditions
	}
	if found := beyondPattern(r, uri, name); found != nil {
		add(found)
	} else { // other rules of the server for its path hold for the file anyway
		r.uri = uri + "/" + name
		add(locate(r))
	}
	// If only the top directory runs its index, the route would list that script by its name, and so take it to exist.
	runsOnlyTop := len(answers) == 2 && answers[0].Scripts != nil && answers[1].Scripts == nil
	if runsOnlyTop && uri == vPath && own != "/" && isPlain(own) && (own != r.zone || r.hasFallback()) {
		r.found.addExactZone(own)
		return answers[1:], conditions
	}
	return answers, conditions
}

// topDirectory returns the path that a template has for the zone's own directory, without the final slash.
func (r request) topDirectory(uri string) string {
	return strings.TrimSuffix(strings.ReplaceAll(uri, vPath, strings.TrimSuffix(r.lead(vPath), "/")), "/")
}

// isTakenEarlier reports whether an expression takes a path away from the request's location.
func (r request) isTakenEarlier(path string) bool {
	_, regexes := r.server.descend(path, true)
	i, l := slices.IndexFunc(regexes, func(l *scope) bool { return l.re.Matches(path) }), r.scope.location()
	return i >= 0 && l == r.first && regexes[i] != l && regexes[i] != l.parent
}

// beyondPattern returns the answers for an index, if the server rejects the paths that do not match the directory's pattern, and no index does.
func beyondPattern(r request, uri, name string) []answer {
	if uri != vPath || r.pattern == nil || r.patterns.Overlap(r.pattern, r.patterns.Compiled("/"+pattern.Quote(name)+"$")) {
		return nil
	}
	r.uri = r.lead(vPath) + "any/" + name
	found := serveRequest(r)
	if n := len(found); n == 0 || found[n-1].Status < 400 || found[n-1].from != r.server.scope {
		return nil
	}
	return found
}

// byIndexConditions answers the requests for which an index has another answer than usual, and then the others.
func byIndexConditions(r request, respond way) (answers []answer) {
	usual, seen := respond(r), map[string]bool{}
	for _, a := range usual {
		for _, when := range a.indexConditions {
			if key := draft.Key(when); !seen[key] && !r.isIndex {
				narrow := r
				narrow.when, seen[key] = when, true
				if own := respond(narrow); own != nil {
					answers, r.taken = append(answers, own...), &taken{key, r.taken}
				}
			}
		}
	}
	return append(answers, usual...)
}

// followIndex adds what the location of an index does to it.
func followIndex(r request, a answer, d *directive, uri, name string, answers []answer) answer {
	isMisnamed := slices.ContainsFunc(answers, r.hasOtherName)
	runs := func(index answer) bool {
		return index.Scripts != nil && !isMisnamed && !r.getsOtherScript(uri, name, index)
	}
	// A route that runs any index.php lists "/index.php" first, and the rules of other routes do not hold for the first script.
	mayBeFirstScript := name == "index.php" && (r.topDirectory(uri) == "" || r.scope.alias() != nil)
	if n := len(answers); mayBeFirstScript && n > 1 && !areAlike(answers[0].Status, 403) && !runs(answers[0]) && runs(answers[n-1]) {
		const text = "no directory gets index.php as its index, because line %d does not run the topmost one: link to the scripts by their names, or give each directory an exact route"
		a.Notes = append(a.Notes, note(d, fmt.Sprintf(text, answers[0].At.Line)))
		return a
	}
	for i, index := range answers {
		a.Notes = append(a.Notes, checkPreferredFiles(r, index, name)...)
		runsItself := runs(index)
		switch {
		case index.Status == 0 && index.Service == "" && len(index.files) > 0 && (index.isRewritten || !strings.HasSuffix(index.files[0].path, name)):
			a.Notes = append(a.Notes, indexNote(r, d, uri, name+" is sent itself, although nginx rewrites its path: name the other file in index"))
		case index.from.location() == r.scope.location() && (index.Status == 0 || index.Status == notKept):
			// It stays in its location. notKept says only that its path has no route of its own, as with two captures in an alias.
		case index.Status == 0 && index.Service == "" && index.from.triesOthersFirst(name):
			a.Notes = append(a.Notes, indexNote(r, d, uri, fmt.Sprintf("%s is sent itself, although line %d tries other files: give the directory an exact route with those candidates", name, index.At.Line)))
		case index.Status == 0 && index.Service == "" && index.from.last("internal") != nil:
			a.Notes = append(a.Notes, indexNote(r, d, uri, fmt.Sprintf("a directory with %s gets 404, because line %d is internal: remove that route if clients may request the file", name, index.At.Line)))
		case index.Status == 403 || index.Status == 404:
			a.Notes = append(a.Notes, doubtsOf(index, name+" may count as missing")...)
			if name == "index.php" && i == 0 { // rules do not hold for the first script
				if answers[len(answers)-1].Scripts != nil {
					a.Notes = append(a.Notes, note(d, fmt.Sprintf("no directory gets index.php as its index, because line %d rejects one of them: link to the other scripts by their names", index.At.Line)))
				}
				return a
			}
		case runsItself && r.scope.alias() != nil && index.from.alias() != r.scope.alias() && !index.runsIn(a.dir):
			if i == 0 {
				n := note(r.scope.last("root"), fmt.Sprintf("%s is no index in this alias, because nginx would find it here but run the script that line %d names in its own root: if it should run, put a location for scripts within this one", name, index.At.Line))
				_, err := os.Stat(path.Join(a.dir, name))
				n.Minor = err != nil
				a.Notes = append(a.Notes, n)
			}
		case runsItself:
			// The expression that takes the top directory's script comes first for those below it too.
			if top := answers[0]; top.Scripts != nil && top.base != index.base && top.from.location().re != nil {
				top.Guards = index.Guards
				index = top
			}
			// A wildcard matches only scripts that exist.
			mayBeMissing := r.exact && r.zone != "/" && (!strings.HasSuffix(r.zone, "/") || r.hasFallback() || index.root != a.root) || r.goesOnAfterNewPath()
			isSameKind := func(script string) bool { return path.Ext(script) == path.Ext(name) } // index.html may be a script's PATH_INFO
			if last := answers[len(answers)-1]; slices.ContainsFunc(last.Scripts, isSameKind) && (!isFixed(r.settled(last.files[0].path)) || mayBeMissing) {
				index.Scripts = []string{"/index.php", "/**/" + name}
			}
			a.Notes = append(a.Notes, index.Notes...)
			a = mergeAnswers(r, d, a, index)
		case strings.HasSuffix(name, ".php") && (index.Status != 0 || index.Service != "" || index.dir != a.dir):
			a.Notes = append(a.Notes, note(d, fmt.Sprintf("a directory may get 404 instead of its %s, which nginx gives the location of line %d: %s", name, index.At.Line, r.orMountedForm("link to the script by its name, or give the directory an exact route"))))
		case index.Status != 0 || index.Service != "" || index.dir != a.dir:
			a.Notes = append(a.Notes, indexNote(r, d, uri, fmt.Sprintf("%s is sent as a file of this location, although nginx gives it that of line %d: give the directory an exact route like that location", name, index.At.Line)))
			if a.isRewritten { // the proxy would apply those rules only to the client's own path
				a = addGuards(r, d, a, index)
			}
		default:
			if l := index.from.location(); l.exact || l.re != nil { // the rules of its route hold for the file anyway
				index.Guards = a.Guards
			}
			a = mergeAnswers(r, d, a, index)
		}
	}
	return a
}

// getsOtherScript reports whether nginx leads an index on to another script, as by a rewrite,
// an error page or a fixed SCRIPT_FILENAME.
func (r request) getsOtherScript(uri, name string, index answer) bool {
	own := r.topDirectory(uri) + "/" + name
	if !isFixed(own) || !isFixed(index.uri) {
		return false
	}
	switch script := index.files[0]; {
	case index.uri != own:
		return true
	case !script.isScript, !isFixed(script.path):
		return false
	case r.scope.alias() != nil: // the directory has another name there
		return path.Base(script.path) != path.Base(name)
	default:
		return !strings.HasSuffix(own, script.path)
	}
}

// hasFallback reports whether a request for a missing file may get something else than a plain 404.
func (r request) hasFallback() bool {
	return r.onlyFiles || r.scope.own["try_files"] != nil || r.scope.errorPage(404) != nil
}

// goesOnAfterNewPath reports whether a request has got a fixed path below the root, and gets another page if nothing is there.
func (r request) goesOnAfterNewPath() bool {
	tries := r.scope.own["try_files"]
	triesAnother := tries != nil && !strings.HasPrefix(tries[0].Arg(len(tries[0].Args)-1), "=")
	return isFixed(r.uri) && r.uri != "/" && (triesAnother || r.onlyFiles || r.scope.replaces(404))
}

// triesOthersFirst reports whether a scope's try_files lacks the file of this name that a request asks for, or has another one before it.
func (s *scope) triesOthersFirst(name string) bool {
	tries := s.own["try_files"]
	if tries == nil {
		return false
	}
	for _, arg := range tries[0].Args {
		if arg == "$uri" || arg == s.path && strings.HasSuffix(arg, name) {
			return false
		}
		if !strings.HasPrefix(arg, "$uri") { // checkPreferredFiles has names such as "index.html.en"
			break
		}
	}
	return true
}

// checkPreferredFiles reports the files on this machine that try_files prefers to the index beside them, such as "index.html.en".
func checkPreferredFiles(r request, index answer, name string) (notes []draft.Note) {
	tries := index.from.own["try_files"]
	if tries == nil {
		return nil
	}
	names, _ := r.scope.indexes()
	for _, arg := range tries[0].Args {
		ending, ok := strings.CutPrefix(arg, "$uri")
		if !ok || ending == "" {
			break
		}
		if slices.Contains(names[:slices.Index(names, name)], name+ending) {
			continue
		}
		hasBoth := func(d directory) bool { return isRegular(d.onDisk+"/"+name+ending) && isRegular(d.onDisk+"/"+name) }
		if dir, _ := r.findDirectory(hasBoth); dir != "" {
			notes = append(notes, note(tries[0], dir+" gets "+name+", where nginx prefers "+name+ending+": name that file first in index"))
		}
	}
	return notes
}
