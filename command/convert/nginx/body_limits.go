package nginx

import (
	"math"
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

// checkUnsizedBodies reports an application's location whose limit is not the route's. nginx compares a body without a length only with that one.
func checkUnsizedBodies(r request) []draft.Note {
	l := r.scope.location()
	if l.maxBody() == r.maxBody {
		return nil
	}
	const text = "a body without Content-Length gets the same limit as others, where nginx applies only that of this location: " +
		"give this location and those that lead to it the same client_max_body_size"
	return []draft.Note{note(l.d, text)}
}

// highestBuffer is the default of proxy.limits.buffer, above which a buffered request would get 413.
const highestBuffer bodyLimit = "1GiB"

// addBuffer has a route read a whole body before its application gets any of it, as nginx does by default.
func addBuffer(r request, a *answer, pass *directive) {
	switch {
	case r.scope.last("proxy_request_buffering").Arg(0) == "off":
	case highestBuffer.isBelow(r.maxBody):
		a.Notes = append(a.Notes, remark(pass, "bodies are streamed, because they may exceed "+string(highestBuffer)+": if the application needs them whole, set buffer in the route"))
	default:
		a.Buffers = true
	}
}

// noteLimitOfRedirect is for the routes that redirect_https replaces. Only those routes could keep their limit. But unlike that
// option, they would not cover the paths of routes that are added later.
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
