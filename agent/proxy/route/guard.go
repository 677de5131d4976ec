package route

import (
	"bytes"
	"slices"
	"strings"
)

// guardSearch collects the Guards of a request.
type guardSearch[T any] struct {
	Site[T]
	chosen *entry[T]
	seen   []*Route
	found  []T

	aliases []Alias[T]
	// rewritten says that the chosen route has made the path. Then redirects do not count.
	rewritten bool
	// hasDots says that the path has dot segments. No server is asked about such a path.
	hasDots bool
}

// readAll visits a path in each reading. The instance reads it without the prefix, so its dot
// segments cannot leave that.
func (s *guardSearch[T]) readAll(prefix string, path []byte) {
	s.hasDots = HasDotSegments(path)
	var buf, whole []byte
	visit := func(read, _ []byte) {
		if prefix != "" {
			whole = append(append(whole[:0], prefix...), s.significant(read)...)
			read = whole
		}
		s.eachRule(read, func(_ *entry[T], rules *traits[T]) {
			if rules.restricts || rules.protects && !s.rewritten {
				s.add(rules, read)
			}
		})
		s.visitAliases(read)
	}
	for r := range readingsOf(path) {
		buf = r.clean(buf, path, visit)
		visit(buf, nil)
	}
}

// visitAliases visits the other names of a cleaned path: frameworks take "/index.php/admin" for
// "/admin", a directory stands for its index, a copy for its file, and "/a.php/x" runs "/a.php".
func (s *guardSearch[T]) visitAliases(path []byte) {
	if !s.table.restricts {
		return
	}
	path = s.significant(path)
	r, script := s.chosen.route, s.chosen.script
	home := script[:strings.LastIndexByte(script, '/')+1]
	if len(path) > len(script) && string(path[:len(script)]) == script {
		alias := join([]byte(home), bytes.TrimPrefix(path[len(script):], []byte("/")))
		s.visitAlias(alias, func(e *entry[T]) bool { return len(e.prefix) > len(home) || s.singlesOut(e, path) })
	}
	if s.table.refinesRules {
		s.visitScript(path)
	}
	if r.Files.Root == "" {
		return
	}
	for original := range Originals(path) {
		s.eachRuleOfCopy(original, path, func(rules *traits[T]) { s.add(rules, original) })
	}
	if bytes.HasSuffix(path, []byte("/")) { // a pattern would match in every directory, so it waits for the real index
		isBelow := func(e *entry[T]) bool { return len(e.prefix) > len(path) }
		s.visitAlias(join(path, []byte("index.html")), isBelow)
		if string(path) != home { // sites hide the name of the script that gets all their pages
			s.visitAlias(join(path, []byte("index.php")), isBelow)
		}
	}
}

func join(dir, name []byte) []byte { return append(append(make([]byte, 0, 128), dir...), name...) }

// visitScript visits the script that a path begins with. A plain route for that also has all paths below it. An
// instance that speaks HTTP may run scripts that are not listed, for which only an exact path counts.
func (s *guardSearch[T]) visitScript(path []byte) {
	var mount []byte
	if s.chosen.route.StripPrefix && covers(s.chosen.prefix, path) {
		mount = path[:len(s.chosen.prefix)]
	}
	listed := s.chosen.route.ScriptIn(path[len(mount):])
	end := len(mount) + len(listed)
	if listed == nil {
		end = bytes.Index(path, []byte(".php/")) + len(".php")
	}
	if end < len(".php") && listed == nil || end == len(path) || string(path[:end]) == s.chosen.script {
		return
	}
	s.visitAlias(path[:end], func(e *entry[T]) bool { return e.exact || listed != nil && e.refines() && s.singlesOut(e, path) })
}

// visitAlias adds the routes that restrict an alias and are about it. Redirects do not count, since they often
// lead from one alias to the other.
func (s *guardSearch[T]) visitAlias(alias []byte, isAbout func(*entry[T]) bool) {
	s.eachRule(alias, func(e *entry[T], rules *traits[T]) {
		if rules.restricts && isAbout(e) {
			s.add(rules, alias)
		}
	})
}

