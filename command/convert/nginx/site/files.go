package site

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Alias returns the location whose alias is in force, or nil.
func (s *Scope) Alias() *Scope {
	if d := s.Last("root"); d != nil && d.Name == "alias" {
		return s.Holder("root")
	}
	return nil
}

// AliasStem returns "/a" for a location with an alias that "/a/x" and "/ax" are both appended to, or else "". It needs zones
// in a server with scripts: their route has the alias itself as its root, so "/ax" would be "x" in there, without the rules of "/a/x".
// Needed by: location /a { alias /b; location ~ \.php$ { fastcgi_pass unix:/s; } }
func (l *Scope) AliasStem() string {
	stem := l.Path
	if l.Regex != nil && l.Regex.Anchored && len(l.Regex.Heads) == 1 && l.Regex.Heads[0].Open {
		stem = l.Regex.Heads[0].Text
	}
	if l.Alias() != l || l.Exact || strings.HasSuffix(stem, "/") || strings.HasSuffix(l.Last("root").Arg(0), "/") {
		return ""
	}
	return stem
}

// DirWithoutSlashInAlias returns "/a/" for a location like "location /a/ { alias /srv/a; }", or else "". That directory needs a zone,
// because nginx takes /srv/aindex.html for its index. A location with a handler looks for none.
func (l *Scope) DirWithoutSlashInAlias() string {
	dir := l.Path
	if l.Regex != nil && l.Regex.Matches(l.Regex.Lead) {
		dir = l.Regex.Lead
	}
	alias := tmpl.Numbered.ReplaceAllString(l.Last("root").Arg(0), "")
	if l.Alias() != l || l.Handler != nil || !strings.HasSuffix(dir, "/") || strings.HasSuffix(alias, "/") {
		return ""
	}
	return dir
}

// hasSlashOnlyInAlias reports whether a location is like "location /app { alias /srv/app/; }".
func (l *Scope) hasSlashOnlyInAlias() bool {
	if l == nil || l.Alias() != l || l.Regex != nil || l.Exact || !IsPlain(l.Path) {
		return false
	}
	return !strings.HasSuffix(l.Path, "/") && strings.HasSuffix(l.Last("root").Arg(0), "/")
}

// LacksSlashOfAlias reports whether a location is like "location /app { alias /srv/app/; }", and has one for scripts within it.
func (l *Scope) LacksSlashOfAlias() bool {
	return l.hasSlashOnlyInAlias() && slices.ContainsFunc(l.Regexes, PassesToFastCGI)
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

// Indexes returns the names of index that are in force, and the directive for messages about them.
func (s *Scope) Indexes() (names []string, d *Directive) {
	lines := s.All("index")
	if lines == nil {
		return []string{"index.html"}, s.Directive
	}
	return argsOf(lines), lines[0]
}

// IndexIn returns the first of a scope's names of index that a directory on this machine has, or "".
func (s *Scope) IndexIn(dir string) string {
	names, _ := s.Indexes()
	for _, name := range names {
		if IsRegular(dir + "/" + name) {
			return name
		}
	}
	return ""
}

func IsRegular(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

// DirsOfNamedIndexes returns the directories whose index a location names by its whole path. They need zones,
// because nginx answers an index like a request for its own path.
// Needed by: location = /a/index.html { return 302 /b; }
func (s *Server) DirsOfNamedIndexes() (dirs []string) {
	for _, l := range slices.Concat(s.Locations, s.Regexes) {
		for _, file := range l.WholePaths() {
			dir, name := path.Split(file)
			around, _ := s.Descend(dir, true)
			if names, _ := around.Indexes(); dir != "/" && around.Handler == nil && slices.Contains(names, name) {
				dirs = append(dirs, dir)
			}
		}
	}
	return dirs
}

// readTypes keeps a location's own table of types if that gives all its files the same one, and reports it otherwise.
func (rd *reader) readTypes(l *Scope) {
	for _, d := range l.Own["types"] {
		if isStockTable(d) || len(d.Block) == 0 && l.Own["default_type"] != nil {
			continue
		}
		if l.MediaType = onlyType(rd.patterns, l, d); l.MediaType == "" {
			rd.addNote(l, Note(d, RowOf(d.Name).Differs))
		}
	}
}

func isStockTable(types *Directive) bool { return len(types.Block) > 20 }

// onlyType returns the type of a table's one line if each request of a location names a file with one of its extensions, or else "".
func onlyType(patterns *pattern.Comparer, l *Scope, types *Directive) string {
	tries := l.Own["try_files"]
	hasOtherFiles := len(l.Script.Steps)+len(l.Regexes) > 0 || l.Alias() != nil || tries != nil && !slices.Equal(tries[0].Args, []string{"$uri", "=404"})
	if hasOtherFiles || len(l.Own["types"]) != 1 || len(types.Block) != 1 || !IsHeader("Content-Type", types.Block[0].Name) {
		return ""
	}
	var extensions []string
	for _, extension := range types.Block[0].Args {
		if strings.Contains(extension, ".") { // nginx looks up only what follows the last dot
			return ""
		}
		extensions = append(extensions, pattern.Quote(extension))
	}
	if named := patterns.Compiled("(?i)[.](?:" + strings.Join(extensions, "|") + ")$"); named == nil || !patterns.Covers(named, PatternOf(patterns, l)) {
		return ""
	}
	return types.Block[0].Name
}

// prefixAndRest matches an expression such as "^/files/(.*)$". An application sends that prefix first, even if the "^" is missing.
var prefixAndRest = regexp.MustCompile(`^\^?(/[\w/-]*/)\(\.[*+]\)\$?$`)

// DownloadPrefix returns the prefix of a location that is a directory for X-Accel-Redirect, or "" for another location.
func (l *Scope) DownloadPrefix() string {
	tries, root := l.Own["try_files"], l.Last("root")
	triesOwnPath := tries == nil || slices.Equal(tries[0].Args, []string{"$uri", "=404"}) || slices.Equal(tries[0].Args, []string{"$uri", "$uri/", "=404"})
	sendsOwnFile := l.Handler == nil && len(l.Script.Steps) == 0 && triesOwnPath
	if l.Own["internal"] == nil || l.Exact || root == nil || !sendsOwnFile {
		return ""
	}
	dir, hasCapture := strings.CutSuffix(root.Arg(0), "/$1")
	switch {
	case strings.Contains(dir, "$"):
		return ""
	case l.Regex == nil && !hasCapture:
		return l.Path
	case l.Alias() != l, tries != nil: // the capture would not be the file's whole name in the directory
		return ""
	}
	if found := prefixAndRest.FindStringSubmatch(l.Regex.Text()); found != nil && hasCapture {
		return found[1]
	}
	return ""
}
