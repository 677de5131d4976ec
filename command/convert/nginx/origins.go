package nginx

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A route cannot test a new path. But if that is built from one part of the client's path, a pattern can name the
// clients' paths that lead to a location. Only those origins need to be denied for the location's rules.

// denyNewPath rejects requests because of rules that a client who asks for their new path does not get from the same route.
func (r request) denyNewPath(cause *directive, reason string) answer {
	denial := r.deny(cause, reason+giveThemARoute)
	denial.isOnlyForNewPath = true
	return denial
}

// denyOrigins adds a denial for the requests that may get a bypassed location, and reports whether a pattern can say which they are.
func (c *converter) denyOrigins(b bypass) bool {
	r := *b.way
	if r.pattern = c.originsOf(b); r.pattern == nil {
		return false
	}
	isKnown := slices.ContainsFunc(*r.denials, func(a answer) bool {
		return a.Pattern.Source == r.pattern.Source && draft.Key(a.When) == draft.Key(r.when)
	})
	if !isKnown && c.Overlap(c.prefix(r.zone), r.pattern) {
		denial := r.denyNewPath(r.cause, fmt.Sprintf("their new path may get the location of line %d, which has rules or leads to some", b.location.d.Line))
		denial.Hint += "-to-" + b.location.hint()
		*r.denials = append(*r.denials, denial)
	}
	return true
}

var oneVariable = regexp.MustCompile(`^([^$]*)(\$\{(\d|path|rest)\})([^$]*)$`)

// originsOf returns a pattern for the clients' paths that may get a bypassed location. It returns nil if it finds none, or if that has them all.
func (c *converter) originsOf(b bypass) *pattern.Pattern {
	r, l := b.way, b.location
	parts := oneVariable.FindStringSubmatch(r.uri)
	if parts == nil || r.isIndex {
		return nil
	}
	rewrite := pattern.Rewrite{Before: parts[1], Capture: 1, After: parts[4]}
	switch parts[2] {
	case vPath:
		rewrite.From = c.compiled("^(/.*)$")
	case vRest:
		rewrite.From = c.compiled("^" + pattern.Quote(r.zone) + "(.*)$")
	default:
		rewrite.From = r.pattern
		rewrite.Capture, _ = strconv.Atoi(parts[3]) // it is a digit
	}
	target := cmp.Or(l.re, c.prefix(l.path))
	if l.exact {
		target = pattern.Exact(l.path)
	}
	zone, origins := c.prefix(r.zone), rewrite.Origins(l.prefixAround(), target)
	if origins == nil || c.Covers(origins, zone, r.pattern) {
		return nil
	}
	return c.Both(zone, r.pattern, origins)
}

// prefixAround returns what the paths of a location begin with, even if it has a regular expression.
func (l *scope) prefixAround() string {
	for l.re != nil {
		l = l.parent
	}
	return l.path
}

// rewritesToRules reports whether a bypassed location gives its requests yet another path, for which there may be rules.
// isAnyGuarded says that the first new path can have some.
func (c *converter) rewritesToRules(b bypass, isAnyGuarded bool) bool {
	l := b.location
	mayBeAnywhere := func(d *directive) bool {
		path, _, _ := strings.Cut(d.Arg(1), "?")
		return strings.Contains(path, "$")
	}
	rewrites := l.newPaths()
	if !l.leadsToRules(rewrites) && (!isAnyGuarded || !slices.ContainsFunc(rewrites, mayBeAnywhere)) {
		return false
	}
	return l.re == nil || c.originsOf(b) != nil // an expression seems to match the results of its own rewrite, which would close the location
}

// newPaths returns the rewrites after which nginx leaves a location for another.
func (l *scope) newPaths() (rewrites []*directive) {
	for _, st := range l.script.steps {
		if st.d.Name == "rewrite" && st.redirectStatus() == 0 && st.d.Arg(2) != "break" {
			rewrites = append(rewrites, st.d)
		} else if st.body != nil {
			rewrites = append(rewrites, st.body.newPaths()...)
		}
	}
	return rewrites
}
