package nginx

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/config/rootlinks"
)

// maxFiles is how many files and directories the search for links looks at, in all roots together. One root gets a quarter.
const maxFiles = 200_000

// addLinks lets a route follow the symbolic links that its directory has now. nginx follows all.
func (w *renderer) addLinks(a *answer) {
	dir := cmp.Or(a.dir, a.Root)
	if dir == "/" || a.from.isOn("disable_symlinks") {
		return
	}
	if _, known := w.links[dir]; !known {
		w.links[dir] = w.findLinks(cmp.Or(a.from.last("root"), a.from.d), dir)
	}
	a.Links = w.links[dir]
}

func (w *renderer) findLinks(d *directive, dir string) []string {
	if isRegular(dir) { // an alias for one file
		return w.followLinks(d, path.Dir(dir), rootlinks.FindAt(dir))
	}
	granted := min(maxFiles/4, maxFiles-w.filesSeen)
	left := granted
	found, complete := rootlinks.Find(dir, nil, &left)
	w.filesSeen += granted - left
	if !complete {
		w.conv.log.Remark(d, dir+" is too large or not readable, so some symbolic links may get 404: rondel doctor and the agent's log name such links")
	}
	return w.followLinks(d, dir, found)
}

// followLinks returns the option links for those of a directory, and says what that allows.
func (w *renderer) followLinks(d *directive, dir string, found []rootlinks.Link) []string {
	for _, l := range found {
		if l.Dir == "" {
			w.conv.log.Report(d, fmt.Sprintf("the symbolic link %s gets 404, because files like %s are never served: copy it to the link's place", path.Join(dir, l.Name), l.Target))
			break
		}
	}
	dirs := rootlinks.Dirs(found)
	if len(dirs) > 0 {
		const text = "symbolic links lead out of the root (%s). The result follows them as nginx does, and serves nothing else from there. " +
			"To keep clients from a link's target, remove its directory from links"
		w.conv.log.Remark(d, fmt.Sprintf(text, strings.Join(examplesOf(dir, found, dirs), "; ")))
	}
	return dirs
}

// examplesOf names one of a root's links for each directory that they lead into.
func examplesOf(root string, found []rootlinks.Link, dirs []string) (examples []string) {
	for _, dir := range dirs {
		leadsThere := func(l rootlinks.Link) bool { return strings.HasPrefix(l.Dir+"/", strings.TrimSuffix(dir, "/")+"/") }
		if i := slices.IndexFunc(found, leadsThere); i >= 0 {
			examples = append(examples, path.Join(root, found[i].Name)+" leads into "+dir)
		}
	}
	return examples
}
