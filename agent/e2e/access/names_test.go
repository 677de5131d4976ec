package access

import (
	"path"
	"slices"
	"strings"
)

// This file models the names that a request and its target have: "Protecting a path" in
// routing.md, and "Rules for a file" in files.md.

// name is a request that the client has to be able to make, too.
type name struct {
	request
	step  step
	way   way    // the zero value for the names that the request has by itself
	file  string // the file below the way's root that has this name, if any
	doubt bool   // the proxy may judge this name, but the manual does not promise it

	isUnlisted bool // a rewrite has made it, and no route has the same service or root there
}

var copySuffixes = strings.Fields(".gz .br .zst .bz2 .xz ~ .bak .backup .old .orig .save .swp .tmp")

// ownNames returns the names that a request has whatever it leads to.
func (s *site) ownNames(r request) []name {
	names := []name{{request: r, step: asked}}
	bare := withoutParameters(r.path)
	if bare != r.path {
		names = append(names, name{request: r.at(bare, r.query), step: spelling})
	}
	m := s.chosen(r)
	for _, front := range frontControllers {
		if rest, ok := strings.CutPrefix(bare, front+"/"); ok {
			isFirst := m.route != nil && m.FastCGI.Scripts[0] == front
			names = append(names, name{request: r.at("/"+rest, r.query), step: afterScript, doubt: !isFirst})
			names = append(names, name{request: r.at(front, r.query), step: spelledOut, doubt: !isFirst})
		}
	}
	return names
}

// guessedNames returns the names that the proxy may take from a path without looking at the files.
func guessedNames(r request, path string) (names []name) {
	for _, file := range beforePathInfo(path) {
		if !slices.Contains(frontControllers, file) {
			names = append(names, name{request: r.at(file, r.query), step: script, doubt: true})
		}
	}
	for _, suffix := range copySuffixes {
		if file, ok := strings.CutSuffix(path, suffix); ok {
			names = append(names, name{request: r.at(file, r.query), step: original, doubt: true})
		}
	}
	return names
}

// targetNames returns the names of what a request gets by a way.
func (s *site) targetNames(r request, w way, got response) (names []name) {
	final := r.at(r.path, w.query)
	if w.query != r.query {
		for _, n := range s.ownNames(final) {
			if n.step == asked {
				n.step = finalQuery
			}
			n.way = w
			names = append(names, n)
		}
	}
	if w.mapping == rewritten || w.mapping == stripped {
		// Of a stripped directory, only the index that the proxy sends has to pass.
		isPublic := w.mapping == rewritten || (w.lookup != index || got.fromApp) && s.publishes(final.at(w.path, w.query), s.chosen(r), w.root)
		for i, n := range s.ownNames(final.at(w.path, w.query)) {
			if i == 0 {
				n.step = w.mapping
			}
			n.way, n.doubt = w, !isPublic || i > 0
			names = append(names, n)
		}
	}
	for _, n := range s.fileNames(final, w, got) {
		names = append(names, s.publicNames(r, n)...)
	}
	if w.mapping != rewritten || s.sharesPath(final.at(w.path, w.query), s.chosen(r)) {
		return names
	}
	for i, n := range names {
		names[i].isUnlisted = n.step != finalQuery && n.step != linkTarget && n.step != otherLink && !s.sharesPath(n.request, s.chosen(r))
	}
	return names
}

// sharesPath reports whether some route has the service or the root of another at a path.
func (s *site) sharesPath(r request, own match) bool {
	return slices.ContainsFunc(s.covering(r), func(m match) bool { return !m.StripPrefix && s.delivers(m, own, true) && s.isReached(r, m) })
}

