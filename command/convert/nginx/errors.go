package nginx

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// errorPage returns the error_page for a status, or nil.
func (s *scope) errorPage(status int) *directive {
	for _, d := range s.all("error_page") {
		if slices.Contains(d.Args, strconv.Itoa(status)) {
			return d
		}
	}
	return nil
}

// pageOf returns where an error_page leads, and its "=" with the new status, if it has one.
func pageOf(d *directive) (target, status string) {
	if d == nil {
		return "", ""
	}
	n := len(d.Args)
	if n > 2 && strings.HasPrefix(d.Args[n-2], "=") {
		status = d.Args[n-2]
	}
	return d.Arg(max(n-1, 0)), status
}

// takesStatusOfPage reports whether the "=" of an error_page lets the page answer like any other request.
func takesStatusOfPage(status string) bool { return status == "=" || status == "=200" }

// answerError answers with an error, or with what its error_page makes of it.
func answerError(r request, status int) []answer {
	a := r.respond(status)
	if status >= 494 && status <= 497 { // nginx's own names for kinds of 400
		a.Status = 400
	}
	if d := r.scope.errorPage(status); d != nil && !r.inErrorPage {
		switch target, newStatus := pageOf(d); {
		case isURL(target):
			code, _ := strconv.Atoi(strings.TrimPrefix(newStatus, "="))
			if !slices.Contains([]int{301, 303, 307, 308}, code) {
				code = 302
			}
			return redirectClient(r, d, code, r.expand(target))
		case takesStatusOfPage(newStatus):
			if r.inErrorPage = !r.scope.isOn("recursive_error_pages"); r.scope.lostGuard(r.listener.scheme()) == nil {
				if !strings.HasPrefix(target, "@") { // it becomes GET, unless it is HEAD
					r = r.set("request_method", uncertain("request_method"))
				}
				return withStatusNotes(d, withMethodNotes(d, redirectInternally(r, d, target)))
			}
		}
		addErrorPage(r, &a, status)
	}
	addHeaders(r, &a)
	return []answer{a}
}

// withMethodNotes reports that nginx turns the request for an error page into a GET, unless that is a named location.
func withMethodNotes(d *directive, answers []answer) []answer {
	target, _ := pageOf(d)
	for i, a := range answers {
		switch {
		case strings.HasPrefix(target, "@"):
		case a.Service != "":
			answers[i].Notes = append(slices.Clip(a.Notes), note(d, "the application gets the client's method, where nginx sends GET: check that it sends the page for every method"))
		case a.Status == 0:
			answers[i].Notes = append(slices.Clip(a.Notes), note(d, "only GET and HEAD get this page, and other methods get 404: if the site needs more, give those methods a route with respond"))
		}
	}
	return answers
}

// withStatusNotes reports that "=200" also replaces the status of a page that an application or a return responds with.
func withStatusNotes(d *directive, answers []answer) []answer {
	_, status := pageOf(d)
	for i, a := range answers {
		hasOwnStatus := a.Service != "" || a.Status > 200 && (a.Status < 300 || a.Text != nil)
		if status == "=200" && hasOwnStatus {
			answers[i].Notes = append(slices.Clip(a.Notes), note(d, "the page keeps its own status, which nginx replaces: let it respond with 200 itself"))
		}
	}
	return answers
}

// addErrorPage gives a route the page for one of its own errors.
func addErrorPage(r request, a *answer, status int) {
	d := r.scope.errorPage(status)
	if d == nil || r.inErrorPage {
		return
	}
	target, newStatus := pageOf(d)
	if newStatus != "" && newStatus != "="+strconv.Itoa(status) && (newStatus != "=404" || status != 403) || isURL(target) {
		a.Notes = append(a.Notes, note(d, keepsStatus))
		return
	}
	pages := pageAnswers(r, d)
	file := fileOfPage(r, pages)
	a.Notes = append(a.Notes, checkPage(r, d, status, pages)...)
	dir, name := path.Split(file)
	switch {
	case strings.ContainsAny(file, "{}"):
	case file != "" && status >= 502 && name != "502.html":
		a.ErrorPage = file
	case strings.HasPrefix(name, strconv.Itoa(status)+"."), newStatus == "=404" && strings.HasPrefix(name, "404."):
		a.addStatusPages(r, d, dir+"{status}"+name[3:])
	case len(pages) > 0 && pages[len(pages)-1].Status == status && pages[len(pages)-1].from == r.server.scope:
		a.Notes = append(a.Notes, remark(d, "the page is left out, because nginx rejects its own request for the page too: move the server's if or return into a location"))
	case name == "index.html":
		a.Notes = append(a.Notes, note(d, "a missing file gets a line of text instead of this page; files.fallback would send the page with 200"))
	default:
		a.Notes = append(a.Notes, remark(d, "the page is left out, because it is not a plain file that is named by its status, such as 404.html: the errors that Rondel makes itself get a line of text, and the application's stay"))
	}
}

// withPageForMissing gives a route the error page of its last fallback, if that has one. A message about its own page names d.
func (a answer) withPageForMissing(d *directive, page string) answer {
	if page != "" && a.ErrorPage != "" && a.ErrorPage != page {
		const text = "a route has one error_page, so %s is not sent when the service fails. The route has %s: copy this line's page there as 502.html, 503.html and 504.html"
		a.Notes = append(a.Notes, note(d, fmt.Sprintf(text, a.ErrorPage, page)))
	}
	a.ErrorPage = cmp.Or(page, a.ErrorPage)
	return a
}

