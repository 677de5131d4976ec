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

// An application may be published at "/app/", from another directory than the root. Its scripts build their URLs from
// SCRIPT_NAME, which must begin with "/app/". The proxy does that for a route that has this path and finds its scripts by {rest},
// but not for one that finds them by a capture. So such an application gets a zone, in which no capture is needed.

// MountZones returns the zones for the application that a location publishes, if it would otherwise have none.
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

// LacksSlashOfAlias reports whether a location is like "location /app { alias /srv/app/; }", and has one for scripts within it.
func (l *Scope) LacksSlashOfAlias() bool {
	return l.hasSlashOnlyInAlias() && slices.ContainsFunc(l.Regexes, PassesToFastCGI)
}

// hasSlashOnlyInAlias reports whether a location is like "location /app { alias /srv/app/; }".
func (l *Scope) hasSlashOnlyInAlias() bool {
	if l == nil || l.Alias() != l || l.Regex != nil || l.Exact || !IsPlain(l.Path) {
		return false
	}
	return !strings.HasSuffix(l.Path, "/") && strings.HasSuffix(l.Last("root").Arg(0), "/")
}

// noteSlashOfAlias names the hole that the result shares with nginx in such a location, unless answer.RefuseWithoutSlash closes it.
// It also points out an alias that lacks the final slash of its location.
func (rd *reader) noteSlashOfAlias(l *Scope) {
	if l.hasSlashOnlyInAlias() && !l.LacksSlashOfAlias() {
		rd.log.Remark(l.Directive, "as in nginx, "+l.Path+"x gets the file of "+l.Path+"/x without the rules for that path: write the location as "+l.Path+"/")
	}
	if dir := l.DirWithoutSlashInAlias(); dir != "" && !strings.Contains(l.Last("root").Arg(0), "$") && l.Regex == nil && !l.Exact {
		rd.log.Remark(l.Last("root"), "as in nginx, "+dir+"x gets the file "+l.Last("root").Arg(0)+"x: if you mean a directory, end the alias with a slash, and convert again")
	}
}

func PassesToFastCGI(l *Scope) bool { return l.Handler != nil && l.Handler.Name == "fastcgi_pass" }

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

// OnlyTestsFiles reports whether each step is a return, or an if that tests a file and has only such steps. Those change no path or capture.
func (s *Script) OnlyTestsFiles() bool {
	return !slices.ContainsFunc(s.Steps, func(st *Step) bool {
		if st.Directive.Name != "if" {
			return st.Directive.Name != "return"
		}
		return !strings.HasPrefix(strings.TrimPrefix(st.Directive.Arg(0), "!"), "-") || !st.Body.Script.OnlyTestsFiles()
	})
}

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

var unescapedDot = regexp.MustCompile(`(\w)\.php`)

// matchesDirectories reports whether a pattern is meant for directories too. Drupal's "^/update.php" is not.
func matchesDirectories(patterns *pattern.Comparer, p *pattern.Pattern) bool {
	return patterns.Overlap(patterns.Compiled(unescapedDot.ReplaceAllString(p.Source, `$1\.php`)), OrdinaryDirectory)
}

// RunsIndexes reports whether a scope passes whole directories to a FastCGI server. Its route runs their indexes.
func (s *Scope) RunsIndexes() bool {
	return s.HandlerInForce() != nil && (s.Location().Regex == nil || s.Location().takesDirectories)
}
