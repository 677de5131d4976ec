package proxy

import (
	"cmp"
	"errors"
	"maps"
	"net/http"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/login"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

func (x *exchange) logIn() verdict {
	if len(x.snap.logins) == 0 {
		return proceed
	}
	if !x.mayWait && (x.rt.NeedsLogin() || len(x.guards) > 0) { // for a hash, or for another server
		return wouldBlock
	}
	return x.applyAll((*exchange).logInBy)
}

func (x *exchange) logInBy(rt *routeEntry) verdict {
	if rt.BasicAuth.File != "" {
		if v := x.checkPassword(rt); v != proceed {
			return v
		}
	}
	if rt.ForwardAuth.URL != "" {
		return x.askServer(rt)
	}
	return proceed
}

func (x *exchange) checkPassword(rt *routeEntry) verdict {
	user, err := rt.passwords.Check(x.Request, x.p.hashers)
	switch {
	case errors.Is(err, login.ErrBusy):
		return x.failLogin(rt, "basic_auth is overloaded", err)
	case err != nil:
		return x.failLogin(rt, "the file of basic_auth cannot be read", err)
	case user == "":
		challenge := header.AppendField(nil, "WWW-Authenticate", `Basic realm="`+rt.BasicAuth.Realm+`", charset="UTF-8"`)
		return x.finish(accesslog.EndForbidden, header.Answer{Status: http.StatusUnauthorized, Text: "this path needs a name and a password", Fields: challenge})
	}
	x.addIdentity(http.Header{route.UserHeader: {user}})
	return proceed
}

func (x *exchange) askServer(rt *routeEntry) verdict {
	if route.HasDotSegments(x.Path) { // the server and the application may resolve them differently
		return x.rejectDots()
	}
	uri := x.Prefix + route.EscapePath(route.CleanPath(x.Path))
	if x.Request.Query != nil {
		uri += "?" + string(x.Request.Query)
	}
	d, err := x.p.loginServers.Ask(&rt.ForwardAuth, login.Question{Request: x.Request, Origin: x.Origin, URI: uri, Cookies: x.Cookies})
	if err != nil {
		return x.failLogin(rt, "the server of forward_auth has failed", err)
	}
	x.LoginCookies = append(x.LoginCookies, d.Cookies...)
	switch signIn := (route.Respond{Location: rt.ForwardAuth.SignIn}); {
	case d.Rejection == nil:
		x.addIdentity(d.Identity)
		return proceed
	case d.Rejection.Status == http.StatusUnauthorized && signIn.Location != "" && header.NavigationOf(x.Request) != header.DoesNotNavigate:
		location := signIn.Redirect(string(x.Request.Target), x.restFor(rt))
		return x.finish(accesslog.EndForbidden, header.Answer{Status: http.StatusFound, Text: "this path needs a login", Location: location})
	}
	return x.finish(accesslog.EndForbidden, *d.Rejection)
}

func (x *exchange) addIdentity(h http.Header) {
	if x.Identity == nil {
		x.Identity = http.Header{}
	}
	maps.Copy(x.Identity, h)
	x.User = cmp.Or(x.Identity.Get(route.UserHeader), x.Identity.Get("X-Auth-Request-User"))
}

// failLogin rejects a request about which nothing could be decided.
func (x *exchange) failLogin(rt *routeEntry, what string, err error) verdict {
	if rt.state.loginFailed.Allow() {
		x.p.log.Warn("requests are rejected, because their login cannot be checked", "route", rt.Name, "cause", what, "error", err)
	}
	return x.finish(accesslog.EndLogin, header.Answer{Status: http.StatusServiceUnavailable, Text: "the login cannot be checked"})
}

// withoutIdentity returns a block that removes the identity headers from a route's requests. Those of
// other routes count too, because the application behind them may also get this one's.
func withoutIdentity(r *route.Route, all []route.Route) *route.Headers {
	h := &route.Headers{Request: option.Map{}}
	for i := range all {
		if o := &all[i]; o.NeedsLogin() && (o.Service == r.Service || o.MayShareHost(r)) {
			for _, name := range o.IdentityHeaders() {
				h.Request[name] = ""
			}
		}
	}
	return h
}

// passwordsLocked returns the file of a route's basic_auth. It keeps what it has verified over reloads.
func (p *Proxy) passwordsLocked(r *route.Route, state *routeState) *login.File {
	if path := r.BasicAuth.File; state.passwords == nil || state.passwords.Path != path {
		name := r.Name
		state.passwords = &login.File{Path: path, Warn: func(err error) {
			p.log.Warn("some users of basic_auth cannot log in", "route", name, "file", path, "error", err)
		}}
	}
	return state.passwords
}
