package proxy

import (
	"errors"
	"io/fs"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/forward"
	"github.com/rondel-project/rondel/agent/proxy/gate"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/resolve"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

const (
	noFile       = "there is no such file"
	silentHolder = "a machine that may have this file does not reply"
)

// deliver answers with the permitted file, or else gives the permitted path to the steps that forward the request.
func (x *exchange) deliver() verdict {
	t := x.permit.Target()
	switch {
	case t.Outcome == resolve.Forward:
		x.Path, x.Rewritten, x.Candidate, x.scripts = t.Path, t.Rewritten, t.Candidate, x.permit.AppendCalls(nil)
		if mount := x.resolver.Route.Mount(); mount != "" {
			x.Prefix = route.EscapePath([]byte(mount))
		}
		if x.rt.mayBorrow {
			return x.addScriptHeaders(t)
		}
		return proceed
	case !x.mayWait:
		return wouldBlock
	case t.Outcome == resolve.SendFile:
		return answered(x.sendFile(x.permit, files.Extra{Fields: x.fieldsOf(t)}))
	}
	return answered(x.answerWithoutFile(t))
}

// AnswerAccel implements forward.Policy.
func (x *exchange) AnswerAccel(a forward.Accel) (keep bool) {
	t := x.resolver.Accel(x.Target.Member, a.Target)
	if t.Outcome != resolve.SendFile {
		return x.answerWithoutFile(&t)
	}
	return x.sendFile(x.permit.ForAccel(&t), files.Extra{Type: a.Type, Fields: a.Fields})
}

func (x *exchange) sendFile(permit gate.Permit, extra files.Extra) (keep bool) {
	t := permit.Target()
	defer t.Release()
	if permit.IsPrivate() && header.CachingOf(extra.Fields) == header.Unstated { // a CDN would give it to everybody
		extra.Fields = slices.Concat(extra.Fields, []byte("Cache-Control: private\r\n"))
	}
	if x.reply == nil {
		x.reply = new(forward.Reply)
	}
	x.reply.Reset(x.Exchange)
	t.File.Serve(x.reply, x.Request, extra)
	return x.reply.End()
}

func (x *exchange) answerWithoutFile(t *resolve.Target) (keep bool) {
	switch t.Outcome {
	case resolve.AddSlash:
		a := addSlash(x.Request.Path, x.Request.Query)
		x.Headers = x.rt.headersWith(lender{routeEntry: x.rt, isFile: true}, x.Config)
		a.Fields = x.fileFieldsOf(x.rt) // without max_age, browsers may keep the redirect forever
		return x.Answer(a)
	case resolve.Unreadable:
		x.End = accesslog.EndFile
		return x.answer(x.snap.cfg.FailureStatus(http.StatusInternalServerError), "the file cannot be read")
	default:
		return x.answer(http.StatusNotFound, noFile)
	}
}

// addSlash redirects to a directory, so that the relative links in its index work. The path is
// cleaned, since "//name" would be another host.
func addSlash(path, query []byte) header.Answer {
	location := []byte(route.EscapeAsBrowser(route.CleanPath(path)) + "/")
	if query != nil {
		location = append(append(location, '?'), query...)
	}
	return header.Answer{Status: http.StatusMovedPermanently, Text: "this is a directory", Location: location, OfSite: true}
}

// AddErrorPage implements forward.Policy. A page without a placeholder is one for outages.
func (x *exchange) AddErrorPage(a *header.Answer) {
	if x.rt == nil || x.rt.ErrorPage == "" || a.Status < http.StatusBadRequest || a.PageType != "" {
		return
	}
	path := strings.ReplaceAll(x.rt.ErrorPage, route.StatusPlaceholder, strconv.Itoa(a.Status))
	isOutage := a.Status >= http.StatusBadGateway && a.Status <= http.StatusGatewayTimeout
	isOutage = isOutage || x.End == accesslog.EndLogin || x.End == accesslog.EndFile // with nginx_statuses, these have 500
	if !isOutage && path == x.rt.ErrorPage {
		return
	}
	page, err := x.p.files.Disk.ReadPage(path, x.routing.scripts.IsNoScript)
	if err == nil {
		a.Page, a.PageType = page, files.Type(path)
	} else if (isOutage || !errors.Is(err, fs.ErrNotExist)) && x.rt.state.files.Warnings.Allow() {
		x.p.log.Warn("the error_page cannot be read", "route", x.rt.Name, "path", path, "error", err)
	}
}
