package gate

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/proxy/resolve"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// name is a path and a query by which a client could have asked for what it gets.
type name struct {
	path, query []byte // the path is decoded and cleaned
	kind        kind
	// guessedFrom is nil, or another name of which this one may be an alias. Nothing says that it is one.
	guessedFrom []byte
	// chosenBy says who has chosen the name. A server of forward_auth expects only those of the client.
	chosenBy     chooser
	isLinkTarget bool
	// mayBeUnlisted says that it comes from a path at which no route publishes the request's files or service.
	mayBeUnlisted bool
}

// kind is how a name is related to the request.
type kind uint8

const (
	asked      kind = iota // the path of the request
	spelling               // the same as some other server reads it
	alias                  // it stands for the request's path: an index, a page's file, the original of a copy
	mapped                 // the route gives it for another path, as nginx's alias does
	other                  // something else: the target of a link or a rewrite, or the script before PATH_INFO
	directory              // the path of a directory, which no client gets
	spelledOut             // the front controller, with which the request's own path begins
)

type chooser uint8

const (
	client   chooser = iota
	ownRoute         // the rewrite of the request's route
	site             // all pages of the site share it, or it is sent in place of another name
)

// eachName adds the names of a target, or with a nil one those of the request.
func (g *Gate) eachName(t *resolve.Target) {
	if t == nil || g.hasDetour { // only the destination shows which exceptions free the request's own names
		g.requestNames(name{query: g.Query, kind: asked}, spelling)
	}
	if t == nil {
		return
	}
	if t.IsMapped {
		g.isUnlisted = !g.Route.StripPrefix && !g.publishes(route.CleanPath(t.Path), t.Query)
		n := name{query: t.Query, kind: other}
		if t.Rewritten == nil {
			n.kind = mapped
		} else if t.IsFixed {
			n.chosenBy = ownRoute
		}
		eachReading(t.Path, func(read []byte) {
			n.mayBeUnlisted = !g.publishes(read, t.Query)
			g.pathNames(n.at(read), g.Route.FastCGI.Scripts[0], "")
		})
	}
	if (t.IsFixed || t.IsFrontController) && !bytes.Equal(t.Query, g.Query) { // then the query alone says which page it is
		g.requestNames(name{query: t.Query, kind: alias}, alias)
	}
	for i := range t.Places {
		g.placeNames(&t.Places[i], t.Query)
	}
}

func (n name) at(path []byte) name {
	n.path = path
	return n
}

func eachReading(sent []byte, visit func(read []byte)) {
	if route.IsPlain(sent) {
		visit(sent)
	} else {
		route.EachReading(sent, visit)
	}
}

// requestNames adds the request's path, and its other readings as names of another kind.
func (g *Gate) requestNames(n name, otherReadings kind) {
	front, mount := g.Route.FrontController, g.Route.Mount()
	if g.pathNames(n.at(g.path), front, mount); route.IsPlain(g.Route.Sent) {
		return
	}
	n.kind = otherReadings
	visit := func(read []byte) {
		if !bytes.Equal(read, g.path) {
			g.pathNames(n.at(read), front, mount)
		}
	}
	route.EachReading(g.Route.Sent, visit)
	if mount != "" { // the instance reads the path without the prefix, so its dot segments cannot leave that
		whole := []byte(mount)
		route.EachReading(route.StripPrefix(g.Route.Sent, mount), func(read []byte) {
			whole = append(whole[:len(mount)], read...)
			visit(whole)
		})
	}
}

// pathNames adds a path, and what an application may take it for. front is the path of the front controller, and mount
// what comes before the names of scripts.
func (g *Gate) pathNames(n name, front, mount string) {
	path := n.path
	if hasPrefix(path, front) {
		g.frontControllerNames(n, front)
	} else {
		g.addName(n)
	}
	g.scriptNames(n, front, mount)
	if g.Route.Root == "" {
		return
	}
	n.kind = max(n.kind, alias)
	for original := range route.Originals(path) {
		g.addName(n.guess(original))
	}
	if !bytes.HasSuffix(path, []byte("/")) {
		return
	}
	for _, index := range route.Indexes(g.Route.Files.Index) {
		if file := g.join(path, index); string(file) != front && g.isNamedByARule(file) { // a pattern waits for the real index
			g.addName(n.at(file))
		}
	}
}

// guess returns a name that may be an alias of this one.
func (n name) guess(path []byte) name {
	n.path, n.guessedFrom = path, n.path
	return n
}

// frontControllerNames adds a path that begins with the front controller. Frameworks take "/index.php/admin" for "/admin".
func (g *Gate) frontControllerNames(n name, front string) {
	own := n
	if n.kind >= mapped {
		own.chosenBy = max(n.chosenBy, ownRoute)
	}
	if g.addName(own); len(n.path) == len(front) {
		return
	}
	home, rest := front[:strings.LastIndexByte(front, '/')+1], bytes.TrimPrefix(n.path[len(front):], []byte("/"))
	isSpelledOut := n.path[len(front)] == '/' && (n.kind <= spelling || hasPrefix(g.path, front))
	n.kind = max(n.kind, alias)
	if g.addName(g.within(n, append(append(g.alias[:0], home...), rest...), len(front))); isSpelledOut {
		n.kind, n.chosenBy = spelledOut, site
		g.addName(g.within(n, n.path[:len(front)], len(front)))
	}
}

