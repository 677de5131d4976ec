package route

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rondel-project/rondel/agent/internal/option"
)

// Redirect returns the Location for a request's target and its parts. It returns false if the request has no
// host for HostPlaceholder, or if its captures would lead out of the location's path.
func (r *Respond) Redirect(target string, p Parts) (location []byte, ok bool) {
	template := r.Location
	if strings.Contains(template, HostPlaceholder) {
		if !option.IsHost(p.Host) && !option.IsAddress(strings.Trim(p.Host, "[]")) || strings.Contains(p.Host, "%") {
			return nil, false
		}
		template = strings.ReplaceAll(template, HostPlaceholder, p.Host)
	}
	template, keepsQuery := cutQueryPlaceholder(template)
	if pathPlaceholder.MatchString(template) {
		var dropsQuery bool
		template, dropsQuery = strings.CutSuffix(template, "?")
		keepsQuery = !dropsQuery
	}
	expanded := Respond{Location: p.expand(template)}
	if climbs(expanded.Location) && !climbs(template) {
		return nil, false
	}
	if !keepsQuery || strings.Contains(template, TargetPlaceholder) {
		return expanded.LocationFor(target), true
	}
	_, query, _ := strings.Cut(asPath(target), "?")
	return addQuery([]byte(expanded.Location), query), true
}

// cutQueryPlaceholder removes a final QueryPlaceholder with the character before it.
func cutQueryPlaceholder(location string) (string, bool) {
	if before, found := strings.CutSuffix(location, "?"+QueryPlaceholder); found {
		return before, true
	}
	return strings.CutSuffix(location, "&"+QueryPlaceholder)
}

// climbs reports whether the path of a URL has a ".." segment.
func climbs(location string) bool {
	if end := strings.IndexAny(location, "?#"); end >= 0 {
		location = location[:end]
	}
	return Climbs([]byte(location))
}

// beginsPath matches a location whose host is settled, so that a later colon, as in "/wiki:", is part of its path.
var beginsPath = regexp.MustCompile(`^(https?://[^/\\]+)?/[^/\\]`)

func checkLocation(location string, report option.Report, at string) {
	written := location
	location = targetGroup.ReplaceAllString(location, "{1}") // the same rules hold for both kinds of group
	plain, _ := cutQueryPlaceholder(pathPlaceholder.ReplaceAllString(location, ""))
	if hasControl(plain) || strings.Contains(plain, " ") || hasOtherPlaceholder(plain, TargetPlaceholder, HostPlaceholder) {
		report(at, written, `must be a URL or a path, in which {target} may stand for the request's path and query, and {rest} for what follows the route's path, as in "https://shop.example.com{target}"; there are also {host}, {path}, captures such as {1}, and a final ?{query}`)
	}
	before, _, found := strings.Cut(plain, TargetPlaceholder)
	if before = strings.TrimRight(before, "/"); found && (before == "" || strings.HasSuffix(before, ":")) {
		report(at, written, "needs a host or a path before {target}: a request could choose the host otherwise")
	}
	if first := pathPlaceholder.FindStringIndex(location); first != nil && !strings.HasPrefix(location, PathPlaceholder) {
		before = location[:first[0]]
		if !isInPath(before) && !strings.ContainsAny(before, "?#") && (strings.HasSuffix(before, ".") || isInName(before)) {
			report(at, written, "cannot have "+location[first[0]:first[1]]+" in its host")
		}
		stem := strings.TrimRight(before, `/\`)
		mayEndScheme := strings.HasSuffix(stem, ":") && !beginsPath.MatchString(stem)
		if before != "/" && (stem == "" || mayEndScheme) && !strings.ContainsAny(stem, "?#") {
			report(at, written, "needs a host or a path before "+location[first[0]:first[1]]+": a request could choose the host otherwise")
		}
	}
}

// LocationFor returns the Location for a request's target, which has no spaces, control characters
// or "#". Wherever the target stands, it repeats no parameter that the option has.
func (r *Respond) LocationFor(target string) []byte {
	if target == "*" {
		target = "/"
	}
	var out []byte
	var moved string // the request's query, if it has to follow that of the option
	for rest := r.Location; ; {
		text, after, found := strings.Cut(rest, TargetPlaceholder)
		if out = append(out, text...); !found {
			return addQuery(out, moved)
		}
		before := r.Location[:len(r.Location)-len(after)]
		_, fragment, _ := strings.Cut(before, "#")
		upToFragment, _, _ := strings.Cut(after, "#")
		switch {
		case strings.Contains(before, "?"), strings.Contains(fragment, "="): // it is the value of a parameter
			out = append(out, url.QueryEscape(target)...)
		case strings.Contains(upToFragment, "?"):
			var path string
			path, moved, _ = strings.Cut(asPath(target), "?")
			out = append(out, path...)
		default:
			out = append(out, asPath(target)...)
		}
		rest = after
	}
}

// asPath returns a target that stays below the path before it, and can be part of a URL.
func asPath(target string) string {
	if path, _, _ := strings.Cut(target, "?"); Climbs([]byte(path)) {
		target = EscapePath(CleanPath([]byte(path))) + target[len(path):]
	}
	return escapeForURL(target)
}

// escapeForURL escapes the bytes that a URL must not have. Browsers take a backslash for a slash.
func escapeForURL(target string) string {
	var out []byte
	for _, b := range []byte(target) {
		if b >= utf8.RuneSelf || strings.IndexByte(`"<>\`, b) >= 0 {
			out = fmt.Appendf(out, "%%%02X", b)
		} else {
			out = append(out, b)
		}
	}
	return string(out)
}

// addQuery adds to the query of a location those parameters whose names it does not have.
func addQuery(location []byte, query string) []byte {
	if query == "" {
		return location
	}
	head, fragment, hasFragment := strings.Cut(string(location), "#")
	head, own, _ := strings.Cut(head, "?")
	taken, kept := parameterNames(own), strings.FieldsFunc(own, func(r rune) bool { return r == '&' })
	for parameter := range strings.SplitSeq(query, "&") {
		if parameter != "" && !slices.ContainsFunc(parameterNames(parameter), func(name string) bool { return slices.Contains(taken, name) }) {
			kept = append(kept, parameter)
		}
	}
	out := head + "?" + strings.Join(kept, "&")
	if hasFragment {
		out += "#" + fragment
	}
	return []byte(out)
}

var separators = strings.NewReplacer("_", "", "+", "")

// parameterNames returns the names in a query, folded and without separators. Some frameworks also split at ";".
func parameterNames(query string) (names []string) {
	for parameter := range strings.FieldsFuncSeq(query, func(r rune) bool { return r == '&' || r == ';' }) {
		name, _, _ := strings.Cut(parameter, "=")
		folded := foldParameter(nil, decodeParameter([]byte(name)))
		names = append(names, strings.ToLower(separators.Replace(string(folded))))
	}
	return names
}
