package answer

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// WithMethodNotes reports that nginx turns the request for an error page into a GET, unless that is a named location.
// Needed by: error_page 404 =200 /index.html;
func WithMethodNotes(d *site.Directive, answers []Answer) []Answer {
	target, _ := site.PageOf(d)
	for i, a := range answers {
		switch {
		case strings.HasPrefix(target, "@"):
		case a.Service != "":
			answers[i].Notes = append(slices.Clip(a.Notes), site.Note(d, "the application gets the client's method, where nginx sends GET: check that it sends the page for every method"))
		case a.Status == 0:
			answers[i].Notes = append(slices.Clip(a.Notes), site.Note(d, "only GET and HEAD get this page, and other methods get 404: if the site needs more, give those methods a route with respond"))
		}
	}
	return answers
}

// WithStatusNotes reports that "=200" also replaces the status of a page that an application or a return responds with.
// Needed by: error_page 404 =200 /a; location = /a { proxy_pass http://app; }
func WithStatusNotes(d *site.Directive, answers []Answer) []Answer {
	_, status := site.PageOf(d)
	for i, a := range answers {
		hasOwnStatus := a.Service != "" || a.Status > 200 && (a.Status < 300 || a.Text != nil)
		if status == "=200" && hasOwnStatus {
			answers[i].Notes = append(slices.Clip(a.Notes), site.Note(d, "the page keeps its own status, which nginx replaces: let it respond with 200 itself"))
		}
	}
	return answers
}

// withPageForMissing gives a route the error page of its last fallback, if that has one.
// Needed by: error_page 404 /404.html; error_page 502 /50x.html; location ~ \.php$ { try_files $uri =404; fastcgi_pass unix:/s; }
func (a Answer) withPageForMissing(r request.Request, d *site.Directive, page string) Answer {
	if page != "" && a.ErrorPage != "" && a.ErrorPage != page {
		const text = "a route has one error_page, so %s is not sent when the service fails. The route has %s: copy this line's page there as 502.html, 503.html and 504.html"
		a.Notes = append(a.Notes, site.Note(cmp.Or(r.Scope.ErrorPage(502), d), fmt.Sprintf(text, a.ErrorPage, page)))
	}
	a.ErrorPage = cmp.Or(page, a.ErrorPage)
	return a
}

// FileOfPage returns the one file that the answers for an error page send, or "".
func FileOfPage(r request.Request, pages []Answer) string {
	if len(pages) == 0 {
		return ""
	}
	if page := pages[len(pages)-1]; page.Service == "" && len(page.Files) == 1 && tmpl.IsFixed(r.Settled(page.Files[0].Path)) {
		return r.Settled(page.Files[0].Path)
	}
	return ""
}

// CheckPage reports if the location of an error's page responds with another status, adds a header, or has rules that the request has not
// passed. The proxy sends such a page without asking its route.
// Needed by: error_page 404 /404.html; location = /404.html { return 302 /a; }
func CheckPage(r request.Request, d *site.Directive, status int, pages []Answer) []draft.Note {
	for _, page := range pages {
		hasPassedLogin := page.Login == r.Passed.Login && (r.Passed.SkipFrom == nil || slices.Equal(page.SkipFrom, r.Passed.SkipFrom))
		switch {
		case page.Login != draft.Login{} && !hasPassedLogin:
			return []draft.Note{site.Note(d, "a client that has not logged in gets the error itself, where nginx asks for the login of the page: give the page a location without one")}
		case !AreAlike(status, 403) && !r.Passed.Include(draft.Guards{Allow: page.Allow, Deny: page.Deny}):
			return []draft.Note{site.Note(d, "every client gets the error itself, where nginx applies the address rules of the page: give the page a location with allow all")}
		case page.Status >= 300 && page.Status != NotKept && !AreAlike(status, page.Status):
			return []draft.Note{site.Note(d, fmt.Sprintf("the client gets the error itself, where nginx responds to the request for the page with %d, by line %d", page.Status, page.At.Line))}
		}
		// Needed by: error_page 404 /404.html; location = /404.html { add_header A b always; }
		if header := firstLostHeader(page.From, r.Scope); header != nil {
			return []draft.Note{site.Note(d, "the page lacks its own "+header.Arg(0)+" in some locations, since it gets the headers of their routes: add it there")}
		}
	}
	if target, _ := site.PageOf(d); strings.HasPrefix(target, "@") && FileOfPage(r, pages) != "" && !AreAlike(status, 404) && status != 405 {
		return []draft.Note{site.Note(d, fmt.Sprintf("a POST gets %d too, where nginx responds with 405 because the page has a named location: no change is needed unless a client relies on that", status))}
	}
	return nil
}

