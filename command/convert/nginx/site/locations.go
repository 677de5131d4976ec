package site

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

func (rd *reader) readLocation(d *Directive, parent *Scope) {
	modifier, text := d.Arg(0), d.Arg(1)
	if len(d.Args) < 2 { // the space after a modifier is optional
		text = strings.TrimLeft(strings.TrimPrefix(modifier, "~*"), "=~")
		modifier = strings.TrimSuffix(modifier, text)
	}
	l, s := rd.readScope(d, parent), parent.Server
	if l.Own["internal"] != nil {
		s.Internals = append(s.Internals, l)
	}
	for _, inner := range slices.Concat(slices.Collect(maps.Values(l.exacts)), slices.Collect(maps.Values(l.prefixes))) {
		if strings.HasPrefix(modifier, "~") || !strings.HasPrefix(inner.Path, text) {
			rd.log.Fail(d, "a location within this one has a path outside of it")
		}
	}
	switch {
	case modifier == "" && strings.HasPrefix(text, "@"):
		l.Path, s.ByName[text] = text, l
	case modifier == "~" || modifier == "~*":
		if l.Regex = rd.readPattern(d, s, text, modifier == "~*"); l.Regex == nil {
			l.Regex, s.Loosened = pattern.Loosen(text, modifier == "~*"), append(s.Loosened, l)
		}
		l.takesDirectories = l.Handler != nil && matchesDirectories(rd.patterns, l.Regex)
		s.OnlyRejects[l.Regex] = l.RefusesAll() && !l.Regex.MayMatchLess && !strings.Contains(text, "(?!") // where the pattern differs, it matches more
		parent.Regexes = append(parent.Regexes, l)
	case modifier != "" && modifier != "=" && modifier != "^~":
		rd.log.Fail(d, "%q is no modifier of a location", modifier)
	case text == "" || text[0] == '/': // others match no request
		l.Path, l.Exact, l.NoRegex = text, modifier == "=", modifier == "^~"
		siblings := &parent.prefixes
		if l.Exact {
			siblings = &parent.exacts
		}
		if (*siblings)[text] != nil {
			rd.log.Fail(d, "the location is given twice")
		} else if *siblings == nil {
			*siblings = map[string]*Scope{}
		}
		(*siblings)[text], s.Locations = l, append(s.Locations, l)
		if !l.IsZone() {
			s.Partial = append(s.Partial, l)
			rd.countPattern(d, s)
		}
	}
	rd.readTypes(l)
	rd.noteSlashOfAlias(l)
}

// readPattern returns nil if an expression has no form in RE2.
func (rd *reader) readPattern(d *Directive, s *Server, source string, ignoreCase bool) *pattern.Pattern {
	s.notePathCaptures(source)
	p, err := pattern.FromPCRE(source, ignoreCase)
	switch {
	case err != nil:
		return nil
	case IsSpread(p):
		s.Spread, s.HasZones[p] = append(s.Spread, p), true
	default:
		rd.countPattern(d, s)
	}
	s.PatternLines[p] = d
	return p
}

func (rd *reader) countPattern(d *Directive, s *Server) {
	if s.patterns++; s.patterns > MaxPatterns {
		rd.log.Fail(d, `the server has more than %d regular expressions; one with only escaped text, as in ^/old\.html$, does not count`, MaxPatterns)
	}
}

// IsPlain reports whether a path can be that of a route.
func IsPlain(p string) bool {
	isOdd := func(r rune) bool {
		return unicode.IsSpace(r) || !unicode.IsPrint(r) || strings.ContainsRune(`?#*%,;\${}`, r)
	}
	return p == "/" || strings.HasPrefix(p, "/") && path.Clean(p) == strings.TrimSuffix(p, "/") && p != "//" && !strings.ContainsFunc(p, isOdd)
}

// IsZone reports whether a route's path matches what the location's does. "/a" does not, since nginx gives it "/ab" too.
func (l *Scope) IsZone() bool { return IsPlain(l.Path) && (l.Exact || strings.HasSuffix(l.Path, "/")) }

// ZoneBelow returns the zone that a prefix such as "/a/b" belongs to, if that is longer than a path, or else nil.
func (l *Scope) ZoneBelow(path string) *Scope {
	if around, _ := l.Server.Descend(l.Path[:strings.LastIndex(l.Path, "/")+1], false); around.IsZone() && len(around.Path) > len(path) {
		return around
	}
	return nil
}

// IsSpread reports whether a pattern is only a list of zones.
func IsSpread(p *pattern.Pattern) bool {
	return p.Anchored && p.Heads != nil && !slices.ContainsFunc(p.Heads, func(h pattern.Head) bool {
		return !IsPlain(h.Text) || h.Open && !strings.HasSuffix(h.Text, "/")
	})
}

