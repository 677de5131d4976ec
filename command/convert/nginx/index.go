package nginx

import (
	"fmt"
	"slices"
	"strings"
)

// addIndex adds the candidates for a directory's index, which nginx answers in the location of its own path.
func (c *converter) addIndex(r request, a answer, uri, dir string) answer {
	names, d := []string{"index.html"}, r.scope.d
	if lines := r.scope.all("index"); lines != nil {
		names, d = nil, lines[0]
		for _, line := range lines {
			names = append(names, line.Args...)
		}
	}
	// The candidate "dir/" is index.php if that is a script, and else index.html.
	htmlFirst := slices.Contains(names[:max(slices.Index(names, "index.php"), 0)], "index.html")
	for _, name := range names {
		if strings.HasPrefix(name, "/") || strings.Contains(name, "$") {
			if r.scope.own["try_files"] == nil {
				a.Notes = append(a.Notes, note(d, "a directory without an index of its own gets 404"))
			}
			continue
		}
		before := a.Service
		if a = c.followIndex(r, a, d, uri, name); a.Status != 0 {
			return a
		}
		f := candidate{path: joinFile(dir, "/"+name)}
		switch runs := a.Service != before || a.Service != "" && strings.HasSuffix(name, ".php"); {
		case strings.HasSuffix(name, ".php") && !runs: // the source is never sent
			continue
		case name == "index.php", name == "index.html" && (!htmlFirst || !c.runsIndex(r, uri)):
			f.path = joinFile(dir, "/")
		}
		if !strings.HasPrefix(name, "index.") && (!r.exact || !strings.HasSuffix(r.zone, "/")) && !r.isIndex && !isFixed(uri) {
			a.Notes = append(a.Notes, note(d, "a directory without its final slash gets "+name+" at once, instead of a redirect"))
		}
		if !slices.Contains(a.files, f) {
			a.files = append(a.files, f)
		}
	}
	return a
}

// indexAnswers returns the answers for an index in the zone's own directory and in those below it, as far as requests can name these.
func (c *converter) indexAnswers(r request, d *directive, uri, name string) (answers []answer) {
	r.internal, r.isIndex, r.relocated, r.cause, r.notes, r.bypassed = true, true, true, d, nil, nil
	top := strings.TrimSuffix(strings.ReplaceAll(uri, vPath, strings.TrimSuffix(r.lead(vPath), "/")), "/")
	dirs := []string{top}
	if !isFixed(top) || !r.exact && !r.pattern.Matches(strings.TrimSuffix(r.lead(vPath), "/")+"/") {
		dirs = nil
	}
	if !isFixed(r.settled(uri)) {
		dirs = append(dirs, uri)
	}
	for _, dir := range dirs {
		r.uri, r.onlyFiles = dir+"/"+name, true
		if found := c.locate(r); len(found) > 0 {
			answers = append(answers, found[len(found)-1])
		}
	}
	return answers
}

func (c *converter) runsIndex(r request, uri string) bool {
	return !r.isIndex && slices.ContainsFunc(c.indexAnswers(r, r.scope.d, uri, "index.php"), func(a answer) bool { return a.Scripts != nil })
}

// followIndex adds what the location of an index does to it.
func (c *converter) followIndex(r request, a answer, d *directive, uri, name string) answer {
	if r.isIndex {
		return a
	}
	answers := c.indexAnswers(r, d, uri, name)
	for i, index := range answers {
		switch {
		case index.from.location() == r.scope.location():
		case index.Status == 403 || index.Status == 404:
			if name == "index.php" && i == 0 { // rules do not hold for the first script
				if answers[len(answers)-1].Scripts != nil {
					a.Notes = append(a.Notes, note(d, fmt.Sprintf("no directory gets index.php as its index, because line %d rejects one of them", index.At.Line)))
				}
				return a
			}
		case index.Scripts != nil && r.scope.alias() != nil && index.from.alias() == nil && index.dir != a.dir:
			if i == 0 {
				a.Notes = append(a.Notes, note(r.scope.last("root"), fmt.Sprintf("%s is no index here: nginx would find it in this directory, and run that of line %d", name, index.At.Line)))
			}
		case index.Scripts != nil:
			// The expression that takes the top directory's script comes first for those below it too.
			if top := answers[0]; top.Scripts != nil && top.base != index.base && top.from.location().re != nil {
				top.Guards = index.Guards
				index = top
			}
			// A wildcard matches only scripts that exist.
			if last := answers[len(answers)-1]; last.Scripts != nil && !isFixed(r.settled(last.files[0].path)) {
				index.Scripts = []string{"/index.php", "/**/" + name}
			}
			a.Notes = append(a.Notes, index.Notes...)
			a = c.merge(r, d, a, index)
		case index.Status != 0 || index.Service != "" || index.dir != a.dir:
			a.Notes = append(a.Notes, note(d, fmt.Sprintf("%s is sent as a file of this location, although nginx gives it that of line %d", name, index.At.Line)))
		default:
			a = c.merge(r, d, a, index)
		}
	}
	return a
}
