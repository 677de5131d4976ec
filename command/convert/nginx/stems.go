package nginx

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

// The rules of a location "/admin/" do not match "/admin". But while that directory exists, nginx redirects to it, and so the
// application never gets the request. The proxy would do that only for a directory whose index the client may have.

const (
	maxStems            = 200       // directories of a server that get a redirect because of a pathRule
	maxDirectoryMatches = 2_000_000 // of all expressions with all directories
)

// guardedStems returns the paths of the directories that a rule covers only with their final slashes.
func (c *converter) guardedStems(s *server) (stems []string) {
	if !s.hasUpstream || !s.mayReject() {
		return nil
	}
	add := func(d *directive, dir string) {
		stem, ok := strings.CutSuffix(dir, "/")
		if !ok || !strings.HasPrefix(stem, "/") {
			return
		}
		around, onDisk, ok := s.directoryBeforeFallback(stem)
		if !ok {
			return
		}
		switch {
		case isPlain(stem):
			stems, s.stems[stem] = append(stems, stem), d
		case modeOf(onDisk).IsDir() && around.mayRedirectToDirectory() && !around.hasUsableIndexIn(onDisk): // with such an index, the proxy applies the rules itself
			c.report(d, "the application gets "+stem+" without these rules, where nginx redirects to the directory: add a route with a pattern and respond")
		}
	}
	for _, l := range s.locations {
		if l.mayReject() && !l.addsSlash() {
			add(l.d, l.path)
		}
	}
	most := len(stems) + maxStems
	for _, rule := range c.pathRules(s) {
		dirs, complete := c.directoriesFor(s, rule)
		for _, dir := range dirs {
			if len(stems) <= most {
				add(rule.d, dir)
			}
		}
		if !complete || len(stems) > most {
			c.report(rule.d, "there are too many directories to check, so the application may get one without its final slash and these rules: let rules match both, as with (/|$)")
			break
		}
	}
	return stems
}

// pathRule is a test of the path that may lead to a rejection.
type pathRule struct {
	d *directive
	test
}

// pathRules returns those of a server's regular expressions, conditions and maps.
func (c *converter) pathRules(s *server) (rules []pathRule) {
	for _, holder := range append([]*scope{s.scope}, s.locations...) {
		for _, l := range holder.regexes {
			if l.mayReject() && (s.hasZones[l.re] || c.Overlap(l.re, directoryPath)) {
				rules = append(rules, pathRule{l.d, test{re: l.re}})
			}
		}
	}
	isPath := func(variable string) bool { return nameOf(variable) == "uri" || nameOf(variable) == "request_uri" }
	for _, st := range s.conditions {
		m := c.maps[nameOf(st.d.Arg(0))]
		setsFlag := slices.ContainsFunc(st.d.Block, func(d *directive) bool { return d.Name == "set" })
		switch {
		case !st.body.mayReject() && !setsFlag:
		case isPath(st.d.Arg(0)):
			rules = append(rules, pathRule{st.d, test{text: st.d.Arg(2), re: st.re}})
		case m != nil && isPath(m.d.Arg(0)):
			for _, e := range slices.Concat(m.literals, m.regexes) {
				rules = append(rules, pathRule{st.d, e.test})
			}
			for _, dir := range c.otherSpellings(s, m) {
				rules = append(rules, pathRule{st.d, test{text: dir}})
			}
		}
	}
	return rules
}

// otherSpellings returns the paths of the directories that a map's literals match only because these ignore case.
func (c *converter) otherSpellings(s *server, m *mapping) (paths []string) {
	literals := map[string]string{} // by their lower case
	for _, e := range m.literals {
		stem := strings.TrimSuffix(e.text, "/")
		literals[strings.ToLower(stem)] = stem
	}
	for _, dir := range c.directoriesOf(s) {
		if stem, ok := literals[strings.ToLower(dir.path)]; ok && stem != dir.path {
			paths = append(paths, dir.path)
		}
	}
	return paths
}

// directoriesFor returns the paths, with final slashes, of the directories that a rule may tell from the same paths without.
func (c *converter) directoriesFor(s *server, rule pathRule) (paths []string, complete bool) {
	withSlash := func(path string) string { return strings.TrimSuffix(path, "/") + "/" }
	switch {
	case rule.re == nil:
		return []string{withSlash(rule.text)}, true
	case isSpread(rule.re):
		for _, h := range rule.re.Heads {
			if strings.HasSuffix(h.Text, "/") || rule.d.Name == "if" { // a condition may reject all paths but this one
				paths = append(paths, withSlash(h.Text))
			}
		}
		return paths, true
	}
	dirs := c.directoriesOf(s)
	if c.dirsMatched += len(dirs); c.dirsMatched > maxDirectoryMatches {
		return nil, false
	}
	for _, dir := range dirs {
		if rule.re.Matches(dir.path+"/") != rule.re.Matches(dir.path) {
			paths = append(paths, dir.path+"/")
		}
	}
	return paths, true
}

// directoryBeforeFallback returns the location of a path and its place on the disk. It reports whether that may be a
// directory, and the location passes missing files on.
func (s *server) directoryBeforeFallback(stem string) (around *scope, onDisk string, ok bool) {
	around, _ = s.descend(stem, true)
	root := around.last("root").Arg(0)
	if alias := around.alias(); alias != nil {
		stem = strings.TrimPrefix(stem, alias.path)
	}
	mayFallBack := around.own["try_files"] != nil || around.errorPage(404) != nil || len(around.script.steps)+len(s.script.steps) > 0
	mayExist := strings.Contains(root, "$") || root != "" && modeOf(root+stem).IsDir()
	return around, root + stem, around.handlerInForce() == nil && mayFallBack && mayExist
}

// hasUsableIndexIn reports whether a directory on this machine has an index that a scope's route would send or run.
func (s *scope) hasUsableIndexIn(dir string) bool {
	name := s.indexIn(dir)
	if strings.HasSuffix(name, ".php") {
		handler := s.server.locationOf(path.Join("/", s.path, "any", name)).handler // "any" stands for the directories that no location names
		return handler != nil && handler.Name == "fastcgi_pass"
	}
	return name != ""
}

// indexIn returns the first of a scope's names of index that a directory on this machine has, or "".
func (s *scope) indexIn(dir string) string {
	names, _ := s.indexes()
	for _, name := range names {
		if modeOf(dir + "/" + name).IsRegular() {
			return name
		}
	}
	return ""
}

// namesGuardedDirectory reports whether these requests are for one of guardedStems, and its directory exists.
func (c *converter) namesGuardedDirectory(r request) bool {
	if r.server.stems[r.zone] == nil || !r.exact || r.uri != vPath {
		return false
	}
	_, file := c.fileOf(r)
	return modeOf(r.settled(file)).IsDir()
}

// reachesGuardedDirectory reports whether nginx redirects these requests at a candidate, since it finds none of the earlier ones.
func (c *converter) reachesGuardedDirectory(r request, uri string, earlier []candidate) bool {
	exists := func(f candidate) bool { return modeOf(r.settled(f.path)).IsRegular() }
	return uri == r.uri+"/" && c.namesGuardedDirectory(r) && !slices.ContainsFunc(earlier, exists)
}

// modeOf returns the kind of a file on this machine. A missing one is irregular.
func modeOf(name string) fs.FileMode {
	info, err := os.Stat(name)
	if err != nil {
		return fs.ModeIrregular
	}
	return info.Mode()
}
