package nginx

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// An application may be published at "/app/", from another directory than the root. Its scripts build their URLs from
// SCRIPT_NAME, which must begin with "/app/". The proxy does that for a route that has this path and finds its scripts by {rest},
// but not for one that finds them by a capture. So such an application gets a zone, in which no capture is needed.

// useMountedForm is the remedy for the forms that routes cannot follow. The manual's form runs the scripts of its directory.
const useMountedForm = `write the locations as the manual does in "An application below a path"`

// orMountedForm returns a remedy, or useMountedForm if the request's location has a directory of its own, and a location for its scripts.
func (r request) orMountedForm(remedy string) string {
	l := cmp.Or(r.scope.alias(), r.scope.location())
	runsItsScripts := func(o *scope) bool {
		return passesToFastCGI(o) && (o.parent == l || len(l.path) > 1 && strings.HasPrefix(o.re.Lead, l.path))
	}
	if l != r.server.scope && l.own["root"] != nil && slices.ContainsFunc(slices.Concat(l.regexes, r.server.regexes), runsItsScripts) {
		return useMountedForm
	}
	return remedy
}

// mountZones returns the zones for the application that a location publishes, if it would otherwise have none.
func (l *scope) mountZones() []pattern.Head {
	stem := l.aliasStem()
	if l.lacksSlashOfAlias() {
		stem = l.path
	}
	if stem != "" && l.server.hasScripts {
		return []pattern.Head{{Text: stem}, {Text: stem + "/", Open: true}}
	}
	if dir := l.dirOfCapturedScripts(); dir != "" {
		return []pattern.Head{{Text: dir, Open: true}}
	}
	return nil
}

// lacksSlashOfAlias reports whether a location is like "location /app { alias /srv/app/; }", and has one for scripts within it.
func (l *scope) lacksSlashOfAlias() bool {
	return l.hasSlashOnlyInAlias() && slices.ContainsFunc(l.regexes, passesToFastCGI)
}

// hasSlashOnlyInAlias reports whether a location is like "location /app { alias /srv/app/; }".
func (l *scope) hasSlashOnlyInAlias() bool {
	if l == nil || l.alias() != l || l.re != nil || l.exact || !isPlain(l.path) {
		return false
	}
	return !strings.HasSuffix(l.path, "/") && strings.HasSuffix(l.last("root").Arg(0), "/")
}

// noteSlashOfAlias names the hole that the result shares with nginx in such a location, unless refuseWithoutSlash closes it.
// It also points out an alias that lacks the final slash of its location.
func (rd *reader) noteSlashOfAlias(l *scope) {
	if l.hasSlashOnlyInAlias() && !l.lacksSlashOfAlias() {
		rd.log.Remark(l.d, "as in nginx, "+l.path+"x gets the file of "+l.path+"/x without the rules for that path: write the location as "+l.path+"/")
	}
	if dir := l.dirWithoutSlashInAlias(); dir != "" && !strings.Contains(l.last("root").Arg(0), "$") && l.re == nil && !l.exact {
		rd.log.Remark(l.last("root"), "as in nginx, "+dir+"x gets the file "+l.last("root").Arg(0)+"x: if you mean a directory, end the alias with a slash, and convert again")
	}
}

func passesToFastCGI(l *scope) bool { return l.handler != nil && l.handler.Name == "fastcgi_pass" }

// refuseWithoutSlash answers the clients that ask for "/appdata/a" where lacksSlashOfAlias holds. nginx sends them the file of
// "/app/data/a", without the rules for that path. It returns nil for all other requests.
func refuseWithoutSlash(r request, guards draft.Guards) []answer {
	l := r.scope.alias()
	if !l.lacksSlashOfAlias() || r.uri != vPath || strings.HasPrefix(r.zone+"/", l.path+"/") {
		return nil
	}
	text := "a path such as " + l.path + "x gets 404, where nginx takes it for " + l.path + "/x without the rules for that path: " +
		"write the location as " + l.path + "/, and let an exact location redirect " + l.path
	return []answer{findNoFile(r.with(note(l.d, text)), guards)}
}

// findNoFile returns an answer without candidates, whose requests get 404. A route with respond would count as an access
// rule, and also reject other requests that lead to its paths.
func findNoFile(r request, guards draft.Guards) answer {
	a := beginAnswer(r, guards)
	a.dir, a.Hint = fixedDir(r.root()+"/"), a.Hint+"-missing"
	return a
}

// dirOfCapturedScripts returns "/app/" for a location such as `^/app/(.+\.php)$` that uses $1 only to name its script, or else "".
func (l *scope) dirOfCapturedScripts() string {
	if l.re == nil || !passesToFastCGI(l) {
		return ""
	}
	lead := l.re.LeadOfTail()
	dir := strings.TrimSuffix(lead, "/") + "/"
	endsAtSlash := lead == dir || strings.HasPrefix(l.re.Lead, dir) // the capture may have the slash, as in `^/app(/.+)`
	hasZone := l.alias() != nil && l.alias().aliasStem() == lead    // such an alias has a zone for dir, where the capture has the slash
	if lead == "" || !endsAtSlash && !hasZone {
		return ""
	}
	namesScript := false
	for _, lines := range l.own {
		for _, d := range lines {
			if !strings.Contains(strings.Join(d.Args, " "), "$1") || d.Arg(0) == "SCRIPT_NAME" && d.Arg(1) == lead+"$1" { // the latter is the default
				continue
			}
			if d.Name != "alias" && d != l.param("SCRIPT_FILENAME") {
				return ""
			}
			namesScript = true
		}
	}
	if !namesScript {
		return ""
	}
	return dir
}

