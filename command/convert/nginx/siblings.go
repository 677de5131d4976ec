package nginx

import (
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// With "location /a { alias /srv/a; }", nginx takes "/ax" for "/srv/ax", a sibling of the alias. A route with scripts has the alias
// itself as its root, so it cannot find such a file.

// dropSiblings drops the candidates that may continue the name of an alias. The zones of its location have the others.
// If none is left, the answer also loses its service, and finds no file.
func dropSiblings(a *answer) {
	alias, all := a.from.alias(), len(a.files)
	a.files = slices.DeleteFunc(slices.Clone(a.files), func(f candidate) bool {
		if f.path == a.dir { // the alias itself is no file
			return true
		}
		n, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(f.path, a.dir), "${"), "}")
		number, err := strconv.Atoi(n)
		if err != nil || alias == nil || strings.HasSuffix(a.dir, "/") || a.patterns.Covers(slashOrEnd, a.patterns.Compiled("^/x"+a.Pattern.Group(number)+"$")) {
			return false
		}
		if stem := alias.aliasStem(); stem == "" || strings.HasPrefix(a.zone, stem+"/") {
			a.Notes = append(a.Notes, note(a.from.location().d, "a file is not found by a capture that follows "+a.dir+" without a slash: write a slash before the capture, and convert again"))
		} else if sibling := siblingOf(a.dir); sibling != "" && f.isScript {
			text := "a path such as " + stem + "x gets 404, where nginx takes it for a script beside the alias, as in " + sibling + ": " + endWithSlashes(stem)
			a.Notes = append(a.Notes, note(alias.d, text))
		}
		return true
	})
	findsAny := slices.ContainsFunc(a.files, func(f candidate) bool { return !f.isSource() })
	if len(a.files) < all && !findsAny { // the route gets no respond, which would count as an access rule
		a.Body, a.files = draft.Body{Guards: a.Guards, MaxBody: a.MaxBody}, nil
	}
}

var slashOrEnd = pattern.Must("^/x(/|$)")

// siblingOf returns a script or directory on this machine whose name continues that of a directory, or "".
func siblingOf(dir string) string {
	parent, name := path.Split(dir)
	entries, _ := os.ReadDir(parent) // a missing directory counts as empty
	for _, e := range entries {
		if e.Name() != name && strings.HasPrefix(e.Name(), name) && (!e.Type().IsRegular() || scriptPath.Matches("/"+e.Name())) {
			return parent + e.Name()
		}
	}
	return ""
}

func endWithSlashes(stem string) string {
	return "write the location as " + stem + "/ and the alias with a final slash, and let an exact location redirect " + stem
}
