package request

import (
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// These limits keep variables that refer to each other from growing without end.
const (
	maxTemplate  = 64 << 10
	maxVariables = 500
)

// Expand replaces the variables in a text by their values or marks.
func (r Request) Expand(text string) string {
	size := 0
	return tmpl.Variable.ReplaceAllStringFunc(text, func(written string) string {
		name := tmpl.NameOf(written)
		value := r.ValueOf(name)
		if size += len(value); size > maxTemplate {
			return tmpl.Unknown(name)
		}
		return value
	})
}

func (r Request) ValueOf(name string) string {
	if value, ok := r.Variables[name]; ok {
		return value
	}
	if r.Conv.IsSpent(r.Scope.Directive) {
		return ""
	}
	inner := r.Set(name, tmpl.Unknown(name)) // for what may refer to itself
	switch name {
	case "uri", "document_uri", "fastcgi_script_name":
		return r.URI
	case "request_uri":
		return tmpl.Target
	case "args", "query_string":
		return r.Query
	case "is_args":
		if r.Query == tmpl.Query {
			return tmpl.IsArgs
		}
		return "?"[:min(len(r.Query), 1)]
	case "host":
		return tmpl.Host
	case "http_host":
		return tmpl.HostHeader
	case "scheme":
		return tmpl.Scheme
	case "https":
		if r.Listener.TLS {
			return "on"
		}
		return ""
	case "ssl_protocol":
		if r.Listener.TLS {
			return "TLS" + tmpl.Unknown(name)
		}
		return ""
	case "ssl_early_data": // the proxy accepts none
		return ""
	case "server_port":
		return r.Listener.Port
	case "server_name":
		return r.Site.ServerName(r.Server)
	case "document_root", "realpath_root":
		return inner.Root()
	case "request_filename":
		if located, file := inner.File(); located.Pattern == r.Pattern {
			return file
		}
	case "1", "2", "3", "4", "5", "6", "7", "8", "9":
		return ""
	}
	if isParameter := strings.HasPrefix(name, "arg_"); isParameter && r.Query == "" {
		return ""
	} else if isParameter && r.Query != tmpl.Query { // the plain mark stands for the client's own
		return tmpl.Uncertain(name)
	}
	if m := r.Site.Maps[name]; m != nil && len(r.Variables) < maxVariables {
		if value, ok := LookUp(inner, m); ok {
			return value
		}
	}
	if isUnset(r, name) {
		return ""
	}
	return tmpl.Unknown(name)
}

// Settled replaces the marks whose values are the same for all these requests.
func (r Request) Settled(template string) string {
	template = strings.ReplaceAll(template, tmpl.Scheme, r.Listener.Scheme())
	if r.Exact {
		template = strings.ReplaceAll(template, tmpl.Path, r.Zone)
	}
	return template
}

// LookUp returns a map's value, if it is the same for all these requests.
func LookUp(r Request, m *site.Map) (string, bool) {
	key := r.Settled(r.KeyOf(m))
	if m.IsOpaque || !tmpl.IsFixed(key) && len(m.Literals)+len(m.Regexes) > 0 {
		return "", false
	}
	if value, ok := m.ByKey[site.LowerASCII(key)]; ok {
		return r.Expand(value), true
	}
	for _, e := range m.Regexes {
		if e.Regex == nil {
			return "", false
		}
		if key != "" && e.Regex.Matches(key) {
			groups := e.Regex.FindStringSubmatch(key)
			return r.Captured(e.Regex, func(n int) string { return groups[n] }).Expand(e.Value), true
		}
	}
	return r.Expand(m.Otherwise), true
}

// BindMaps fixes the keys of the maps that a text is the first to use. nginx keeps their values, whatever a rewrite changes.
func (r Request) BindMaps(text string) Request {
	for _, name := range r.Site.VariablesIn(text) {
		if m := r.Site.Maps[name]; m != nil && !m.IsVolatile {
			r = r.Set("key of "+m.Directive.Arg(1), r.KeyOf(m))
		}
	}
	return r
}

// KeyOf returns the template that a map is looked up with.
func (r Request) KeyOf(m *site.Map) string {
	key, isBound := r.Variables["key of "+m.Directive.Arg(1)]
	if !isBound {
		return r.Expand(m.Directive.Arg(0))
	}
	return tmpl.Mark.ReplaceAllStringFunc(key, func(found string) string { // the requests may have been split by another map since then
		name, inner := r.Site.MapOf(found)
		if value, isSplit := r.Variables[name]; isSplit && inner != nil && r.Server.FirstSets[name] == nil {
			return value
		}
		return found
	})
}

// SettingsOf returns those of a template that is the variable of a map for a raw part of the request, or else nil.
func SettingsOf(r Request, template string) (settings []Setting) {
	if settings = RefererSettings(r, template); settings != nil {
		return settings
	}
	name, m := r.Site.MapOf(template)
	if r.Maps++; m == nil || m.IsOpaque || m.IsOfPaths() || r.Maps > site.MaxMaps {
		return nil
	}
	part := r.RawPart(r.KeyOf(m))
	if part == "" || m.Directive.Name == "geo" && part != draft.Client {
		return nil
	}
	// No two literals match one value, so those with the same result can stand together.
	entries := slices.SortedStableFunc(slices.Values(m.Literals), func(a, b site.Entry) int { return strings.Compare(a.Value, b.Value) })
	matchesNothing := func(e site.Entry) bool {
		return e.IsRegex && slices.ContainsFunc(r.Conv.rawPatterns(e.Test), func(p *pattern.Pattern) bool { return p.MatchString("") })
	}
	if slices.ContainsFunc(m.Regexes, matchesNothing) { // nginx tries no expression for an empty value
		entries = append(entries, site.Entry{Value: m.Otherwise})
	}
	for _, e := range append(entries, m.Regexes...) {
		s := Setting{Part: part, List: r.Conv.ListOf(e.Test), Value: e.Value, Test: e.Test}
		if s.List == nil {
			s.List, s.Value, s.IsTemplate = DoubtfulValues(e.Test), tmpl.Uncertain(name), true
		}
		settings = append(settings, s)
	}
	return append(settings, LastSettings(r, r.Expand(m.Otherwise))...)
}

// LastSettings returns the settings with which a variable has a template for all remaining requests.
func LastSettings(r Request, template string) []Setting {
	if settings := SettingsOf(r, template); settings != nil {
		return settings
	}
	return []Setting{{Value: template, IsTemplate: true}}
}

// JoinedLiterals returns a few patterns for the paths that have the same value.
func (c *Conversion) JoinedLiterals(m *site.Map) []site.Entry {
	const longest = 3000
	joined := c.joined[m]
	if joined != nil {
		return joined
	}
	open := map[string]int{} // the entry that takes further keys, by its value
	for _, e := range m.Literals {
		if at, ok := open[e.Value]; ok && len(joined[at].Text) < longest {
			joined[at].Text += "|" + pattern.Quote(e.Text)
		} else {
			open[e.Value], joined = len(joined), append(joined, site.Entry{Test: site.Test{Text: pattern.Quote(e.Text), IsRegex: true}, Value: e.Value})
		}
	}
	for i, e := range joined {
		joined[i].Regex, _ = pattern.FromPCRE("^(?:"+e.Text+`)\z`, true) // nil is reported where it is used
	}
	c.joined[m] = joined
	return joined
}

// OnlyInHeaders returns the variables of maps for the query that a location uses in its headers, and that nginx has not
// read before: neither on the request's way, nor for the location's earlier texts.
func OnlyInHeaders(r Request, headers, earlier []string) []string {
	read := r.Site.VariablesIn(strings.Join(earlier, " "))
	return slices.DeleteFunc(r.Site.VariablesIn(strings.Join(headers, " ")), func(name string) bool {
		_, hasValue := r.Variables[name]
		return r.Site.Maps[name] == nil || hasValue || slices.Contains(read, name) || !slices.ContainsFunc(r.Site.VariablesIn("$"+name), IsOfQuery)
	})
}

func IsOfQuery(name string) bool {
	return tmpl.UsualName(name) == "args" || strings.HasPrefix(name, "arg_")
}

// WithoutUnread forgets the values that only the headers of the last location would have had.
func (r Request) WithoutUnread() Request {
	if len(r.Unread) > 0 {
		r.Variables = maps.Clone(r.Variables)
		maps.DeleteFunc(r.Variables, func(name, _ string) bool { return slices.Contains(r.Unread, name) })
		r.Unread = nil
	}
	return r
}

// ContentTexts returns the arguments that choose a request's files or service, and what that gets.
func ContentTexts(r Request) []string {
	handler := r.Scope.HandlerInForce()
	texts := []string{handler.Arg(0)}
	if handler != nil && handler.Name == "proxy_pass" {
		for _, d := range r.Scope.All("proxy_set_header") {
			if name := strings.ToLower(d.Arg(0)); !slices.Contains(FixedHeaders, name) && !r.Site.IsReplaced(name, r.Expand(d.Arg(1))) {
				texts = append(texts, d.Arg(1))
			}
		}
		return texts
	}
	for _, d := range r.Scope.Own["try_files"] {
		texts = append(texts, d.Args...)
	}
	if handler != nil {
		for _, d := range r.Scope.All("fastcgi_param") {
			texts = append(texts, d.Arg(1))
		}
	}
	return append(texts, r.Scope.Last("root").Arg(0))
}
