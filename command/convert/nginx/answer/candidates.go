package answer

import (
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Candidate is a file by its whole path, or a script below the answer's base.
type Candidate struct {
	Path, Query string
	IsScript    bool
}

func (f Candidate) isFile() bool { return !f.IsScript }

func (f Candidate) IsDirectory() bool { return !f.IsScript && strings.HasSuffix(f.Path, "/") }

// IsSource reports whether a candidate would send the source of a script, which the proxy never does.
func (f Candidate) IsSource() bool { return !f.IsScript && strings.HasSuffix(f.Path, ".php") }

func (f Candidate) hasPath() bool { return !tmpl.IsFixed(f.Path) }

func (f Candidate) HasCapture() bool { return tmpl.Capture.MatchString(f.Path + f.Query) }

// IsOwnScript reports whether a candidate is the script at the request's path. In nginx, the location decides whether a file
// is sent or run, and in a route its name does. So a route with this and other candidates must get only the paths of scripts.
func (f Candidate) IsOwnScript() bool { return f.IsScript && f.Path == tmpl.Path }

// IsOwnFile reports whether a candidate is the file or directory that has the request's path, below any root.
func (f Candidate) IsOwnFile() bool {
	return !f.IsScript && strings.HasSuffix(strings.TrimSuffix(f.Path, "/"), tmpl.Path)
}

// WithoutOwnScript returns an answer that does not run the script that a request names. No later candidate may send
// that file instead, and a wildcard stays only if another candidate needs it.
func (a Answer) WithoutOwnScript() Answer {
	own := slices.IndexFunc(a.Files, Candidate.IsOwnScript)
	a.Files = slices.Concat(a.Files[:own], slices.DeleteFunc(slices.Clone(a.Files[own+1:]), Candidate.IsOwnFile))
	if !slices.ContainsFunc(a.Files, func(f Candidate) bool { return f.IsScript && !tmpl.IsFixed(f.Path) }) { // such as "$uri.php"
		a.Scripts = slices.DeleteFunc(slices.Clone(a.Scripts), IsWildcard)
	}
	return a
}

// WithAdvice reports a difference that a location for scripts would avoid.
func (a Answer) WithAdvice(difference string) Answer {
	a.Notes = append(slices.Clone(a.Notes), site.Note(a.From.Location().Directive, difference+request.GiveScriptsALocation))
	return a
}

// WithoutSources returns the answer for the paths of scripts. A file with such a name is never sent, and it must not run either.
func (a Answer) WithoutSources() Answer {
	a.Files = slices.DeleteFunc(slices.Clone(a.Files), Candidate.IsOwnFile)
	return a
}

func IsWildcard(script string) bool { return strings.HasPrefix(script, "/**/*.") }

// IsInEveryDirectory reports whether an element of fastcgi.scripts is like "/**/index.php".
func IsInEveryDirectory(script string) bool { return strings.HasPrefix(script, "/**/") }

// AnyExtensionOf returns an expression for the extensions of some scripts.
func AnyExtensionOf(scripts []string) string {
	var extensions []string
	for _, script := range scripts {
		extensions = append(extensions, pattern.Quote(path.Ext(script)))
	}
	if extensions = site.Unique(extensions); len(extensions) == 1 {
		return extensions[0]
	}
	return "(?:" + strings.Join(extensions, "|") + ")"
}

// WildcardEndings returns what follows the wildcards in an answer's scripts, such as "/index.php" or ".php".
func (a Answer) WildcardEndings() (endings []string) {
	for _, script := range a.Scripts {
		if IsInEveryDirectory(script) {
			endings = append(endings, script[strings.LastIndex(script, "*")+1:])
		}
	}
	return endings
}

// FixedScripts returns the scripts that an answer runs by a fixed name. They are not idle, whatever their own paths get.
func (a Answer) FixedScripts() (scripts []string) {
	for _, f := range a.Files {
		if f.IsScript && tmpl.IsFixed(f.Path) {
			scripts = append(scripts, f.Path)
		}
	}
	return scripts
}

// RunsNamedScript reports whether nginx runs the script that the client's path names.
func (a Answer) RunsNamedScript() bool {
	if own := slices.IndexFunc(a.Files, Candidate.IsOwnScript); own >= 0 {
		return !slices.Contains(a.Files[:own], Candidate{Path: a.Base + tmpl.Path}) // otherwise it sends the source
	}
	return len(a.Files) > 0 && a.Files[0].IsScript && a.URI == tmpl.Path && !a.RunsOtherScript // as in an alias
}

// MayRunUploads reports whether an answer sends files, and has a fallback that may be any script. nginx runs no script in a
// location that sends files, and sites rely on that for uploads. A route runs each candidate whose name is listed as a script,
// and at last the script at the client's own path, also as an index or with PATH_INFO.
// Needed by: location /up/ { try_files $uri /make$uri.php; } location ~ ^/make/.*\.php$ { fastcgi_pass unix:/s; }
func (a Answer) MayRunUploads() bool {
	return a.fallbackWidensScripts && a.From.HandlerInForce() == nil && !slices.ContainsFunc(a.Files, Candidate.IsOwnScript)
}

func (a Answer) widensScriptsOf(first Answer) bool {
	isNew := func(script string) bool { return IsInEveryDirectory(script) && !slices.Contains(first.Scripts, script) }
	return a.fallbackWidensScripts || slices.ContainsFunc(a.Scripts, isNew)
}

// MayRunFile reports whether a client can make a candidate name a script, although nginx only sends that file. A candidate that
// begins with the client's path gets no PATH_INFO, so an ending after that path is enough to keep it from running.
func (a Answer) MayRunFile(f Candidate) bool {
	ending, beginsWithPath := strings.CutPrefix(f.Path, a.Dir+tmpl.Path)
	return !f.IsScript && !f.IsDirectory() && !tmpl.IsFixed(f.Path) && (!beginsWithPath || ending == "")
}

// SlashAfter returns a name in a directory, with the directory's final slash if that has one.
func (a *Answer) SlashAfter(dir, name string) string {
	if strings.HasSuffix(dir, "/") || a.RootKeepsSlash {
		return tmpl.JoinFile("/", name)
	}
	return name
}
