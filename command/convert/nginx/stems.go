package nginx

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// The rules of a location "/admin/" do not match "/admin". But while that directory exists, nginx redirects to it, and so the
// application never gets the request. The proxy would do that only for a directory whose index the client may have.

// maxStems is how many directories of a server get a redirect because of a regular expression.
const maxStems = 200

// guardedStems returns the paths of the directories that a rule covers only with their final slashes.
func (c *converter) guardedStems(s *server) (stems []string) {
	if !s.hasUpstream {
		return nil
	}
	add := func(d *directive, dir string) {
		if stem, ok := strings.CutSuffix(dir, "/"); ok && stem != "" && s.mayRedirectBeforeFallback(stem) {
			stems, s.stems[stem] = append(stems, stem), d
		}
	}
	for _, l := range s.locations {
		if l.mayReject() && !l.addsSlash() {
			add(l.d, l.path)
		}
	}
	most := len(stems) + maxStems
	for _, rule := range s.rulesByExpression() {
		for _, dir := range c.directoriesFor(s, rule) {
			if len(stems) >= most {
				c.report(rule.d, fmt.Sprintf("the application may get %s without its final slash and these rules: let the expression match both, as with (/|$)", dir))
				break
			}
			add(rule.d, dir)
		}
	}
	return stems
}

// rulesByExpression returns the locations and conditions that may reject a path by a regular expression.
func (s *server) rulesByExpression() (rules []step) {
	for _, holder := range append([]*scope{s.scope}, s.locations...) {
		for _, l := range holder.regexes {
			if l.mayReject() {
				rules = append(rules, step{d: l.d, re: l.re})
			}
		}
	}
	for _, st := range s.conditions {
		if name := nameOf(st.d.Arg(0)); st.re != nil && (name == "uri" || name == "request_uri") && st.body.mayReject() {
			rules = append(rules, *st)
		}
	}
	return rules
}

// directoriesFor returns the paths of the directories that a rule may cover only with their final slashes, which they have.
func (c *converter) directoriesFor(s *server, rule step) (paths []string) {
	if s.hasZones[rule.re] {
		for _, h := range rule.re.Heads {
			paths = append(paths, strings.TrimSuffix(h.Text, "/")+"/")
		}
		return paths
	}
	isNegated := rule.d.Name == "if" && strings.HasPrefix(rule.d.Arg(1), "!")
	if !isNegated && !c.Overlap(rule.re, directoryPath) {
		return nil
	}
	for _, dir := range c.directoriesOf(s) {
		if rule.re.Matches(dir.path+"/") != rule.re.Matches(dir.path) {
			paths = append(paths, dir.path+"/")
		}
	}
	return paths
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
