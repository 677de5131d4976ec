package nginx

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

func (rd *reader) readLocation(d *directive, parent *scope) {
	modifier, text := d.Arg(0), d.Arg(1)
	if len(d.Args) < 2 { // the space after a modifier is optional
		text = strings.TrimLeft(strings.TrimPrefix(modifier, "~*"), "=~")
		modifier = strings.TrimSuffix(modifier, text)
	}
	l, s := rd.readScope(d, parent), parent.server
	if l.own["internal"] != nil {
		s.internals = append(s.internals, l)
	}
	for _, inner := range slices.Concat(slices.Collect(maps.Values(l.exacts)), slices.Collect(maps.Values(l.prefixes))) {
		if strings.HasPrefix(modifier, "~") || !strings.HasPrefix(inner.path, text) {
			rd.log.Fail(d, "a location within this one has a path outside of it")
		}
	}
	switch {
	case modifier == "" && strings.HasPrefix(text, "@"):
		l.path, s.byName[text] = text, l
	case modifier == "~" || modifier == "~*":
		if l.re = rd.readPattern(d, s, text, modifier == "~*"); l.re == nil {
			l.re, s.loosened = pattern.Loosen(text, modifier == "~*"), append(s.loosened, l)
		}
		l.takesDirectories = l.handler != nil && matchesDirectories(rd.patterns, l.re)
		s.onlyRejects[l.re] = l.refusesAll() && !l.re.MayMatchLess && !strings.Contains(text, "(?!") // where the pattern differs, it matches more
		parent.regexes = append(parent.regexes, l)
	case modifier != "" && modifier != "=" && modifier != "^~":
		rd.log.Fail(d, "%q is no modifier of a location", modifier)
	case text == "" || text[0] == '/': // others match no request
		l.path, l.exact, l.noRegex = text, modifier == "=", modifier == "^~"
		siblings := &parent.prefixes
		if l.exact {
			siblings = &parent.exacts
		}
		if (*siblings)[text] != nil {
			rd.log.Fail(d, "the location is given twice")
		} else if *siblings == nil {
			*siblings = map[string]*scope{}
		}
		(*siblings)[text], s.locations = l, append(s.locations, l)
		if !l.isZone() {
			s.partial = append(s.partial, l)
			rd.countPattern(d, s)
		}
	}
	rd.readTypes(l)
	rd.noteSlashOfAlias(l)
}

// settleLoosened denies the locations whose expressions have no form in RE2 if they are guards. It leaves the others out, except
// for the paths that they may lead to rules.
func (c *converter) settleLoosened(s *server) {
	anyRequest := c.conv.newRequest(s, &listener{tls: true}) // with TLS, the guards for client certificates count too
	for _, l := range s.loosened {
		if !c.site.mustNotBeLeftOut(l) {
			hideForLocation(c.conv.patterns, l)
			guarded := pathsToRulesBelow(anyRequest, l)
			clear(anyRequest.found.jumpsToRules) // they hold only for the locations as they were
			if guarded == nil {
				l.leaveOut()
				c.conv.log.Report(l.d, "the location is left out: its regular expression has no form in RE2: write a route with a pattern by hand")
				continue
			}
			l.limitTo(cmp.Or(pattern.Union(guarded), l.re))
			c.conv.log.Report(l.d, "only the requests that the location may lead to rules are denied, and it is left out for the others")
		}
		l.denyAll()
		c.conv.log.Add(denialNote(l.d, whyLost(l.d)))
	}
}

// readPattern returns nil if an expression has no form in RE2.
func (rd *reader) readPattern(d *directive, s *server, source string, ignoreCase bool) *pattern.Pattern {
	s.notePathCaptures(source)
	p, err := pattern.FromPCRE(source, ignoreCase)
	switch {
	case err != nil:
		return nil
	case isSpread(p):
		s.spread, s.hasZones[p] = append(s.spread, p), true
	default:
		rd.countPattern(d, s)
	}
	s.lines[p] = d
	return p
}

func (rd *reader) countPattern(d *directive, s *server) {
	if s.patterns++; s.patterns > MaxPatterns {
		rd.log.Fail(d, `the server has more than %d regular expressions; one with only escaped text, as in ^/old\.html$, does not count`, MaxPatterns)
	}
}

// isPlain reports whether a path can be that of a route.
func isPlain(p string) bool {
	isOdd := func(r rune) bool {
		return unicode.IsSpace(r) || !unicode.IsPrint(r) || strings.ContainsRune(`?#*%,;\${}`, r)
	}
	return p == "/" || strings.HasPrefix(p, "/") && path.Clean(p) == strings.TrimSuffix(p, "/") && p != "//" && !strings.ContainsFunc(p, isOdd)
}

// isZone reports whether a route's path matches what the location's does. "/a" does not, since nginx gives it "/ab" too.
func (l *scope) isZone() bool { return isPlain(l.path) && (l.exact || strings.HasSuffix(l.path, "/")) }

// zoneBelow returns the zone that a prefix such as "/a/b" belongs to, if that is longer than a path, or else nil.
func (l *scope) zoneBelow(path string) *scope {
	if around, _ := l.server.descend(l.path[:strings.LastIndex(l.path, "/")+1], false); around.isZone() && len(around.path) > len(path) {
		return around
	}
	return nil
}

// isSpread reports whether a pattern is only a list of zones.
func isSpread(p *pattern.Pattern) bool {
	return p.Anchored && p.Heads != nil && !slices.ContainsFunc(p.Heads, func(h pattern.Head) bool {
		return !isPlain(h.Text) || h.Open && !strings.HasSuffix(h.Text, "/")
	})
}

