package proxy

import (
	"net/http"
	"net/netip"
	"slices"

	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/listener"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// applyAll applies a rule of the request's guards and of its route, until one does not pass the request on.
func (x *exchange) applyAll(rule func(*exchange, *routeEntry) verdict) verdict {
	for _, rt := range x.guards {
		if v := rule(x, rt); v != proceed {
			return v
		}
	}
	return rule(x, x.rt)
}

// pass applies the rules of routes that turn out to protect what the request leads to, and asks about the aliases.
// Those may also be of routes that it has passed. It may wait.
func (x *exchange) pass(routes []*routeEntry, aliases []alias) verdict {
	x.aliases = append(x.aliases, aliases...)
	for _, rule := range []func(*routeEntry) verdict{x.allowBy, x.limitOnce, x.logInBy, x.rejectBy} {
		for _, rt := range routes {
			if v := rule(rt); v != proceed {
				return v
			}
		}
	}
	x.guards = append(x.guards, routes...)
	if len(aliases) == 0 {
		return proceed
	}
	return x.applyAll((*exchange).askServer)
}

// limitOnce applies a route's rate limit, unless it has counted the request before a login or as a guard.
func (x *exchange) limitOnce(rt *routeEntry) verdict {
	if x.hasPassed(rt) || slices.ContainsFunc(x.logins, func(a alias) bool { return a.Route == rt }) {
		return proceed
	}
	return x.rateLimitBy(rt)
}

func (x *exchange) hasPassed(rt *routeEntry) bool { return rt == x.rt || slices.Contains(x.guards, rt) }

func (x *exchange) allow() verdict { return x.applyAll((*exchange).allowBy) }

func (x *exchange) allowBy(rt *routeEntry) verdict {
	if rt.allows(x.Origin.Client) {
		return proceed
	}
	return x.finish(accesslog.EndForbidden, header.Answer{Status: http.StatusForbidden, Text: "this address may not use this path"})
}

func (rt *routeEntry) allows(client []byte) bool {
	if len(rt.Allow)+len(rt.Deny) == 0 {
		return true
	}
	addr, err := netip.ParseAddr(string(client))
	return err == nil && (len(rt.Allow) == 0 || listener.Within(addr, rt.Allow)) && !listener.Within(addr, rt.Deny)
}

func (x *exchange) respond() verdict { return x.applyAll((*exchange).respondBy) }

func (x *exchange) respondBy(rt *routeEntry) verdict {
	r := &rt.Respond
	if r.Status == 0 {
		return proceed
	}
	if !x.mayWait {
		return wouldBlock
	}
	a := header.Answer{Status: r.Status, Text: http.StatusText(r.Status), OfSite: true}
	if r.HasBody || r.Body != "" {
		a.Page, a.PageType = []byte(r.Body), header.PlainText
	}
	return x.redirectBy(rt, r, accesslog.EndDone, a)
}

// redirectBy answers with the location of one of a route's options, if that has one.
func (x *exchange) redirectBy(rt *routeEntry, r *route.Respond, end accesslog.End, a header.Answer) verdict {
	var ok bool
	if a.Location, ok = r.Redirect(string(x.Request.Target), x.partsFor(rt)); !ok {
		return x.finish(accesslog.EndRefused, header.Answer{Status: http.StatusBadRequest, Text: "the request's host or path cannot be part of a redirect"})
	}
	return x.finish(end, a)
}

// rejectBy is respondBy without redirects.
func (x *exchange) rejectBy(rt *routeEntry) verdict {
	if rt.Respond.Status < http.StatusBadRequest {
		return proceed
	}
	return x.respondBy(rt)
}

// partsFor returns what a route's placeholders stand for. A guard has no rest and no captures, since only
// some servers read its path into the request's.
func (x *exchange) partsFor(rt *routeEntry) route.Parts {
	p := route.PartsOf(x.Request.Path, x.prefix, x.pattern)
	if p.Host = string(route.Hostname(x.Request.Host)); rt != x.rt {
		p.Rest, p.Captures = "", nil
	}
	return p
}

// mount returns what stripPrefix removes from the path, decoded.
func (x *exchange) mount() string {
	if x.rt.StripPrefix {
		return x.prefix
	}
	return ""
}

func (x *exchange) stripPrefix() verdict {
	if x.rt.StripPrefix && x.prefix != "" {
		x.Path, x.Prefix = route.StripPrefix(x.Path, x.prefix), route.EscapePath([]byte(x.prefix))
	}
	return proceed
}
