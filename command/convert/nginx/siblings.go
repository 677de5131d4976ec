package nginx

import (
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// With "location /a { alias /srv/a; }", nginx takes "/ax" for "/srv/ax", a sibling of the alias. A route with scripts has the alias
// itself as its root, so it cannot find such a file.

// dropSiblings drops the candidates that may continue the name of an alias. The zones of its location have the others.
func (c *converter) dropSiblings(a *answer) {
	alias := a.from.alias()
	a.files = slices.DeleteFunc(slices.Clone(a.files), func(f candidate) bool {
		if f.path == a.dir { // the alias itself is no file
			return true
		}
		n, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(f.path, a.dir), "${"), "}")
		number, err := strconv.Atoi(n)
		if err != nil || alias == nil || strings.HasSuffix(a.dir, "/") || c.Covers(slashOrEnd, c.compiled("^/x"+a.Pattern.Group(number)+"$")) {
			return false
		}
		if stem := alias.aliasStem(); stem == "" || strings.HasPrefix(a.zone, stem+"/") {
			a.Notes = append(a.Notes, note(alias.d, "its files are not found: the capture after the alias must begin with a slash: write try by hand"))
		} else if sibling := siblingOf(a.dir); sibling != "" && f.isScript {
			text := "a path such as " + stem + "x gets 404, where nginx takes it for a script beside the alias, as in " + sibling +
				": write the location as " + stem + "/ and the alias with a final slash, and let an exact location redirect " + stem
			a.Notes = append(a.Notes, note(alias.d, text))
		}
		return true
	})
}

// narrowToSiblings keeps the refusal for "/ax" from matching "/a/x", which has another zone. Otherwise rondel validate would
// take that zone for a hole in the refusal.
func (c *converter) narrowToSiblings(a *answer) {
	alias, zones := a.from.alias(), a.from.server.zones
	if alias == nil || a.uri != vPath || a.exact { // after a rewrite, the pattern is not for the alias
		return
	}
	stem := alias.aliasStem()
	hasOtherZones := zones[pattern.Head{Text: stem}] && zones[pattern.Head{Text: stem + "/", Open: true}] && !strings.HasPrefix(a.zone, stem)
	siblings := c.compiled("^" + pattern.Quote(stem) + "[^/]")
	if hasOtherZones && c.Covers(a.Pattern, siblings) && c.Covers(c.prefix(stem), c.prefix(a.zone), a.Pattern) {
		a.Narrower, a.Hint = siblings, a.Hint+"-siblings"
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
