package proxy

import (
	"cmp"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/agent/internal/descriptors"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/affinity"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/forward"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// exchange decides about the requests of one client connection, one after
// another. Package forward carries them, in an event loop or a goroutine, and asks
// here. steps.go has the order; this file finds the route, the session and the instance.
type exchange struct {
	*forward.Exchange
	p    *Proxy
	snap *snapshot
	rt   *routeEntry
	pool *pool // of rt

	passed  uint8 // steps
	mayWait bool  // a goroutine runs them

	prefix    string         // of the route, that the path has
	pattern   *regexp.Regexp // of the route, or nil
	toOnePath bool           // the route has given the request a path that it gives to all
	guards    []*routeEntry  // see route.Match
	reply     *forward.Reply // reused for the connection's files; nil until the first one

	aliases []alias // that the servers of forward_auth have to decide about
	logins  []alias // that the request has passed; one without a path is basic_auth

	scriptPaths []string // that the agent beside a FastCGI instance has named, and the request has passed

	sought      []string    // the names that serveFile has looked for
	mayBeFile   bool        // a member that may have the file has not replied
	maybeHidden []string    // names of the path that may be hidden files on another machine
	silent      []member.ID // that have not said whether they have those
	withheld    error       // why the chosen instance does not get the request: see checkHiddenAt

	client     affinity.Client
	choose     affinity.Chooser
	issuedFor  string             // the member that SessionID was created for, if it was created here
	waitResult balance.WaitResult // of waiting for room
}

func (p *Proxy) newExchange(x *forward.Exchange) forward.Policy { return &exchange{Exchange: x, p: p} }

// Begin implements forward.Policy.
func (x *exchange) Begin() *route.Config {
	carrier, p, reply, tried := x.Exchange, x.p, x.reply, x.choose.Tried[:0]
	clear(tried[:cap(tried)])
	*x = exchange{}
	x.Exchange, x.p, x.snap, x.choose.Tried = carrier, p, p.snap.Load(), tried
	x.Observer, x.Headers, x.reply = p.unrouted, x.snap.headers, reply
	return &x.snap.cfg
}

// findRoute finds the request's route.
func (x *exchange) findRoute() verdict {
	if !x.mayWait && (x.snap.IsCostly(x.Request.Path) || x.snap.HasCostlyConditions(x.Request)) {
		return wouldBlock
	}
	m := x.site().Find(x.Request.Path)
	switch {
	case m.TooLong:
		return x.rejectLength()
	case m.TooManyDots:
		return x.finish(accesslog.EndRefused, header.Answer{Status: http.StatusBadRequest, Text: `the path has more than ` + strconv.Itoa(route.MaxDotSegments) + ` segments that are "." or ".."`})
	case m.Route == nil:
		return x.finish(accesslog.EndNoRoute, header.Answer{Status: http.StatusNotFound, Text: "no route for this host and path"})
	case !x.mayWait && x.snap.isSlowToPool(m.Route):
		return wouldBlock
	}
	x.enter(x.snap, m.Route)
	x.Path, x.prefix, x.guards = m.Path, m.Prefix, m.Guards
	x.pattern, x.aliases = m.Pattern, m.Aliases
	if m.Route.ForwardAuth.URL != "" { // first, since a server may redirect to it after the login
		x.aliases = slices.Insert(m.Aliases, 0, alias{Route: m.Route, Path: string(route.CleanPath(x.Path))})
	}
	return proceed
}

func (x *exchange) rejectLength() verdict {
	return x.finish(accesslog.EndRefused, header.Answer{Status: http.StatusRequestURITooLong, Text: "the path is too long for the patterns of the routes"})
}

// site returns the routes as the request sees them.
func (x *exchange) site() route.Site[*routeEntry] { return x.snap.At(x.Request.Host, x) }

// Meets implements route.Facts.
func (x *exchange) Meets(c *route.Condition) (met, known bool) {
	return c.Holds(x.Request, x.Origin.HTTPS), true
}

func (x *exchange) enter(snap *snapshot, rt *routeEntry) {
	x.snap, x.rt, x.pool = snap, rt, snap.poolOf(rt)
	x.Config, x.Route, x.Observer, x.Cookies = &snap.cfg, &rt.Route, rt.observer, rt.cookies
	x.Headers, x.Tags = rt.headers, rt.tags
	x.choose.Candidates = x.pool.Candidates
}

// findSession finds out what an instance is chosen by.
func (x *exchange) findSession() verdict {
	x.client.Begin(x.p.resolver, x.Request, &x.rt.Route, x.Memory, x.Began)
	x.choose.Client = &x.client
	if !x.client.Resolve(x.snap.cfg.SessionTTL, x.mayWait) {
		return wouldBlock
	}
	x.SessionID = x.client.ID
	x.choose.Now, x.choose.Position = x.Began, x.p.position.Load()
	if x.followsKeys() {
		x.choose.Keys = x.p.keys
	}
	if x.rt.Balance == route.Hash {
		x.choose.HashKey = affinity.HashKey(x.Request, x.Route, x.Origin.Client)
	}
	return proceed
}

// followsKeys reports whether the route's clients may move to the owners of their Redis keys. After a
// redirect to another host, they would lack the application's cookie.
func (x *exchange) followsKeys() bool {
	s := &x.rt.Sticky
	return x.p.keys != nil && x.client.HasSessions() && s.Follow == route.FollowOwner && !s.Strict && x.rt.Mode != route.ModeRedirect
}

// Choose implements forward.Policy.
func (x *exchange) Choose(again forward.Instance, wait bool) forward.Instance {
	if wait || x.Tries > 0 {
		x.choose.Now = time.Now()
	}
	if wait && again == nil && x.snap != x.p.snap.Load() {
		x.Refresh() // a deployment may have moved the instance while the request waited for its body or session
	}
	if t := x.Peer.Pinned(x.rt.Service); t != nil {
		x.choose.Pinned = x.pool.ByTarget(t)
	}
	own, _ := again.(*balance.Instance)
	x.withheld = nil
	for i := x.admit(own, wait); i != nil; i = x.admit(nil, wait) {
		if x.withheld = x.checkHiddenAt(i.Member); x.withheld == nil {
			return i
		}
		i.Leave()
		if own != nil || !errors.Is(x.withheld, errSilent) { // otherwise another member's instance can take the request
			break
		}
	}
	return nil
}

// admit counts the request at an instance: at i, or if that is nil, at one that was not tried yet.
func (x *exchange) admit(i *balance.Instance, wait bool) *balance.Instance {
	switch {
	case i == nil:
		if i = x.choose.Admit(); i == nil && x.choose.Full && wait {
			i = x.awaitRoom()
		}
	case !i.Admit():
		x.choose.WaitFor = i
		i = x.awaitRoom()
	}
	return i
}

// awaitRoom waits in the queue until an instance has room, and counts the request
// there. It BLOCKS for as long as the route's queue allows. It returns nil if there is no
// instance for the request.
func (x *exchange) awaitRoom() *balance.Instance {
	w := x.choose.NewWaiter()
	if !x.pool.Join(w) {
		x.waitResult = balance.QueueFull
		return nil
	}
	limit := time.NewTimer(x.rt.Queue.Timeout)
	defer limit.Stop()
	began := time.Now()
	defer func() { x.Queued += time.Since(began) }()
	left, stop := x.Watch()
	defer stop()
	for {
		var i *balance.Instance
		i, x.waitResult = w.Wait(limit.C, left)
		x.choose.Now = time.Now()
		switch x.waitResult {
		case balance.Admitted:
			x.choose.Admitted(i, w)
			return i
		case balance.InstancesChanged:
			x.Refresh()
			if i = x.choose.Admit(); i != nil || !x.choose.Full {
				return i
			}
			w.Only, w.Spare = x.choose.WaitFor, x.choose.WaitMore
			x.pool.Join(w) // at its old place
		default:
			return nil
		}
	}
}

// Refresh implements forward.Policy: it changes to the present snapshot, unless the
// request has another route there.
func (x *exchange) Refresh() {
	snap := x.p.snap.Load()
	rt := snap.At(x.Request.Host, x).Match(x.Request.Path)
	if rt != nil && snap.poolOf(rt).SameQueue(x.pool.Candidates) && rt.Sticky == x.rt.Sticky {
		x.enter(snap, rt)
		x.choose.Pinned = x.pool.ByTarget(x.Peer.Pinned(x.rt.Service))
	}
}

// Connected implements forward.Policy.
func (x *exchange) Connected() {
	i := x.instance()
	i.Count(x.client.Hash())
	x.p.recent.add(x.client.Hash(), i, x.choose.Reason, x.Began)
	x.createSession(i)
}

// instance returns the one that the request is at, or was.
func (x *exchange) instance() *balance.Instance {
	i, _ := x.Instance().(*balance.Instance)
	return i
}

// createSession creates an id for a client that needs one, in a slot of the instance's
// member. Until an instance has seen the id, it is replaced if another member is chosen.
func (x *exchange) createSession(i *balance.Instance) {
	if x.client.State != affinity.MissingID || i.Tag == "" || x.Sent || x.SessionID != "" && x.issuedFor == string(i.Member) {
		return
	}
	x.SessionID, _ = x.p.sessions.Mint(i.Member)
	x.issuedFor = string(i.Member)
}

// AppendBinding implements forward.Policy. A shared cache in front must not store the cookie:
// it would give it to other clients too.
func (x *exchange) AppendBinding(dst, session []byte) []byte {
	i, n := x.instance(), len(dst)
	if i == nil { // the response is a file
		return dst
	}
	if x.mayBeFile && x.Response.Status == http.StatusNotFound {
		dst = append(dst, "Cache-Control: no-store\r\n"...)
		n = len(dst)
	}
	if i.Local && x.followsKeys() {
		x.p.keys.Sample(x.rt.Service, &x.Response, x.Began)
	}
	dst = x.appendBinding(dst, session, i)
	if len(dst) > n && header.CachingOf(dst[:n]) != header.Private {
		dst = append(dst, "Cache-Control: private\r\n"...)
	}
	return dst
}

// appendBinding adds a Set-Cookie line if the client's cookie has to change: it gets a new
// session id, has moved to another instance, or the application asks for it by
// Rondel-Session.
func (x *exchange) appendBinding(dst, session []byte, i *balance.Instance) []byte {
	s, c := &x.rt.Sticky, &x.client
	if !c.HasSessions() {
		return dst
	}
	if string(session) == "drop" {
		c.Bind(&x.Response, "", "", affinity.Placement{})
		if len(affinity.CookieValue(x.Request, s.Cookie)) == 0 {
			return dst
		}
		dst = affinity.AppendExpiredCookie(dst, s, x.Origin.HTTPS)
		return affinity.AppendExpiredMarker(dst, x.Request, s, x.Origin.HTTPS)
	}
	id, asked := x.SessionID, false
	if len(session) > 0 {
		if _, _, err := x.p.sessions.Parse(string(session)); err == nil {
			id, asked = string(session), true
		} else {
			x.p.log.Warn("application returned an invalid session id", "instance", i.ID, "error", err)
		}
	}
	if id == "" || i.Tag == "" {
		return dst
	}
	hasCookie := id == c.ID && !c.FromApplication
	keepTag := hasCookie && c.Tag != i.Tag && x.sharesCookie()
	tag, placement := x.choose.Place(i, &x.Response, id, keepTag)
	if keepTag {
		c.Bind(&x.Response, id, i.Tag, affinity.Placement{})
	} else {
		c.Bind(&x.Response, id, tag, placement)
	}
	if hasCookie && tag == c.Tag && placement == c.Placement {
		return dst
	}
	// An application that issues its own id has replaced the user's session, so the cookie has to follow.
	if !asked && (c.MayHoldBack() || x.isForAll(dst)) && !c.IssuesID(&x.Response) {
		return dst
	}
	if c.State == affinity.MissingID && id == x.SessionID {
		i.NewSessions.Add(1)
	}
	dst = x.appendCookie(dst, id, tag+placement.String())
	return x.choose.AppendSocketMarker(dst, placement, x.Origin.HTTPS)
}

// isForAll reports whether the application means a response, which has these headers so far, for
// shared caches. The cookie then waits for the next one.
func (x *exchange) isForAll(head []byte) bool {
	return header.CachingOf(head) == header.Public && x.Response.Value("set-cookie") == nil
}

// appendCookie adds the Set-Cookie lines that bind the client.
func (x *exchange) appendCookie(dst []byte, id, tag string) []byte {
	dst = affinity.AppendCookie(dst, &x.rt.Sticky, id, tag, x.Origin.HTTPS)
	return affinity.AppendMarker(dst, x.Request, &x.rt.Sticky, x.Origin.HTTPS)
}

// sharesCookie reports whether the cookie names a living instance of another service:
// two routes share the cookie, and this one must not change it.
func (x *exchange) sharesCookie() bool {
	service := x.snap.tags[x.client.Tag]
	return x.pool.ByTag[x.client.Tag] == nil && service != "" && service != x.rt.Service
}

// Binds implements forward.Policy.
func (x *exchange) Binds() bool { return x.client.IssuesID(&x.Response) }

// AwaitBinding implements forward.Policy.
func (x *exchange) AwaitBinding() { x.client.AwaitBinding() }

// sampleOrigin is how many successful responses there are for one whose origin is kept.
const sampleOrigin = 1024

// RecordResponse implements forward.Policy: the instance has answered the request.
func (x *exchange) RecordResponse() {
	class := min(x.Response.Status/100, 5)
	if n := x.instance().Responses[class].Add(1); class == 2 && n%sampleOrigin == 1 {
		x.instance().Origin.Store(&balance.Origin{Host: string(x.Request.Host), HTTPS: x.Origin.HTTPS})
	}
	switch status := x.Response.Status; {
	case status >= 400 && slices.Contains(x.rt.Outlier.Statuses, status):
		x.recordFailure(x.instance(), "status "+strconv.Itoa(status))
	case x.HasRetryStatus(): // the route retries after it, and that is all
		x.instance().Failures.Add(1)
	default:
		x.instance().Succeed()
	}
}

// RecordFailure implements forward.Policy: the instance has failed the request. It is not
// called for what the client did.
func (x *exchange) RecordFailure(reason string) {
	x.instance().Responses[0].Add(1)
	x.recordFailure(x.instance(), reason)
}

// recordFailure counts a failure of an instance, which may eject it.
func (x *exchange) recordFailure(i *balance.Instance, reason string) {
	if d := i.Fail(&x.rt.Outlier, x.Origin.Network(), time.Now()); d > 0 {
		x.p.log.Warn("instance ejected", "instance", i.ID, "addr", i.Addr, "service", i.Service,
			"failures", x.rt.Outlier.Failures, "for", d, "reason", reason)
	}
}

// Unreachable implements forward.Policy: a connection could not be made.
func (x *exchange) Unreachable(at forward.Instance, err error) {
	i := at.(*balance.Instance)
	if errors.Is(err, descriptors.ErrScarce) || errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		// This machine lacks something, not the instance.
		if x.p.scarce.Allow() {
			x.p.log.Warn("requests are refused: no file descriptors are left", "error", err)
		}
		return
	}
	i.RecordRefusal(time.Now())
	x.p.log.Debug("instance cannot be reached", "instance", i.ID, "addr", i.Addr, "error", err)
	x.recordFailure(i, "connect: "+err.Error())
}

