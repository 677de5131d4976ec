package gate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/proxy/resolve"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// isHidden reports whether the request's route hides a place, or another one with that root whose rules hold.
func (g *Gate) isHidden(p resolve.Place) bool {
	if escapesHide(p) {
		return false
	}
	hides := func(e *route.Entry, byName bool) bool {
		covers := func(name string) bool { return g.Site.Hides(e.Hide, name) }
		if e.Root != p.Route.Root {
			return false
		}
		return byName && covers(p.Name) || p.Real != p.Name && covers(p.Real) || covers(p.Linked) || slices.ContainsFunc(p.OtherLinks, covers)
	}
	isOwn := func(e *route.Entry) bool { return e.Index == g.Route.Index }
	return hides(g.Route.Entry, true) ||
		slices.ContainsFunc(g.admitted, func(e *route.Entry) bool { return !isOwn(e) && hides(e, true) }) ||
		slices.ContainsFunc(g.demands, func(d demand) bool { return !isOwn(d.Entry) && hides(d.Entry, d.isForName) })
}

// MayHide reports whether the request may be refused if a file of this name exists.
func (g *Gate) MayHide(name string) bool {
	for e := range g.Site.Around([]byte(name)) {
		if g.Site.Hides(e.Hide, name) {
			return true
		}
	}
	return g.Site.Hides(g.Route.Hide, name)
}

// topOf returns resolve.Place.Top. If no member has a hidden directory, none has any file below it.
func topOf(p resolve.Place) string {
	if p.MayBeLink && !p.Route.Hide.Covers(p.Name) { // the members that have replied lack it
		return ""
	}
	first, _, _ := strings.Cut(p.Name[1:], "/")
	return cmp.Or(p.Route.Hide.Top(p.Name), "/"+first)
}
