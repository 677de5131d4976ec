package site

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

var token = regexp.MustCompile("^[\\w!#$%&'+.^`|~-]+$")

func IsToken(name string) bool { return token.MatchString(name) }

func IsHeader(name, value string) bool {
	return IsToken(name) && !strings.ContainsFunc(value, unicode.IsControl)
}

func (si *Site) WhyNoHeader(d *Directive, value string) string {
	if tmpl.IsFixed(value) {
		return "it has no valid name or value"
	}
	return si.Lacks(d, value)
}

func IsUTF8(charset string) bool {
	return strings.EqualFold(charset, "utf-8") || strings.EqualFold(charset, "utf8")
}

func (s *Scope) HeaderTexts() (texts []string) {
	for _, d := range s.All("add_header") {
		texts = append(texts, d.Arg(1))
	}
	return append(texts, s.Last("expires").Arg(0))
}

// InputsOfHeaders returns the variables that a location's headers depend on, also by way of map, set and if.
func (si *Site) InputsOfHeaders(l *Scope) []string {
	names := si.VariablesIn(strings.Join(l.HeaderTexts(), " "))
	for _, st := range slices.Backward(slices.Concat(l.Server.Script.General, l.Script.General)) {
		for _, d := range append([]*Directive{st.Directive}, st.Directive.Block...) {
			if d.Name == "add_header" || d.Name == "expires" || d.Name == "set" && slices.Contains(names, tmpl.NameOf(d.Arg(0))) {
				names = Unique(append(names, si.VariablesIn(st.Directive.Arg(0)+" "+strings.Join(d.Args, " "))...))
			}
		}
	}
	return names
}

// MayLendHeaders reports whether a location's route may give its headers to a file that another route sends. It does if it is
// exact or has a pattern, and one with rules may get the pattern "^/".
func (l *Scope) MayLendHeaders() bool {
	return l.Exact || l.Regex != nil || l.Path != "" && !l.IsZone() || l.hasRules()
}

// HasManyHeaders reports whether a server's routes would repeat many headers. The proxy's section can have them only
// without redirect_https, whose responses would get them too.
func (s *Server) HasManyHeaders() bool {
	return len(s.All("add_header"))*len(slices.Concat(s.Locations, s.Regexes)) > 20
}

// ReadsUnderscores reports whether nginx keeps request headers with an underscore in their names.
func (s *Server) ReadsUnderscores() bool {
	return s.IsOn("underscores_in_headers") || s.Last("ignore_invalid_headers").Arg(0) == "off"
}

// DefaultHeaders are the request headers that Rondel sets, with the values of nginx that mean the same.
var DefaultHeaders = map[string]string{
	"host":              "$host $http_host",
	"x-real-ip":         "$remote_addr",
	"x-forwarded-for":   "$proxy_add_x_forwarded_for $remote_addr",
	"x-forwarded-proto": "$scheme",
	"x-forwarded-host":  "$host $http_host",
}

func IsForwarding(name string) bool {
	name = strings.ToLower(name)
	return strings.HasPrefix(name, "x-forwarded-") || name == "x-real-ip" || name == "forwarded"
}

// IsFromClient reports whether a value is a forwarding header of the request, also by way of a map that has no texts of its own.
func (si *Site) IsFromClient(value string) bool {
	name := tmpl.UnknownName(value)
	if m := si.Maps[name]; m != nil && !m.hasOwnTexts() {
		name = tmpl.NameOf(m.Directive.Arg(0))
	}
	header, isHeader := strings.CutPrefix(name, "http_")
	return name == "proxy_add_x_forwarded_for" || isHeader && IsForwarding(strings.ReplaceAll(header, "_", "-"))
}

// IsReplaced reports whether Rondel's own header stands for one that a file passes on from the client. The name is in lower case.
func (si *Site) IsReplaced(name, value string) bool {
	return DefaultHeaders[name] != "" && name != "host" && si.IsFromClient(value)
}

func IsExpression(arg string) bool { return strings.HasPrefix(arg, "~") }

func (s *Scope) RefererArgs() []string { return argsOf(s.Own["valid_referers"]) }

// AllowsServerNames reports whether a scope or one around it does so. Names that are expressions are inherited in any case.
// Needed by: server_name ~^a; valid_referers server_names; if ($invalid_referer) { return 403; }
func (s *Scope) AllowsServerNames() bool {
	return s != nil && (slices.Contains(s.RefererArgs(), "server_names") || s.Parent.AllowsServerNames())
}

// RefererExpressions returns those of the nearest scope that has any. nginx inherits them even where a location has its own names.
func (s *Scope) RefererExpressions() (sources []string) {
	for ; s != nil && sources == nil; s = s.Parent {
		for _, arg := range s.RefererArgs() {
			if IsExpression(arg) {
				sources = append(sources, arg[1:])
			}
		}
	}
	return sources
}

var innerStart = regexp.MustCompile(`[^[]\^|\\A|\(\?<[=!]`)

// HasInnerStart reports whether an expression looks at the beginning of a text in another way than by a first "^" for all of it.
// Needed by: valid_referers ~^a|b; if ($invalid_referer) { return 403; }
func HasInnerStart(source string) bool {
	return innerStart.MatchString(source) || strings.HasPrefix(source, "^") && pattern.HasChoice(source)
}
