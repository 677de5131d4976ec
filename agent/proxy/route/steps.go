package route

import (
	"net/http"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/rondel-project/rondel/agent/internal/option"
)

// Files says which files the proxy serves itself.
type Files struct {
	// Root is the directory of the public files, or "" if there is none.
	Root string `opt:"root" path:"cleans"`
	// MaxAge is how long caches may use a file of Root without asking again.
	MaxAge time.Duration `opt:"max_age" rule:"1s..87600h|0s"`
	// AccelRedirect maps prefixes of an application's X-Accel-Redirect to directories.
	AccelRedirect option.Map `opt:"accel_redirect"`
}

// FastCGI says how requests become calls of scripts below Files.Root.
type FastCGI struct {
	// Scripts are the patterns, as for path.Match, of the scripts that a request may name. The
	// first one has no wildcard, and gets all other requests.
	Scripts []string `opt:"scripts" default:"/index.php"`
	// Params are further variables for the scripts.
	Params option.Map `opt:"params" secret:"value"`
}

// HasOtherScripts reports whether some of the Scripts are not PHP files by their names.
func (f *FastCGI) HasOtherScripts() bool { return slices.ContainsFunc(f.Scripts, matchesOthers) }

func matchesOthers(pattern string) bool {
	return !strings.HasSuffix(pattern, ".php") && !strings.HasSuffix(pattern, "*")
}

// NamesScript reports whether a cleaned path is for one of the Scripts or a copy of one, and so for no
// file. It skips wildcards that match only PHP files, which are never served anyway.
func (f *FastCGI) NamesScript(clean string) bool {
	for original := range Originals(clean) {
		if f.matches(original) || f.matches(unnumbered(original)) {
			return true
		}
	}
	return f.matches(clean) || f.matches(unnumbered(clean))
}

func (f *FastCGI) matches(clean string) bool {
	return slices.ContainsFunc(f.Scripts, func(pattern string) bool {
		if rest, ok := strings.CutPrefix(clean, pattern); ok {
			return rest == "" || rest[0] == '/'
		}
		if !matchesOthers(pattern) {
			return false
		}
		ok, _ := path.Match(pattern, clean) // check has rejected invalid patterns
		return ok
	})
}

// Headers changes headers. An empty value removes a header, and its name may then end with "*".
type Headers struct {
	Request  option.Map `opt:"request,reload" secret:"value"`
	Response option.Map `opt:"response,reload"`
	// Cookies are attributes for the application's cookies that lack them.
	Cookies string `opt:"cookies,reload"`
}

// Respond is the response to all requests of a route, unless Status is 0.
type Respond struct {
	Status   int    `opt:"status" rule:"200..599|0" path:"protects" block:"needs"`
	Location string `opt:"location"`
}

// The placeholders in options.
const (
	TargetPlaceholder = "{target}" // in Respond.Location, the request's path and query
	StatusPlaceholder = "{status}" // in Route.ErrorPage
)

// RateLimit limits each client of a route to so many Requests Per period, unless Requests is 0.
type RateLimit struct {
	Requests int           `opt:"requests" rule:"0..1000000" path:"protects" block:"needs"`
	Per      time.Duration `opt:"per" default:"1s" rule:"1ms..24h"`
	// Burst is how many requests may come at once. 0 means Requests.
	Burst int `opt:"burst" rule:"0..100000"`
}

// NeedsService reports whether the route is incomplete without an instance. A route with files
// uses the service of its own name if there is one, but does not need it.
func (r *Route) NeedsService() bool {
	return r.Respond.Status == 0 && (r.Files.Root == "" || r.ExpectsService || r.Service != r.Name)
}

// checkSteps checks the options for what happens before a request reaches an instance.
func (r *Route) checkSteps(report option.Report, at string) {
	r.Files.check(report, at+".files")
	r.FastCGI.check(report, at+".fastcgi")
	r.Headers.Check(report, at+".headers")
	r.Respond.check(report, at+".respond")
	if page := r.ErrorPage; page != "" && (!filepath.IsAbs(page) || hasOtherPlaceholder(page, StatusPlaceholder)) {
		report(at+".error_page", page, `must be the whole path of a file, in which {status} may stand for the status, as in "/srv/shop/{status}.html"`)
	}
	if r.Respond.Status != 0 && r.Files.Root != "" {
		report(at+".files.root", r.Files.Root, "has no effect, because respond answers all requests of the route")
	}
	if l := r.RateLimit; l.Requests == 0 && l.Burst > 0 {
		report(at+".rate_limit.burst", l.Burst, "has no effect without requests")
	}
	if s := &r.Sticky; !s.Enabled && (s.Strict || s.Learns()) {
		report(at+".sticky.enabled", false, "cannot be used with strict or learn, which need sessions")
	}
}

