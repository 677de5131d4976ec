package draft

import (
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/api/unit"
)

// share moves what routes have in common into the proxy's section.
func (b *builder) share() {
	var answering, forwarding []*route
	for _, r := range b.routes {
		if r.Status < 400 {
			answering = append(answering, r)
		}
		if r.Service != "" {
			forwarding = append(forwarding, r)
		}
	}
	if !b.Proxy.RedirectHTTPS { // its redirects would get them too
		b.Proxy.response = mostShared(answering)
	}
	b.Proxy.request = common(forwarding, func(r *route) map[string]string { return r.Request })
	b.Proxy.hidden = commonHidden(forwarding)
	withBody := slices.DeleteFunc(slices.Clone(answering), func(r *route) bool { return r.Status >= 300 })
	if len(withBody) > 0 && !slices.ContainsFunc(withBody, func(r *route) bool { return r.Charset != withBody[0].Charset }) {
		b.Proxy.charset = withBody[0].Charset
	}
	b.Proxy.maxBody = usualMaxBody(answering)
	b.Proxy.allBuffers = roomForBuffers(forwarding)
}

// roomForBuffers returns a limit for all buffers together that holds 1,024 of the largest, since nginx has no such limit.
// It returns "" if the default does.
func roomForBuffers(routes []*route) string {
	const count, byDefault = 1024, 1 << 30
	var largest int64
	for _, r := range routes {
		size, _ := unit.ParseSize(r.Buffer) // 0 without one
		largest = max(largest, size)
	}
	if largest*count <= byDefault {
		return ""
	}
	return unit.FormatSize(largest * count)
}

// usualMaxBody returns the limit that most routes have, or none if a service gets bodies of any size.
func usualMaxBody(routes []*route) string {
	counts, usual := map[string]int{}, ""
	for _, r := range routes {
		if r.MaxBody == "" && r.Service != "" {
			return ""
		}
		counts[r.MaxBody]++
	}
	for _, limit := range sortedKeys(counts) {
		if counts[limit] > counts[usual] || usual == "" && counts[limit] == counts[""] { // a limit wins a tie with none
			usual = limit
		}
	}
	return usual
}

// mostShared returns the response headers that save the most lines in the proxy's section. A route that lacks one of
// them needs a line to do without.
func mostShared(routes []*route) map[string]string {
	headers := func(r *route) map[string]string { return r.Response }
	counts, most := map[[2]string]int{}, [2]string{}
	for _, r := range routes {
		for _, name := range sortedKeys(r.Response) {
			header := [2]string{name, r.Response[name]}
			if counts[header]++; counts[header] > counts[most] && header[1] != "" && name != "Content-Type" {
				most = header
			}
		}
	}
	var having []*route
	for _, r := range routes {
		if has(r.Response, most[0], most[1]) {
			having = append(having, r)
		}
	}
	if shared := common(having, headers); len(shared)*(len(having)-1) > len(routes)-len(having) {
		return shared
	}
	return common(routes, headers)
}

// common returns the headers that several routes all have, except for those that describe one response.
func common(routes []*route, headers func(*route) map[string]string) map[string]string {
	if len(routes) < 2 {
		return nil
	}
	shared := maps.Clone(headers(routes[0]))
	for _, r := range routes {
		maps.DeleteFunc(shared, func(name, value string) bool {
			return name == "Host" || name == "Content-Type" || !has(headers(r), name, value)
		})
	}
	return shared
}

// commonHidden returns the headers that all these routes hide.
func commonHidden(routes []*route) (names []string) {
	for i, r := range routes {
		if i == 0 {
			names = slices.Clone(r.Hidden)
		}
		names = slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(r.Hidden, name) })
	}
	return names
}

// hiding returns headers that also remove these names, unless they give one a value.
func hiding(headers map[string]string, names []string) map[string]string {
	all := map[string]string{}
	for _, name := range names {
		all[name] = ""
	}
	for name, value := range headers {
		maps.DeleteFunc(all, func(other, _ string) bool { return strings.EqualFold(other, name) })
		all[name] = value
	}
	return all
}

// inherits reports whether a route may get the proxy's response headers. An error may get some that it lacks.
func (r *route) inherits(p *Proxy) bool {
	for name, value := range p.response {
		if !has(r.Response, name, value) && (r.Status < 400 || r.Response[name] != "") {
			return false
		}
	}
	return true
}

// without returns the headers that the proxy does not set already.
func without(headers, shared map[string]string) map[string]string {
	own := maps.Clone(headers)
	maps.DeleteFunc(own, func(name, value string) bool { return has(shared, name, value) })
	return own
}

func has(headers map[string]string, name, value string) bool {
	other, ok := headers[name]
	return ok && other == value
}
