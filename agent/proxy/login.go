package proxy

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"net/http"

	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/login"
	"github.com/rondel-project/rondel/agent/proxy/resolve"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// CheckPassword implements gate.Checks.
func (c *checks) CheckPassword(e *route.Entry) error {
	if !c.mayWait {
		return resolve.ErrWouldBlock
	}
	rt := c.routing.routes[e.Index]
	user, passed, err := rt.passwords.Check(c.Request, c.Origin.Network(), c.p.hashers)
	switch {
	case errors.Is(err, login.ErrBusy):
		return c.failLogin(rt, "basic_auth is overloaded", err)
	case err != nil:
		return c.failLogin(rt, "the file of basic_auth cannot be read", err)
	case !passed:
		if login.HasPassword(c.Request) {
			c.login = accesslog.Login{User: user, Result: accesslog.LoginWrongPassword}
		}
		challenge := header.AppendField(nil, "WWW-Authenticate", `Basic realm="`+rt.BasicAuth.Realm+`", charset="UTF-8"`)
		return &rejection{accesslog.EndForbidden, header.Answer{Status: http.StatusUnauthorized, Text: "this path needs a name and a password", Fields: challenge}}
	}
	c.addIdentity(http.Header{route.UserHeader: {user}})
	c.notePassed(user)
	return nil
}

// Ask implements gate.Checks.
func (c *checks) Ask(e *route.Entry, path string, query []byte) error {
	if !c.mayWait {
		return resolve.ErrWouldBlock
	}
	rt, uri := c.routing.routes[e.Index], route.EscapePath([]byte(path))
	if query != nil {
		uri += "?" + string(query)
	}
	d, err := c.p.loginServers.Ask(&rt.ForwardAuth, login.Question{
		Request: c.Request, Origin: c.Origin, RequestID: c.RequestID[:], Host: c.hostForServer(), URI: uri, Cookies: c.Cookies, Renewed: c.LoginCookies,
	})
	if err != nil {
		return c.failLogin(rt, "the server of forward_auth has failed", err)
	}
	c.LoginCookies = append(c.LoginCookies, d.Cookies...)
	if d.IsWrongPassword {
		c.login = accesslog.Login{Result: accesslog.LoginWrongPassword}
	}
	switch signIn := (route.Respond{Location: rt.ForwardAuth.SignIn}); {
	case d.Rejection == nil:
		c.addIdentity(d.Identity)
		c.notePassed(d.User)
		return nil
	case d.Rejection.Status == http.StatusUnauthorized && signIn.Location != "" && header.IsForPage(c.Request):
		return (*exchange)(c).withLocation(e, &signIn, rejection{accesslog.EndForbidden, header.Answer{Status: http.StatusFound, Text: "this path needs a login"}})
	}
	return &rejection{accesslog.EndForbidden, *d.Rejection}
}

// hostForServer returns the host that the application gets, unless that is none or leads to another route. A trusted
// proxy may have passed on the client's X-Forwarded-Host, and the server would apply the rules of another site.
func (c *checks) hostForServer() string {
	if c.serverHost != "" {
		return c.serverHost
	}
	forwarded := c.Origin.AppendHost(nil, c.Request)
	c.serverHost = string(c.Request.Host)
	if bytes.Equal(forwarded, c.Request.Host) || bytes.ContainsAny(forwarded, ", \t/\\?#@") {
		return c.serverHost
	}
	site := c.site.AtHost(forwarded)
	defer site.Release()
	if other := site.Find(c.Request.Path); site.Excess() == route.NoExcess && (other.Entry == nil || other.Index == c.rt.number) {
		c.serverHost = string(forwarded)
	}
	return c.serverHost
}

func (c *checks) addIdentity(h http.Header) {
	if c.Identity == nil {
		c.Identity = http.Header{}
	}
	maps.Copy(c.Identity, h)
	c.User = cmp.Or(c.Identity.Get(route.UserHeader), c.Identity.Get("X-Auth-Request-User"))
}

// notePassed records a login for the access log. One without a name keeps that of an earlier one.
func (c *checks) notePassed(user string) {
	if user != "" || c.login.Result != accesslog.LoginPassed {
		c.login = accesslog.Login{User: user, Result: accesslog.LoginPassed}
	}
}

// failLogin rejects a request about which nothing could be decided.
func (c *checks) failLogin(rt *routeEntry, what string, err error) error {
	if rt.state.loginFailed.Allow() {
		c.p.log.Warn("requests are rejected, because their login cannot be checked", "route", rt.Name, "cause", what, "error", err)
	}
	status := c.snap.cfg.FailureStatus(http.StatusInternalServerError)
	return &rejection{accesslog.EndLogin, header.Answer{Status: status, Text: "the login cannot be checked"}}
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
