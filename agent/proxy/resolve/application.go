package resolve

import (
	"bytes"
	"cmp"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/dentry"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// An application that speaks HTTP may have the site's directory, and serve more of it than the proxy does: it may take
// "/config.yml/" for "/config.yml", follow any link, or answer a POST with a file.

// findReadable adds the files that the application may give the request.
func (r *Request) findReadable(t *Target) error {
	hasRules := r.Site.HasRules()
	if !hasRules && (r.Route.Root == "" || !bytes.ContainsAny(t.Path, ".%")) { // another member may have rules
		return nil
	}
	roots := r.rootsOf(t, make([]*route.Entry, 0, 4))
	for _, e := range roots {
		for _, name := range namesIn(e, t) {
			if err := r.locate(t, e, name, hasRules); err != nil {
				return err
			}
		}
	}
	if len(roots) > 0 || !r.Service.Exists {
		return nil
	}
	return r.findInSiteOfService(t)
}

// rootsOf appends the routes with a root that compete for the request, or for its final path: the application would
// have had one of these directories if the request had got that route.
func (r *Request) rootsOf(t *Target, list []*route.Entry) []*route.Entry {
	add := func(e *route.Entry) {
		isSame := func(o *route.Entry) bool {
			return o.Root == e.Root && slices.Equal(o.Mappings, e.Mappings) && slices.Equal(o.Files.Index, e.Files.Index)
		}
		if e.Root != "" && !slices.ContainsFunc(list, isSame) {
			list = append(list, e)
		}
	}
	if add(r.Route.Entry); !r.Service.Exists {
		return list
	}
	if t.Rewritten == nil {
		for _, h := range r.Site.Matching(route.CleanPath(r.Route.Sent), t.Query) {
			add(h.Entry)
		}
	}
	if t.IsMapped && r.Site.Publishes(r.Route.Entry, r.Service.MayServeFiles, route.CleanPath(t.Path), t.Query) {
		for _, h := range r.Site.Matching(route.CleanPath(t.Path), t.Query) {
			add(h.Entry)
		}
	}
	return list
}

// findInSiteOfService is for a route without a root inside a site with one. If both have one service, a link below the
// route's path may lead to the site's files.
func (r *Request) findInSiteOfService(t *Target) error {
	var site *route.Entry
	for e := range r.Site.Around(route.CleanPath(t.Path)) {
		if e.Root != "" && e.Service == r.Route.Service && e.Mount() == "" {
			site = e
			break
		}
	}
	if site == nil || route.IsPlain(t.Path) && len(site.Files.Try) == 0 && dentry.IsAbsent(site.Root, t.Path) {
		return nil
	}
	for _, name := range namesIn(site, t) {
		if _, err := r.locateHere(t, site, name); err != nil {
			return err
		}
	}
	return nil
}

// readable is a file of a root that an application may take the final path for.
type readable struct {
	name string
	// isCandidate says that only files.try makes this name of the path. The application may know that mapping, but
	// would use it for files alone.
	isCandidate bool
}

// namesIn returns those of a route's root. For the root itself, they are its indexes.
func namesIn(e *route.Entry, t *Target) (names []readable) {
	paths := route.FileNames(t.Path)
	if i := slices.Index(paths, "/"); i >= 0 {
		paths = slices.Replace(paths, i, i+1, indexesOf(e, "/")...)
	}
	for _, path := range paths {
		names = append(names, readable{name: path})
		if t.Rewritten != nil {
			continue
		}
		for _, m := range e.MappingsAt(e.Prefix) {
			if name := (route.Mapping{Path: m.Dir, Dir: m.Path}).PathOf(path); name != path {
				names = append(names, readable{name, true})
			}
		}
	}
	return names
}

// locate adds what a name leads to, here or at another member.
func (r *Request) locate(t *Target, e *route.Entry, file readable, hasRules bool) error {
	name := file.name
	isSought := file.isCandidate || len(e.Files.Try) == 0 || t.Rewritten != nil || slices.Contains(e.MappingsAt(e.Prefix), route.Mapping{})
	askOthers := e == r.Route.Entry && isSought && string(route.CleanPath(t.Path)) != "/" && r.mayBeElsewhere(name)
	switch {
	case !askOthers && !hasRules:
		return nil
	case askOthers && !r.MayWait:
		return ErrWouldBlock
	}
	found, err := r.locateHere(t, e, file)
	if found && askOthers {
		r.Memory.looked.put(e.Root+name, true)
	}
	if found || err != nil || r.peers == nil {
		return err
	}
	if askOthers {
		r.locateElsewhere(t, e, name, "")
	}
	return r.addMissing(t, e, file)
}

// mayBeElsewhere reports whether the other members have yet to be asked for a name. As in findNamed, they are not
// for what looks like a page.
func (r *Request) mayBeElsewhere(name string) bool {
	if r.peers == nil || !r.Service.Exists || slices.Contains(r.sought, name) || path.Ext(name) == "" {
		return false
	}
	return files.IsRead(r.HTTP) && !r.Memory.looked.has(r.Route.Root+name)
}

// locateHere adds what this machine has for a name: a file, a directory with its indexes, or a script that the name continues.
func (r *Request) locateHere(t *Target, e *route.Entry, file readable) (found bool, err error) {
	name := file.name
	switch {
	case dentry.IsAbsent(e.Root, name):
		return false, nil
	case !r.MayWait:
		return false, ErrWouldBlock
	}
	script := files.FileAbove(e.Root, name)
	if script == e.FastCGI.Scripts[0] || script != "" && file.isCandidate { // the application's own pages
		return true, nil
	}
	p, found := files.Locate(e.Root, cmp.Or(script, name), e.Files.Links)
	if !found {
		return false, nil
	}
	if r.addReadable(t, e, p, pathInfoAfter(script, t)); !p.IsNoFile || file.isCandidate {
		return true, nil
	}
	for _, index := range indexesOf(e, name) {
		if p, found := files.Locate(e.Root, index, e.Files.Links); found {
			r.addReadable(t, e, p, "")
		}
	}
	return true, nil
}

// indexesOf returns the files that may stand for a directory, except the front controller.
func indexesOf(e *route.Entry, dir string) (names []string) {
	for _, index := range e.Files.IndexesOfApplication() {
		if name := path.Join(dir, index); name != e.FastCGI.Scripts[0] {
			names = append(names, name)
		}
	}
	return names
}

func (r *Request) addReadable(t *Target, e *route.Entry, p files.Place, pathInfo string) {
	place := NewPlace(r.Site, e, p, p.Name)
	place.IsFixed, place.PathInfo = r.isFixed(t), pathInfo
	t.Places = append(t.Places, place)
}

// addMissing notes a name that this machine lacks, the scripts that it may continue, and the indexes that it may stand for.
func (r *Request) addMissing(t *Target, e *route.Entry, file readable) error {
	name := file.name
	add := func(name string) *Place {
		t.Missing = append(t.Missing, NewPlace(r.Site, e, files.Place{Name: name, Real: name}, name))
		return &t.Missing[len(t.Missing)-1]
	}
	if add(name).MayBeLink = t.MayBeFile; file.isCandidate {
		return nil
	}
	const mostScripts = 4
	for end, n := 1, 0; end < len(name) && n < mostScripts; end++ {
		if script := name[:end]; name[end] == '/' && path.Ext(script) != "" && script != e.FastCGI.Scripts[0] {
			add(script).PathInfo, n = pathInfoAfter(script, t), n+1
		}
	}
	hasSlash := bytes.HasSuffix(t.Path, []byte("/"))
	if !hasSlash && path.Ext(name) != "" {
		return nil
	}
	empty, err := r.isEmpty(e.Root)
	if empty || hasSlash {
		for _, index := range indexesOf(e, name) {
			add(index).IsUnlikely = !empty
		}
	}
	return err
}

// pathInfoAfter returns what follows a script in the final path.
func pathInfoAfter(script string, t *Target) string {
	if rest, ok := strings.CutPrefix(string(route.CleanPath(t.Path)), script); ok && script != "" {
		return rest
	}
	return ""
}

// isEmpty reports whether this machine has nothing in a root.
func (r *Request) isEmpty(root string) (bool, error) {
	empty, known := r.Memory.empty.get(root)
	switch {
	case known:
		return empty, nil
	case !r.MayWait:
		return false, ErrWouldBlock
	}
	empty = true
	if dir, err := os.Open(root); err == nil {
		names, _ := dir.Readdirnames(1) // an error leaves none
		empty = len(names) == 0
		_ = dir.Close() // it was only read
	}
	r.Memory.empty.put(root, empty)
	return empty, nil
}