// fileOfPage returns the one file that the answers for an error page send, or "".
func fileOfPage(r request, pages []answer) string {
	if len(pages) == 0 {
		return ""
	}
	if page := pages[len(pages)-1]; page.Service == "" && len(page.files) == 1 && isFixed(r.settled(page.files[0].path)) {
		return r.settled(page.files[0].path)
	}
	return ""
}

const keepsStatus = "the client gets the error itself, with its status"

// pageAnswers returns the answers for the request that nginx makes for an error page.
func pageAnswers(r request, d *directive) []answer {
	target, _ := pageOf(d)
	if r.inErrorPage || isURL(target) {
		return nil
	}
	r.inErrorPage, r.isIndex, r.onlyFiles, r.bypassed = true, true, true, nil
	if !strings.HasPrefix(target, "@") {
		r = r.set("request_method", "GET")
	}
	return redirectInternally(r, d, target)
}

// checkPage reports if the location of an error's page responds with another status, adds a header, or has rules that the request has not
// passed. The proxy sends such a page without asking its route.
func checkPage(r request, d *directive, status int, pages []answer) []draft.Note {
	for _, page := range pages {
		switch {
		case page.Login != draft.Login{} && (page.Login != r.passed.Login || r.passed.SkipFrom != nil && !slices.Equal(page.SkipFrom, r.passed.SkipFrom)):
			return []draft.Note{note(d, "a client that has not logged in gets the error itself, where nginx asks for the login of the page: give the page a location without one")}
		case !areAlike(status, 403) && !r.passed.Include(draft.Guards{Allow: page.Allow, Deny: page.Deny}):
			return []draft.Note{note(d, "every client gets the error itself, where nginx applies the address rules of the page: give the page a location with allow all")}
		case page.Status >= 300 && page.Status != notKept && !areAlike(status, page.Status):
			return []draft.Note{note(d, fmt.Sprintf("the client gets the error itself, where nginx responds to the request for the page with %d, by line %d", page.Status, page.At.Line))}
		}
		if notes := lostPageHeaders(d, r.scope, page.from); notes != nil {
			return notes
		}
	}
	if target, _ := pageOf(d); strings.HasPrefix(target, "@") && fileOfPage(r, pages) != "" && !areAlike(status, 404) && status != 405 {
		return []draft.Note{note(d, fmt.Sprintf("a POST gets %d too, where nginx responds with 405 because the page has a named location: no change is needed unless a client relies on that", status))}
	}
	return nil
}

// lostPageHeaders reports if the location of an error page always adds a header that the location of the error does not.
func lostPageHeaders(d *directive, own, page *scope) []draft.Note {
	if header := firstLostHeader(page, own); header != nil {
		return []draft.Note{note(d, "the page lacks its own "+header.Arg(0)+" in some locations, since it gets the headers of their routes: add it there")}
	}
	return nil
}

// firstLostHeader returns an add_header that one scope sends with errors and another does not, or nil.
func firstLostHeader(having, lacking *scope) *directive {
	for _, header := range having.all("add_header") {
		isSame := func(o *directive) bool {
			return o.Arg(2) == "always" && strings.EqualFold(o.Arg(0), header.Arg(0)) && o.Arg(1) == header.Arg(1)
		}
		if isSame(header) && !slices.ContainsFunc(lacking.all("add_header"), isSame) {
			return header
		}
	}
	return nil
}

// checkErrorPages reports the error pages that would change the status of errors which only Rondel or the application can see.
func checkErrorPages(r request, a *answer, module string) {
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
	intercepts := a.Service != "" && r.scope.isOn(module+"_intercept_errors")
	for _, d := range r.scope.all("error_page") {
		target, newStatus := pageOf(d)
		switch concerned := intercepts || slices.ContainsFunc(d.Args, func(arg string) bool { return slices.Contains(statuses, arg) }); {
		case slices.Contains(d.Args, "497") && r.listener.tls:
			a.Notes = append(a.Notes, note(d, "plain HTTP at the port of HTTPS gets an error"))
		case concerned && (newStatus != "" && newStatus != "=404" || isURL(target)):
			a.Notes = append(a.Notes, note(d, keepsStatus))
		case intercepts:
			status, _ := strconv.Atoi(d.Arg(0)) // nginx accepts only a number
			a.Notes = slices.Concat(a.Notes, checkPage(r, d, status, pageAnswers(r, d)), []draft.Note{remark(d, "the application's own errors keep their bodies")})
		}
	}
	if d := r.scope.errorPage(401); d != nil && a.Login != (draft.Login{}) {
		a.Notes = append(a.Notes, checkPage(r, d, 401, pageAnswers(r, d))...)
	}
	if d := r.scope.errorPage(403); d != nil && len(a.Allow)+len(a.Deny) > 0 {
		r.passed.Login = draft.Login{} // address rules come before it
		a.Notes = append(a.Notes, checkPage(r, d, 403, pageAnswers(r, d))...)
	}
}
