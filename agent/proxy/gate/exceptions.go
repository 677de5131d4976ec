package gate

import (
	"net/http"
	"net/netip"
	"path"
	"slices"

	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/listener"
	"github.com/rondel-project/rondel/agent/proxy/resolve"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// This file has every case in which a route matches a name, and a rule of that route does not hold. The manual's page on
// access rules lists the same cases.

// rules says which rules of a route hold for a name.
type rules uint8

const (
	withHide     rules = 1 << iota
	withAccess         // allow, deny, rate_limit and basic_auth
	withQuestion       // its forward_auth is asked about the name
	withRespond        // its respond answers, if that refuses
	withRedirect       // it answers in any case

	none rules = 0
	all        = withHide | withAccess | withQuestion | withRespond
)

// rulesOf returns what holds of a route for a client that asks for a name directly. chosen would get that request.
// These are the exceptions that an operator writes. The third one, a longer path, ends the list of route.Site.MatchingFor.
// That chooses only a route which delivers what the request gets, so no other is an exception.
func rulesOf(h, chosen route.Hit, isBehind bool) rules {
	switch {
	case h == chosen:
		return all | withRedirect
	case !isBehind:
		return all
	case h.IsConditional() && h.Order > chosen.Order && chosen.Met == route.AlwaysMet:
		// An earlier route with a lower order is an exception, unless the application may see a request that it is not for.
		return none
	case !h.IsConditional() && chosen.IsWithin(h.Entry):
		// Without a condition, respond is a default for the requests that no other route takes.
		return all &^ withRespond
	}
	return all
}

// exempt returns what is left of a route's rules for a name, because of how the name is related to the request.
func (g *Gate) exempt(e *route.Entry, n name, r rules) rules {
	if n.mayBeUnlisted && !g.holdsIfUnlisted(e) {
		return none
	}
	if n.kind == directory { // only hide is about a directory, whose path the request has passed anyway
		return r & withHide
	}
	if n.kind == spelledOut { // a site may refuse "[.]php$", and still have its pages as "/index.php/cart"
		r &^= withRespond
	}
	if n.kind != spelling || e.Index == g.Route.Index { // no spelling avoids a redirect, but one often leads from an alias to the page
		r &^= withRedirect
	}
	if r&withRespond != 0 && !g.respondHolds(e, n) {
		r &^= withRespond
	}
	if n.guessedFrom != nil && g.Site.Matches(e, n.guessedFrom, n.query) {
		// The route has had its say about the name itself. An exception for "/a.tar.gz" needs no other for "/a.tar".
		if r &^= withRespond; !g.holds(e) {
			return none
		}
	}
	// A server of forward_auth has rules for what browsers ask for, and not for the files that all their pages share.
	if n.chosenBy == site && g.holdsForRequest(e) || n.chosenBy == ownRoute && e.Index == g.Route.Index {
		r &^= withQuestion
	}
	return r
}

// respondHolds reports whether a route's respond refuses a request because of a name.
func (g *Gate) respondHolds(e *route.Entry, n name) bool {
	isDefault := !e.IsConditional() && g.Route.IsWithin(e) && g.Site.Matches(e, g.path, n.query)
	switch {
	case e.Respond.Status < http.StatusBadRequest:
		return false
	case n.kind == asked && g.Route.Respond.Status != 0:
		// The request's own route responds, so nothing is delivered.
		return false
	case n.kind == alias && isDefault && g.Route.IsConditional():
		// A pattern or a condition has taken the request from this default.
		return false
	case (n.kind == mapped || n.kind == alias && g.Route.Remaps()) && isDefault && e.Prefix == "":
		// The default for the whole host says nothing about the files that a route publishes at another path.
		return false
	}
	return true
}

// within returns an alias of a name that begins with a script or a copy of some length. If the path of the request's route
// spells that out, as "/remote.php/dav" does, its exception is meant for this very file, and the alias is only a guess.
func (g *Gate) within(n name, path []byte, file int) name {
	if len(g.Route.Prefix) >= file && hasPrefix(n.path, g.Route.Prefix) {
		return n.guess(path)
	}
	return n.at(path)
}

// holdsIfUnlisted reports whether a route's rules hold for a path that only the request's own application sees. The rules of a
// route that delivers something are about another application. One that only has rules may be meant for a rewrite's target, unless
// it is the default for the whole host.
func (g *Gate) holdsIfUnlisted(e *route.Entry) bool {
	switch isDefault := e.Prefix == "" && !e.Exact && !e.IsConditional(); {
	case g.Route.Rewrite == "", isDefault:
		return false
	case e.Respond.Status != 0:
		return e.Respond.Status >= http.StatusBadRequest
	}
	return e.Root == "" && !g.Catalog.HasService(e)
}

func (g *Gate) publishes(path, query []byte) bool {
	return g.Site.Publishes(g.Route.Entry, g.Service.MayServeFiles, path, query)
}

// isFrontController reports whether a script serves open and protected pages alike. It is no name for a request that does
// not spell it out, and no script follows it in a path.
func isFrontController(script, front string) bool { return script == front }

// escapesHide reports whether a place is a script that hide does not stop. The operator wants one that its route names
// exactly to run, even below a hidden directory. And hide is only for files that exist.
func escapesHide(p resolve.Place) bool {
	return p.IsScript && (p.IsUnlikely || slices.Contains(p.Route.FastCGI.Scripts, p.Sought))
}

// isLikelyAPage reports whether a missing file is too ordinary a name to ask other members about it, only so that a
// server of forward_auth can be asked again.
func isLikelyAPage(p resolve.Place) bool {
	return path.Ext(p.Name) == "" || p.PathInfo != "" || slices.Contains(p.Route.Files.IndexesOfApplication(), path.Base(p.Name))
}

// coversAnyIndex reports whether an unlikely index is covered as that of every directory is, say by "[.]php$". Such a
// rule must not make each page cost a call to another member.
func (g *Gate) coversAnyIndex(p resolve.Place, query []byte) bool {
	if !p.IsUnlikely {
		return false
	}
	p.Name = "/-/" + path.Base(p.Name)
	p.Real, p.Sought = p.Name, p.Name
	return g.covers(p, query)
}

// skips reports whether the request needs no login because of skip_from or skip_preflight.
func (g *Gate) skips(networks []netip.Prefix, preflights bool) bool {
	if len(networks) > 0 {
		if addr, err := netip.ParseAddr(string(g.Client)); err == nil && listener.Within(addr, networks) {
			return true
		}
	}
	return preflights && g.IsPreflight
}

// skipsForHolder reports whether the request needs no login that another agent demands, which cannot know that it is a preflight.
// path is "" for basic_auth.
func (g *Gate) skipsForHolder(e *route.Entry, path string) bool {
	if path == "" {
		return g.skips(nil, e.BasicAuth.SkipPreflight)
	}
	return g.skips(nil, e.ForwardAuth.SkipPreflight)
}

// wasAskedForPage reports whether a route's server of forward_auth has allowed a path for which another agent sends this file.
func (g *Gate) wasAskedForPage(e *route.Entry, file string) bool {
	return slices.ContainsFunc(g.logins, func(l login) bool { return l.route.Index == e.Index && files.IsSentAs(l.path, file) })
}

// ForAccel returns the permit for a file that the application has named in its response. The application has checked the
// user, so no rule holds. Neither does any for an error_page.
func (p Permit) ForAccel(t *resolve.Target) Permit {
	p.Require()
	return Permit{target: t, hasLogin: p.hasLogin}
}
