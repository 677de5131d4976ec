package site

import (
	"cmp"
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

func (all *Site) WhyNoHeader(d *Directive, value string) string {
	if tmpl.IsFixed(value) {
		return "it has no valid name or value"
	}
	return all.Lacks(d, value)
}

func IsUTF8(charset string) bool {
	return strings.EqualFold(charset, "utf-8") || strings.EqualFold(charset, "utf8")
}

func IsExpression(arg string) bool { return strings.HasPrefix(arg, "~") }

func (s *Scope) RefererArgs() (args []string) {
	for _, d := range s.Own["valid_referers"] {
		args = append(args, d.Args...)
	}
	return args
}

// AllowsServerNames reports whether a scope or one around it does so. Names that are expressions are inherited in any case.
func (s *Scope) AllowsServerNames() bool {
	return s != nil && (slices.Contains(s.RefererArgs(), "server_names") || s.Parent.AllowsServerNames())
}

// WrittenNames returns the arguments of server_name. Without any, nginx has the empty name.
func (s *Server) WrittenNames() (names []string) {
	for _, d := range s.Own["server_name"] {
		names = append(names, d.Args...)
	}
	if names == nil {
		return []string{""}
	}
	return names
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
func HasInnerStart(source string) bool {
	return innerStart.MatchString(source) || strings.HasPrefix(source, "^") && pattern.HasChoice(source)
}

// CompareNames sorts the names of hosts with the most specific one first.
func CompareNames(a, b string) int {
	return cmp.Or(wildcardRank(a)-wildcardRank(b), len(strings.TrimPrefix(b, "*"))-len(strings.TrimPrefix(a, "*")))
}

// wildcardRank is 0 for a whole name, 1 for "*.example.com" and ".example.com", and 2 for "example.*".
func wildcardRank(host string) int {
	switch {
	case strings.HasPrefix(host, "*."), strings.HasPrefix(host, "."):
		return 1
	case strings.HasSuffix(host, ".*"):
		return 2
	}
	return 0
}

func HostExpression(host string) string {
	if domain, ok := strings.CutPrefix(host, "."); ok {
		return "(?:[^/:]*[.])?" + pattern.Quote(domain)
	}
	if wildcardRank(host) == 0 {
		return pattern.Quote(host)
	}
	return strings.Replace(pattern.Quote(host), `\*`, "[^/:]*", 1)
}
