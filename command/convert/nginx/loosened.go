package nginx

import (
	"slices"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A location whose expression has no form in RE2 first gets a wider pattern. What becomes of it depends on where it
// leads requests, so these changes complete the reading. They are made before the first request is answered.

// leaveOut removes such a location.
func (l *scope) leaveOut() {
	l.parent.regexes = slices.DeleteFunc(l.parent.regexes, func(o *scope) bool { return o == l })
}

// limitTo gives it only some paths, and removes its rewrites, which would run before a denial.
func (l *scope) limitTo(paths *pattern.Pattern) { l.re, l.script = paths, script{} }

// denyAll has it reject its requests.
func (l *scope) denyAll() {
	l.guards, l.own["location"], l.regexes = append(l.guards, l.d), []*directive{l.d}, nil
}

// hideForLocation keeps the files hidden that the rewrites of a location hide, although the location is left out.
func hideForLocation(patterns *pattern.Comparer, l *scope) {
	for _, h := range hiddenBy(patterns, l, l.script.steps, l.re) {
		h.location = l
		l.server.hidden = append(l.server.hidden, h)
	}
}