// scriptNames adds the scripts that a path may begin with: "/a.php/x" runs "/a.php".
func (g *Gate) scriptNames(n name, front, mount string) {
	path, extension := n.path, []byte(".php/")
	n.kind = other
	for end := 0; g.Site.Excess() == route.NoExcess; {
		at := bytes.Index(path[end:], extension)
		if at < 0 {
			break
		}
		switch end += at + len(extension) - 1; {
		case isFrontController(string(path[:end]), front):
			return
		case g.Service.Exists && g.Service.MayServeFiles: // the route's scripts do not limit what an HTTP application runs
			g.addName(g.within(n, path[:end], end))
		case g.isNamedByARule(path[:end]):
			g.addName(n.guess(path[:end]))
		}
	}
	if len(g.Route.FastCGI.Scripts) == 1 || !hasPrefix(path, mount) || !g.Site.MayListScripts(&g.Route.FastCGI, path) {
		return
	}
	for end := range g.Route.FastCGI.ScriptsIn(string(path[len(mount):])) {
		if end += len(mount); end < len(path) && string(path[:end]) != front {
			g.addName(n.guess(path[:end])) // the target says whether the script exists
		}
	}
}

// placeNames adds the paths at which clients find a file or script, and those of the file that a link leads to.
func (g *Gate) placeNames(p *resolve.Place, query []byte) {
	for _, m := range p.Mappings {
		n := name{query: query, kind: other, mayBeUnlisted: g.isUnlisted}
		if p.Route.Remaps() {
			n.kind = mapped
		}
		if p.IsFixed {
			n.chosenBy = site
		}
		if p.IsNoFile {
			n.kind = directory
		}
		g.fileNames(n, p, m, p.Sought)
		if p.Name != p.Sought { // a compressed copy
			n.chosenBy = site
			g.fileNames(n, p, m, p.Name)
		}
		for _, real := range append([]string{p.Real}, p.OtherLinks...) {
			if real == p.Name {
				continue
			}
			if p.IsNoFile {
				real += "/"
			}
			g.fileNames(name{query: query, kind: other, isLinkTarget: true}, p, m, real)
		}
	}
}

// fileNames adds the path that a mapping gives to a file, and the originals and pages for which that stands.
func (g *Gate) fileNames(n name, p *resolve.Place, m route.Mapping, file string) {
	rest, ok := m.Below(file)
	if !ok {
		return
	}
	g.file = append(append(append(g.file[:0], m.Path...), rest...), p.PathInfo...)
	call, path := g.file, g.file[:len(m.Path)+len(rest)]
	if !n.isLinkTarget && n.kind != directory && bytes.HasPrefix(call, g.path) {
		n.kind = alias
	}
	switch isFront := (p.IsScript || p.PathInfo != "") && isFrontController(file, p.Route.FastCGI.Scripts[0]); {
	case isFront && p.PathInfo != "":
		g.frontControllerNames(n.at(call), string(path))
		return
	case isFront && !n.isLinkTarget:
		return
	case p.PathInfo != "":
		g.addName(n.at(call))
		if n.kind == alias {
			n.kind = other
		}
		n = g.within(n.at(call), path, len(path))
	}
	g.pageNames(n.at(path))
	for original := range route.Originals(path) {
		if p.IsCopy {
			g.pageNames(g.within(n.at(path), original, len(path)))
		} else {
			g.pageNames(n.at(path).guess(original))
		}
	}
}

// pageNames adds the path of a file, and the pages that it is the file of: "/about" may get "/about.html".
func (g *Gate) pageNames(n name) {
	g.addName(n)
	for page := range g.Site.Pages(n.path) {
		guess := n.guess(page)
		if n.guessedFrom != nil {
			guess.guessedFrom = n.guessedFrom
		}
		if bytes.HasSuffix(g.path, []byte("/")) && !bytes.HasPrefix(g.path, n.path) && g.isPageOfIndex(page) { // the client has asked for the directory
			guess.chosenBy = site
		}
		g.addName(guess)
	}
}

// isPageOfIndex reports whether a path is that of an index without its extension, as "/docs/index" is.
func (g *Gate) isPageOfIndex(page []byte) bool {
	base := page[bytes.LastIndexByte(page, '/')+1:]
	return slices.ContainsFunc(g.Route.Files.IndexesOfApplication(), func(index string) bool {
		return strings.TrimSuffix(index, filepath.Ext(index)) == string(base)
	})
}

// isNamedByARule reports whether a route with rules has exactly this path.
func (g *Gate) isNamedByARule(path []byte) bool {
	for e := range g.Site.Around(path) {
		if e.Restricts() && e.Prefix == string(path) {
			return true
		}
	}
	return false
}

// join returns a path that is valid until the next one.
func (g *Gate) join(dir []byte, file string) []byte {
	g.alias = append(append(g.alias[:0], dir...), file...)
	return g.alias
}

func hasPrefix(path []byte, prefix string) bool {
	return len(path) >= len(prefix) && string(path[:len(prefix)]) == prefix
}
