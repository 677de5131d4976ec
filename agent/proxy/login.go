package proxy

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"net/http"
	"net/netip"
	"slices"

	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/listener"
	"github.com/rondel-project/rondel/agent/proxy/login"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// alias is a route with one of the paths that it protects.
type alias = route.Alias[*routeEntry]

// maxLogins bounds the questions that one request causes at the servers of forward_auth.
const maxLogins = 24

func (x *exchange) logIn() verdict {
	if !x.snap.hasLogins {
		return proceed
	}
	if !x.mayWait && (x.rt.NeedsLogin() || len(x.guards) > 0) { // for a hash, or for another server
		return wouldBlock
	}
	return x.applyAll((*exchange).logInBy)
}

func (x *exchange) logInBy(rt *routeEntry) verdict {
	if rt.NeedsLogin() {
		x.addIdentity(nil) // a file is private also if this client needs no login
	}
	if x.needsPassword(rt) {
		if v := x.logInAt(alias{Route: rt}); v != proceed {
			return v
		}
	}
	return x.askServer(rt)
}

func (x *exchange) needsPassword(rt *routeEntry) bool {
	return rt.needsPassword(x.Origin.Client) && (!rt.BasicAuth.SkipPreflight || !header.IsPreflight(x.Request))
}

func (x *exchange) needsServer(rt *routeEntry) bool {
	return rt.needsServer(x.Origin.Client) && (!rt.ForwardAuth.SkipPreflight || !header.IsPreflight(x.Request))
}

func (rt *routeEntry) needsPassword(client []byte) bool {
	return rt.BasicAuth.File != "" && !isWithin(client, rt.BasicAuth.SkipFrom)
}

func (rt *routeEntry) needsServer(client []byte) bool {
	return rt.ForwardAuth.URL != "" && !isWithin(client, rt.ForwardAuth.SkipFrom)
}

func isWithin(client []byte, networks []netip.Prefix) bool {
	addr, err := netip.ParseAddr(string(client))
	return err == nil && listener.Within(addr, networks)
}

// askServer asks a route's server about each path of the request that the route protects.
func (x *exchange) askServer(rt *routeEntry) verdict {
	if !x.needsServer(rt) {
		return proceed
	}
	if route.HasDotSegments(x.Path) { // the server and the application may resolve them differently
		return x.rejectDots()
	}
	for _, a := range x.aliases {
		if a.Route != rt {
			continue
		}
		if v := x.logInAt(a); v != proceed {
			return v
		}
	}
	return proceed
}

// isForEntry reports whether the request gets the entry of the site, and so chooses no file: it is for "/", or the
// route rewrites all paths to one. Open pages need that file too, so only the request's own path decides about it.
// The same holds for the fallback and the first script.
func (x *exchange) isForEntry() bool {
	return string(route.CleanPath(x.Request.Path)) == "/" || x.toOnePath
}

// logInAt has the request pass a login once: a route's basic_auth, or its forward_auth for one path.
func (x *exchange) logInAt(a alias) (v verdict) {
	switch {
	case slices.Contains(x.logins, a):
		return proceed
	case len(x.logins) >= maxLogins:
		return x.rejectNames()
	case a.Path == "":
		v = x.checkPassword(a.Route)
	default:
		v = x.askAbout(a.Route, a.Path)
	}
	if v == proceed {
		x.logins = append(x.logins, a)
	}
	return v
}

func (x *exchange) rejectNames() verdict {
	return x.finish(accesslog.EndForbidden, header.Answer{Status: http.StatusBadRequest, Text: "this path can be read in too many ways"})
}

func (x *exchange) checkPassword(rt *routeEntry) verdict {
	user, err := rt.passwords.Check(x.Request, x.Origin.Network(), x.p.hashers)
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

func (x *exchange) askAbout(rt *routeEntry, path string) verdict {
	uri := route.EscapePath([]byte(path))
	if x.Request.Query != nil {
		uri += "?" + string(x.Request.Query)
	}
	d, err := x.p.loginServers.Ask(&rt.ForwardAuth, login.Question{
		Request: x.Request, Origin: x.Origin, Host: x.hostForServer(), URI: uri, Cookies: x.Cookies, Renewed: x.LoginCookies,
	})
	if err != nil {
		return x.failLogin(rt, "the server of forward_auth has failed", err)
	}
	x.LoginCookies = append(x.LoginCookies, d.Cookies...)
	switch signIn := (route.Respond{Location: rt.ForwardAuth.SignIn}); {
	case d.Rejection == nil:
		x.addIdentity(d.Identity)
		return proceed
	case d.Rejection.Status == http.StatusUnauthorized && signIn.Location != "" && header.IsForPage(x.Request):
		return x.redirectBy(rt, &signIn, accesslog.EndForbidden, header.Answer{Status: http.StatusFound, Text: "this path needs a login"})
	}
	return x.finish(accesslog.EndForbidden, *d.Rejection)
}

// hostForServer returns the host that the application gets, unless that is none or leads to another route. A trusted
// proxy may have passed on the client's X-Forwarded-Host, and the server would apply the rules of another site.
func (x *exchange) hostForServer() string {
	q := x.Request
	forwarded := x.Origin.AppendHost(nil, q)
	other := x.snap.At(forwarded, x).Match(q.Path)
	if bytes.ContainsAny(forwarded, ", \t/\\?#@") || other != nil && other != x.site().Match(q.Path) {
		return string(q.Host)
	}
	return string(forwarded)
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

// updatePasswordsLocked keeps one login.File for each path, and so what that has verified, over reloads.
func (p *Proxy) updatePasswordsLocked(routes []route.Route) {
	kept := map[string]*login.File{}
	for i := range routes {
		path := routes[i].BasicAuth.File
		if path == "" || kept[path] != nil {
			continue
		}
		kept[path] = cmp.Or(p.passwords[path], &login.File{Path: path, Warn: func(err error) {
			p.log.Warn("some users of basic_auth cannot log in", "file", path, "error", err)
		}})
	}
	p.passwords = kept
}