// zonesOf returns the zones within which a server's requests differ only by patterns and conditions.
func (c *converter) zonesOf(s *server) (zones []*draft.Zone) {
	seen := map[pattern.Head]bool{}
	add := func(path string, exact bool) {
		if h := (pattern.Head{Text: path, Open: !exact}); !seen[h] && isPlain(path) {
			seen[h], zones = true, append(zones, &draft.Zone{Path: path, Exact: exact})
		}
	}
	add("/", false)
	for _, l := range s.locations {
		if l.isZone() {
			add(l.path, l.exact)
		}
		if l.addsSlash() {
			add(strings.TrimSuffix(l.path, "/"), true)
		}
	}
	diverted := c.dirsOfDivertedIndexes(s)
	found := c.conv.findingsOf(s)
	found.indexZones = len(diverted)
	for _, dir := range slices.Concat(s.dirsOfNamedIndexes(), diverted, s.fallbackPages()) {
		add(dir, true)
	}
	for _, l := range slices.Concat(s.locations, s.regexes) {
		for _, h := range l.mountZones() {
			add(h.Text, !h.Open)
		}
		if dir := l.dirWithoutSlashInAlias(); dir != "" {
			add(dir, true)
		}
	}
	for _, p := range s.spread {
		for _, h := range p.Heads {
			add(h.Text, !h.Open)
		}
	}
	for _, name := range s.tested {
		if m := c.site.maps[name]; m != nil && m.isOfPaths() {
			for _, e := range m.literals {
				add(e.text, true)
			}
		}
	}
	if found.zones = seen; len(seen) > MaxZones {
		c.conv.log.Fail(s.d, "the server has more than %d locations and redirects", MaxZones)
		return nil
	}
	return zones
}

// addsSlash reports whether nginx redirects "/a" to a location "/a/".
func (l *scope) addsSlash() bool {
	return l.handler != nil && strings.HasSuffix(l.handler.Name, "_pass") && strings.HasSuffix(l.path, "/")
}

// descend returns the location with the longest prefix of a path, or else the scope itself, and the regular
// expressions that come before it. For a whole path, it also finds the location that ends the search.
func (s *scope) descend(path string, whole bool) (found *scope, regexes []*scope) {
	if whole {
		if l := s.exacts[path]; l != nil {
			return l, nil
		}
		if l := cmp.Or(s.exacts[path+"/"], s.prefixes[path+"/"]); l != nil && l.addsSlash() && s.prefixes[path] == nil {
			return l, nil
		}
	}
	for end := len(path); end >= 0 && s.prefixes != nil; end-- {
		if l := s.prefixes[path[:end]]; l != nil {
			if found, regexes = l.descend(path, whole); l.noRegex || found.exact || len(found.path) > len(path) {
				return found, regexes
			}
			return found, slices.Concat(regexes, s.regexes)
		}
	}
	return s, s.regexes
}

// choice is a location with the patterns that a path must match to get it.
type choice struct {
	patterns  []*pattern.Pattern
	location  *scope
	addsSlash bool // the path is the location's without its final slash
}

func regexChoices(regexes []*scope, within ...*pattern.Pattern) (list []choice) {
	for _, l := range regexes {
		own := append(slices.Clip(within), l.re)
		list = append(append(list, regexChoices(l.regexes, own...)...), choice{patterns: own, location: l})
	}
	return list
}

// choicesIn returns the locations for the paths of a zone, in the order in which nginx prefers them.
func choicesIn(r request, zone string) []choice {
	if r.found.choices[zone] == nil {
		r.found.choices[zone] = findChoices(r.patterns, r.server, zone)
	}
	return r.found.choices[zone]
}

func findChoices(patterns *pattern.Comparer, s *server, zone string) []choice {
	base, regexes := s.descend(zone, false)
	partial := slices.DeleteFunc(slices.Clone(s.partial), func(l *scope) bool { return !strings.HasPrefix(l.path, zone) || l.zoneBelow(zone) != nil })
	slices.SortStableFunc(partial, func(a, b *scope) int { return cmp.Compare(len(b.path), len(a.path)) })
	exact := func(path string) []*pattern.Pattern { return []*pattern.Pattern{pattern.Exact(path)} }
	var first, before, after []choice
	for i, l := range partial {
		stem := strings.TrimSuffix(l.path, "/")
		if found, _ := s.descend(stem, true); found == l && stem != l.path {
			first = append(first, choice{exact(stem), l, true})
		}
		if l.exact {
			first = append(first, choice{patterns: exact(l.path), location: l})
			continue
		}
		found, own := s.descend(l.path, false)
		self := choice{patterns: []*pattern.Pattern{patterns.Prefix(l.path)}, location: found}
		// The zone's expressions are written once for all prefixes that they come before.
		isRelated := func(o *scope) bool {
			if o.exact || !strings.HasPrefix(l.path, o.path) && !strings.HasPrefix(o.path, l.path) {
				return false
			}
			_, theirs := s.descend(o.path, false)
			return !slices.Equal(theirs, regexes)
		}
		nested := len(own) - len(regexes)
		if nested >= 0 && slices.Equal(own[nested:], regexes) && !slices.ContainsFunc(partial[i+1:], isRelated) &&
			(nested == 0 || !slices.ContainsFunc(partial[:i], func(o *scope) bool { return strings.HasPrefix(o.path, l.path) })) {
			before, after = append(before, regexChoices(own[:nested], self.patterns...)...), append(after, self)
		} else {
			before = append(append(before, regexChoices(own, self.patterns...)...), self)
		}
	}
	return slices.Concat(first, before, regexChoices(regexes), after, []choice{{location: base}})
}
