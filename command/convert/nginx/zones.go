package nginx

import (
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// zonesOf returns the zones within which a server's requests differ only by patterns and conditions.
func (c *converter) zonesOf(s *site.Server) (zones []*draft.Zone) {
	seen := map[pattern.Head]bool{}
	add := func(path string, exact bool) {
		if h := (pattern.Head{Text: path, Open: !exact}); !seen[h] && site.IsPlain(path) {
			seen[h], zones = true, append(zones, &draft.Zone{Path: path, Exact: exact})
		}
	}
	add("/", false)
	for _, l := range s.Locations {
		if l.IsZone() {
			add(l.Path, l.Exact)
		}
		if l.AddsSlash() {
			add(strings.TrimSuffix(l.Path, "/"), true)
		}
	}
	diverted := c.dirsOfDivertedIndexes(s)
	found := c.conv.FindingsOf(s)
	found.IndexZones = len(diverted)
	for _, dir := range slices.Concat(s.DirsOfNamedIndexes(), diverted, s.FallbackPages()) {
		add(dir, true)
	}
	for _, l := range slices.Concat(s.Locations, s.Regexes) {
		for _, h := range l.MountZones() {
			add(h.Text, !h.Open)
		}
		if dir := l.DirWithoutSlashInAlias(); dir != "" {
			add(dir, true)
		}
	}
	for _, p := range s.Spread {
		for _, h := range p.Heads {
			add(h.Text, !h.Open)
		}
	}
	for _, name := range s.Tested {
		if m := c.site.Maps[name]; m != nil && m.IsOfPaths() {
			for _, e := range m.Literals {
				add(e.Text, true)
			}
		}
	}
	if found.Zones = seen; len(seen) > site.MaxZones {
		c.conv.Log.Fail(s.Directive, "the server has more than %d locations and redirects", site.MaxZones)
		return nil
	}
	return zones
}

// dirsOfDivertedIndexes returns the directories on this machine whose index one of the server's own steps redirects or rewrites.
// Needed by: rewrite ^/a/index\.html$ /b redirect; (if the root has a/index.html)
func (c *converter) dirsOfDivertedIndexes(s *site.Server) (dirs []string) {
	steps := divertingByPath(s.Script.General)
	if len(steps)+len(s.Script.Literals) == 0 {
		return nil
	}
	for _, dir := range c.conv.DirectoriesOf(s) {
		if c.conv.DirsMatched += len(steps); c.conv.DirsMatched > request.MaxDirectoryMatches || len(dirs) > request.MaxIndexZones {
			c.conv.Log.Report(s.Directive, "there are too many directories to check, so an index may be sent although nginx rewrites its path: let rewrites match the directory too")
			break
		}
		around, _ := s.Descend(dir.Path+"/", true)
		name := around.IndexIn(dir.OnDisk)
		takesOnlyIndex := func(st *site.Step) bool { // what a step does to every index is known from the top directory
			takes := st.Regex.Matches(dir.Path + "/" + name)
			return takes != st.Regex.Matches(dir.Path+"/") && takes != st.Regex.Matches("/"+name)
		}
		if name != "" && (s.Script.Literals[dir.Path+"/"+name] != nil || slices.ContainsFunc(steps, takesOnlyIndex)) {
			dirs = append(dirs, dir.Path+"/")
		}
	}
	return dirs
}

// divertingByPath returns the steps, also within an if, that redirect or rewrite the paths that match their expression.
func divertingByPath(steps []*site.Step) (list []*site.Step) {
	for _, st := range steps {
		if st.Regex != nil && (st.Body == nil || strings.EqualFold(st.Directive.Arg(0), "$uri") && st.RedirectsOrRewrites()) {
			list = append(list, st)
		}
		if st.Body != nil {
			list = append(list, divertingByPath(st.Body.Script.Steps)...)
		}
	}
	return list
}
