package answer

import (
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// fixedScript returns the candidate for a fixed script that many paths run. A route gives a script only what follows its name
// in the candidate, so fixedScript reports if that lacks a part of the path.
func fixedScript(r request.Request, script string) (string, []draft.Note) {
	paths, d, info := r.PresentPaths(), r.Scope.Param("SCRIPT_FILENAME"), r.Scope.Param("PATH_INFO").Arg(1)
	if r.Exact && r.URI == tmpl.Path {
		paths = []*pattern.Pattern{pattern.Exact(r.Zone)}
	}
	const remedy = ", because its file is fixed: check that it reads REQUEST_URI, or name the file with $fastcgi_script_name"
	switch {
	case info == "$uri", info == "$fastcgi_script_name":
		return script + r.URI, nil
	case d == nil, !r.Patterns.Overlap(append(paths, request.WithPathInfo)...) && !splitsElsewhere(r.Patterns, r.Scope, paths):
		return script, nil
	case r.URI == tmpl.Path && r.Patterns.Covers(r.Patterns.Compiled("^"+pattern.Quote(script)+"(?:/|$)"), paths...):
		return tmpl.Path, nil
	case strings.Contains(info, "$") && !losesPathInfo(r.Scope):
		return script, []draft.Note{site.Note(d, "the script gets no PATH_INFO"+remedy)}
	case strings.Contains(r.Lead(r.URI), script):
		return script, []draft.Note{site.Note(d, "SCRIPT_NAME is the script's path without what follows it, and so is DOCUMENT_URI"+remedy)}
	}
	return script, nil // addScriptName reports that the request's path is another one
}

// checkScriptInAlias reports a fallback with PATH_INFO whose script has a second name below an alias. The route would find the script
// there, before its fallback.
// Needed by: location /a/ { alias /b/; try_files $uri /i.php$uri; } location ~ ^/i\.php { fastcgi_pass unix:/s; }
func checkScriptInAlias(r request.Request, d *site.Directive, own, fallback Answer) []draft.Note {
	alias := r.Scope.Alias()
	fallsBackToScript := own.Scripts == nil && len(own.Files) > 0 && len(fallback.Scripts) > 0 && len(fallback.Files) > 0
	if alias == nil || alias.Regex != nil || r.Exact || !fallsBackToScript {
		return nil
	}
	script, last := fallback.Scripts[0], fallback.Files[len(fallback.Files)-1]
	path := strings.TrimSuffix(alias.Path, "/") + script + "/a"
	if !last.IsScript || tmpl.IsFixed(last.Path) || !strings.HasPrefix(path, r.Zone) || r.Server.LocationOf(path) != r.Scope.Location() {
		return nil
	}
	return []draft.Note{site.Note(d, path+" gets the PATH_INFO /a, where nginx passes the fallback's: if the site has such links, give the location for scripts these paths too")}
}

// group matches a group in an expression, which may have others within it.
const group = `\((?:[^()]|\([^()]*\))*\)`

var (
	// twoGroups matches an expression that has nothing before, between or after its groups.
	twoGroups = regexp.MustCompile(`^\^?` + group + group + `\??\$?$`)
	// beginsWithGroup matches one that has nothing before its first capture.
	beginsWithGroup = regexp.MustCompile(`^(\(\?[a-zA-Z]+\)|\^|\\A)*\((\?P?<\w|[^?])`)
	// takesTheRest matches one that goes on to the end of the path.
	takesTheRest = regexp.MustCompile(`(\$|\.[*+]\)\??)$`)
	// endsLikeScript matches the name of a script, also if an expression does not escape its dot.
	endsLikeScript     = pattern.Must(`(?i)(php\d*|` + strings.Join(request.ScriptExtensions, "|") + `)$`)
	mentionsScript     = pattern.Must(`(?i)\.(` + strings.Join(request.ScriptExtensions, "|") + `)`)
	withoutDoubleSlash = pattern.Must(`^(/[^/]+)*/?$`)
)

// SplitOf returns the pattern of a fastcgi_split_path_info, or nil if it has no form in RE2.
func SplitOf(d *site.Directive) *pattern.Pattern {
	p, _ := pattern.FromPCRE(strings.ReplaceAll(d.Arg(0), "(?U)", ""), false) // the flag only chooses among several scripts in a path
	return p
}

// splitsElsewhere reports whether fastcgi_split_path_info may divide one of some paths elsewhere than after the name of a script.
func splitsElsewhere(patterns *pattern.Comparer, s *site.Scope, paths []*pattern.Pattern) bool {
	d := s.Last("fastcgi_split_path_info")
	if d == nil {
		return false
	}
	split := SplitOf(d)
	if split == nil {
		return true
	}
	script, rest := split.Group(1), split.Group(2)
	keepsWholePath := twoGroups.MatchString(d.Arg(0)) && takesTheRest.MatchString(d.Arg(0)) && patterns.Covers(patterns.Compiled("^"+script+rest+"$"), split)
	isUsual := keepsWholePath && patterns.Covers(endsLikeScript, patterns.Compiled("^"+script+"$"))
	return !isUsual && patterns.Overlap(append(paths, split, withoutDoubleSlash)...)
}

// problemOfSplit says why $fastcgi_script_name may name another file than the script in a request's path, or returns "".
// Needed by: location ~ \.php { fastcgi_split_path_info ^/a(/.+\.php)(.*)$; include fastcgi.conf; fastcgi_pass unix:/s; }
func problemOfSplit(r request.Request) string {
	if !splitsElsewhere(r.Patterns, r.Scope, r.PresentPaths()) {
		return ""
	}
	d := r.Scope.Last("fastcgi_split_path_info")
	switch split := SplitOf(d); {
	case split == nil: // CheckSplit reports it
	case !r.Patterns.Overlap(mentionsScript, r.Patterns.Compiled("^"+split.Group(1)+"$")):
		return `fastcgi_split_path_info ends the script's name at no usual extension: write ^(.+?\.php)(/.*)$ if that is meant`
	case !CapturesBeginning(r.Patterns, split):
		return "fastcgi_split_path_info leaves out the beginning of the script's path: use a location with a prefix and an alias, and SCRIPT_FILENAME $request_filename"
	}
	return ""
}

// CapturesBeginning reports whether the first group of a pattern always begins where the path does.
func CapturesBeginning(patterns *pattern.Comparer, p *pattern.Pattern) bool {
	return p != nil && beginsWithGroup.MatchString(p.Source) && patterns.Covers(patterns.Compiled("^"+p.Group(1)), p)
}

// CheckSplit reports a fastcgi_split_path_info that gives a script another name or PATH_INFO than a route does.
// Needed by: location ~ \.php { fastcgi_split_path_info ^(/a)(/.*)$; fastcgi_pass unix:/s; }
func CheckSplit(r request.Request) []draft.Note {
	switch d := r.Scope.Last("fastcgi_split_path_info"); {
	case splitsElsewhere(r.Patterns, r.Scope, r.PresentPaths()):
		return []draft.Note{site.Note(d, `PATH_INFO is what follows the script's name, although this line divides the path elsewhere: write ^(.+?\.php)(/.*)$ if that is meant`)}
	case d != nil && strings.HasPrefix(r.Scope.Last("fastcgi_index").Arg(0), "/") && r.Patterns.Overlap(append(r.PresentPaths(), request.WithPathInfo)...):
		return []draft.Note{site.Note(r.Scope.Last("fastcgi_index"), "a path such as /a.php/ gets the PATH_INFO /, where nginx appends this name: remove its first slash")}
	case d == nil, tmpl.IsFixed(r.URI), !SplitOf(d).Matches("/a.phpb"): // the first case has taken a line without a pattern
	case !SplitOf(d).Matches("/a.php"), // Needed by: location ~ \.php$ { fastcgi_split_path_info ^(.+\.php)(.+)$; fastcgi_pass unix:/s; }
		r.Patterns.Overlap(r.Pattern, r.Patterns.Compiled(`\.php[^/.]+$`)) && !r.Patterns.Covers(request.ScriptPath, r.Pattern):
		return []draft.Note{site.Note(d, "PATH_INFO begins only at a slash after the script's name: check that no link continues a name such as index.php without one")}
	}
	return nil
}

// RefuseWithoutSlash answers the clients that ask for "/appdata/a" where LacksSlashOfAlias holds. nginx sends them the file of
// "/app/data/a", without the rules for that path. It returns nil for all other requests.
// Needed by: location /a { alias /b/; location ~ \.php$ { fastcgi_pass unix:/s; } }
func RefuseWithoutSlash(r request.Request, guards draft.Guards) []Answer {
	l := r.Scope.Alias()
	if !l.LacksSlashOfAlias() || r.URI != tmpl.Path || strings.HasPrefix(r.Zone+"/", l.Path+"/") {
		return nil
	}
	text := "a path such as " + l.Path + "x gets 404, where nginx takes it for " + l.Path + "/x without the rules for that path: " +
		"write the location as " + l.Path + "/, and let an exact location redirect " + l.Path
	return []Answer{findNoFile(r.With(site.Note(l.Directive, text)), guards)}
}

// hasOtherName reports whether a directory's route would run the wrong script as its index. Without an alias, that route finds
// the name "/app/index.php", while the location `^/app/(.+\.php)$` may run "/index.php" in a directory of its own.
// Needed by: index index.php; location ~ ^/a/(.+\.php)$ { fastcgi_param SCRIPT_FILENAME /b/$1; fastcgi_pass unix:/s; }
func hasOtherName(r request.Request, index Answer) bool {
	if index.Scripts == nil || index.From.Location().DirOfCapturedScripts() == "" {
		return false
	}
	inZone := func(template string) string {
		return tmpl.JoinFile(strings.Replace(template, tmpl.Path, r.Zone+tmpl.Rest, 1), "")
	}
	own := inZone(index.URI)
	if l := r.Scope.Alias(); l != nil {
		own = strings.TrimPrefix(own, strings.TrimSuffix(l.Path, "/"))
	}
	return len(index.Files) != 1 || inZone(index.Files[0].Path) != own
}

// runsIn reports whether an index runs below the directory of an alias. A capture gives that directory without its final slash.
func (a Answer) runsIn(alias string) bool {
	return a.Dir == alias || a.Dir+"/" == alias && a.From.Location().DirOfCapturedScripts() != ""
}

var (
	mentionsPHP = pattern.Must(`\.php`)
	phpScript   = pattern.Must(`\.php(?:$|/)`)
)

// ByScriptEndings answers for a location such as `\.php` in an alias, which also takes "/a.phps". A route would send that file,
// and php-fpm refuses it. So such paths get a route that finds no file. A location that is not only for PHP is left as it is,
// because its server may run a file of any name.
// Needed by: location /a/ { alias /b/; location ~ \.php { fastcgi_param SCRIPT_FILENAME $request_filename; fastcgi_pass unix:/s; } }
func ByScriptEndings(r request.Request, guards draft.Guards, run Way) []Answer {
	zone, alias := r.ZonePaths(), r.Scope.Alias()
	isByPattern := r.URI == tmpl.Path && !r.Exact && r.Pattern != nil
	runsFileInAlias := alias != nil && alias.Regex == nil && r.Scope.Param("SCRIPT_FILENAME").Arg(1) == "$request_filename"
	if !isByPattern || !runsFileInAlias || !onlyRefusesMissing(r.Scope) ||
		r.Patterns.Covers(request.ScriptPath, zone, r.Pattern) || !r.Patterns.Covers(mentionsPHP, zone, r.Pattern) {
		return run(r)
	}
	scripts := r.Patterns.Compiled(r.Pattern.Source + "(?:$|/)")
	if scripts == nil || !r.Patterns.Covers(phpScript, zone, scripts) || !r.Patterns.Covers(scripts, zone, r.Pattern, phpScript) {
		return run(r)
	}
	return append(run(r.Narrowed(scripts)), findNoFile(r.With(CheckSplit(r)...), guards))
}

// onlyRefusesMissing reports whether a missing file gets a plain 403 or 404 in a scope, as one that php-fpm refuses does.
func onlyRefusesMissing(s *site.Scope) bool {
	if tries := s.Own["try_files"]; tries != nil && !slices.Contains([]string{"=403", "=404"}, tries[0].Arg(len(tries[0].Args)-1)) {
		return false
	}
	return s.Location().Script.OnlyTestsFiles() && !s.Replaces(403) && !s.Replaces(404)
}

// TestedNames returns the arguments of an if or of try_files that name files.
func TestedNames(d *site.Directive) []string {
	if d.Name == "try_files" {
		return d.Args[:len(d.Args)-1]
	}
	return []string{d.Arg(1)}
}

// AllowsPathInfo reports whether a test finds "/a.php" for "/a.php/b".
func AllowsPathInfo(r request.Request, d *site.Directive) bool {
	return slices.ContainsFunc(TestedNames(d), func(name string) bool { return request.LeavesOutPathInfo(r, name) })
}

// needsMoreThanASlash reports whether fastcgi_split_path_info splits "/a.php/b", but not "/a.php/".
// Needed by: location ~ \.php { fastcgi_split_path_info ^(.+\.php)(/.+)$; try_files $fastcgi_script_name =403; fastcgi_pass unix:/s; }
func needsMoreThanASlash(s *site.Scope) bool {
	d := s.Last("fastcgi_split_path_info")
	if d == nil {
		return false
	}
	p, err := pattern.FromPCRE(d.Arg(0), false)
	return err == nil && p.Matches("/a.php/b") && !p.Matches("/a.php/")
}

// AcceptsDirectories reports whether a directory may pass a test.
func AcceptsDirectories(s *site.Scope, d *site.Directive) bool {
	if d.Name == "if" && strings.HasSuffix(d.Arg(0), "-e") {
		return true
	}
	return s.Last("fastcgi_index") != nil && slices.ContainsFunc(TestedNames(d), s.EndsInScriptName)
}
