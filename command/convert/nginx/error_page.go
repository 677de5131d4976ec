package nginx

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

const keepsStatus = "the client gets the error itself, with its status"

// answerError answers with an error, or with what its error_page makes of it.
func answerError(r request.Request, status int) []answer.Answer {
	a := answer.Respond(r, status)
	if status >= 494 && status <= 497 { // nginx's own names for kinds of 400
		a.Status = 400
	}
	if d := r.Scope.ErrorPage(status); d != nil && !r.InErrorPage {
		switch target, newStatus := site.PageOf(d); {
		case site.IsURL(target):
			code, _ := strconv.Atoi(strings.TrimPrefix(newStatus, "="))
			if !slices.Contains([]int{301, 303, 307, 308}, code) {
				code = 302
			}
			return answer.Redirect(r, d, code, r.Expand(target))
		case site.TakesStatusOfPage(newStatus):
			if r.InErrorPage = !r.Scope.IsOn("recursive_error_pages"); r.Scope.LostGuard(r.Listener.Scheme()) == nil {
				if !strings.HasPrefix(target, "@") { // it becomes GET, unless it is HEAD
					r = r.Set("request_method", tmpl.Uncertain("request_method"))
				}
				return answer.WithStatusNotes(d, answer.WithMethodNotes(d, redirectInternally(r, d, target)))
			}
		}
		addErrorPage(r, &a, status)
	}
	answer.AddHeaders(r, &a)
	return []answer.Answer{a}
}

// addErrorPage gives a route the page for one of its own errors. A route has one error_page. With "{status}" in it, that
// stands for all files of a directory that are named like 404.html.
func addErrorPage(r request.Request, a *answer.Answer, status int) {
	d := r.Scope.ErrorPage(status)
	if d == nil || r.InErrorPage {
		return
	}
	target, newStatus := site.PageOf(d)
	changesStatus := newStatus != "" && newStatus != "="+strconv.Itoa(status)
	if changesStatus && (newStatus != "=404" || status != 403) || site.IsURL(target) {
		a.Notes = append(a.Notes, site.Note(d, keepsStatus))
		return
	}
	pages := pageAnswers(r, d)
	file := answer.FileOfPage(r, pages)
	a.Notes = append(a.Notes, answer.CheckPage(r, d, status, pages)...)
	dir, name := path.Split(file)
	switch {
	case strings.ContainsAny(file, "{}"):
	case file != "" && status >= 502 && name != "502.html":
		a.ErrorPage = file
	case strings.HasPrefix(name, strconv.Itoa(status)+"."), newStatus == "=404" && strings.HasPrefix(name, "404."):
		a.AddStatusPages(r, d, dir+"{status}"+name[3:])
	case len(pages) > 0 && pages[len(pages)-1].Status == status && pages[len(pages)-1].From == r.Server.Scope: // Needed by: error_page 404 /a.html; return 404;
		a.Notes = append(a.Notes, site.Remark(d, "the page is left out, because nginx rejects its own request for the page too: move the server's if or return into a location"))
	case name == "index.html": // Needed by: error_page 404 /index.html;
		a.Notes = append(a.Notes, site.Note(d, "a missing file gets a line of text instead of this page; files.fallback would send the page with 200"))
	default:
		a.Notes = append(a.Notes, site.Remark(d, "the page is left out, because it is not a plain file that is named by its status, such as 404.html: the errors that Rondel makes itself get a line of text, and the application's stay"))
	}
}

// pageAnswers returns the answers for the request that nginx makes for an error page.
func pageAnswers(r request.Request, d *site.Directive) []answer.Answer {
	target, _ := site.PageOf(d)
	if r.InErrorPage || site.IsURL(target) {
		return nil
	}
	r.InErrorPage, r.IsIndex, r.OnlyFiles, r.Bypassed = true, true, true, nil
	if !strings.HasPrefix(target, "@") {
		r = r.Set("request_method", "GET")
	}
	return redirectInternally(r, d, target)
}

