package answer

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// KeepOwnHeaders avoids that difference in a route that looks for no index. There, no name needs to count as one.
func (a *Answer) KeepOwnHeaders() {
	borrows := func(n draft.Note) bool { return n.NeedsIndex }
	if a.Scripts == nil && !slices.ContainsFunc(a.Files, Candidate.IsDirectory) && slices.ContainsFunc(a.Notes, borrows) {
		a.IndexNames, a.Notes = NoIndex, slices.DeleteFunc(slices.Clone(a.Notes), borrows)
	}
}

// HeadersForCandidate returns the line of another location whose route may give a candidate its headers, or 0.
func HeadersForCandidate(r request.Request, a Answer, found []Answer) int {
	for _, l := range slices.Concat(r.Server.Locations, r.Server.Regexes) {
		hasOtherHeaders := l.Holder("add_header") != r.Scope.Holder("add_header") || l.Holder("expires") != r.Scope.Holder("expires")
		if hasOtherHeaders && !l.Exact && !l.RefusesAll() && l.MayLendHeaders() && entersByEnding(r, l) {
			return l.Directive.Line
		}
	}
	for _, other := range found { // a header may depend on a condition
		l, usual := other.From.Location(), found[len(found)-1]
		isLender := l == usual.From.Location() && l != r.Scope.Location() && l.MayLendHeaders()
		if isLender && other.Status == 0 && (other.MaxAge != a.MaxAge || !maps.Equal(other.OwnHeaders, a.OwnHeaders)) {
			return other.At.Line
		}
	}
	return 0
}

// entersByEnding reports whether a candidate such as "$uri/index.html" may match a location that the client's path does not.
func entersByEnding(r request.Request, l *site.Scope) bool {
	ending, keepsPath := strings.CutPrefix(r.URI, tmpl.Path)
	if !keepsPath || !strings.HasPrefix(ending, "/") || r.Exact {
		return false
	}
	if l.Regex != nil {
		paths := r.Paths()
		return tmpl.IsFixed(ending) && r.Patterns.Overlap(paths, l.Regex) && !r.Patterns.Covers(l.Regex, paths) && !request.MatchesWithoutEnding(r.Patterns, l.Regex, paths, ending)
	}
	stem, isDirectory := strings.CutSuffix(l.Path, "/")
	return isDirectory && strings.HasPrefix(stem, r.Zone) && r.Pattern.Matches(stem) && !l.AddsSlash()
}

// In nginx, the location decides whether a candidate is sent or run. In a route its name does. So a route that may run
// the request's own script, and has other candidates, must get only the paths of scripts.

func (f Candidate) HasCapture() bool { return tmpl.Capture.MatchString(f.Path + f.Query) }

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

// CheckRulesForMissing reports that a route applies its rules before it looks for a file, where nginx diverts a missing file first.
func (a Answer) CheckRulesForMissing(d *site.Directive, missing Answer) Answer {
	rules := a.Guards
	rules.Rate = draft.Rate{}
	if isRejectedAlike := rules.Login == (draft.Login{}) && AreAlike(missing.Status, 403); !missing.Include(rules) && !isRejectedAlike {
		text := fmt.Sprintf("the rules of line %d also hold for a missing file, which nginx diverts before them: give such paths a route of their own", a.At.Line)
		a.Notes = append(slices.Clip(a.Notes), site.Note(d, text))
	}
	return a
}

// IsLike reports whether two answers become the same route.
func (a Answer) IsLike(other Answer) bool {
	return draft.Key(a.Body, a.OwnHeaders) == draft.Key(other.Body, other.OwnHeaders) && slices.Equal(a.Files, other.Files)
}

// IsUntouchedIn reports whether a missing file's answer is this one with its fallback, because none of the rewrites in an if has applied.
// That answer is then right for a file that exists too.
func (a Answer) IsUntouchedIn(d *site.Directive, missing Answer) bool {
	onlyRewrites := !slices.ContainsFunc(d.Block, func(line *site.Directive) bool { return line.Name != "rewrite" })
	keepsPath := a.URI == tmpl.Path && missing.URI == tmpl.Path && !missing.IsRewritten && a.Status == 0 && missing.Status == 0
	return strings.HasPrefix(d.Arg(0), "!") && onlyRewrites && keepsPath && a.From == missing.From
}

// DiffersFrom reports whether a client can tell a refusal from another answer.
func (a Answer) DiffersFrom(other Answer) bool {
	return !AreAlike(a.Status, other.Status) || len(LostHeaders(a, other)) > 0
}

// AreAlike reports whether two statuses count as the same, as 403 and 404 do.
func AreAlike(a, b int) bool { return a == b || (a == 403 || a == 404) && (b == 403 || b == 404) }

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

func (a Answer) HasCondition() bool { return draft.Key(a.When) != draft.Key(draft.When{}) }

// RunsNamedScript reports whether nginx runs the script that the client's path names.
func (a Answer) RunsNamedScript() bool {
	if own := slices.IndexFunc(a.Files, Candidate.IsOwnScript); own >= 0 {
		return !slices.Contains(a.Files[:own], Candidate{Path: a.Base + tmpl.Path}) // otherwise it sends the source
	}
	return len(a.Files) > 0 && a.Files[0].IsScript && a.URI == tmpl.Path && !a.RunsOtherScript // as in an alias
}

// nginx runs no script in a location that sends files, and sites rely on that for uploads. A route runs each candidate whose name is
// listed as a script, and at last the script at the client's own path, also as an index or with PATH_INFO.

// IsInEveryDirectory reports whether an element of fastcgi.scripts is like "/**/index.php".
func IsInEveryDirectory(script string) bool { return strings.HasPrefix(script, "/**/") }

// MayRunUploads reports whether an answer sends files, and has a fallback that may be any script, as "/make$uri.php" is.
func (a Answer) MayRunUploads() bool {
	return a.fallbackWidensScripts && a.From.HandlerInForce() == nil && !slices.ContainsFunc(a.Files, Candidate.IsOwnScript)
}

// widensScriptsOf reports whether a fallback lists scripts in every directory that the first answer does not.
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

// isDuringMaintenance reports whether an answer is a 503 that depends on a switch.
func (a Answer) isDuringMaintenance() bool {
	for part := range a.When.Raw {
		if a.Status == 503 && strings.HasPrefix(part, draft.File) {
			return true
		}
	}
	return false
}

var SlashOrEnd = pattern.Must("^/x(/|$)")
