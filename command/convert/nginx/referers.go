package nginx

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// valid_referers gives $invalid_referer its value, as a map for the header Referer would.

const (
	invalidReferer = "invalid_referer"
	refererScheme  = "^(?i:https?)://"
)

// refererSettings returns the settings of a template that is $invalid_referer. It returns nil for another one, or if no list says the same.
func refererSettings(r request, template string) []setting {
	if template != unknown(invalidReferer) || r.referers == nil || r.site.isUsed[invalidReferer] { // beyond an if, it is not known where nginx computes it first
		return nil
	}
	holder := r.referers.holder("valid_referers")
	if holder == nil || holder.server == nil {
		return nil
	}
	list := r.conv.validReferers(holder)
	if list == nil {
		return nil
	}
	settings := []setting{{part: draft.Header + "Referer", list: list}, {value: "1", isTemplate: true}}
	args := holder.refererArgs()
	if slices.Contains(args, "none") == slices.Contains(args, "blocked") {
		return settings
	}
	// For nginx, a missing header is "none" and an empty one "blocked". The list sees no difference.
	missing := setting{part: draft.Count + "Referer", list: draft.List{"0"}, isTemplate: true}
	if !slices.Contains(args, "none") {
		missing.value = "1"
	}
	return slices.Insert(settings, 0, missing)
}

// validReferers returns the list that the referrers pass which a scope allows, or nil.
func (c *conversion) validReferers(s *scope) draft.List {
	args := s.refererArgs()
	allowsBlocked := slices.Contains(args, "blocked")
	names := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "none" || arg == "blocked" || isExpression(arg) })
	own := s.server.writtenNames()
	isOpen := func(name string) bool { return isExpression(name) || name == "$hostname" }
	if slices.ContainsFunc(own, isOpen) && s.allowsServerNames() {
		return nil
	}
	if i := slices.Index(names, "server_names"); i >= 0 {
		names = slices.Replace(names, i, i+1, own...)
	}
	valid := refererItems(names)
	for _, source := range s.refererExpressions() {
		items := c.listOf(test{text: afterScheme(source), isRegex: true, ignoresCase: true})
		if items == nil || !items.HasNoException() || hasInnerStart(source) {
			return nil
		}
		valid = append(valid, items...)
	}
	if valid == nil {
		return nil
	}
	// For nginx, a value that is shorter than "http://i.ru" has no scheme, and no valid host is longer than 256 bytes.
	list := slices.Concat(draft.List{passIf(allowsBlocked, ""), passIf(allowsBlocked, "~^.{1,10}$"), "!~" + refererScheme + "[^/:]{257}"}, valid)
	if allowsBlocked {
		return append(list, "!~"+refererScheme)
	}
	for strings.HasPrefix(list[len(list)-1], "!") { // a final exception would let all other values pass
		list = list[:len(list)-1]
	}
	return list
}

func passIf(passes bool, item string) string {
	if passes {
		return item
	}
	return "!" + item
}

func isExpression(arg string) bool { return strings.HasPrefix(arg, "~") }

func (s *scope) refererArgs() (args []string) {
	for _, d := range s.own["valid_referers"] {
		args = append(args, d.Args...)
	}
	return args
}

// allowsServerNames reports whether a scope or one around it does so. Names that are expressions are inherited in any case.
func (s *scope) allowsServerNames() bool {
	return s != nil && (slices.Contains(s.refererArgs(), "server_names") || s.parent.allowsServerNames())
}

// writtenNames returns the arguments of server_name. Without any, nginx has the empty name.
func (s *server) writtenNames() (names []string) {
	for _, d := range s.own["server_name"] {
		names = append(names, d.Args...)
	}
	if names == nil {
		return []string{""}
	}
	return names
}

// refererExpressions returns those of the nearest scope that has any. nginx inherits them even where a location has its own names.
func (s *scope) refererExpressions() (sources []string) {
	for ; s != nil && sources == nil; s = s.parent {
		for _, arg := range s.refererArgs() {
			if isExpression(arg) {
				sources = append(sources, arg[1:])
			}
		}
	}
	return sources
}

// afterScheme returns an expression for the whole header, since nginx's own sees only what follows the scheme.
func afterScheme(source string) string {
	if rest, isAnchored := strings.CutPrefix(source, "^"); isAnchored {
		return "^https?://" + rest
	}
	return "^https?://.*(?:" + source + ")"
}

var innerStart = regexp.MustCompile(`[^[]\^|\\A|\(\?<[=!]`)

// hasInnerStart reports whether an expression looks at the beginning of a text in another way than by a first "^" for all of it.
func hasInnerStart(source string) bool {
	return innerStart.MatchString(source) || strings.HasPrefix(source, "^") && pattern.HasChoice(source)
}

// refererItems returns the items for names such as "*.example.com/shop/". Only the most specific name for a host counts.
func refererItems(names []string) (items draft.List) {
	slices.SortStableFunc(names, func(a, b string) int {
		a, _, _ = strings.Cut(a, "/")
		b, _, _ = strings.Cut(b, "/")
		return compareNames(a, b)
	})
	for _, name := range names {
		host, path, hasPath := strings.Cut(name, "/")
		start := "~" + refererScheme + "(?i:" + hostExpression(lowerASCII(host)) + ")"
		switch {
		case strings.Contains(host, ":"): // nginx compares the host without its port
		case hasPath:
			items = append(items, start+"(?::[^/]*)?/"+pattern.Quote(path), "!"+start+"(?:[/:]|$)")
		default:
			items = append(items, start+"(?:[/:]|$)")
		}
	}
	return unique(items)
}

// compareNames sorts the names of hosts with the most specific one first.
func compareNames(a, b string) int {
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

func hostExpression(host string) string {
	if domain, ok := strings.CutPrefix(host, "."); ok {
		return "(?:[^/:]*[.])?" + pattern.Quote(domain)
	}
	if wildcardRank(host) == 0 {
		return pattern.Quote(host)
	}
	return strings.Replace(pattern.Quote(host), `\*`, "[^/:]*", 1)
}