// ownStatuses are the errors that the proxy makes itself.
var ownStatuses = []string{"400", "401", "403", "404", "405", "408", "413", "414", "429", "431", "500", "501", "502", "503", "504"}

// AddStatusPages gives a route a template for error pages, unless a location protects another file that it stands for.
// Needed by: error_page 404 /404.html; location = /500.html { deny all; }
func (a *Answer) AddStatusPages(r request.Request, d *site.Directive, template string) {
	target, _ := site.PageOf(d)
	target = path.Join("/", target) // it may name a location
	own := r.Server.LocationOf(target)
	for _, status := range ownStatuses {
		name := strings.Replace(path.Base(template), "{status}", status, 1)
		l := r.Server.LocationOf(path.Join(path.Dir(target), name))
		isOwnLogin := func(name string) bool { return l.IsOn(name) && l.Last(name) != own.Last(name) }
		denies := l.Holder("allow") != own.Holder("allow") && slices.ContainsFunc(l.All("allow"), func(d *site.Directive) bool { return d.Name == "deny" })
		if denies || isOwnLogin("auth_basic") || isOwnLogin("auth_request") {
			a.Notes = append(slices.Clip(a.Notes), site.Note(d, "the page is left out, because error_page would also send "+name+", which has rules: move the page to another directory"))
			return
		}
	}
	a.ErrorPage = template
}

func Redirect(r request.Request, d *site.Directive, status int, location string) []Answer {
	if strings.HasPrefix(location, "//") && r.Scope.Last("absolute_redirect").Arg(0) != "off" { // for nginx, it is a path
		location = tmpl.Scheme + "://" + r.HostHeader() + location
	}
	if rest, ok := strings.CutPrefix(location, tmpl.Scheme+":"); ok && r.AnyScheme {
		location = rest
	}
	if strings.Contains(location, tmpl.HostHeader) {
		r, location = r.With(site.Remark(d, "$http_host has the port of the listener, even if a client names another")), strings.ReplaceAll(location, tmpl.HostHeader, r.HostHeader())
	}
	if name := tmpl.Unknown("server_name"); strings.Contains(location, name) {
		r, location = r.With(site.Remark(d, "the file has no server_name, so the redirect keeps the request's host")), strings.ReplaceAll(location, name, tmpl.Host)
	}
	path, query := tmpl.CutQuery(location)
	r = checkRedirectSlashes(r.CheckQuery(d, query), d, path)
	a := Respond(r, status)
	a.Location = strings.ReplaceAll(location, tmpl.Scheme, r.Listener.Scheme())
	a.repeatsTarget = r.IsFromTarget || tmpl.HasTargetInPath(location)
	if d.Name == "rewrite" || d.Name == "location" || r.Scope == r.Server.Scope && r.Condition == nil {
		a.Cites = append(slices.DeleteFunc(a.Cites, func(p draft.Place) bool { return p.Source == "server" }), site.Place(d))
	}
	if a.At = site.Place(d); r.Scope.Location() == r.Server.Scope || d.Name == "location" {
		a.Hint = "redirect"
		if d.Name == "location" {
			a.Hint, a.Notes = "add-slash", slices.Clone(r.Notes)
		} else if r.Zone != "/" {
			a.Hint = r.Zone + "-redirect"
		}
	}
	AddHeaders(r, &a)
	return []Answer{UnlessLostGuard(r, a)}
}

var (
	schemeAndHost   = regexp.MustCompile(`^[^/]*//[^/]*?(/|\$\{(path|\d+)\}|$)`)
	markBeforeSlash = regexp.MustCompile(`\$\{(path|rest|\d+)\}/`)
)

// checkRedirectSlashes is request.CheckSlashes for the location of a redirect, without its query.
// Needed by: rewrite ^/a(.*) https://b.test$1;
func checkRedirectSlashes(r request.Request, d *site.Directive, location string) request.Request {
	target := r
	target.URI = schemeAndHost.ReplaceAllString(location, "$1")
	if mayLackFirstSlash(target) {
		return r.With(site.Note(d, "where the capture has no first slash, Rondel adds one, and nginx does not: "+writeFirstSlash))
	}
	addsMissingSlash := d.Name == "location" || target.URI == tmpl.Path+"/" && r.LacksSlash(tmpl.Path)
	if !addsMissingSlash && markBeforeSlash.MatchString(target.URI) && request.HasSlashTwiceAfterVariable(target) {
		return r.With(site.Note(d, request.TwoSlashes+request.RemoveSlash))
	}
	return request.CheckSlashes(r, d, location)
}