// AnswerNoInstance implements forward.Policy: there is no instance for the request.
func (x *exchange) AnswerNoInstance() (keep bool) {
	if x.withheld != nil {
		return x.answerWithheld()
	}
	switch x.waitResult {
	case balance.ClientLeft:
		x.End = accesslog.EndClient
		return false
	case balance.QueueFull:
		x.End = accesslog.EndQueueFull
		return x.answer(http.StatusServiceUnavailable, "every instance is at its limit of requests, and no more can wait")
	case balance.QueueTimeout:
		x.End = accesslog.EndQueueTimeout
		return x.answer(http.StatusServiceUnavailable, "every instance was at its limit of requests, and none became free in time")
	}
	if x.End == accesslog.EndDone {
		x.End = accesslog.EndNoInstance
	}
	if x.Tries > 0 {
		return x.answer(http.StatusBadGateway, "no instance answered")
	}
	return x.answer(http.StatusServiceUnavailable, x.choose.Unavailable())
}

// Describe implements forward.Policy.
func (x *exchange) Describe(e *accesslog.Entry) {
	e.Why = string(x.choose.Reason)
	e.Secrets = x.snap.secrets
	if x.Target != nil {
		e.Member = cmp.Or(x.snap.names[x.Target.Member], e.Member)
	}
}

// answer answers the request without an instance.
func (x *exchange) answer(status int, text string) (keep bool) {
	return x.Answer(header.Answer{Status: status, Text: text})
}
