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
	if size, ok := formatSize(s.last("client_max_body_size").Arg(0)); ok { // readKept has reported an invalid one
		return bodyLimit(size)
	}
	return "1MiB"
}

// limitedBy applies a location's limit. nginx checks it whenever it has chosen a location by the path, so not for a
// named location, and not before a server's own return.
func (r request) limitedBy(l *scope) request {
	if limit := l.maxBody(); !strings.HasPrefix(l.path, "@") && limit.isBelow(r.maxBody) {
		r.maxBody = limit
	}
	return r
}

// chunkedLimit returns the limit for a body without Content-Length. nginx compares that only with the limit of the location that reads it.
func (r request) chunkedLimit() bodyLimit {
	return cmp.Or(r.scope.location().maxBody(), draft.HighestLimit)
}

// mergeChunkedLimits gives a route the limit of its fallback's service. If it has scripts of its own, it gets the lower one.
func (a *answer) mergeChunkedLimits(d *directive, second answer) {
	own, other := bodyLimit(a.ChunkedBody), bodyLimit(second.ChunkedBody)
	if own == "" || other.isBelow(own) {
		a.ChunkedBody, a.reader = second.ChunkedBody, second.reader
	}
	if own != "" && own != other {
		const text = "a body without Content-Length is limited to %s for the scripts of both this location and that of line %d: give both the same client_max_body_size"
		a.Notes = append(a.Notes, note(d, fmt.Sprintf(text, a.ChunkedBody, second.At.Line)))
	}
}

// checkPageForChunkedBody reports an error_page for 413 that nginx and the route may not agree on. The route has that of the first
// location, if it has a limit. For a chunked body, nginx takes that of the location that reads it.
func (a *answer) checkPageForChunkedBody() {
	if a.Service == "" || a.ChunkedBody == draft.HighestLimit {
		return
	}
	own, readers := a.first.errorPage(413), a.reader.errorPage(413)
	if a.MaxBody == "" {
		own = nil
	}
	if own != readers && (own == nil || readers == nil || !slices.Equal(own.Args, readers.Args)) {
		const text = "a body without Content-Length that is too large gets another error page: give the locations of lines %d and %d the same error_page and client_max_body_size"
		a.Notes = append(slices.Clip(a.Notes), note(cmp.Or(readers, own), fmt.Sprintf(text, a.first.location().d.Line, a.reader.location().d.Line)))
	}
}

// checkHeadersOfLimit reports a header that nginx sends with its 413, and the route does not. nginx takes those of the first
// location, and the proxy those of the route's files.
func (a *answer) checkHeadersOfLimit() {
	isPreflight := slices.Equal(a.When.Raw[draft.Method], draft.List{"OPTIONS"}) // it has no body, and mostly a block with headers of its own
	if a.MaxBody == "" || isPreflight {
		return
	}
	lost, remedy := firstLostHeader(a.first, a.from), fmt.Sprintf("add it to the block of line %d", a.from.d.Line)
	for _, d := range a.first.all("add_header") {
		if value, isSet := a.FileHeaders[headerName(a.FileHeaders, d.Arg(0))]; lost == nil && isSet && value == "" && d.Arg(2) == "always" {
			lost, remedy = d, "give the location of the files the same line"
		}
	}
	if lost != nil {
		a.Notes = append(slices.Clip(a.Notes), note(lost, "the error for a body that is too large lacks this header: "+remedy))
	}
}

// noteLimitOfRedirect says that redirect_https has no limit, unlike the routes that it replaces. Keeping those routes would be
// worse, because a route that is added later would then be open for HTTP.
func (c *converter) noteLimitOfRedirect(plain *side) {
	const text = "redirect_https also redirects a request whose body is too large for this location, and the limit for HTTPS then decides"
	for _, z := range plain.zones {
		for _, r := range z.Rules {
			if r.MaxBody != "" {
				c.conv.log.Add(draft.Note{Place: r.At, Text: text, Minor: true})
			}
		}
	}
}
