package nginx

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/api/unit"
	"github.com/rondel-project/rondel/command/convert/draft"
)

// bodyLimit is a client_max_body_size as Rondel writes it, or "" for no limit.
type bodyLimit string

func (l bodyLimit) isBelow(other bodyLimit) bool { return l.bytes() < other.bytes() }

func (l bodyLimit) bytes() int64 {
	if size, err := unit.ParseSize(string(l)); err == nil && size > 0 {
		return size
	}
	return math.MaxInt64
}

// maxBody returns the limit in force.
func (s *scope) maxBody() bodyLimit {
	d := s.last("client_max_body_size")
	if d == nil {
		return "1MiB"
	}
	size, _ := formatSize(d.Arg(0)) // readKept has reported an error
	return bodyLimit(size)
}

// limitedBy applies a location's limit. nginx checks it whenever it has chosen a location by the path, so not for a
// named location, and not before a server's own return.
func (r request) limitedBy(l *scope) request {
	if limit := l.maxBody(); !strings.HasPrefix(l.path, "@") && limit.isBelow(r.maxBody) {
		r.maxBody = limit
	}
	return r
}

// checkUnsizedBodies reports an application's location whose limit is not the route's. nginx compares a body that has
// no Content-Length only with the limit of the location that reads it.
func checkUnsizedBodies(r request) []draft.Note {
	l := r.scope.location()
	if l.maxBody() == r.maxBody {
		return nil
	}
	const text = "the limit for a body without Content-Length is %s, where nginx has %s: give this location and those that lead to it the same client_max_body_size"
	return []draft.Note{note(l.d, fmt.Sprintf(text, cmp.Or(r.maxBody, "none"), cmp.Or(l.maxBody(), "none")))}
}

// A route's buffer is also for responses. A smaller one would slow them down, and nginx keeps no more of one than the largest.
const smallestBuffer, largestBuffer bodyLimit = "1MiB", "1GiB"

// addBuffer has a route read a whole body before its application gets any of it, as nginx does by default.
func addBuffer(r request, a *answer, pass *directive) {
	sendsChunks := r.scope.last("proxy_http_version").Arg(0) == "1.1" // otherwise nginx has to buffer them
	switch {
	case r.scope.last("proxy_request_buffering").Arg(0) == "off" && sendsChunks:
	case largestBuffer.isBelow(r.maxBody):
		a.Notes = append(a.Notes, remark(pass, "bodies are streamed, because they may exceed "+string(largestBuffer)+": if the application needs them whole, set buffer in the route"))
	case r.maxBody.isBelow(smallestBuffer):
		a.Buffer = string(smallestBuffer)
	default:
		a.Buffer = string(r.maxBody)
	}
}

// checkHeadersOfLimit reports a header that nginx sends with its 413, if the request gets a route with other headers.
func (a *answer) checkHeadersOfLimit() {
	isPreflight := slices.Equal(a.When.Raw[draft.Method], draft.List{"OPTIONS"}) // it has no body, and mostly a block with headers of its own
	if d := firstLostHeader(a.first, a.from); d != nil && a.MaxBody != "" && !isPreflight {
		a.Notes = append(slices.Clip(a.Notes), note(d, fmt.Sprintf("the error for a body that is too large lacks this header: add it to the block of line %d", a.from.d.Line)))
	}
}

// noteLimitOfRedirect says that redirect_https has no limit, unlike the routes that it replaces. Keeping those routes would be
// worse, because a route that is added later would then be open for HTTP.
func (c *converter) noteLimitOfRedirect(plain *side) {
	const text = "redirect_https also redirects a request whose body is too large for this location, and the limit for HTTPS then decides"
	for _, z := range plain.zones {
		for _, r := range z.Rules {
			if r.MaxBody != "" {
				c.out.Notes = append(c.out.Notes, draft.Note{Place: r.At, Text: text, Minor: true})
			}
		}
	}
}