func hasOtherPlaceholder(text, known string) bool {
	return strings.ContainsAny(strings.ReplaceAll(text, known, ""), "{}")
}

func hasControl(text string) bool { return strings.ContainsFunc(text, unicode.IsControl) }

func (f *Files) check(report option.Report, at string) {
	if f.Root != "" && !filepath.IsAbs(f.Root) {
		report(at+".root", f.Root, `must be the whole path of a directory, as in "/srv/shop/public"`)
	}
	for _, prefix := range f.AccelRedirect.Names() {
		if !strings.HasPrefix(prefix, "/") || !filepath.IsAbs(f.AccelRedirect[prefix]) {
			report(at+".accel_redirect", prefix, `must map a prefix to the whole path of a directory, as in { "/protected/" = "/srv/shop/private" }`)
		}
	}
}

func (f *FastCGI) check(report option.Report, at string) {
	if len(f.Scripts) == 0 || strings.ContainsAny(f.Scripts[0], `*?[\`) {
		report(at+".scripts", f.Scripts, `must begin with the script that gets all other requests, without a wildcard, as in ["/index.php"]`)
	}
	for _, script := range f.Scripts {
		if _, err := path.Match(script, ""); err != nil || script == "/" || path.Clean("/"+script) != script || hasControl(script) {
			report(at+".scripts", script, `must be the path of a script below files.root, as in "/index.php" or "/wp-admin/*.php"`)
		}
	}
	for _, name := range f.Params.Names() {
		if !option.IsToken(name) || strings.ContainsRune(f.Params[name], 0) {
			report(at+".params", nil, option.Text(name)+" must be the name of a variable, as in APP_ENV, with a value without zero bytes")
		}
	}
}

func (r *Respond) check(report option.Report, at string) {
	redirects := slices.Contains([]int{301, 302, 303, 307, 308}, r.Status)
	switch {
	case r.Status == http.StatusResetContent, r.Status == http.StatusPartialContent, r.Status == http.StatusNotModified:
		report(at+".status", r.Status, "cannot be the response to every request")
	case redirects && r.Location == "":
		report(at+".status", r.Status, "needs a location")
	case !redirects && r.Location != "":
		report(at+".location", r.Location, "needs the status 301, 302, 303, 307 or 308")
	case hasControl(r.Location), strings.Contains(r.Location, " "), hasOtherPlaceholder(r.Location, TargetPlaceholder):
		report(at+".location", r.Location, `must be a URL or a path, in which {target} may stand for the request's path and query, as in "https://shop.example.com{target}"`)
	}
	before, _, found := strings.Cut(r.Location, TargetPlaceholder)
	if before = strings.TrimRight(before, "/"); found && (before == "" || strings.HasSuffix(before, ":")) {
		report(at+".location", r.Location, "needs a host or a path before {target}: a request could choose the host otherwise")
	}
}

// fixedHeaders frame a message, or belong to one connection or to the proxy.
var fixedHeaders = []string{
	"connection", "content-length", "expect", "keep-alive", "rondel-request-id", "rondel-session", "te", "transfer-encoding", "upgrade",
}

// Check reports every rule that the block breaks.
func (h *Headers) Check(report option.Report, at string) {
	checkHeaders(h.Request, report, at+".request")
	checkHeaders(h.Response, report, at+".response")
	known := []string{"", "domain", "expires", "httponly", "max-age", "partitioned", "path", "priority", "samesite", "secure"}
	for attribute := range strings.SplitSeq(h.Cookies, ";") {
		name, _, _ := strings.Cut(attribute, "=")
		if hasControl(attribute) || !slices.Contains(known, strings.ToLower(strings.TrimSpace(name))) {
			report(at+".cookies", h.Cookies, `must be attributes of cookies, as in "Secure; SameSite=Lax"`)
			return
		}
	}
}

// checkHeaders reports names alone, because values may be credentials.
func checkHeaders(headers option.Map, report option.Report, at string) {
	seen := map[string]bool{}
	for _, name := range headers.Names() {
		lower, value, rule := strings.ToLower(name), headers[name], ""
		switch stem, wild := strings.CutSuffix(lower, "*"); {
		case !option.IsToken(stem) || strings.Contains(stem, "*"):
			rule = "must be the name of a header, as in X-Frame-Options"
		case wild && value != "":
			rule = `ends with "*", so it can only remove headers: its value must be ""`
		case hasControl(value):
			rule = "must have a value of one line, without control characters"
		case slices.Contains(fixedHeaders, lower), lower == "host" && value == "":
			rule = "is a header that the proxy writes itself"
		case seen[lower]:
			rule = "is given twice"
		}
		if seen[lower] = true; rule != "" {
			report(at, nil, option.Text(name)+" "+rule)
		}
	}
}
