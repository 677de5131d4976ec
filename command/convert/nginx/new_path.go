package nginx

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// readsBeginning finds what lets an expression see the text before its match.
var readsBeginning = regexp.MustCompile(`(^|[^\[])\^|\\[AbB]`)

// testsOnlyRest reports whether a pattern says the same about a request's new path as about the client's. It does if a
// rewrite has only replaced the zone's prefix, and each path that matches has a match after its prefix.
func (c *converter) testsOnlyRest(r request, p *pattern.Pattern) bool {
	lead, keepsRest := strings.CutSuffix(r.uri, vRest)
	if !keepsRest || r.isIndex || r.isTrial || !isFixed(lead) || p.Except != nil || readsBeginning.MatchString(p.Source) {
		return false
	}
	for _, prefix := range []string{lead, r.zone} {
		dir, isDir := strings.CutSuffix(prefix, "/")
		inRest := c.compiled("^" + pattern.Quote(dir) + ".*(?:" + p.Source + ")")
		if !isDir || inRest == nil || !c.Covers(inRest, c.prefix(prefix), p) {
			return false
		}
	}
	return true
}

// hasPassedOver reports whether nginx has tried a server's expression on a request, and then chosen a prefix.
func hasPassedOver(r request, l *scope) bool {
	first, server := r.first, r.server.scope
	return l.re != nil && l.parent == server && first != nil && first.parent == server && first.re == nil && !first.exact && !first.noRegex
}

// bypass is a location that nginx chooses for only some of the paths that a template stands for.
type bypass struct {
	location *scope
	uri      string // the template
}

// checkBypassed deals with the locations that nginx chooses for only some of the paths that a request may have been given.
func (c *converter) checkBypassed(r request, a answer) answer {
	for _, b := range r.bypassed {
		l := b.location
		text := fmt.Sprintf("the new path never gets the location of line %d", l.d.Line)
		target, _ := cutQuery(a.Rewrite)
		switch guarded := c.restricts(r, l, a.Guards); {
		case guarded && (r.isIndex || target == b.uri):
			// The rules of that route hold for an index, and for a rewrite's target.
			if !r.isIndex && len(a.files) > 0 && l.handler != nil { // nginx sends no file from there
				a.Notes = append(a.Notes, note(r.cause, text+": give these requests a route of their own"))
			}
		case guarded && r.uri == b.uri && l.re != nil && !l.re.Anchored && c.opensOwnFile(r, a):
			// They hold for the file that is opened, but not for a fallback that replaces its path.
		case guarded:
			return r.deny(r.cause, text+", which has rules: give these requests a route of their own")
		case !r.isIndex || strings.Contains(l.re.Text(), "php"):
			a.Notes = append(a.Notes, note(r.cause, text+": give these requests a route of their own"))
		}
	}
	return a
}

// opensOwnFile reports whether an answer sends or runs nothing but a file that the request's present path names.
func (c *converter) opensOwnFile(r request, a answer) bool {
	isOther := func(f candidate) bool {
		return isFixed(f.path) || f.isScript && (f.path != r.uri || !c.Covers(phpPath, c.pathsOf(r)))
	}
	return len(a.files) > 0 && !slices.ContainsFunc(a.files, isOther)
}

// checkTarget reports if the route for a request's new path would reject it, although nginx does not ask that location.
func (c *converter) checkTarget(r request, a answer) answer {
	lead, known := r.knownPath()
	if !known {
		lead = r.lead(r.uri)
	}
	l, regexes := r.server.descend(lead, known)
	if i := slices.IndexFunc(regexes, func(l *scope) bool { return c.Covers(l.re, c.pathsOf(r)) }); i >= 0 {
		l = regexes[i]
	}
	if l.last("internal") != nil || l != r.scope.location() && c.restricts(r, l, a.Guards) || c.rejectsDirectly(r) {
		a.Notes = append(a.Notes, note(r.cause, fmt.Sprintf("requests may be rejected: the rules of line %d also hold for the new path: see the exceptions in the manual's page on access rules", l.d.Line)))
	} else if rule := c.ruleForSomeTargets(r, a.Guards, lead, regexes); rule != nil {
		n := note(r.cause, fmt.Sprintf("the rules of line %d also hold for a new path that matches there: see the exceptions in the manual's page on access rules", rule.d.Line))
		n.Minor = lead != "/" // otherwise the application's whole tree gets the rules of the site, and is hardly an alias of that
		a.Notes = append(a.Notes, n)
	}
	return a
}

// ruleForSomeTargets returns a location with further rules that may match a request's new path, although not its own, or nil.
func (c *converter) ruleForSomeTargets(r request, passed draft.Guards, lead string, regexes []*scope) *scope {
	paths := c.pathsOf(r)
	for _, l := range regexes {
		isMissed := r.first != nil && r.first.noRegex || l.re.Anchored // by the request's own path
		if isMissed && l != r.scope.location() && c.Overlap(l.re, paths) && c.restricts(r, l, passed) {
			return l
		}
	}
	for _, l := range r.server.locations {
		if len(l.path) > len(lead) && strings.HasPrefix(l.path, lead) && l.re == nil && c.restricts(r, l, passed) && c.Overlap(c.prefix(l.path), paths) {
			return l
		}
	}
	return nil
}

// rejectsDirectly reports whether an if would reject some of these requests, had the client asked for their new path.
func (c *converter) rejectsDirectly(r request) bool {
	if r.isTrial {
		return false
	}
	r.isTrial, r.notes, r.condition = true, nil, nil
	return slices.ContainsFunc(c.serve(r), func(a answer) bool {
		return a.Status >= 400 && a.Status < 500 && len(a.Notes) == 0 // with a note, the converter could not tell
	})
}
