package nginx

import (
	"cmp"
	"fmt"
	"slices"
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
func denyOrigins(patterns *pattern.Comparer, lost []bypass) *bypass {
	lost = slices.DeleteFunc(lost, func(b bypass) bool { return b.from.origins.has(b) })
	origins := make([]*pattern.Pattern, len(lost))
	for i, b := range lost {
		if b.from.found.originDenials+len(lost) > maxOrigins {
			return &b
		}
		prefix := b.location.prefixAround()
		if origins[i] = (*b.from).originsOf(prefix, b.lost); origins[i] == nil { // a simpler target may have some
			origins[i] = (*b.from).originsOf(prefix, patternOf(patterns, b.location))
		}
		if origins[i] == nil {
			return &b
		}
	}
	for i, b := range lost {
		r := *b.from
		r.origins.done = append(r.origins.done, b)
		if r.pattern = origins[i]; patterns.Overlap(patterns.Prefix(r.zone), r.pattern) {
			denial := r.denyNewPath(r.cause, fmt.Sprintf("only those whose new path may get the location of line %d, "+mayRejectIt, b.location.d.Line))
			denial.Hint += "-to-" + b.location.hint()
			r.origins.denials = append(r.origins.denials, denial)
			r.found.originDenials++
		}
	}
	return nil
}

// deniedOrigins collects what turns out to need a denial while the requests for one new path are followed.
type deniedOrigins struct {
	denials []answer // they come before all other answers for that path
	done    []bypass
}

func (all *deniedOrigins) has(b bypass) bool {
	return slices.ContainsFunc(all.done, func(done bypass) bool { return done.from == b.from && done.lost.Source == b.lost.Source })
}

// originsOf returns a pattern for the clients' paths whose new path may begin with a prefix and match a target. It returns nil if it finds
// none that is narrower than the request's own.
func (r request) originsOf(prefix string, target *pattern.Pattern) *pattern.Pattern {
	if r.isIndex {
		return nil
	}
	from, template := r.pattern, r.uri
	if from == nil || !capture.MatchString(template) {
		from = r.patterns.Compiled("^" + pattern.Quote(r.zone) + "(.*)$")
		template = strings.NewReplacer(vPath, r.zone+"${1}", vRest, "${1}").Replace(template)
	}
	key := [4]string{from.Source, template, prefix, target.Source}
	origins, isKnown := r.conv.origins[key]
	if !isKnown {
		origins = from.Origins(template, prefix, target)
		r.conv.origins[key] = origins
	}
	switch zone := r.zonePaths(); {
	case origins == nil, r.patterns.Covers(origins, zone, r.pattern):
		return nil
	case from == r.pattern:
		return origins
	default:
		return r.patterns.Both(zone, r.pattern, origins)
	}
}

// prefixAround returns what the paths of a location begin with, even if it has a regular expression.
func (l *scope) prefixAround() string {
	for l.re != nil {
		l = l.parent
	}
	return l.path
}

// patternOf returns the pattern for the paths of a location. For a regular expression, it ignores the locations around it.
func patternOf(patterns *pattern.Comparer, l *scope) *pattern.Pattern {
	if l.exact {
		return patterns.Compiled("^" + pattern.Quote(l.path) + `\z`)
	}
	return cmp.Or(l.re, patterns.Prefix(l.path))
}
