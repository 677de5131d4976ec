package nginx

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// An application may lie below a path, in another directory than the root. A route begins SCRIPT_NAME with that path only if
// the path is its own, and it finds the script by {rest}. So such an application gets a zone, and its routes use no capture.

// mountZones returns the zones that a location needs for that.
func (l *scope) mountZones() []pattern.Head {
	if stem := l.mountStem(); stem != "" && l.server.hasScripts {
		return []pattern.Head{{Text: stem}, {Text: stem + "/", Open: true}}
	}
	if dir := l.dirOfCapturedScripts(); dir != "" {
		return []pattern.Head{{Text: dir, Open: true}}
	}
	return nil
}

// mountStem returns "/a" for a location whose alias is for both "/a/x" and "/ax", or else "".
func (l *scope) mountStem() string { return cmp.Or(l.aliasStem(), l.openAliasPath()) }

// openAliasPath returns the path of a prefix location that has an alias and no final slash, or else "".
func (l *scope) openAliasPath() string {
	if l == nil || l.alias() != l || l.re != nil || l.exact || strings.HasSuffix(l.path, "/") {
		return ""
	}
	return l.path
}

// dirOfCapturedScripts returns "/a/" for a location such as `^/a/(.+\.php)$` that names its script by the capture, or else "".
func (l *scope) dirOfCapturedScripts() string {
	if l.handler == nil || l.handler.Name != "fastcgi_pass" || l.re.LeadOfTail() == "" {
		return ""
	}
	if !strings.Contains(l.param("SCRIPT_FILENAME").Arg(1)+l.last("root").Arg(0), "$1") {
		return ""
	}
	return strings.TrimSuffix(l.re.LeadOfTail(), "/") + "/"
}

// leavesToMountZone reports whether all clients' paths that get a location, also for their index, lie in a longer zone than r's.
func (r request) leavesToMountZone(l *scope) bool {
	dir := l.dirOfCapturedScripts()
	isClientsPath := r.uri == vPath || r.isOwnIndex()
	return isClientsPath && !r.exact && len(dir) > len(r.zone) && r.server.zones[pattern.Head{Text: dir, Open: true}] && strings.HasPrefix(l.re.Lead, dir)
}

// hasOtherName reports whether a capture gives the script of an index another name than the directory's route finds it by.
func (r request) hasOtherName(index answer) bool {
	if index.from.location().dirOfCapturedScripts() == "" {
		return false
	}
	inZone := func(template string) string { return joinFile(strings.Replace(template, vPath, r.zone+vRest, 1), "") }
	own := inZone(index.uri)
	if l := r.scope.alias(); l != nil {
		own = strings.TrimPrefix(own, strings.TrimSuffix(l.path, "/"))
	}
	return len(index.files) != 1 || inZone(index.files[0].path) != own
}

// summarizeSiblings replaces the differences of a rule for paths such as "/appx" with one message. The others would seem to
// be about the application at "/app/", which has routes of its own. A denial keeps its reason.
func (c *converter) summarizeSiblings(a answer, rule *draft.Rule) {
	if a.first == nil || rule.Status == 403 {
		return
	}
	l := a.first.alias()
	stem := l.openAliasPath()
	if stem == "" || strings.HasPrefix(a.zone, stem) || !l.server.zones[pattern.Head{Text: stem + "/", Open: true}] || !l.server.zones[pattern.Head{Text: stem}] {
		return
	}
	isDifference := func(n draft.Note) bool { return !n.Minor }
	if slices.ContainsFunc(rule.Notes, isDifference) && c.Covers(c.prefix(stem), c.prefix(a.zone), a.Pattern) {
		summary := note(l.d, "a path that goes on without a slash, such as "+stem+"index.php, may get another answer or SCRIPT_NAME: end the location's path and its alias with a slash")
		rule.Notes = append(slices.DeleteFunc(slices.Clone(rule.Notes), isDifference), summary)
	}
}

// withRestForCapture writes the capture of a location such as `^/a/(.+\.php)$` as what follows the zone's prefix. The two
// differ only for a path that ends in a line break, and that runs no script.
func (c *converter) withRestForCapture(r request) request {
	l := r.scope.location()
	dir := l.dirOfCapturedScripts()
	isLastMatch := r.uri == r.locatedAs && !slices.ContainsFunc(l.script.steps, (*step).mayReplaceCaptures)
	if dir == "" || !isLastMatch || !strings.HasPrefix(r.uri, vPath) || !strings.HasPrefix(r.zone, dir) || isFixed(r.variables["1"]) {
		return r
	}
	r, rest := c.after(r, l.re.LeadOfTail())
	return r.set("1", rest)
}

// mayReplaceCaptures reports whether a step may try a regular expression. Only a return and a test for a file surely do not.
func (st *step) mayReplaceCaptures() bool {
	if st.d.Name != "if" {
		return st.d.Name != "return"
	}
	testsFile := strings.HasPrefix(strings.TrimPrefix(st.d.Arg(0), "!"), "-")
	return !testsFile || slices.ContainsFunc(st.body.script.steps, (*step).mayReplaceCaptures)
}

var (
	mentionsPHP = pattern.Must(`php`)
	phpScript   = pattern.Must(`\.php(?:$|/)`)
)

// byMountedScripts runs the scripts of a location such as `\.php` in an alias, which also takes "/a.phps". A route would send
// such a file, and the FastCGI server refuses it. So these paths get a route that finds no file.
func (c *converter) byMountedScripts(r request, guards draft.Guards, run way) []answer {
	answers := run(r)
	if len(answers) != 1 || !answers[0].wouldSendFiles || r.uri != vPath || !r.scope.onlyRefusesMissing() || !c.Covers(mentionsPHP, c.prefix(r.zone), r.pattern) {
		return answers
	}
	scripts := c.scriptsAmong(r)
	if scripts == nil {
		return answers
	}
	others := c.begin(r, guards)
	others.dir, others.Hint = fixedDir(c.rootOf(r)+"/"), others.Hint+"-other"
	others.Notes = append(others.Notes, c.checkSplit(r)...)
	return append(run(r.narrowed(scripts)), others)
}

// scriptsAmong returns a pattern for those of the clients' paths that name a PHP script, or nil if it finds none.
func (c *converter) scriptsAmong(r request) *pattern.Pattern {
	zone := c.prefix(r.zone)
	ended := c.compiled(r.pattern.Text() + "(?:$|/)")
	if ended != nil && c.Covers(phpScript, zone, ended) && c.Covers(ended, zone, r.pattern, phpScript) {
		return ended
	}
	return c.Both(zone, r.pattern, phpScript)
}

// onlyRefusesMissing reports whether a missing file gets a plain 403 or 404 in a scope, as one that the FastCGI server refuses does.
func (s *scope) onlyRefusesMissing() bool {
	if tries := s.own["try_files"]; tries != nil && !slices.Contains([]string{"=403", "=404"}, tries[0].Arg(len(tries[0].Args)-1)) {
		return false
	}
	return !s.replaces(403) && !s.replaces(404)
}
