package access

import (
	"net/url"
	"path"
	"slices"
	"strings"
)

// This file models how a request can lead to a file: files.md, fastcgi.md, and "Rewrites" in
// routing.md. It does not predict which way the proxy takes, since the response shows that.

// step leads from one name to another.
type step string

const (
	asked       step = "the requested path"
	finalQuery  step = "the requested path with the final query"
	spelling    step = "another spelling"
	afterScript step = "the path after the front controller"
	spelledOut  step = "the front controller that the path spells out"
	stripped    step = "the path without the prefix"
	candidate   step = "a candidate of try"
	rewritten   step = "the target of a rewrite"
	fallback    step = "the fallback"
	catchAll    step = "the first script"
	noSlash     step = "the path without its final slash"
	index       step = "a directory's index"
	htmlFile    step = "the path with .html"
	script      step = "the script before PATH_INFO"
	compressed  step = "a compressed copy"
	linkTarget  step = "a link's target"
	otherLink   step = "another link to the file"
	original    step = "a copy's original"
	pageName    step = "the path without .html or .php"
)

// way is how a request may lead to a file or to a page of the application.
type way struct {
	root        string
	mapping     step // how the route turns the request into the path and query
	path, query string
	lookup      step   // how that path leads to the file; empty if it is the file's name
	file        string // below root, before links are followed; empty for a page
}

// ways returns all ways for a request, in the order in which the proxy tries them.
func (s *site) ways(r request) []way {
	m := s.chosen(r)
	if m.route == nil || m.Respond != nil {
		return nil
	}
	ways := s.waysThrough(m, r)
	if m.Files.Root == "" { // the request is checked against the roots of the routes from which it was taken
		for _, behind := range s.guards(r) {
			if behind.Files.Root != "" {
				ways = append(ways, s.waysThrough(behind, r)...)
			}
		}
	}
	return ways
}

func (s *site) waysThrough(m match, r request) (ways []way) {
	local := way{root: m.Files.Root, mapping: asked, path: r.path, query: r.query}
	if local.root == "" && s.services[m.Service] == application {
		local.root = s.appRoot
	}
	if m.StripPrefix {
		local.mapping, local.path = stripped, "/"+m.rest(r.path)
	}
	for _, template := range m.Files.Try {
		w := local
		w.mapping = candidate
		w.path, w.query = m.expand(template, r, local.path)
		if strings.HasSuffix(template, "/") {
			ways = append(ways, s.indexes(w, m)...)
		} else {
			ways = append(ways, w.finds("", w.path)...)
			ways = append(ways, w.finds(script, scriptIn(w.path))...)
		}
	}
	ways = append(ways, s.search(local, m)...)
	last := local
	if m.Rewrite != "" {
		last.mapping = rewritten
		last.path, last.query = m.expand(m.Rewrite, r, local.path)
		ways = append(ways, s.search(last, m)...)
	}
	ways = append(ways, last.finds(fallback, m.Files.Fallback)...)
	for _, template := range m.Files.Try { // the application may know the candidates, and ignore a final slash
		w := local
		w.mapping = candidate
		if path, _ := m.expand(template, r, local.path); s.services[m.Service] != fastCGI && strings.HasSuffix(r.path, "/") {
			ways = append(ways, w.finds(noSlash, strings.TrimSuffix(path, "/"))...)
		}
	}
	switch s.services[m.Service] {
	case fastCGI:
		ways = append(ways, last.finds(catchAll, m.FastCGI.Scripts[0])...)
	case application, pagesOnly:
		ways = append(ways, last)
	}
	return ways
}

// search returns the files that the proxy or the application may take the path for.
func (s *site) search(w way, m match) (ways []way) {
	if bare := withoutParameters(w.path); bare != w.path {
		ways = w.finds(script, scriptIn(w.path))
		w.path = bare
	}
	if trimmed, ok := strings.CutSuffix(w.path, "/"); ok {
		ways = append(ways, w.finds(noSlash, trimmed)...)
	} else {
		ways = append(ways, w.finds("", w.path)...)
	}
	if m.Files.TryHTML || m.Files.Fallback != "" {
		ways = append(ways, w.finds(htmlFile, strings.TrimSuffix(w.path, "/")+".html")...)
	}
	ways = append(ways, s.indexes(w, m)...)
	for _, file := range beforePathInfo(w.path) {
		ways = append(ways, w.finds(script, file)...)
	}
	return ways
}

// beforePathInfo returns the beginnings of a path that look like a file. Some servers accept
// PATH_INFO after any file.
func beforePathInfo(name string) (files []string) {
	for i, c := range name {
		if c == '/' && path.Ext(name[:i]) != "" {
			files = append(files, name[:i])
		}
	}
	return files
}

// indexes returns the ways to a directory's index. An application may also take the usual names, and those of the site's other routes.
func (s *site) indexes(w way, m match) (ways []way) {
	names := m.Files.Index
	if names == nil || s.services[m.Service] != fastCGI {
		names = slices.Concat(names, []string{"index.php", "index.html"})
	}
	for _, other := range s.routes {
		if s.services[m.Service] == application && other.Files.Root == w.root {
			names = slices.Concat(names, other.Files.Index)
		}
	}
	for _, name := range names {
		ways = append(ways, w.finds(index, strings.TrimSuffix(w.path, "/")+"/"+name)...)
	}
	return ways
}

// finds returns the way to a file, unless its name is empty.
func (w way) finds(lookup step, file string) []way {
	if file == "" {
		return nil
	}
	w.lookup, w.file = lookup, file
	return []way{w}
}

// leadsTo reports whether the response can have come this way.
func (s *site) leadsTo(w way, got response) bool {
	if w.file == "" {
		return got.page != ""
	}
	return got.file != "" && (s.tree.resolve(w.root+w.file) == got.file || s.isCompressed(w, got))
}

// isCompressed reports whether the response is the compressed copy of the way's file.
func (s *site) isCompressed(w way, got response) bool {
	file := s.tree.resolve(w.root + w.file)
	return file != "" && got.file != "" && (got.file == file+".gz" || got.file == s.tree.resolve(w.root+w.file+".gz"))
}

func (m match) rest(path string) string {
	return strings.TrimPrefix(strings.TrimPrefix(path, m.dir()), "/")
}

// expand fills in the placeholders of a rewrite or candidate, and adds the request's query.
func (m match) expand(template string, r request, local string) (path, query string) {
	values := []string{"{rest}", m.rest(r.path), "{path}", local}
	for i, group := range m.pattern.FindStringSubmatch(r.path) {
		values = append(values, "{"+string(rune('0'+i))+"}", group)
	}
	fill := strings.NewReplacer(values...).Replace
	template, dropsQuery := strings.CutSuffix(template, "?")
	path, query, _ = strings.Cut(template, "?")

	var parameters []string
	set, value, _ := strings.Cut(query, "=") // no site sets more than one parameter
	if value = fill(value); value != "" {
		parameters = append(parameters, set+"="+url.QueryEscape(value))
	}
	for parameter := range strings.SplitSeq(r.query, "&") {
		name, _, _ := strings.Cut(parameter, "=")
		if name, _ = url.QueryUnescape(name); !dropsQuery && parameter != "" && (value == "" || fold(name) != set) {
			parameters = append(parameters, parameter)
		}
	}
	return clean(fill(path)), strings.Join(parameters, "&")
}
