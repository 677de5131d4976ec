package route

import (
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/internal/option"
)

// UserHeader tells an instance whom BasicAuth has let in.
const UserHeader = "Remote-User"

// BasicAuth lets in the users of an htpasswd file, unless File is "".
type BasicAuth struct {
	File string `opt:"file" path:"protects" block:"needs"`
	// Realm is the name under which browsers remember the password.
	Realm string `opt:"realm" default:"Restricted"`
	// SkipPreflight lets the preflights of CORS pass, which never have credentials.
	SkipPreflight bool `opt:"skip_preflight"`
	// SkipFrom are the networks of clients that need no login.
	SkipFrom []netip.Prefix `opt:"skip_from"`
}

// ForwardAuth lets another server decide about each request, unless URL is "".
type ForwardAuth struct {
	URL string `opt:"url" path:"protects" block:"needs"`
	// Headers are those of the server's response that the instance gets. The defaults are those of
	// oauth2-proxy and Authelia.
	Headers []string `opt:"headers" default:"X-Auth-Request-User,X-Auth-Request-Email,X-Auth-Request-Groups,X-Auth-Request-Preferred-Username,Remote-User,Remote-Email,Remote-Groups,Remote-Name"`
	// RequestHeaders replace those of the request to the server. "" removes one, and values have the placeholders of Headers.Request.
	RequestHeaders option.Map `opt:"request_headers" secret:"value"`
	// SignIn is where a browser is redirected if the server responds with 401.
	SignIn  string        `opt:"sign_in"`
	Timeout time.Duration `opt:"timeout" default:"10s" rule:"10ms..10m"`
	// SkipPreflight lets the preflights of CORS pass, which never have credentials.
	SkipPreflight bool `opt:"skip_preflight"`
	// SkipFrom are the networks of clients that need no login.
	SkipFrom []netip.Prefix `opt:"skip_from"`
}

// NeedsLogin reports whether the route lets in only the users that it has authenticated.
func (r *Route) NeedsLogin() bool { return r.BasicAuth.File != "" || r.ForwardAuth.URL != "" }

// IdentityHeaders returns the headers that an application behind the route may trust, so that no
// client may send them.
func (r *Route) IdentityHeaders() []string {
	if !r.NeedsLogin() {
		return nil
	}
	usual := []string{UserHeader, "X-Remote-User", "X-Forwarded-User", "X-Forwarded-Email", "X-Forwarded-Groups", "X-Forwarded-Preferred-Username", "X-Auth-Request-*"}
	if r.ForwardAuth.URL == "" {
		return usual
	}
	return slices.Concat(usual, r.ForwardAuth.Headers)
}

func (b *BasicAuth) check(report option.Report, at string) {
	if b.File != "" && !filepath.IsAbs(b.File) {
		report(at+".file", b.File, `must be the whole path of an htpasswd file, as in "/etc/rondel/htpasswd"`)
	}
	if hasControl(b.Realm) || strings.ContainsAny(b.Realm, `"\`) {
		report(at+".realm", b.Realm, "must have no quotes, backslashes or control characters")
	}
}

func (f *ForwardAuth) check(report option.Report, at string) {
	if u, err := url.Parse(f.URL); f.URL != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil) {
		report(at+".url", nil, `must be an http or https URL without a password, as in "http://127.0.0.1:4180/oauth2/auth"`)
	}
	for _, name := range f.Headers {
		if lower := strings.ToLower(name); !option.IsToken(name) || strings.Contains(name, "*") || slices.Contains(fixedHeaders, lower) || lower == "host" || lower == "cookie" {
			report(at+".headers", name, `must be the name of a header that says who the user is, as in "X-Auth-Request-Email"`)
		}
	}
	checkHeaders(f.RequestHeaders, report, at+".request_headers")
	if checkLocation(f.SignIn, report, at+".sign_in"); lacksCapture(f.SignIn, 0) != "" { // it also serves other routes' requests
		report(at+".sign_in", f.SignIn, "cannot have captures")
	}
}
