package route

import (
	"net/url"
	"strings"
)

// LocationFor returns the Location for a request's target, which has no spaces, control characters
// or "#". Wherever the target stands, it adds no parameter to those that the option has.
func (r *Respond) LocationFor(target string) []byte {
	if target == "*" {
		target = "/"
	}
	var out []byte
	for rest := r.Location; ; {
		text, after, found := strings.Cut(rest, TargetPlaceholder)
		if out = append(out, text...); !found {
			return out
		}
		before := r.Location[:len(r.Location)-len(after)]
		_, fragment, _ := strings.Cut(before, "#")
		upToFragment, _, _ := strings.Cut(after, "#")
		switch {
		case strings.Contains(before, "?"), strings.Contains(fragment, "="): // it is the value of a parameter
			out = append(out, url.QueryEscape(target)...)
		case strings.Contains(upToFragment, "?"): // the option's query replaces the request's
			path, _, _ := strings.Cut(target, "?")
			out = append(out, path...)
		default:
			out = append(out, target...)
		}
		rest = after
	}
}
