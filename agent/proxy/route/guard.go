package route

import (
	"bytes"
	"slices"
	"strings"
)

// guardSearch collects the Guards of a request.
type guardSearch[T any] struct {
	table  *Table[T]
	host   []byte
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
		if e := s.table.clean.find(s.host, read); e != nil && (e.restricts || e.protects && !s.rewritten) {
			s.add(e, read)
		}
		s.visitAliases(read)
	}
	for r := range readingsOf(path) {
		buf = r.clean(buf, path, visit)
		visit(buf, nil)
	}
}

// visitAliases visits the other names of a cleaned path: frameworks take "/index.php/admin" for
// "/admin", a directory stands for its index, and a copy for its file.
func (s *guardSearch[T]) visitAliases(path []byte) {
	if !s.table.restricts {
		return
	}
	path = s.significant(path)
	script := s.chosen.script
	home := script[:strings.LastIndexByte(script, '/')+1]
	if len(path) > len(script) && string(path[:len(script)]) == script {
		s.visitBelow([]byte(home), bytes.TrimPrefix(path[len(script):], []byte("/")), s.chosen.route)
	}
	if s.chosen.route.Files.Root == "" {
		return
	}
	for original := range Originals(path) {
		if e := s.table.ruleFor(s.host, original, s.chosen.route); e != nil {
			s.add(e, original)
		}
	}
	if bytes.HasSuffix(path, []byte("/")) {
		s.visitBelow(path, []byte("index.html"), nil)
		if string(path) != home { // sites hide the name of the script that gets all their pages
			s.visitBelow(path, []byte("index.php"), nil)
		}
	}
}

// visitBelow looks for a rule about a name in a directory. Redirects do not count, since they often
// lead from one alias to the other. owner is as for ruleFor.
func (s *guardSearch[T]) visitBelow(dir, name []byte, owner *Route) {
	path := append(append(make([]byte, 0, 128), dir...), name...)
	if e := s.table.clean.find(s.host, path); e != nil && e.restricts && (len(e.prefix) > len(dir) || e.asksAs(owner)) {
		s.add(e, path)
	}
}

// ruleFor returns the entry that restricts a file by its own name, or nil. If the route owner has forward_auth,
// its server may have such a rule for each of the route's paths.
func (t *Table[T]) ruleFor(host, path []byte, owner *Route) *entry[T] {
	if len(path) > t.longest && !t.asks {
		return nil
	}
	if e := t.clean.find(host, path); e != nil && e.restricts && (len(e.prefix) == len(path) || e.asksAs(owner)) {
		return e
	}
	return nil
}

func (e *entry[T]) asksAs(r *Route) bool { return e.asks && e.route == r }

// alias returns the entry's route for a path.
func (e *entry[T]) alias(path []byte) Alias[T] {
	if !e.asks {
		return Alias[T]{Route: e.value}
	}
	return Alias[T]{Route: e.value, Path: string(path)}
}

// PassesFileRules reports whether passes holds for each route that restricts a file, or one that it is a
// copy of. The file's decoded and cleaned path is mount and name together.
func (t *Table[T]) PassesFileRules(host []byte, mount, name string, passes func(Alias[T]) bool) bool {
	if !t.restricts {
		return true
	}
	host, path := Hostname(host), append(append(make([]byte, 0, 256), mount...), name...)
	var owner *Route
	if e := t.clean.find(host, path); e != nil && e.restricts {
		if !passes(e.alias(path)) {
			return false
		}
		owner = e.route
	}
	fails := func(name string, owner *Route) bool {
		other := path[:len(mount)+len(name)]
		e := t.ruleFor(host, other, owner)
		return e != nil && !passes(e.alias(other))
	}
	failsAsPage := func(name string) bool { // "/about.html" may be the page "/about"
		page, ok := strings.CutSuffix(name, ".html")
		return ok && t.triesHTML && fails(page, owner)
	}
	for original := range Originals(name) {
		if fails(original, owner) || failsAsPage(original) {
			return false
		}
	}
	return !failsAsPage(name)
}

// Restricts reports whether some route does.
func (t *Table[T]) Restricts() bool { return t.restricts }

// Mounts returns what comes before the name of a file of Files.Root in each of its paths.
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
// A path is copied for each of its dot segments. A server of forward_auth needs the whole path.
func (s *guardSearch[T]) significant(path []byte) []byte {
	if s.table.asks && !s.hasDots {
		return path
	}
	return path[:min(len(path), len(s.chosen.script)+s.table.longest+maxCopySuffix+1)]
}

// add notes that an entry protects a path by which the request may be read.
func (s *guardSearch[T]) add(e *entry[T], path []byte) {
	if e.route != s.chosen.route && !slices.Contains(s.seen, e.route) {
		s.seen, s.found = append(s.seen, e.route), append(s.found, e.value)
	}
	if e.asks && !s.hasDots {
		s.aliases = append(s.aliases, e.alias(path))
	}
}

// mainScript returns the path by which clients can name the script that gets all other requests.
func (r *Route) mainScript(prefix string) string {
	script := "/index.php"
	if len(r.FastCGI.Scripts) > 0 {
		script = r.FastCGI.Scripts[0]
	}
	if r.StripPrefix {
		return prefix + script
	}
	return script
}
