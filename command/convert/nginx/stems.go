package nginx

import (
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// The rules of a location "/admin/" do not match "/admin". But while that directory exists, nginx redirects to it, and so the
// application never gets the request. The proxy would do that only for a directory whose index the client may have.

// guardedStems returns the paths of such a location without their final slashes, unless no directory exists there.
func (l *scope) guardedStems() (stems []string) {
	s, heads := l.server, []pattern.Head{{Text: l.path}}
	if !l.mayReject() || l.addsSlash() || !s.hasUpstream {
		return nil
	}
	if s.hasZones[l.re] {
		heads = l.re.Heads
	}
	for _, h := range heads {
		if stem, ok := strings.CutSuffix(h.Text, "/"); ok && stem != "" && s.mayRedirectBeforeFallback(stem) {
			stems, s.stems[stem] = append(stems, stem), l
		}
	}
	return stems
}

// mayRedirectBeforeFallback reports whether a path may name a directory, in a location that passes missing files on.
func (s *server) mayRedirectBeforeFallback(stem string) bool {
	around, _ := s.descend(stem, true)
	root := around.last("root").Arg(0)
	if alias := around.alias(); alias != nil {
		stem = strings.TrimPrefix(stem, alias.path)
	}
	mayFallBack := around.own["try_files"] != nil || around.errorPage(404) != nil || len(around.script.steps)+len(s.script.steps) > 0
	return root != "" && around.handlerInForce() == nil && mayFallBack && (strings.Contains(root, "$") || modeOf(root+stem).IsDir())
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
