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

	restrictions bool // redirects do not count
}

// readAll visits a path in each reading. The instance reads it without the prefix, so its dot
// segments cannot leave that.
func (s *guardSearch[T]) readAll(prefix string, path []byte) {
	var buf, whole []byte
	visit := func(read, _ []byte) {
		if prefix != "" {
			whole = append(append(whole[:0], prefix...), s.significant(read)...)
			read = whole
		}
		if e := s.table.clean.find(s.host, read); e != nil && (e.restricts || e.protects && !s.restrictions) {
			s.add(e)
		}
		s.visitAliases(read)
	}
	relevant := relevantReadings(path)
	for r := range readings {
		if r&^relevant == 0 {
			buf = r.clean(buf, path, visit)
			visit(buf, nil)
		}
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
		s.visitBelow([]byte(home), bytes.TrimPrefix(path[len(script):], []byte("/")))
	}
	if s.chosen.route.Files.Root == "" {
		return
	}
	for original := range Originals(path) {
		if e := s.table.ruleFor(s.host, original); e != nil {
			s.add(e)
		}
	}
	if bytes.HasSuffix(path, []byte("/")) {
		s.visitBelow(path, []byte("index.html"))
		if string(path) != home { // sites hide the name of the script that gets all their pages
			s.visitBelow(path, []byte("index.php"))
		}
	}
}

// visitBelow looks for a rule about a name in a directory. Redirects do not count, since they often
// lead from one alias to the other.
func (s *guardSearch[T]) visitBelow(dir, name []byte) {
	path := append(append(make([]byte, 0, 128), dir...), name...)
	if e := s.table.clean.find(s.host, path); e != nil && e.restricts && len(e.prefix) > len(dir) {
		s.add(e)
	}
}

// ruleFor returns the entry that restricts a file by its own name, or nil.
func (t *Table[T]) ruleFor(host, path []byte) *entry[T] {
	if len(path) > t.longest {
		return nil
	}
	if e := t.clean.find(host, path); e != nil && e.restricts && len(e.prefix) == len(path) {
		return e
	}
	return nil
}

// PassesFileRules reports whether passes holds for each route that restricts a file, or one that it is a
// copy of. The file's decoded and cleaned path is mount and name together.
func (t *Table[T]) PassesFileRules(host []byte, mount, name string, passes func(T) bool) bool {
	if !t.restricts {
		return true
	}
	host, path := Hostname(host), append(append(make([]byte, 0, 256), mount...), name...)
	if e := t.clean.find(host, path); e != nil && e.restricts && !passes(e.value) {
		return false
	}
	fails := func(name string) bool {
		e := t.ruleFor(host, path[:len(mount)+len(name)])
		return e != nil && !passes(e.value)
	}
	failsAsPage := func(name string) bool { // "/about.html" may be the page "/about"
		page, ok := strings.CutSuffix(name, ".html")
		return ok && t.triesHTML && fails(page)
	}
	for original := range Originals(name) {
		if fails(original) || failsAsPage(original) {
			return false
		}
	}
	return !failsAsPage(name)
}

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
// A path is copied for each of its dot segments.
func (s *guardSearch[T]) significant(path []byte) []byte {
	return path[:min(len(path), len(s.chosen.script)+s.table.longest+maxCopySuffix+1)]
}

func (s *guardSearch[T]) add(e *entry[T]) {
	if e.route != s.chosen.route && !slices.Contains(s.seen, e.route) {
		s.seen, s.found = append(s.seen, e.route), append(s.found, e.value)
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
