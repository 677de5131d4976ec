package route

import (
	"net/url"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/option"
)

// Rest returns what follows a Match's Prefix in a path: decoded, cleaned, and without a first slash.
func Rest(path []byte, prefix string) string {
	return strings.TrimPrefix(strings.TrimPrefix(string(CleanPath(path)), prefix), "/")
}

// Rewritten returns the target that a request with this rest and query gets instead of its own.
func (r *Route) Rewritten(rest, query string) []byte {
	target := asPath(expandRest(r.Rewrite, rest))
	if path, own, _ := strings.Cut(target, "?"); rest == "" && query != "" { // "/?id=a" keeps its id
		kept := slices.DeleteFunc(strings.Split(own, "&"), func(p string) bool {
			return strings.HasSuffix(p, "=") && strings.Contains(r.Rewrite, p+RestPlaceholder)
		})
		target = path + "?" + strings.Join(kept, "&")
	}
	return addQuery([]byte(target), query)
}

// RewritesToOnePath reports whether all of the route's requests get the same path.
func (r *Route) RewritesToOnePath() bool {
	path, _, _ := strings.Cut(r.Rewrite, "?")
	return path != "" && !strings.Contains(path, RestPlaceholder)
}

// IsMainScript reports whether a cleaned path begins with the script that gets all other requests.
func (r *Route) IsMainScript(path string) bool { return covers(r.mainScript(""), []byte(path)) }

// expandRest replaces RestPlaceholder, escaped for its place. In a path it begins a segment unless
// isInName, so that it can never continue a host's name.
func expandRest(template, rest string) string {
	var out string
	for {
		text, after, found := strings.Cut(template, RestPlaceholder)
		if out += text; !found {
			return out
		}
		_, fragment, _ := strings.Cut(out, "#")
		switch {
		case strings.Contains(out, "?"), strings.Contains(fragment, "="):
			out += url.QueryEscape(rest)
		case isInName(out):
			out += EscapePath([]byte("/" + rest))[1:]
		case rest != "":
			out = strings.TrimSuffix(out, "/") + EscapePath([]byte("/"+rest))
		}
		if template = after; strings.HasSuffix(out, "/") { // two slashes would begin a host
			template = strings.TrimPrefix(template, "/")
		}
	}
}

// isInName reports whether a URL or path ends in the beginning of a name, such as "/user-".
func isInName(location string) bool {
	if _, afterScheme, found := strings.Cut(location, "//"); found {
		location = afterScheme
	}
	return strings.Contains(location, "/") && (strings.HasSuffix(location, "-") || strings.HasSuffix(location, "_"))
}

// GuardsOf returns the routes that restrict a path to which r has rewritten a request, in any reading, and
// the paths about which their servers have to decide.
func (t *Table[T]) GuardsOf(host, path []byte, r *Route) ([]T, []Alias[T]) {
	if !t.restricts {
		return nil, nil
	}
	s := guardSearch[T]{table: t, host: Hostname(host), chosen: &entry[T]{route: r, script: r.mainScript("")}, rewritten: true}
	s.readAll("", path)
	return s.found, s.aliases
}

func (r *Route) checkRewrite(report option.Report, at string) {
	path, _, _ := strings.Cut(r.Rewrite, "?")
	switch {
	case r.Rewrite == "":
	case !strings.HasPrefix(path, "/"), strings.HasPrefix(path, "//"), dotSegments([]byte(path)) > 0,
		hasControl(r.Rewrite), strings.ContainsAny(r.Rewrite, " #"), hasOtherPlaceholder(r.Rewrite, RestPlaceholder):
		report(at, r.Rewrite, `must be a path, in which {rest} may stand for what follows the route's path, as in "/doku.php?id={rest}"; for a redirect, use respond`)
	case r.StripPrefix:
		report(at, r.Rewrite, "cannot be used with strip_prefix: {rest} already lacks the prefix")
	case r.Respond.Status != 0:
		report(at, r.Rewrite, "has no effect, because respond answers all requests of the route")
	}
}
