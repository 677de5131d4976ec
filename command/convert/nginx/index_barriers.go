package nginx

import (
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// A barrier is a name that stays in the option index although the route never sends or runs it. nginx stops at the first name
// that exists, even if it then rejects the request. So does the proxy: it treats the directory of PHP source that does not run
// as missing, and rejects another file by the rule for its name.

func (a answer) withBarrier(name string) answer {
	a.index, a.barriers = unique(append(a.index, name)), append(slices.Clip(a.barriers), name)
	return a
}

// rejectsDirectories reports whether an index is rejected by more than a rule for its name. Such a rule may be only a default
// for the route of its directory, so the file cannot be a barrier.
func (c *converter) rejectsDirectories(index answer) bool {
	l := index.from.location()
	return l.re == nil || c.Overlap(l.re, ordinaryDirectory)
}

func laterIndexNote(d *directive, name string) draft.Note {
	return note(d, name+" and later names count as missing, since nginx may reject it in a directory that also has a later one: remove "+name+" from index if that may be sent instead")
}

// dropBarriersThatRun ends the names of index before a barrier that the route's scripts would run.
func dropBarriersThatRun(a *answer) {
	i := slices.IndexFunc(a.index, func(name string) bool { return slices.Contains(a.barriers, name) && a.mayRunAsIndex(name) })
	if i < 0 {
		return
	}
	_, d := a.from.indexes()
	a.Notes = append(slices.Clip(a.Notes), laterIndexNote(d, a.index[i]))
	if a.index = a.index[:i]; i == 0 {
		a.files = slices.DeleteFunc(slices.Clone(a.files), candidate.isDirectory)
	}
}

// mayRunAsIndex reports whether one of the scripts has this name, in a directory that requests may name.
func (a *answer) mayRunAsIndex(name string) bool {
	isMoved := slices.ContainsFunc(a.files, func(f candidate) bool { return f.isDirectory() && f.path != a.dir+vPath+"/" })
	return slices.ContainsFunc(a.Scripts, func(script string) bool {
		dir, file := path.Split(script)
		matches, _ := path.Match(file, name) // an invalid pattern runs nothing
		return matches && (isMoved || strings.Contains(dir, "*") || strings.HasPrefix(dir, a.zone))
	})
}

func (f candidate) isDirectory() bool { return !f.isScript && strings.HasSuffix(f.path, "/") }
