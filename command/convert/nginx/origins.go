package nginx

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A route cannot test a new path. But if that is built from the client's path, a pattern can often name the
// clients' paths that lead to a location. Only those origins need to be denied for the location's rules.

// maxOrigins limits such denials in one zone. Beyond it, a rewrite is denied as a whole, which takes only one route.
const maxOrigins = 50

// denyNewPath rejects requests because no route has the rules for their new path.
func (r request) denyNewPath(cause *directive, reason string) answer {
	denial := r.deny(cause, reason+giveThemARoute)
	denial.isOnlyForNewPath = true
	return denial
}

// denyOrigins has locate deny the requests that may get these bypassed locations. If that is not possible for one of them,
// it denies none and returns that one.
func (c *converter) denyOrigins(lost []bypass) *bypass {
	lost = slices.DeleteFunc(lost, func(b bypass) bool { return b.from.origins.has(b) })
	patterns := make([]*pattern.Pattern, len(lost))
	for i, b := range lost {
		if b.from.server.originDenials+len(lost) > maxOrigins {
			return &b
		}
		if patterns[i] = c.originsOf(b); patterns[i] == nil {
			return &b
		}
	}
	for i, b := range lost {
		r := *b.from
		r.origins.done = append(r.origins.done, b.from)
		if r.pattern = patterns[i]; c.Overlap(c.prefix(r.zone), r.pattern) {
			denial := r.denyNewPath(r.cause, fmt.Sprintf("only those whose new path may get the location of line %d, "+mayRejectIt, b.location.d.Line))
			denial.Hint += "-to-" + b.location.hint()
			r.origins.denials = append(r.origins.denials, denial)
			r.server.originDenials++
		}
	}
	return nil
}

// deniedOrigins collects what turns out to need a denial while the requests for one new path are followed.
type deniedOrigins struct {
	denials []answer   // they come before all other answers for that path
	done    []*request // each stands for its bypass
}

func (all *deniedOrigins) has(b bypass) bool { return slices.Contains(all.done, b.from) }

// firstVariable finds a template's first text, its first variable, the text after that, and the rest.
var firstVariable = regexp.MustCompile(`^([^$]*)(\$\{(\d|path|rest)\})(?:([^$]+)(.*))?$`)

// originsOf returns a pattern for the clients' paths that may get a bypassed location. It returns nil if it finds none, or if that has them all.
func (c *converter) originsOf(b bypass) *pattern.Pattern {
	r, l := b.from, b.location
	parts := firstVariable.FindStringSubmatch(r.uri)
	if parts == nil || r.isIndex {
		return nil
	}
	rewrite := pattern.Rewrite{Before: parts[1], Capture: 1, After: []pattern.Head{{Text: parts[4], Open: parts[5] != ""}}}
	if ends := c.textsOf(*r, parts[4]+parts[5]); ends != nil && ends.Heads != nil { // such as ".css" and ".js"
		rewrite.After = ends.Heads
	}
	switch parts[2] {
	case vPath:
		rewrite.From = pattern.WholePath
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
// isAnyGuarded says that another bypassed location has some.
func (c *converter) rewritesToRules(b bypass, isAnyGuarded bool) bool {
	l, rewrites := b.location, b.location.newPaths()
	hasVariable := func(d *directive) bool {
		path, _, _ := strings.Cut(d.Arg(1), "?")
		return strings.Contains(path, "$")
	}
	mayMeetRules := l.leadsToRules(rewrites) || isAnyGuarded && slices.ContainsFunc(rewrites, hasVariable)
	// An expression is often bypassed by its own rewrite. Without origins, the denial would close that location.
	return mayMeetRules && (l.re == nil || c.originsOf(b) != nil)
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
