package nginx

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A barrier is a name that stays in the option index although the route never sends or runs it. nginx stops at the first name
// that exists, even if it then rejects the request. So does the proxy: it treats the directory of PHP source that does not run
// as missing, and rejects another file by the rule for its name.

// addBarrier adds a name for which nginx has these answers. If the name cannot be a barrier, it reports that and returns false.
func addBarrier(a *answer, d *directive, name string, answers []answer) bool {
	isOpen := !strings.HasSuffix(name, ".php") && slices.ContainsFunc(answers, rejectsDirectories)
	if isOpen || strings.Contains(name, "/") || strings.HasPrefix(name, ".") {
		a.Notes = append(a.Notes, laterIndexNote(d, name))
		return false
	}
	a.index, a.barriers = unique(append(a.index, name)), append(slices.Clip(a.barriers), name)
	return true
}

// rejectsDirectories reports whether an index is rejected by more than a rule for its name. Such a rule may be only a default
// for the route of its directory, and then the proxy would send the file.
func rejectsDirectories(index answer) bool {
	l := index.from.location()
	return !l.exact && (l.re == nil || index.patterns.Overlap(l.re, ordinaryDirectory))
}

var ordinaryDirectory = pattern.Must(`^[^.]*/$`)

func laterIndexNote(d *directive, name string) draft.Note {
	return note(d, name+" and later names count as missing, since nginx may reject a directory that has "+name+": remove it from index to use the later names")
}

// dropBarriersThatRun ends the names of index before a barrier that the route's scripts would run.
func dropBarriersThatRun(a *answer) {
	i := slices.IndexFunc(a.index, func(name string) bool { return slices.Contains(a.barriers, name) && a.mayRunAsIndex(name) })
	if i < 0 {
		return
	}
	_, d := a.from.indexes()
	a.Notes = append(slices.Clip(a.Notes), laterIndexNote(d, a.index[i]))
	if a.index = a.index[:i]; i == 0 { // without the option, index.php would run
		a.index = noIndex
	}
}

// mayRunAsIndex reports whether one of the scripts has this name, in a directory that requests may name. The route's fallback
// does not count, because a directory without an index gets that anyway.
func (a *answer) mayRunAsIndex(name string) bool {
	isMoved := slices.ContainsFunc(a.files, func(f candidate) bool { return f.isDirectory() && f.path != a.dir+vPath+"/" })
	return slices.ContainsFunc(a.Scripts, func(script string) bool {
		dir, file := path.Split(script)
		matches, _ := path.Match(file, name) // an invalid pattern runs nothing
		isFallback := slices.ContainsFunc(a.files, func(f candidate) bool { return f.isScript && f.path == script })
		return matches && !isFallback && (isMoved || strings.Contains(dir, "*") || strings.HasPrefix(dir, a.zone))
	})
}

// withFallback adds the candidates of the answer that comes after the route's own. A route has only one list of index names.
func (a answer) withFallback(d *directive, second answer) answer {
	switch {
	case !second.hasIndexNames():
	case !a.hasIndexNames():
		a.index, a.barriers = second.index, second.barriers
	case slices.Equal(a.index, noIndex):
		a.Notes = append(a.Notes, note(d, "a directory gets the fallback instead of a redirect to its final slash: name the fallback's index in try_files"))
		a.files, a.index, a.barriers = withoutDirectories(a.files), second.index, second.barriers
	case !slices.Equal(a.index, second.index):
		a.Notes = append(a.Notes, note(d, fmt.Sprintf("the fallback finds no index, because line %d has other names for it: if a directory exists only for the fallback, give it an exact route", second.At.Line)))
		second.files = withoutDirectories(second.files)
	}
	a.files = slices.Concat(a.files, second.files)
	return a
}

// hasIndexNames reports whether the option index matters to an answer. It does not if all its directories lack their final slashes.
func (a answer) hasIndexNames() bool {
	return a.index != nil && slices.ContainsFunc(a.files, candidate.isDirectory)
}

func (f candidate) isDirectory() bool { return !f.isScript && strings.HasSuffix(f.path, "/") }

func withoutDirectories(files []candidate) []candidate {
	return slices.DeleteFunc(slices.Clone(files), candidate.isDirectory)
}
