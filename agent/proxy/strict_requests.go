package proxy

import (
	"bytes"
	"net/http"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// rejectUnusual applies the option strict_requests. It rejects the requests that rules written for nginx do not expect, since
// nginx rejects nearly all of them before it looks at a site. For example, an application may take the method "Post" for POST.
func (x *exchange) rejectUnusual() verdict {
	if !x.snap.cfg.StrictRequests {
		return proceed
	}
	if string(x.Request.Method) == http.MethodTrace {
		return x.finish(accesslog.EndDone, header.Answer{Status: http.StatusMethodNotAllowed, Text: "TRACE is not allowed"})
	}
	if reason := whyUnusual(x.Request); reason != "" {
		return x.finish(accesslog.EndDone, header.Answer{Status: http.StatusBadRequest, Text: reason})
	}
	return proceed
}

// limitEarly checks the size of a body before the route's rules, as nginx does. So the limit also holds for files and respond.
func (x *exchange) limitEarly() verdict {
	if !x.snap.cfg.StrictRequests || !x.IsTooLarge() {
		return proceed
	}
	x.Headers = x.rt.headersWith(lender{routeEntry: x.rt, isFile: true}, x.Config) // files come first, and the request never reaches the service
	return x.limitBody()
}

// whyUnusual returns the reason to reject a request with 400, or "" if there is none.
func whyUnusual(q *http1.Request) string {
	switch {
	case bytes.ContainsFunc(q.Method, func(r rune) bool { return (r < 'A' || r > 'Z') && r != '-' && r != '_' }):
		return "the method must be in capital letters"
	case !route.IsWellFormed(q.Path):
		return `the path must begin with a slash, and have no invalid escape, no %00 and no ".." above its root`
	case route.HasOddCharacter(q.Path):
		return "the path has a control character, a long s or a Kelvin sign"
	case q.Host != nil && hasEmptyLabel(q.Host):
		return "the host is empty, or has an empty label"
	case namesTwoHosts(q):
		return "the target has another host than the header Host"
	case repeatsSingleHeader(q):
		return "a header that may occur only once is repeated"
	}
	return ""
}

func hasEmptyLabel(host []byte) bool {
	name, _, _ := bytes.Cut(host, []byte(":"))
	return len(name) == 0 || string(name) == "." || bytes.Contains(name, []byte(".."))
}

// namesTwoHosts reports whether the target is a URL whose host is not that of the header. nginx would use each for some of its rules.
func namesTwoHosts(q *http1.Request) bool {
	header := q.Value("host")
	return header != nil && !bytes.EqualFold(withoutUsualPort(header), withoutUsualPort(q.Host))
}

func withoutUsualPort(host []byte) []byte {
	return bytes.TrimSuffix(bytes.TrimSuffix(host, []byte(":80")), []byte(":443"))
}

var singleHeaders = [...]string{
	"authorization", "content-length", "content-range", "expect", "if-match", "if-modified-since", "if-none-match", "if-range", "if-unmodified-since",
}

func repeatsSingleHeader(q *http1.Request) bool {
	var seen [len(singleHeaders)]bool
	for i := range q.Fields.Fields {
		for n, name := range singleHeaders {
			if !http1.EqualFold(q.Fields.Fields[i].Name, name) {
				continue
			}
			if seen[n] {
				return true
			}
			seen[n] = true
		}
	}
	return false
}
