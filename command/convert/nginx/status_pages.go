package nginx

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// A route has one error_page. With "{status}" in it, it stands for all files of a directory that are named like 404.html.

// addRejectionPages gives a route the pages for the requests that its limit and its guards reject.
func addRejectionPages(r request, a *answer) {
	r.scope = a.first
	if d := r.scope.errorPage(413); d != nil && a.MaxBody != "" {
		if target, newStatus := pageOf(d); isURL(target) || newStatus != "" && newStatus != "=413" {
			a.Notes = append(slices.Clip(a.Notes), note(d, keepsStatus))
		}
		a.Notes = slices.Concat(a.Notes, checkPage(r, d, 413, pageAnswers(r, d)))
		addNamedPage(r, a, 413)
	}
	a.checkPageForChunkedBody()
	r.scope = a.from
	if len(a.Allow)+len(a.Deny) > 0 {
		addNamedPage(r, a, 403)
	}
	if a.Login != (draft.Login{}) {
		addNamedPage(r, a, 401)
	}
}

// addNamedPage adds an error_page whose file is named by the status. One with rules is left out, since the proxy would not apply them.
func addNamedPage(r request, a *answer, status int) {
	d := r.scope.errorPage(status)
	if d == nil {
		return
	}
	pages := pageAnswers(r, d)
	dir, name := path.Split(fileOfPage(r, pages))
	ending, isNamed := strings.CutPrefix(name, strconv.Itoa(status)+".")
	hasRules := func(page answer) bool { return page.Login != draft.Login{} || len(page.Allow)+len(page.Deny) > 0 }
	if !isNamed || strings.ContainsAny(dir+name, "{}") || slices.ContainsFunc(pages, hasRules) {
		return
	}
	if template := dir + "{status}." + ending; a.ErrorPage == "" || a.ErrorPage == template {
		a.addStatusPages(r, d, template)
		return
	}
	a.Notes = append(slices.Clip(a.Notes), note(d, "a route has one error_page, so "+name+" is not sent: name all pages by their statuses, in one directory"))
}

// ownStatuses are the errors that the proxy makes itself.
var ownStatuses = []string{"400", "401", "403", "404", "405", "408", "413", "414", "429", "431", "500", "501", "502", "503", "504"}

// addStatusPages gives a route a template for error pages, unless a location protects another file that it stands for.
func (a *answer) addStatusPages(r request, d *directive, template string) {
	target, _ := pageOf(d)
	target = path.Join("/", target) // it may name a location
	own := r.server.locationOf(target)
	for _, status := range ownStatuses {
		name := strings.Replace(path.Base(template), "{status}", status, 1)
		l := r.server.locationOf(path.Join(path.Dir(target), name))
		isOwnLogin := func(name string) bool { return l.isOn(name) && l.last(name) != own.last(name) }
		denies := l.holder("allow") != own.holder("allow") && slices.ContainsFunc(l.all("allow"), func(d *directive) bool { return d.Name == "deny" })
		if denies || isOwnLogin("auth_basic") || isOwnLogin("auth_request") {
			a.Notes = append(slices.Clip(a.Notes), note(d, "the page is left out, because error_page would also send "+name+", which has rules: move the page to another directory"))
			return
		}
	}
	a.ErrorPage = template
}
