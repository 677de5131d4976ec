package proxy

import (
	"net/http"

	"github.com/rondel-project/rondel/agent/accesslog"
	"github.com/rondel-project/rondel/agent/proxy/forward"
	"github.com/rondel-project/rondel/agent/proxy/header"
)

// A step answers a request, or passes it on to the next one. It may wait.
type step func(*exchange) verdict

// steps are what every request passes, in this order and in every version of HTTP. The route's
// headers and its error_page apply to the response of whichever step answers.
var steps = [...]step{
	(*exchange).local,       // ACME challenges and redirect_https
	(*exchange).findRoute,   // host and path
	(*exchange).allow,       // 403
	(*exchange).rateLimit,   // 429
	(*exchange).respond,     // a fixed status, or a redirect
	(*exchange).stripPrefix, // for files and instances
	(*exchange).serveFile,   // GET and HEAD, without a session
	(*exchange).callService, // session, buffer, instance, X-Accel-Redirect
}

// verdict is the result of a step.
type verdict uint8

const (
	proceed   verdict = iota // the next step gets the request
	keepAlive                // it is answered, and the client connection can carry another one
	hangUp                   // it is answered, and the client connection closes
)

func answered(keep bool) verdict {
	if keep {
		return keepAlive
	}
	return hangUp
}

// Serve implements forward.Policy.
func (x *exchange) Serve() (keep bool) {
	v := proceed
	for i := 0; v == proceed; i++ { // the last step always answers
		v = steps[i](x)
	}
	return v == keepAlive
}

// Prepare implements forward.Policy: it reports whether all steps pass the request on to an
// instance without waiting. Otherwise Serve starts again, so the rate limit counts last.
func (x *exchange) Prepare() bool {
	return !x.isLocal() && x.match() && len(x.guards) == 0 &&
		x.rt.allows(&x.Origin) && x.rt.Respond.Status == 0 && x.stripPrefix() == proceed && x.isNoFile(x.fileName()) &&
		x.rt.hasService && forward.SkipsBuffer(x.Exchange, x.rt.fastCGI) && !x.IsTooLarge() && x.findSession(false) && !x.mayRedirect() &&
		x.rt.take(&x.Origin) == 0
}

func (x *exchange) local() verdict {
	if !x.isLocal() {
		return proceed
	}
	return answered(x.answerLocally())
}

func (x *exchange) findRoute() verdict {
	if x.match() {
		return proceed
	}
	x.End = accesslog.EndNoRoute
	return answered(x.answer(http.StatusNotFound, "no route for this host and path"))
}

func (x *exchange) callService() verdict {
	if !x.rt.hasService {
		return answered(x.answer(http.StatusNotFound, noFile))
	}
	if left, ok := header.MaxForwards(x.Request); ok && left == 0 {
		return answered(x.answerLast())
	}
	x.findSession(true)
	if x.IsTooLarge() {
		return answered(x.AnswerTooLarge())
	}
	if x.mayRedirect() {
		if done, keep := x.redirect(); done {
			return answered(keep)
		}
	}
	return answered(forward.BufferBody(x.Exchange, x.rt.fastCGI) && x.Forward())
}
