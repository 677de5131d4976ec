package route

import (
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/rondel-project/rondel/agent/internal/option"
)

// OddNames stands for the headers whose names have an underscore, or any other punctuation than hyphens.
const OddNames = "*_*"

// Headers changes headers. An empty value removes a header, and its name may then end with "*".
type Headers struct {
	Request  option.Map `opt:"request,reload" secret:"value"`
	Response option.Map `opt:"response,reload"`
	// Cookies are attributes for the application's cookies that lack them.
	Cookies string `opt:"cookies,reload"`
	// Charset is added to the Content-Type of text that has none.
	Charset string `opt:"charset,reload"`
	// Locations maps beginnings of the URLs in the application's Location and Refresh to what the client gets instead.
	Locations option.Map `opt:"locations,reload"`
}

// Respond is the response to all requests of a route, unless Status is 0.
type Respond struct {
	Status   int    `opt:"status" rule:"200..599|0" path:"protects" block:"needs"`
	Location string `opt:"location"`
	// Body replaces the name of the status, unless it is empty.
	Body string `opt:"body"`
	// HasBody says that the configuration has a Body, which counts also if it is empty.
	HasBody bool
}

// maxBody limits Respond.Body.
const maxBody = 64 << 10

// RateLimit limits each client of a route to so many Requests Per period, unless Requests is 0.
type RateLimit struct {
	Requests int           `opt:"requests" rule:"0..1000000" path:"protects" block:"needs"`
	Per      time.Duration `opt:"per" default:"1s" rule:"1ms..24h"`
	// Burst is how many requests may come at once. 0 means Requests.
	Burst int `opt:"burst" rule:"0..100000"`
	// Cluster counts a client's requests to all agents together.
	Cluster bool `opt:"cluster"`
}

// NeedsService reports whether the route is incomplete without an instance. A route with files
// uses the service of its own name if there is one, but does not need it.
func (r *Route) NeedsService() bool {
	return r.Respond.Status == 0 && (r.Files.Root == "" || r.ExpectsService || r.Service != r.Name)
}

// checkSteps checks the options for what happens before a request reaches an instance.
func (r *Route) checkSteps(report option.Report, at string) {
	captures := r.checkMatching(report, at)
	r.Files.check(report, at+".files")
	r.checkTry(report, at+".files.try", captures)
	r.FastCGI.check(report, at+".fastcgi")
	r.Headers.Check(report, at+".headers")
	r.Respond.check(report, at+".respond", captures)
	r.BasicAuth.check(report, at+".basic_auth")
	r.ForwardAuth.check(report, at+".forward_auth")
	r.checkRewrite(report, at+".rewrite", captures)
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

func hasOtherPlaceholder(text string, known ...string) bool {
	for _, placeholder := range known {
		text = strings.ReplaceAll(text, placeholder, "")
	}
	return strings.ContainsAny(text, "{}")
}

func hasControl(text string) bool { return strings.ContainsFunc(text, unicode.IsControl) }

func (r *Respond) check(report option.Report, at string, captures int) {
	redirects := slices.Contains([]int{301, 302, 303, 307, 308}, r.Status)
	switch {
	case r.Status == http.StatusResetContent, r.Status == http.StatusPartialContent, r.Status == http.StatusNotModified:
		report(at+".status", r.Status, "cannot be the response to every request")
	case redirects && r.Location == "":
		report(at+".status", r.Status, "needs a location")
	case !redirects && r.Location != "":
		report(at+".location", r.Location, "needs the status 301, 302, 303, 307 or 308")
	case len(r.Body) > maxBody:
		report(at+".body", nil, "is longer than 64KiB: serve a file instead")
	case r.Body != "" && r.Status == http.StatusNoContent:
		report(at+".body", nil, "cannot be sent with the status 204")
	case lacksCapture(r.Location, captures) != "":
		report(at+".location", r.Location, lacksCapture(r.Location, captures))
	default:
		checkLocation(r.Location, report, at+".location")
	}
}

// fixedHeaders frame a message, or belong to one connection or to the proxy.
var fixedHeaders = []string{
	"connection", "content-length", "expect", "keep-alive", "rondel-request-id", "rondel-request-key", "rondel-session", "te", "transfer-encoding", "upgrade",
}

// Check reports every rule that the block breaks.
func (h *Headers) Check(report option.Report, at string) {
	checkHeaders(h.Request, report, at+".request")
	checkHeaders(h.Response, report, at+".response")
	if h.Charset != "" && !option.IsToken(h.Charset) {
		report(at+".charset", h.Charset, `must be the name of a character set, as in "utf-8"`)
	}
	for _, old := range h.Locations.Names() {
		isURL := func(text string) bool {
			return (strings.HasPrefix(text, "/") || strings.Contains(text, "://")) && !hasControl(text) && !strings.Contains(text, " ")
		}
		if !isURL(old) || !isURL(h.Locations[old]) {
			report(at+".locations", old, `must map the beginning of a URL or path to another, as in { "http://app:3000/" = "/" }`)
		}
	}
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
		case !option.IsToken(stem) || strings.Contains(stem, "*") && name != OddNames:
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