// AddsSlash reports whether nginx redirects "/a" to a location "/a/".
func (l *Scope) AddsSlash() bool {
	return l.Handler != nil && strings.HasSuffix(l.Handler.Name, "_pass") && strings.HasSuffix(l.Path, "/")
}

// Descend returns the location with the longest prefix of a path, or else the scope itself, and the regular
// expressions that come before it. For a whole path, it also finds the location that ends the search.
func (s *Scope) Descend(path string, whole bool) (found *Scope, regexes []*Scope) {
	if whole {
		if l := s.exacts[path]; l != nil {
			return l, nil
		}
		if l := cmp.Or(s.exacts[path+"/"], s.prefixes[path+"/"]); l != nil && l.AddsSlash() && s.prefixes[path] == nil {
			return l, nil
		}
	}
	for end := len(path); end >= 0 && s.prefixes != nil; end-- {
		if l := s.prefixes[path[:end]]; l != nil {
			if found, regexes = l.Descend(path, whole); l.NoRegex || found.Exact || len(found.Path) > len(path) {
				return found, regexes
			}
			return found, slices.Concat(regexes, s.Regexes)
		}
	}
	return s, s.Regexes
}

// LocationOf returns the location that nginx chooses for a path, or the server's own scope.
func (s *Server) LocationOf(path string) *Scope {
	found, regexes := s.Descend(path, true)
	for {
		i := slices.IndexFunc(regexes, func(l *Scope) bool { return l.Regex.Matches(path) })
		if i < 0 {
			return found
		}
		found, regexes = regexes[i], regexes[i].Regexes
	}
}

// ExactInternalAmong returns an exact location with internal for one of some paths, or nil.
// Needed by: location /a/ { rewrite ^/a/(.*) /b/$1 break; proxy_pass http://app; } location = /b/c { internal; }
func (s *Server) ExactInternalAmong(paths *pattern.Pattern) *Scope {
	for _, l := range s.Internals {
		if l.Exact && paths.Matches(l.Path) {
			return l
		}
	}
	return nil
}

// PrefixAround returns what the paths of a location begin with, even if it has a regular expression.
func (l *Scope) PrefixAround() string {
	for l.Regex != nil {
		l = l.Parent
	}
	return l.Path
}

// PatternOf returns the pattern for the paths of a location. For a regular expression, it ignores the locations around it.
func PatternOf(patterns *pattern.Comparer, l *Scope) *pattern.Pattern {
	if l.Exact {
		return patterns.Compiled("^" + pattern.Quote(l.Path) + `\z`)
	}
	return cmp.Or(l.Regex, patterns.Prefix(l.Path))
}

// WholePaths returns all paths of a location, or nil if they are no short list.
func (l *Scope) WholePaths() (paths []string) {
	if l.Exact {
		return []string{l.Path}
	}
	if l.Regex == nil || !IsSpread(l.Regex) {
		return nil
	}
	for _, h := range l.Regex.Heads {
		if h.Open {
			return nil
		}
		paths = append(paths, h.Text)
	}
	return paths
}

// Hidden stands for the paths of a rewrite that is left out.
type Hidden struct {
	Directive *Directive
	Paths     *pattern.Pattern // matches at least those
	Location  *Scope           // that the rewrite stands in, if that is left out too
}

// Concerns reports whether the requests that get a location may get the rewrite in nginx.
func (h Hidden) Concerns(chosen *Scope) bool {
	l, sibling := h.Location, chosen
	if l == nil || chosen == l.Parent {
		return true
	}
	for sibling != nil && sibling.Parent != l.Parent {
		sibling = sibling.Parent
	}
	switch {
	case sibling == nil: // nginx tries an inner expression before those of the blocks around it
		return chosen.Regex != nil && HasPrefix(h.Paths) && strings.HasPrefix(l.PrefixAround(), chosen.PrefixAround())
	case sibling.Regex != nil:
		return sibling.Directive.Index > l.Directive.Index
	}
	return !sibling.NoRegex && !chosen.Exact && chosen.Regex == nil
}

// HasPrefix reports whether the paths of a pattern share more than their first slash.
func HasPrefix(p *pattern.Pattern) bool { return p != nil && len(p.Lead) > len("/") }

// LeaveOut removes a location whose expression has no form in RE2. What becomes of such a location depends on where it
// leads requests, so LeaveOut, LimitTo and DenyAll complete the reading, before the first request is answered.
func (l *Scope) LeaveOut() {
	l.Parent.Regexes = slices.DeleteFunc(l.Parent.Regexes, func(o *Scope) bool { return o == l })
}

// LimitTo gives such a location only some paths, and removes its rewrites, which would run before a denial.
func (l *Scope) LimitTo(paths *pattern.Pattern) { l.Regex, l.Script = paths, Script{} }

func (l *Scope) DenyAll() {
	l.Guards, l.Own["location"], l.Regexes = append(l.Guards, l.Directive), []*Directive{l.Directive}, nil
}
