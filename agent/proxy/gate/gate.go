package gate

import (
	"net/netip"
	"slices"

	"github.com/rondel-project/rondel/agent/proxy/listener"
	"github.com/rondel-project/rondel/agent/proxy/resolve"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// Request is what the gate knows about a request before it is resolved.
type Request struct {
	Site  *route.Site
	Route route.Match
	Query []byte
	// Client is the client's address. A rule for addresses refuses an invalid one.
	Client []byte
	// IsPreflight says that the request is a preflight of CORS.
	IsPreflight bool
	Service     resolve.Service
	Catalog     Catalog // only for a request with a rewrite
	Checks      Checks
}

// Catalog knows the services of other routes.
type Catalog interface {
	// HasService reports whether a route's service has had an instance.
	HasService(*route.Entry) bool
}

// Checks apply the rules that have state. An error ends the request, and the gate returns it as it is.
type Checks interface {
	// Count counts the request for a route's rate limit.
	Count(*route.Entry) error
	// CheckPassword checks the request for a route's basic_auth.
	CheckPassword(*route.Entry) error
	// Ask asks the server of a route's forward_auth about a decoded path and a query.
	Ask(e *route.Entry, path string, query []byte) error
}

// Refusal is the error for a request that a rule without state refuses.
type Refusal struct {
	Reason Reason
	// Route has the rule, for Forbidden and Responds.
	Route *route.Entry
}

// Reason says why a request is refused.
type Reason string

// The reasons.
const (
	Forbidden    Reason = "this address may not use this path"
	Responds     Reason = "a route responds to this path"
	Hidden       Reason = "the file is hidden, or another agent withholds it"
	HasDots      Reason = `the path has a segment that is "." or ".."`
	TooManyNames Reason = "this path can be read in too many ways"
	TooMuchWork  Reason = "the request is too long for the patterns of the routes" // see route.Site.Excess
)

func (r *Refusal) Error() string { return string(r.Reason) }

// Gate judges one request at a time.
type Gate struct {
	Request
	path []byte // the request's own, cleaned

	demands  []demand       // of the current run
	passed   []*route.Entry // routes whose demands an earlier run has met
	admitted []*route.Entry // those of them that hold for the request's own names
	counted  []int          // routes whose rate limit has counted the request, by their Index
	logins   []login        // that the request has passed

	destination route.Destination // of the current run
	hasDetour   bool              // another route would get one of the request's own names
	isUnlisted  bool              // the request's rewrite leads to a path at which no route publishes its files or its service

	file, alias []byte // memory for names

	isAdmitted bool // the request's own names have passed
	hasLogin   bool // some route with a login covers the request, even if this client needs none
}

// demand is a route whose rules hold for one of the names.
type demand struct {
	*route.Entry
	rules     rules
	isForName bool    // it holds for another name than the target of a link
	questions []login // for its forward_auth
}

func isOnlyHide(d demand) bool { return d.rules == withHide }

// Begin makes the gate one for a new request. It keeps its memory.
func (g *Gate) Begin(r Request) {
	*g = Gate{Request: r, demands: g.demands[:0], passed: g.passed[:0], counted: g.counted[:0], file: small(g.file), alias: small(g.alias)}
}

// small returns memory that is worth keeping for the next request.
func small(b []byte) []byte {
	if cap(b) > 256 {
		return nil
	}
	return b[:0]
}

// Admit judges the request's own names.
func (g *Gate) Admit() error {
	err := g.decide(nil)
	g.admitted, g.isAdmitted = g.passed, err == nil
	return err
}

// Authorize judges the names of a request's target. A request may have several in turn.
func (g *Gate) Authorize(t *resolve.Target) (Permit, error) {
	if err := g.decide(t); err != nil {
		return Permit{}, err
	}
	return Permit{target: t, hasLogin: g.hasLogin}, nil
}

// rulesInOrder are the rules beside hide. Each one is applied for all routes before the next.
var rulesInOrder = [...]func(*Gate, *demand) error{(*Gate).checkAddress, (*Gate).count, (*Gate).logIn, (*Gate).respond}

// decide returns nil if the client passes the rules for each name of a target, or with a nil one for each name of the
// request. After an error from the Checks it can be called again, and continues where it has stopped.
func (g *Gate) decide(t *resolve.Target) error {
	g.collect(t)
	hidden := t != nil && slices.ContainsFunc(t.Places, g.isHidden)
	switch {
	case g.Site.Excess() != route.NoExcess:
		return &Refusal{Reason: TooMuchWork}
	case hidden:
		return &Refusal{Reason: Hidden}
	}
	g.demands = slices.DeleteFunc(g.demands, isOnlyHide)
	for _, rule := range rulesInOrder {
		for i := range g.demands {
			if err := rule(g, &g.demands[i]); err != nil {
				return err
			}
		}
	}
	for _, d := range g.demands {
		if !g.hasPassedRoute(d.Entry) {
			g.passed = append(g.passed, d.Entry)
		}
	}
	if t != nil {
		return g.passRulesOfHolders(t)
	}
	return nil
}

// collect finds the demands for the names of a target. Those of the request's own route come last, so that its login
// is the one which names the user.
func (g *Gate) collect(t *resolve.Target) {
	if g.demands = g.demands[:0]; !g.Site.HasRules() {
		return
	}
	if g.path == nil {
		g.path = route.CleanPath(g.Route.Sent)
	}
	// Without a service, a request that finds no file gets 404, and so has no destination.
	if g.destination = (route.Destination{}); t != nil && (t.Outcome != resolve.Forward || g.Service.Exists) {
		g.destination = route.Destination{Route: g.Route.Entry, IsFile: t.Outcome != resolve.Forward, IsHTTP: g.Service.MayServeFiles}
	}
	g.eachName(t)
	if i := g.indexOf(g.Route.Entry); i >= 0 {
		own := g.demands[i]
		g.demands = append(slices.Delete(g.demands, i, i+1), own)
	}
}

// addName adds the demands for one name.
func (g *Gate) addName(n name) {
	if g.Site.Excess() != route.NoExcess {
		return
	}
	destination := g.destination
	if n.mayBeUnlisted = n.mayBeUnlisted && !g.publishes(n.path, n.query); n.mayBeUnlisted {
		destination = route.Destination{}
	}
	hits, chosen := g.Site.MatchingFor(destination, n.path, n.query)
	g.hasDetour = g.hasDetour || g.destination.Route == nil && chosen.Entry != nil && chosen.Index != g.Route.Index
	isBehind := false
	for _, h := range hits {
		if rules := rulesOf(h, chosen, isBehind); rules != none && h.HasRules() {
			g.add(h.Entry, n, g.exempt(h.Entry, n, rules))
		}
		isBehind = isBehind || h == chosen
	}
}

func (g *Gate) add(e *route.Entry, n name, rules rules) {
	if rules == none {
		return
	}
	i := g.indexOf(e)
	if i < 0 {
		i, g.demands = len(g.demands), append(g.demands, demand{Entry: e})
	}
	d := &g.demands[i]
	d.rules, d.isForName = d.rules|rules, d.isForName || !n.isLinkTarget
	if rules&withAccess == 0 || !g.needsServer(e) || len(d.questions) > maxLogins {
		return
	}
	q := login{route: e, path: string(n.path), query: string(n.query), hasQuery: n.query != nil, isWaived: rules&withQuestion == 0}
	if !slices.Contains(d.questions, q) {
		d.questions = append(d.questions, q)
	}
}

func (g *Gate) indexOf(e *route.Entry) int {
	return slices.IndexFunc(g.demands, func(d demand) bool { return d.Index == e.Index })
}

// holds reports whether a route's rules hold for a name that has been judged already.
func (g *Gate) holds(e *route.Entry) bool {
	i := g.indexOf(e)
	return i >= 0 && !isOnlyHide(g.demands[i]) || g.hasPassedRoute(e)
}

// holdsForRequest reports whether a route's rules hold for one of the request's own names.
func (g *Gate) holdsForRequest(e *route.Entry) bool {
	if !g.isAdmitted {
		return g.holds(e)
	}
	return slices.ContainsFunc(g.admitted, func(o *route.Entry) bool { return o.Index == e.Index })
}

func (g *Gate) hasPassedRoute(e *route.Entry) bool {
	return slices.ContainsFunc(g.passed, func(o *route.Entry) bool { return o.Index == e.Index })
}

func (g *Gate) checkAddress(d *demand) error {
	if len(d.Allow)+len(d.Deny) == 0 {
		return nil
	}
	addr, err := netip.ParseAddr(string(g.Client))
	if err != nil || len(d.Allow) > 0 && !listener.Within(addr, d.Allow) || listener.Within(addr, d.Deny) {
		return &Refusal{Reason: Forbidden, Route: d.Entry}
	}
	return nil
}

func (g *Gate) count(d *demand) error {
	if d.RateLimit.Requests == 0 || slices.Contains(g.counted, d.Index) {
		return nil
	}
	err := g.Checks.Count(d.Entry)
	if err == nil {
		g.counted = append(g.counted, d.Index)
	}
	return err
}

func (g *Gate) respond(d *demand) error {
	if d.Respond.Status != 0 && d.rules&(withRespond|withRedirect) != 0 {
		return &Refusal{Reason: Responds, Route: d.Entry}
	}
	return nil
}
