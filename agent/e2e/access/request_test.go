package access

import (
	"fmt"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"
)

// The networks of the clients. Their addresses appear only in X-Forwarded-For.
var (
	office  = netip.MustParsePrefix("10.0.0.0/8")
	outside = netip.MustParsePrefix("100.64.0.0/10")
	banned  = netip.MustParsePrefix("172.16.0.0/12")
)

const (
	passwordFile    = "ann:{PLAIN}right\n"
	rightPassword   = "Authorization: Basic YW5uOnJpZ2h0"
	wrongPassword   = "Authorization: Basic YW5uOndyb25n"
	userCookie      = "Cookie: sso=user"
	adminCookie     = "Cookie: sso=admin"
	preflightHeader = "Access-Control-Request-Method: POST"
)

// request is a request of a new client.
type request struct {
	method, host string
	path, query  string   // as they are sent
	sent         string   // the target of the request whose name this is, once it is judged
	headers      []string // whole lines
	network      netip.Prefix
	repeated     bool // the client has just sent the same request, which has used up its rate limits
}

func (r request) has(header string) bool { return slices.Contains(r.headers, header) }

func (r request) target() string { return strings.TrimSuffix(r.path+"?"+r.query, "?") }

// at returns the same client's request for another path and query.
func (r request) at(path, query string) request {
	r.path, r.query = path, query
	return r
}

func (r request) String() string {
	text := fmt.Sprintf("%s %s%s from %s %q", r.method, r.host, r.target(), r.network, r.headers)
	if r.repeated {
		text += ", sent twice"
	}
	return text
}

// clean decodes a path, and removes dot segments and repeated slashes. A final slash stays.
func clean(sent string) string {
	decoded, _ := url.PathUnescape(sent) // generated paths are valid
	cleaned := path.Clean(decoded)
	if strings.HasSuffix(decoded, "/") && cleaned != "/" {
		cleaned += "/"
	}
	return cleaned
}

// withoutParameters returns a path as servers read it that ignore parameters in segments.
func withoutParameters(name string) string { return segmentParameters.Replace(name) }

var segmentParameters = strings.NewReplacer("/;x/", "/", ";x", "")

// response is what a client got.
type response struct {
	status   int
	location string
	file     string // the file or script that was served, after all links
	page     string // the path that the application got, if that names no file
	query    string // that the script or the application got
	hasQuery bool
	fromApp  bool
}

func parseBody(status int, body string) response {
	r := response{status: status}
	for line := range strings.Lines(body) {
		switch key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " "); key {
		case "file":
			r.file = value
		case "page":
			r.page = value
		case "query":
			r.query, r.hasQuery = value, true
		case "application":
			r.fromApp = true
		}
	}
	return r
}

func (r response) isServed() bool { return r.file != "" || r.page != "" }

// isRefusal reports whether only a rule gives this status. A 404 may also mean a missing file.
func (r response) isRefusal() bool { return slices.Contains([]int{401, 403, 410, 429}, r.status) }

func (r response) String() string {
	text := strings.Join(strings.Fields(fmt.Sprint(r.status, " ", r.location, " ", r.file, " ", r.page)), " ")
	if r.query != "" {
		text += "?" + r.query
	}
	if r.fromApp {
		text += " from the application"
	}
	return text
}
