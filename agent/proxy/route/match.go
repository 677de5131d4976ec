package route

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rondel-project/rondel/agent/internal/option"
)

// Hosts returns the route's hosts. A route for any host has one, which is empty.
func (r *Route) Hosts() []string { return strings.Split(r.Host, " ") }

// Paths returns the route's prefixes as they are written.
func (r *Route) Paths() []string { return strings.Split(r.Path, " ") }

// Matches yields each host of the route with each of its paths.
func (r *Route) Matches() iter.Seq2[string, string] {
	return func(yield func(host, path string) bool) {
		for _, host := range r.Hosts() {
			for _, path := range r.Paths() {
				if !yield(host, path) {
					return
				}
			}
		}
	}
}

// normalizeHosts writes the hosts as clients send them: in lower-case ASCII, without a final dot.
func (r *Route) normalizeHosts(report option.Report, at string) {
	if r.Host == "" {
		return
	}
	var hosts []string
	for _, written := range r.Hosts() {
		host, wild := strings.CutPrefix(written, "*.")
		host = option.NormalHost(host)
		switch {
		case written == "" || strings.Contains(written, ","):
			report(at, r.Host, `must be one host name or a list, as in ["example.com", "www.example.com"]`)
			return
		case !option.IsHost(host):
			report(at, written, `must be a host name without scheme or port, as in "shop.example.com" or "*.example.com"`)
			return
		case wild:
			host = "*." + host
		}
		if !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	r.Host = strings.Join(hosts, " ")
}

// StarRule is the rule for a "*" in a path.
const StarRule = `is a prefix, in which "*" matches only itself, except in a final "/*"`

// HasLiteralStar reports whether a path has a "*" that looks like a wildcard and is none.
func (r *Route) HasLiteralStar() bool {
	return slices.ContainsFunc(r.Paths(), func(p string) bool { return strings.Contains(withoutStar(p), "*") })
}

func (r *Route) checkPaths(report option.Report, at string) {
	if slices.ContainsFunc(r.Paths(), func(p string) bool { return !strings.HasPrefix(p, "/") || strings.ContainsAny(p, "?#\t\r\n") }) {
		report(at, r.Path, `must start with a slash and have no "?", "#" or space, as in "/shop"`)
	}
	if r.Protects() && r.HasLiteralStar() { // the rule would protect nothing
		report(at, r.Path, StarRule)
	}
}

// withoutStar returns "/api/" for "/api/*".
func withoutStar(path string) string {
	if strings.HasSuffix(path, "/*") {
		return path[:len(path)-1]
	}
	return path
}

// asSent returns the forms in which clients send a written prefix. Browsers escape bytes outside
// ASCII with capitals, curl with small letters.
func asSent(path string) []string {
	path = withoutStar(path)
	var upper, lower []byte
	for _, b := range []byte(path) {
		if b < utf8.RuneSelf {
			upper, lower = append(upper, b), append(lower, b)
		} else {
			upper, lower = fmt.Appendf(upper, "%%%X", b), fmt.Appendf(lower, "%%%x", b)
		}
	}
	return []string{path, string(upper), string(lower)}
}