// singlesOut reports whether the entry for an alias of a path may have a rule about the alias alone.
// If a pattern matches both, the order of the routes has decided. A server of forward_auth that is asked about the
// path may have a rule for each other one.
func (s Site[T]) singlesOut(e *entry[T], path []byte) (found bool) {
	if e.exact || e.pattern != nil && !e.pattern.MatchString(string(path)) {
		return true
	}
	if e.asks {
		s.eachRule(path, func(o *entry[T], _ *traits[T]) { found = found || o.route == e.route })
	}
	return found
}

// eachRuleOfCopy visits the routes that restrict a file by its own name, for a path that is a copy of it.
func (s Site[T]) eachRuleOfCopy(original, path []byte, visit func(*traits[T])) {
	if len(original) > s.table.longest && !s.table.asks && !s.table.refinesRules {
		return
	}
	s.eachRule(original, func(e *entry[T], rules *traits[T]) {
		if rules.restricts && (len(e.prefix) == len(original) || s.singlesOut(e, path)) {
			visit(rules)
		}
	})
}

// alias returns the route for a path.
func (t *traits[T]) alias(path []byte) Alias[T] {
	if !t.asks {
		return Alias[T]{Route: t.value}
	}
	return Alias[T]{Route: t.value, Path: string(path)}
}

// Restrictions returns the routes that restrict a decoded and cleaned path.
func (s Site[T]) Restrictions(path []byte) (list []Alias[T]) {
	if !s.table.restricts {
		return nil
	}
	s.eachRule(path, func(_ *entry[T], rules *traits[T]) {
		if rules.restricts {
			list = append(list, rules.alias(path))
		}
	})
	return list
}

// PassesFileRules reports whether passes holds for each route that restricts a file, or one that it is a
// copy of. The file's decoded and cleaned path is mount and name together.
func (s Site[T]) PassesFileRules(mount, name string, passes func(Alias[T]) bool) bool {
	if !s.table.restricts {
		return true
	}
	path, passed := append(append(make([]byte, 0, 256), mount...), name...), true
	s.eachRule(path, func(_ *entry[T], rules *traits[T]) {
		passed = passed && (!rules.restricts || passes(rules.alias(path)))
	})
	visit := func(name string) {
		other := path[:len(mount)+len(name)]
		s.eachRuleOfCopy(other, path, func(rules *traits[T]) { passed = passed && passes(rules.alias(other)) })
	}
	visitPage := func(name string) { // "/about.html" may be the page "/about"
		if page, ok := strings.CutSuffix(name, ".html"); ok && s.table.triesHTML {
			visit(page)
		}
	}
	for original := range Originals(name) {
		visit(original)
		visitPage(original)
	}
	visitPage(name)
	return passed
}

// Mounts returns what comes before the name of a file of Files.Root in each path that names it directly.
func (r *Route) Mounts() (list []string) {
	if !r.StripPrefix {
		return []string{""}
	}
	for _, path := range r.Paths() {
		list = append(list, trimSlash(cleanPrefix(path)))
	}
	return list
}

// significant cuts a path where it is longer than any script, prefix and extensions of a copy together.
// A path is copied for each of its dot segments. A server of forward_auth and patterns need the whole path.
func (s *guardSearch[T]) significant(path []byte) []byte {
	if s.table.asks && !s.hasDots || s.table.patterns > 0 {
		return path
	}
	return path[:min(len(path), len(s.chosen.script)+s.table.longest+maxCopySuffix+1)]
}

// add notes that a route protects a path by which the request may be read.
func (s *guardSearch[T]) add(rules *traits[T], path []byte) {
	if rules.route != s.chosen.route && !slices.Contains(s.seen, rules.route) {
		s.seen, s.found = append(s.seen, rules.route), append(s.found, rules.value)
	}
	if rules.asks && !s.hasDots {
		s.aliases = append(s.aliases, rules.alias(path))
	}
}

// mainScript returns the path by which clients can name the script that gets all other requests.
func (r *Route) mainScript(prefix string) string {
	script := "/index.php"
	if len(r.FastCGI.Scripts) > 0 {
		script = r.FastCGI.Scripts[0]
	}
	return r.MappingOf(prefix, script).PathOf(script)
}
