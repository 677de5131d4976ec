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

// noteLimitOfRedirect is for the routes that redirect_https replaces. They could keep a limit, but then each route that is added
// later would also be open for HTTP.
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
