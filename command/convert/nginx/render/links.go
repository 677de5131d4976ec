package render

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/config/rootlinks"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
)

// addLinks lets a route follow the symbolic links that its directory has now. nginx follows all.
func (w *Renderer) addLinks(a *answer.Answer) {
	dir := cmp.Or(a.Dir, a.Root)
	if dir == "/" || a.From.IsOn("disable_symlinks") {
		return
	}
	if _, known := w.links[dir]; !known {
		w.links[dir] = w.findLinks(cmp.Or(a.From.Last("root"), a.From.Directive), dir)
	}
	a.Links = w.links[dir]
}

func (w *Renderer) findLinks(d *site.Directive, dir string) []string {
	if site.IsRegular(dir) { // an alias for one file
		return w.followLinks(d, path.Dir(dir), rootlinks.FindAt(dir))
	}
	granted := min(request.MaxFiles/4, request.MaxFiles-w.filesSeen)
	left := granted
	found, complete := rootlinks.Find(dir, nil, &left)
	w.filesSeen += granted - left
	if !complete {
		w.conv.Log.Remark(d, dir+" is too large or not readable, so some symbolic links may get 404: rondel doctor and the agent's log name such links")
	}
	return w.followLinks(d, dir, found)
}

// followLinks returns the option links for those of a directory, and says what that allows.
func (w *Renderer) followLinks(d *site.Directive, dir string, found []rootlinks.Link) []string {
	for _, l := range found {
		if l.Dir == "" {
			w.conv.Log.Report(d, fmt.Sprintf("the symbolic link %s gets 404, because files like %s are never served: copy it to the link's place", path.Join(dir, l.Name), l.Target))
			break
		}
	}
	dirs := rootlinks.Dirs(found)
	if len(dirs) > 0 {
		const text = "symbolic links lead out of the root (%s). The result follows them as nginx does, and serves nothing else from there. " +
			"To keep clients from a link's target, remove its directory from links"
		w.conv.Log.Remark(d, fmt.Sprintf(text, strings.Join(examplesOf(dir, found, dirs), "; ")))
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

// addWellKnownScripts repeats a route's wildcards for each .well-known in its root that has scripts on this machine.
func (w *Renderer) addWellKnownScripts(a *answer.Answer) {
	if !slices.ContainsFunc(a.Scripts, answer.IsInEveryDirectory) {
		return
	}
	dirs, known := w.wellKnownDirs[a.Root]
	if !known {
		for _, name := range w.conv.DirectoriesIn(a.Root) {
			if dir := request.WellKnownAround(name); dir != "" && request.IsListable(dir) && !slices.Contains(dirs, dir) && request.ScriptsIn(a.Root+name) != nil {
				dirs = append(dirs, dir)
			}
		}
		w.wellKnownDirs[a.Root] = dirs
	}
	for _, script := range a.Scripts {
		if answer.IsInEveryDirectory(script) {
			for _, dir := range dirs {
				a.Scripts = append(slices.Clip(a.Scripts), dir+script)
			}
		}
	}
}
