package site

import (
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Param returns the fastcgi_param of a name, or nil. Of two, PHP takes the last.
func (s *Scope) Param(name string) *Directive {
	for _, d := range slices.Backward(s.All("fastcgi_param")) {
		if d.Arg(0) == name {
			return d
		}
	}
	return nil
}

func PassesToFastCGI(l *Scope) bool { return l.Handler != nil && l.Handler.Name == "fastcgi_pass" }

// EndsInScriptName reports whether a name ends in $fastcgi_script_name, or in a variable that the location has set to that.
func (s *Scope) EndsInScriptName(name string) bool {
	last := tmpl.LastVariable(name)
	for _, d := range slices.Backward(s.Location().Own["set"]) {
		if tmpl.NameOf(d.Arg(0)) == last {
			last = tmpl.LastVariable(d.Arg(1))
		}
	}
	return last == "fastcgi_script_name"
}

// RunsIndexes reports whether a scope passes whole directories to a FastCGI server. Its route runs their indexes.
func (s *Scope) RunsIndexes() bool {
	return s.HandlerInForce() != nil && (s.Location().Regex == nil || s.Location().takesDirectories)
}

// OrdinaryDirectory matches the path of a directory that has no dot in it.
var OrdinaryDirectory = pattern.Must(`^[^.]*/$`)

var unescapedDot = regexp.MustCompile(`(\w)\.php`)

// matchesDirectories reports whether a pattern is meant for directories too. Drupal's "^/update.php" is not.
func matchesDirectories(patterns *pattern.Comparer, p *pattern.Pattern) bool {
	return patterns.Overlap(patterns.Compiled(unescapedDot.ReplaceAllString(p.Source, `$1\.php`)), OrdinaryDirectory)
}

// MountZones returns the zones for an application that a location publishes at "/app/", from another directory than the root.
// Its scripts build their URLs from SCRIPT_NAME, which must begin with "/app/". The proxy does that for a route that has this
// path and finds its scripts by {rest}, but not for one that finds them by a capture. In a zone, no capture is needed.
func (l *Scope) MountZones() []pattern.Head {
	stem := l.AliasStem()
	if l.LacksSlashOfAlias() {
		stem = l.Path
	}
	if stem != "" && l.Server.hasScripts {
		return []pattern.Head{{Text: stem}, {Text: stem + "/", Open: true}}
	}
	if dir := l.DirOfCapturedScripts(); dir != "" {
		return []pattern.Head{{Text: dir, Open: true}}
	}
	return nil
}

// DirOfCapturedScripts returns "/app/" for a location such as `^/app/(.+\.php)$` that uses $1 only to name its script, or else "".
func (l *Scope) DirOfCapturedScripts() string {
	if l.Regex == nil || !PassesToFastCGI(l) {
		return ""
	}
	lead := l.Regex.LeadOfTail()
	dir := strings.TrimSuffix(lead, "/") + "/"
	endsAtSlash := lead == dir || strings.HasPrefix(l.Regex.Lead, dir) // the capture may have the slash, as in `^/app(/.+)`
	hasZone := l.Alias() != nil && l.Alias().AliasStem() == lead       // such an alias has a zone for dir, where the capture has the slash
	if lead == "" || !endsAtSlash && !hasZone {
		return ""
	}
	namesScript := false
	for _, lines := range l.Own {
		for _, d := range lines {
			if !strings.Contains(strings.Join(d.Args, " "), "$1") || d.Arg(0) == "SCRIPT_NAME" && d.Arg(1) == lead+"$1" { // the latter is the default
				continue
			}
			if d.Name != "alias" && d != l.Param("SCRIPT_FILENAME") {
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
