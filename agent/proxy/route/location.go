package route

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"
)

// Redirect returns the Location for a request's target, and for the Rest of its path.
func (r *Respond) Redirect(target, rest string) []byte {
	if !strings.Contains(r.Location, RestPlaceholder) {
		return r.LocationFor(target)
	}
	expanded := Respond{Location: expandRest(r.Location, rest)}
	if strings.Contains(r.Location, TargetPlaceholder) {
		return expanded.LocationFor(target)
	}
	_, query, _ := strings.Cut(asPath(target), "?")
	return addQuery([]byte(expanded.Location), query)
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

// asPath returns a target that stays below the path before it, and has no bytes that a URL must not have.
// Browsers take a backslash for a slash.
func asPath(target string) string {
	if path, _, _ := strings.Cut(target, "?"); Climbs([]byte(path)) {
		target = EscapePath(CleanPath([]byte(path))) + target[len(path):]
	}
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

// parameterNames returns the names in a query, with one spelling for all that frameworks confuse:
// some also split at ";" or ignore case, and PHP reads "a.b[]" as "a_b".
func parameterNames(query string) (names []string) {
	for parameter := range strings.FieldsFuncSeq(query, func(r rune) bool { return r == '&' || r == ';' }) {
		name, _, _ := strings.Cut(parameter, "=")
		var plain []byte
		for rest := []byte(name); len(rest) > 0; {
			b, n := decodeByte(rest)
			if b == 0 || b == '[' && len(plain) > 0 && strings.ContainsAny(string(rest[n:]), "]%") {
				break
			}
			if rest = rest[n:]; !strings.ContainsRune(" +._[]", rune(b)) {
				plain = append(plain, b)
			}
		}
		names = append(names, strings.ToLower(string(plain)))
	}
	return names
}