// fileNames returns the names below root of the way's file, and of the files that it stands for.
func (s *site) fileNames(r request, w way, got response) (names []name) {
	add := func(step step, file string, doubt bool) {
		names = append(names, name{request: r.at(file, r.query), step: step, way: w, file: file, doubt: doubt})
	}
	switch {
	case w.file == "":
		add(w.mapping, withoutParameters(w.path), true)
	case w.lookup == "":
		add(w.mapping, w.file, false)
	default:
		add(w.lookup, w.file, false)
	}
	if s.isCompressed(w, got) {
		add(compressed, w.file+".gz", false)
	}
	for _, n := range names {
		if file := s.tree.resolve(w.root + n.file); file != w.root+n.file && file != "" && isBelow(file, w.root) {
			add(linkTarget, strings.TrimPrefix(file, w.root), false)
		}
	}
	for _, n := range names {
		for _, other := range s.tree.linksOut(w.root, n.file) {
			add(otherLink, other, n.doubt)
		}
	}
	// A link may also lead to a directory, or be followed by PATH_INFO.
	if target := s.tree.follow(w.root + w.path); target != w.root+w.path && isBelow(target, w.root) {
		names = append(names, name{request: r.at(strings.TrimPrefix(target, w.root), r.query), step: linkTarget, way: w, doubt: true})
	}
	for i := 0; i < len(names); i++ { // also visits the originals, which may be copies themselves
		for _, suffix := range copySuffixes {
			if file, ok := strings.CutSuffix(names[i].file, suffix); ok {
				add(original, file, names[i].doubt || s.tree.resolve(w.root+file) == "")
			}
		}
	}
	for _, n := range names {
		if ext := path.Ext(n.file); ext == ".html" || ext == ".php" {
			page := r.at(strings.TrimSuffix(n.file, ext), r.query)
			if s.mayFind(ext) {
				doubt := n.doubt || n.step == original || !s.findsByExtension(page, w.root, ext)
				names = append(names, name{request: page, step: pageName, way: w, doubt: doubt})
			}
		}
	}
	return names
}

// publicNames returns the paths at which the host publishes a name below root.
func (s *site) publicNames(r request, n name) []name {
	m := s.chosen(r)
	atRoot := n
	atRoot.doubt = n.doubt || !s.publishes(n.request, m, n.way.root)
	names := []name{atRoot}
	if m.StripPrefix || n.way.mapping == candidate {
		for _, prefix := range m.paths {
			mounted := n
			mounted.path, mounted.doubt = strings.TrimSuffix(prefix, "/")+n.path, n.doubt || !m.StripPrefix
			names = append(names, mounted)
		}
	}
	return names
}

// publishes reports whether a route serves the root, or the service of m, at the unchanged path.
func (s *site) publishes(r request, m match, root string) bool {
	return slices.ContainsFunc(s.covering(r), func(other match) bool {
		keepsPath := !other.StripPrefix && (other.Files.Try == nil || slices.Contains(other.Files.Try, "{path}"))
		hasSameApp := other.Service == m.Service && s.services[m.Service] == application && s.isReached(r, other)
		return keepsPath && (root != "" && other.Files.Root == root || hasSameApp)
	})
}

// isReached reports whether any request of a host can get to a route: no narrower host has a route for all of them.
func (s *site) isReached(r request, m match) bool {
	return !slices.ContainsFunc(s.covering(r), func(other match) bool {
		return other.hostRank() < m.hostRank() && other.prefix == "/" && !other.Exact && !other.isConditional()
	})
}

// addsExtension reports whether a route looks for a path with that extension added.
func (r *route) addsExtension(ext string) bool {
	return slices.Contains(r.Files.Try, "{path}"+ext) || ext == ".html" && (r.Files.TryHTML || r.Files.Fallback != "")
}

func (s *site) mayFind(ext string) bool {
	return slices.ContainsFunc(s.routes, func(r *route) bool { return r.addsExtension(ext) })
}

// findsByExtension reports whether a route for the page or for its file gives the file for the page.
func (s *site) findsByExtension(page request, root, ext string) bool {
	return slices.ContainsFunc(append(s.guards(page), s.guards(page.at(page.path+ext, page.query))...), func(m match) bool {
		return m.Files.Root == root && !m.StripPrefix && m.addsExtension(ext) && slices.Contains(s.covering(page), m)
	})
}
