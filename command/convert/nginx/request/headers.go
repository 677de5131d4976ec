package request

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// FixedHeaders frame a message or belong to a connection, so the proxy writes them itself.
var FixedHeaders = strings.Fields("connection content-length expect keep-alive te transfer-encoding upgrade")

// ownPlaceholders are the placeholders of headers that have no name, by their marks.
var ownPlaceholders = map[string]string{
	tmpl.Host: "{host}", tmpl.Target: "{target}", tmpl.Unknown("request_id"): "{request_id}", tmpl.Unknown("request_method"): "{method}", tmpl.Unknown("remote_addr"): "{client_ip}",
}

// WithPlaceholders writes a template as the value of a header. It reports whether that is possible.
func (r Request) WithPlaceholders(template string) (string, bool) {
	value := tmpl.Mark.ReplaceAllStringFunc(r.Settled(template), func(found string) string {
		if part := r.RawPart(found); strings.Contains(part, ":") {
			return "{" + part + "}"
		}
		return cmp.Or(ownPlaceholders[found], found)
	})
	return value, tmpl.IsFixed(value) && !literalPlaceholder.MatchString(tmpl.Mark.ReplaceAllString(r.Settled(template), ""))
}

var literalPlaceholder = regexp.MustCompile(`\{(host|method|target|client_ip|request_id|(header|cookie|query):[^{}]*)\}`)

// HostHeader returns the template for $http_host where the client's own port is not known.
func (r Request) HostHeader() string {
	return strings.TrimSuffix(tmpl.Host+":"+r.Listener.Port, ":"+site.UsualPort[r.Listener.Scheme()])
}

// HeaderName returns the spelling that a name already has among headers, or else its own.
func HeaderName(headers map[string]string, name string) string {
	for _, usual := range []string{"Cache-Control", "Content-Type", "Host"} {
		if strings.EqualFold(name, usual) {
			return usual
		}
	}
	for known := range headers {
		if strings.EqualFold(known, name) {
			return known
		}
	}
	return name
}

// TypeOfText returns the Content-Type of the text of a return, unless it is plain text.
func (r Request) TypeOfText() string {
	known, _ := r.KnownPath()
	byExtension := map[string]string{".txt": "", ".html": "text/html", ".json": "application/json", ".xml": "text/xml", ".js": "application/javascript", ".css": "text/css"}
	if kind, ok := byExtension[path.Ext(known)]; ok {
		return kind
	}
	if kind := r.Scope.Last("default_type").Arg(0); kind != "text/plain" && kind != "application/octet-stream" && site.IsHeader("Content-Type", kind) {
		return kind
	}
	return ""
}

// InvalidReferer is the variable that valid_referers gives its value, as a map for the header Referer would.
const InvalidReferer = "invalid_referer"

const refererScheme = "^(?i:https?)://"

// RefererSettings returns the settings of a template that is $invalid_referer. It returns nil for another one, or if no list says the same.
func RefererSettings(r Request, template string) []Setting {
	if template != tmpl.Unknown(InvalidReferer) || r.Referers == nil || r.Site.IsUsed[InvalidReferer] { // beyond an if, it is not known where nginx computes it first
		return nil
	}
	holder := r.Referers.Holder("valid_referers")
	if holder == nil || holder.Server == nil {
		return nil
	}
	list := r.Conv.validReferers(holder)
	if list == nil {
		return nil
	}
	settings := []Setting{{Part: draft.Header + "Referer", List: list}, {Value: "1", IsTemplate: true}}
	args := holder.RefererArgs()
	if slices.Contains(args, "none") == slices.Contains(args, "blocked") {
		return settings
	}
	// For nginx, a missing header is "none" and an empty one "blocked". The list sees no difference.
	missing := Setting{Part: draft.Count + "Referer", List: draft.List{"0"}, IsTemplate: true}
	if !slices.Contains(args, "none") {
		missing.Value = "1"
	}
	return slices.Insert(settings, 0, missing)
}

// validReferers returns the list that the referrers pass which a scope allows, or nil.
func (c *Conversion) validReferers(s *site.Scope) draft.List {
	args := s.RefererArgs()
	allowsBlocked := slices.Contains(args, "blocked")
	names := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "none" || arg == "blocked" || site.IsExpression(arg) })
	own := s.Server.WrittenNames()
	isOpen := func(name string) bool { return site.IsExpression(name) || name == "$hostname" }
	if slices.ContainsFunc(own, isOpen) && s.AllowsServerNames() {
		return nil
	}
	if i := slices.Index(names, "server_names"); i >= 0 {
		names = slices.Replace(names, i, i+1, own...)
	}
	valid := refererItems(names)
	for _, source := range s.RefererExpressions() {
		items := c.ListOf(site.Test{Text: afterScheme(source), IsRegex: true, IgnoresCase: true})
		if items == nil || !items.HasNoException() || site.HasInnerStart(source) {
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

// afterScheme returns an expression for the whole header, since nginx's own sees only what follows the scheme.
func afterScheme(source string) string {
	if rest, isAnchored := strings.CutPrefix(source, "^"); isAnchored {
		return "^https?://" + rest
	}
	return "^https?://.*(?:" + source + ")"
}

// refererItems returns the items for names such as "*.example.com/shop/". Only the most specific name for a host counts.
func refererItems(names []string) (items draft.List) {
	slices.SortStableFunc(names, func(a, b string) int {
		a, _, _ = strings.Cut(a, "/")
		b, _, _ = strings.Cut(b, "/")
		return site.CompareNames(a, b)
	})
	for _, name := range names {
		host, path, hasPath := strings.Cut(name, "/")
		start := "~" + refererScheme + "(?i:" + site.HostExpression(site.LowerASCII(host)) + ")"
		switch {
		case strings.Contains(host, ":"): // nginx compares the host without its port
		case hasPath:
			items = append(items, start+"(?::[^/]*)?/"+pattern.Quote(path), "!"+start+"(?:[/:]|$)")
		default:
			items = append(items, start+"(?:[/:]|$)")
		}
	}
	return site.Unique(items)
}