// leavesToMountZone reports whether a location for "/app/" has no use in the zone "/", because clients' paths and their indexes
// get it only in the zone "/app/".
func (r request) leavesToMountZone(l *scope) bool {
	dir := l.dirOfCapturedScripts()
	isClientsPath := r.uri == vPath || r.isOwnIndex()
	return isClientsPath && !r.exact && len(dir) > len(r.zone) && r.found.hasZoneBelow(dir) && strings.HasPrefix(l.re.Lead, dir)
}

// withRestForCapture writes the capture that names a script as what follows the zone's prefix.
func withRestForCapture(r request) request {
	l := r.scope.location()
	dir := l.dirOfCapturedScripts()
	isLastMatch := r.uri == r.locatedAs && l.script.onlyTestsFiles() // so no later expression has replaced $1
	if dir == "" || !isLastMatch || !strings.HasPrefix(r.uri, vPath) || !strings.HasPrefix(r.zone, dir) || isFixed(r.variables["1"]) {
		return r
	}
	r, rest := r.after(l.re.LeadOfTail())
	return r.set("1", rest)
}

// onlyTestsFiles reports whether each step is a return, or an if that tests a file and has only such steps. Those change no path or capture.
func (s *script) onlyTestsFiles() bool {
	return !slices.ContainsFunc(s.steps, func(st *step) bool {
		if st.d.Name != "if" {
			return st.d.Name != "return"
		}
		return !strings.HasPrefix(strings.TrimPrefix(st.d.Arg(0), "!"), "-") || !st.body.script.onlyTestsFiles()
	})
}

// hasOtherName reports whether a directory's route would run the wrong script as its index. Without an alias, that route finds
// the name "/app/index.php", while the location `^/app/(.+\.php)$` may run "/index.php" in a directory of its own.
func (r request) hasOtherName(index answer) bool {
	if index.Scripts == nil || index.from.location().dirOfCapturedScripts() == "" {
		return false
	}
	inZone := func(template string) string { return joinFile(strings.Replace(template, vPath, r.zone+vRest, 1), "") }
	own := inZone(index.uri)
	if l := r.scope.alias(); l != nil {
		own = strings.TrimPrefix(own, strings.TrimSuffix(l.path, "/"))
	}
	return len(index.files) != 1 || inZone(index.files[0].path) != own
}

// runsIn reports whether an index runs below the directory of an alias. A capture gives that directory without its final slash.
func (a answer) runsIn(alias string) bool {
	return a.dir == alias || a.dir+"/" == alias && a.from.location().dirOfCapturedScripts() != ""
}

var (
	mentionsPHP = pattern.Must(`\.php`)
	phpScript   = pattern.Must(`\.php(?:$|/)`)
)

// byScriptEndings answers for a location such as `\.php` in an alias, which also takes "/a.phps". A route would send that file,
// and php-fpm refuses it. So such paths get a route that finds no file. A location that is not only for PHP is left as it is,
// because its server may run a file of any name.
func byScriptEndings(r request, guards draft.Guards, run way) []answer {
	zone := r.zonePaths()
	if r.scope.alias() == nil || r.uri != vPath || r.exact || r.pattern == nil || !r.scope.onlyRefusesMissing() ||
		!r.scope.namesRequestedFile() || r.patterns.Covers(scriptPath, zone, r.pattern) || !r.patterns.Covers(mentionsPHP, zone, r.pattern) {
		return run(r)
	}
	scripts := r.patterns.Compiled(r.pattern.Source + "(?:$|/)")
	if scripts == nil || !r.patterns.Covers(phpScript, zone, scripts) || !r.patterns.Covers(scripts, zone, r.pattern, phpScript) {
		return run(r)
	}
	return append(run(r.narrowed(scripts)), findNoFile(r.with(checkSplit(r)...), guards))
}

// namesRequestedFile reports whether a scope's script is the file that its prefix alias gives for a path.
func (s *scope) namesRequestedFile() bool {
	return s.param("SCRIPT_FILENAME").Arg(1) == "$request_filename" && s.alias().re == nil
}

// onlyRefusesMissing reports whether a missing file gets a plain 403 or 404 in a scope, as one that php-fpm refuses does.
func (s *scope) onlyRefusesMissing() bool {
	if tries := s.own["try_files"]; tries != nil && !slices.Contains([]string{"=403", "=404"}, tries[0].Arg(len(tries[0].Args)-1)) {
		return false
	}
	return s.location().script.onlyTestsFiles() && !s.replaces(403) && !s.replaces(404)
}
