package request

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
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

// ValueOf returns the template for a variable.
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
	case "1", "2", "3", "4", "5", "6", "7", "8", "9", "ssl_early_data": // the proxy accepts no early data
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

func IsOfQuery(name string) bool {
	return tmpl.UsualName(name) == "args" || strings.HasPrefix(name, "arg_")
}

// IsOfNginx finds the variables that nginx gives a value, and that set may change.
var IsOfNginx = regexp.MustCompile(`^(arg|cookie|http|sent|upstream|geoip)_|^invalid_referer$|_browser$`)

// isUnset reports whether a variable without a value is empty, because only a set in another branch defines it. That holds
// for headers and URLs. A condition may be a guard, so there the variable stays unknown: a file that the converter does not see may define it.
// Needed by: if ($arg_a) { set $a 1; } add_header A $a;
func isUnset(r Request, name string) bool {
	d := r.Server.FirstSets[name]
	if !r.isAnswered || d == nil || r.Site.DefinedBy[name] != "" || IsOfNginx.MatchString(name) {
		return false
	}
	r.Conv.Log.Remark(d, d.Arg(0)+" is empty for requests that meet no set: if a map or geo in another file defines it too, include that file")
	return true
}

// Settled replaces the marks whose values are the same for all these requests.
func (r Request) Settled(template string) string {
	template = strings.ReplaceAll(template, tmpl.Scheme, r.Listener.Scheme())
	if r.Exact {
		template = strings.ReplaceAll(template, tmpl.Path, r.Zone)
	}
	return template
}

func (r Request) Set(name, value string) Request {
	variables := map[string]string{}
	maps.Copy(variables, r.Variables)
	variables[name], r.Variables = value, variables
	if r.Settings[name] != nil {
		r.Settings = maps.Clone(r.Settings)
		delete(r.Settings, name)
	}
	return r
}

// Captured sets the variables of a pattern's captures.
func (r Request) Captured(p *pattern.Pattern, value func(n int) string) Request {
	if p.NumSubexp() == 0 {
		return r
	}
	doubtful := p.DoubtfulCaptures()
	r = r.WithoutCaptures().Set("1", "")
	for n, name := range p.SubexpNames()[1:] {
		text := value(n + 1)
		if slices.Contains(doubtful, n+1) {
			text = tmpl.Unknown(tmpl.RepeatedCapture)
		}
		r.Variables[strconv.Itoa(n+1)], r.Variables[strings.ToLower(name)] = text, text
	}
	return r
}

// WithoutCaptures empties the numbered ones, as nginx does whenever an expression matches, or an if or a rewrite tries one.
func (r Request) WithoutCaptures() Request {
	if _, ok := r.Variables["1"]; ok {
		r.Variables = maps.Clone(r.Variables)
		for n := 1; n <= 9; n++ {
			delete(r.Variables, strconv.Itoa(n))
		}
	}
	return r
}

// WithLostCaptures is for an expression that some of the requests have matched.
func (r Request) WithLostCaptures() Request {
	r = r.Set("1", "")
	for n := 1; n <= 9; n++ {
		r.Variables[strconv.Itoa(n)] = tmpl.Unknown(tmpl.ReplacedCapture)
	}
	return r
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

// Setting is the value of a variable for the requests in which a part passes a list.
type Setting struct {
	Part       string
	List       draft.List
	Value      string
	Test       site.Test // that of the list
	IsTemplate bool      // the value's variables are replaced already
}

// FlagSetting is the setting of an if, with those of the lines before it.
type FlagSetting struct {
	Setting
	Earlier *FlagSetting
}

func (s *FlagSetting) LastFirst() (settings []Setting) {
	for ; s != nil; s = s.Earlier {
		settings = append(settings, s.Setting)
	}
	return settings
}

// SettingsOf returns the settings of a template that is the variable of a map for a raw part of the request, or else nil.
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
// Needed by: add_header A $m; location / { try_files $uri /index.html; } (after map $arg_a $m { 1 1; })
func OnlyInHeaders(r Request, headers, earlier []string) []string {
	read := r.Site.VariablesIn(strings.Join(earlier, " "))
	return slices.DeleteFunc(r.Site.VariablesIn(strings.Join(headers, " ")), func(name string) bool {
		_, hasValue := r.Variables[name]
		return r.Site.Maps[name] == nil || hasValue || slices.Contains(read, name) || !slices.ContainsFunc(r.Site.VariablesIn("$"+name), IsOfQuery)
	})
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
