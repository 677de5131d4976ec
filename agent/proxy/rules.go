package proxy

import (
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/accesslog"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/listener"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// rulers yields the routes whose rules the request has to pass: its guards and its own.
func (x *exchange) rulers(yield func(*routeEntry) bool) {
	for _, rt := range x.guards {
		if !yield(rt) {
			return
		}
	}
	yield(x.rt)
}

func (x *exchange) allow() verdict {
	for rt := range x.rulers {
		if !rt.allows(&x.Origin) {
			return x.finish(accesslog.EndForbidden, header.Answer{Status: http.StatusForbidden, Text: "this address may not use this path"})
		}
	}
	return proceed
}

func (rt *routeEntry) allows(o *header.Origin) bool {
	if len(rt.Allow) == 0 {
		return true
	}
	client, err := netip.ParseAddr(string(o.Client))
	return err == nil && listener.Within(client, rt.Allow)
}

func (x *exchange) rateLimit() verdict {
	if !x.mayWait && len(x.guards) > 0 { // one limit could count the request before another rejects it
		return wouldBlock
	}
	for rt := range x.rulers {
		wait := rt.take(&x.Origin)
		if wait == 0 {
			continue
		}
		if rt.state.limited.Allow() {
			x.p.log.Warn("requests are rejected: a client has reached the route's rate_limit", "route", rt.Name, "client", string(x.Origin.Client))
		}
		return x.finish(accesslog.EndRateLimit, header.Answer{Status: http.StatusTooManyRequests, Text: "too many requests from this address", RetryAfter: wait})
	}
	return proceed
}

// take counts a request for the rate limit and returns 0, or returns how long the client has to wait.
func (rt *routeEntry) take(o *header.Origin) time.Duration {
	if rt.limiter == nil {
		return 0
	}
	return rt.limiter.Take(o.Network(), time.Now())
}

func (x *exchange) respond() verdict {
	for rt := range x.rulers {
		r := &rt.Respond
		if r.Status == 0 {
			continue
		}
		target := string(x.Request.Target) // it has no spaces or control characters
		if target == "*" {
			target = "/"
		}
		location := strings.ReplaceAll(r.Location, route.TargetPlaceholder, target)
		return x.finish(accesslog.EndDone, header.Answer{Status: r.Status, Text: http.StatusText(r.Status), Location: []byte(location), OfSite: true})
	}
	return proceed
}

func (x *exchange) stripPrefix() verdict {
	if x.rt.StripPrefix && x.prefix != "" {
		x.Path, x.Prefix = route.StripPrefix(x.Path, x.prefix), route.EscapePath([]byte(x.prefix))
	}
	return proceed
}