// checkErrorPages reports the error pages that would change the status of errors which only Rondel or the application can see.
// Needed by: error_page 405 =200 $uri;
func checkErrorPages(r request.Request, a *answer.Answer, module string) {
	var statuses []string
	if a.Login.File+a.Login.URL != "" {
		statuses = append(statuses, "401", "403")
	}
	if len(a.Allow)+len(a.Deny) > 0 {
		statuses = append(statuses, "403")
	}
	if a.Service == "" {
		statuses = append(statuses, "405")
	} else {
		statuses = append(statuses, "413", "502", "503", "504")
	}
	intercepts := a.Service != "" && r.Scope.IsOn(module+"_intercept_errors")
	for _, d := range r.Scope.All("error_page") {
		target, newStatus := site.PageOf(d)
		switch concerned := intercepts || slices.ContainsFunc(d.Args, func(arg string) bool { return slices.Contains(statuses, arg) }); {
		case slices.Contains(d.Args, "497") && r.Listener.TLS: // Needed by: listen 443 ssl; error_page 497 https://a.test/;
			a.Notes = append(a.Notes, site.Note(d, "plain HTTP at the port of HTTPS gets an error"))
		case concerned && (newStatus != "" && newStatus != "=404" || site.IsURL(target)):
			a.Notes = append(a.Notes, site.Note(d, keepsStatus))
		case intercepts:
			status, _ := strconv.Atoi(d.Arg(0)) // nginx accepts only a number
			a.Notes = slices.Concat(a.Notes, answer.CheckPage(r, d, status, pageAnswers(r, d)), []draft.Note{site.Remark(d, "the application's own errors keep their bodies")})
		}
	}
	if d := r.Scope.ErrorPage(401); d != nil && a.Login != (draft.Login{}) {
		a.Notes = append(a.Notes, answer.CheckPage(r, d, 401, pageAnswers(r, d))...)
	}
	if d := r.Scope.ErrorPage(403); d != nil && len(a.Allow)+len(a.Deny) > 0 {
		r.Passed.Login = draft.Login{} // address rules come before it
		a.Notes = append(a.Notes, answer.CheckPage(r, d, 403, pageAnswers(r, d))...)
	}
}

// addRejectionPages gives a route the pages for the requests that its limit and its guards reject.
func addRejectionPages(r request.Request, a *answer.Answer) {
	r.Scope = a.First
	if d := r.Scope.ErrorPage(413); d != nil && a.MaxBody != "" {
		if target, newStatus := site.PageOf(d); site.IsURL(target) || newStatus != "" && newStatus != "=413" {
			a.Notes = append(slices.Clip(a.Notes), site.Note(d, keepsStatus))
		}
		a.Notes = slices.Concat(a.Notes, answer.CheckPage(r, d, 413, pageAnswers(r, d)))
		addNamedPage(r, a, 413)
	}
	a.CheckPageForChunkedBody()
	r.Scope = a.From
	if len(a.Allow)+len(a.Deny) > 0 {
		addNamedPage(r, a, 403)
	}
	if a.Login != (draft.Login{}) {
		addNamedPage(r, a, 401)
	}
}

// addNamedPage adds an error_page whose file is named by the status. One with rules is left out, since the proxy would not apply them.
func addNamedPage(r request.Request, a *answer.Answer, status int) {
	d := r.Scope.ErrorPage(status)
	if d == nil {
		return
	}
	pages := pageAnswers(r, d)
	dir, name := path.Split(answer.FileOfPage(r, pages))
	ending, isNamed := strings.CutPrefix(name, strconv.Itoa(status)+".")
	hasRules := func(page answer.Answer) bool {
		return page.Login != draft.Login{} || len(page.Allow)+len(page.Deny) > 0
	}
	if !isNamed || strings.ContainsAny(dir+name, "{}") || slices.ContainsFunc(pages, hasRules) {
		return
	}
	if template := dir + "{status}." + ending; a.ErrorPage == "" || a.ErrorPage == template {
		a.AddStatusPages(r, d, template)
		return
	}
	a.Notes = append(slices.Clip(a.Notes), site.Note(d, "a route has one error_page, so "+name+" is not sent: name all pages by their statuses, in one directory"))
}
