package gate

import (
	"net/url"
	"slices"

	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/resolve"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// maxLogins bounds the questions that one request causes at the servers of forward_auth.
const maxLogins = 24

// login is the basic_auth of a route if path is empty. Otherwise it is a question to the server of its forward_auth.
type login struct {
	route       *route.Entry
	path, query string
	hasQuery    bool
	isWaived    bool // the server is not asked: see Gate.exempt
}

func (g *Gate) needsPassword(e *route.Entry) bool {
	return e.BasicAuth.File != "" && !g.skips(e.BasicAuth.SkipFrom, e.BasicAuth.SkipPreflight)
}

func (g *Gate) needsServer(e *route.Entry) bool {
	return e.ForwardAuth.URL != "" && !g.skips(e.ForwardAuth.SkipFrom, e.ForwardAuth.SkipPreflight)
}

func (g *Gate) logIn(d *demand) error {
	g.hasLogin = g.hasLogin || d.NeedsLogin()
	if g.needsPassword(d.Entry) {
		if err := g.pass(login{route: d.Entry}); err != nil {
			return err
		}
	}
	switch {
	case len(d.questions) > 0 && route.HasDotSegments(g.Route.Sent): // the server and the application may resolve them differently
		return &Refusal{Reason: HasDots}
	case len(d.questions) > maxLogins:
		return &Refusal{Reason: TooManyNames}
	}
	for _, q := range d.questions {
		if err := g.pass(q); err != nil {
			return err
		}
	}
	return nil
}

// hasPassed reports whether the request has passed a login. A question that was waived for one name is still asked for another.
func (g *Gate) hasPassed(l login) bool {
	return slices.ContainsFunc(g.logins, func(o login) bool {
		return o.route.Index == l.route.Index && o.path == l.path && o.query == l.query && (l.isWaived || !o.isWaived)
	})
}

// pass has the request pass a login once.
func (g *Gate) pass(l login) (err error) {
	switch {
	case g.hasPassed(l):
		return nil
	case len(g.logins) >= maxLogins:
		return &Refusal{Reason: TooManyNames}
	case l.isWaived:
	case l.path == "":
		err = g.Checks.CheckPassword(l.route)
	case l.hasQuery:
		err = g.Checks.Ask(l.route, l.path, []byte(l.query))
	default:
		err = g.Checks.Ask(l.route, l.path, nil)
	}
	if err == nil {
		g.logins = append(g.logins, l)
	}
	return err
}

// passRulesOfHolders applies what the agents that have a target's files say about them. The request passes their logins at
// this agent's routes of the same names, and is refused without such a route. This agent's skip_from does not count, since those have applied their own.
func (g *Gate) passRulesOfHolders(t *resolve.Target) error {
	if t.IsWithheld {
		return &Refusal{Reason: Hidden}
	}
	for _, need := range t.Needs {
		e := g.Site.Named(need.Route)
		path, err := url.PathUnescape(need.Path)
		if err != nil || e == nil || path == "" && e.BasicAuth.File == "" || path != "" && e.ForwardAuth.URL == "" {
			return &Refusal{Reason: Hidden}
		}
		if g.skipsForHolder(e, path) {
			continue
		}
		l := login{route: e, path: path}
		if path != "" {
			l.query, l.hasQuery = string(t.Query), t.Query != nil
			l.isWaived = g.wasAskedForPage(e, path)
		}
		if err := g.count(&demand{Entry: e}); err != nil {
			return err
		}
		if err := g.pass(l); err != nil {
			return err
		}
		g.hasLogin = true
	}
	return nil
}

// Passed returns the logins that the request has passed, as agents name them to each other.
func (g *Gate) Passed() (list []files.Login) {
	for _, l := range g.logins {
		list = append(list, LoginOf(l.route, l.path))
	}
	return list
}

// LoginOf returns the basic_auth of a route, or the question to its forward_auth about a decoded path.
func LoginOf(e *route.Entry, path string) files.Login {
	return files.Login{Route: e.Name, Path: route.EscapePath([]byte(path))}
}
