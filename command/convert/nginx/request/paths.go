package request

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// CheckEscapes reports a new path that contains $request_uri. nginx joins the parts of a path as text, and a route joins decoded parts.
// Needed by: location /a/ { proxy_pass http://app/b$request_uri; }
func (r Request) CheckEscapes(d *site.Directive, target string) Request {
	if !tmpl.HasTargetInPath(target) {
		return r
	}
	return r.With(site.Note(d, "the new path is decoded and cleaned, where nginx takes $request_uri as it was sent: use $uri and $args instead, if the application needs no escapes such as %2F"))
}

// TwoSlashes and RemoveSlash make the message for a path whose parts a route joins with only one slash.
const (
	TwoSlashes  = "the new path has one slash where nginx may write two"
	RemoveSlash = ": remove one of them from this line"
)

var markAfterSlash = regexp.MustCompile(`/\$\{(path|\d+)\}`)

// HasSlashTwiceAtVariable reports whether a path has a slash before a variable that may begin with one.
func HasSlashTwiceAtVariable(r Request, path string) bool {
	beginsWithSlash := func(found []string) bool {
		if found[1] == "path" {
			return true
		}
		n, _ := strconv.Atoi(found[1]) // it has only digits
		return !r.Pattern.FollowsSlash(n) && r.Patterns.Overlap(r.Patterns.Compiled("^"+r.Pattern.Group(n)+"$"), r.Patterns.Prefix("/"))
	}
	return slices.ContainsFunc(markAfterSlash.FindAllStringSubmatch(path, -1), beginsWithSlash)
}

// MayHaveTwoSlashes reports whether a request's new path may have two in a row, for any reason.
func (r Request) MayHaveTwoSlashes() bool {
	return strings.Contains(r.URI, "//") || HasSlashTwiceAtVariable(r, r.URI) || HasSlashTwiceAfterVariable(r)
}

// CheckSlashes reports a path for a client or an application in which nginx may have two slashes in a row.
// Needed by: location /a { proxy_pass http://app/; }
func CheckSlashes(r Request, d *site.Directive, path string) Request {
	if !HasSlashTwiceAtVariable(r, path) {
		return r
	}
	if d.Name == "proxy_pass" && !strings.Contains(d.Arg(0), "$") { // it replaces the location's prefix
		return r.With(site.Note(d, TwoSlashes+": end the location's path with a slash"))
	}
	return r.With(site.Note(d, TwoSlashes+RemoveSlash))
}

// CheckForwardedSlashes is CheckSlashes for the path that an application gets. There, a route also merges two slashes
// that are written out, or that a variable before a slash leads to.
func CheckForwardedSlashes(r Request) Request {
	if strings.Contains(r.URI, "//") || HasSlashTwiceAfterVariable(r) {
		return r.With(site.Note(r.Cause, TwoSlashes+RemoveSlash))
	}
	return CheckSlashes(r, r.Cause, r.URI)
}

// HasSlashTwiceAfterVariable reports whether a slash in a request's new path may follow another, because the variable
// before it is empty or ends in one.
// Needed by: location / { rewrite ^/a/(.*) /b/$1/edit break; proxy_pass http://app; }
func HasSlashTwiceAfterVariable(r Request) bool {
	if _, isKnown := r.KnownPath(); isKnown || r.IsIndex || !strings.Contains(r.URI, "}/") {
		return false
	}
	twice := r.Patterns.Compiled("//")
	return !r.Patterns.Covers(twice, r.ZonePaths(), r.Pattern, r.OriginsOf("", twice))
}

var (
	// urlMark finds the marks for parts of the client's URL, other than its whole query.
	urlMark = regexp.MustCompile(`\$\{(path|rest|target\d?|\d+)\}`)
	// withQuerySyntax matches the characters of a path that mean something else in a query.
	withQuerySyntax = pattern.Must("[&+%]")
	finalPathMark   = regexp.MustCompile(tmpl.PathMark.String() + "$")
)

// CheckQuery reports how a new query differs. nginx joins its parts as text, and Rondel keeps a client from changing its parameters.
// Needed by: rewrite ^/a$ /b?from=a permanent;
func (r Request) CheckQuery(d *site.Directive, query string) Request {
	own, keeps := tmpl.OwnQuery(query)
	var names, cases []string
	for parameter := range strings.SplitSeq(own, "&") {
		if name, _, _ := strings.Cut(parameter, "="); name != "" && tmpl.IsFixed(name) {
			names = append(names, name)
		}
	}
	if keeps && names != nil {
		cases = append(cases, `if a client sends its own parameter "`+strings.Join(site.Unique(names), `" or "`)+`", which Rondel drops`)
	}
	if parts := r.Settled(strings.Join(urlMark.FindAllString(own, -1), "")); r.Patterns.Overlap(r.TextsOf("/"+parts), withQuerySyntax) {
		cases = append(cases, "if the text that it takes from the URL has an &, + or %, which Rondel escapes")
	}
	if cases == nil {
		return r
	}
	return r.With(site.Note(d, "the new query differs "+strings.Join(cases, ", or ")+": remove the parameter from this line if nothing reads it, or else check that the site's links and forms make no such requests"))
}

// WithQueryOfPath is for a URL in proxy_pass after a rewrite to $request_uri. For nginx, the client's query is then the end of
// the path. So the application gets it if the URL ends in a part of the path that can hold it.
// Needed by: location /a/ { rewrite ^ $request_uri; rewrite ^/a/(.*) $1 break; proxy_pass http://app/$1; }
func WithQueryOfPath(r Request, pass *site.Directive) Request {
	outcome := "the application gets no query"
	if end := finalPathMark.FindString(r.URI); end != "" && r.Patterns.Overlap(r.TextsOf("/"+end), r.Patterns.Compiled(`\?a=b$`)) {
		r.Query, outcome = tmpl.Query, "the application gets the client's query"
	}
	return r.With(site.Note(pass, outcome+", where nginx passes what this URL has of $request_uri: to remove a prefix and keep all escapes, use strip_prefix without clean_path"))
}

// WithoutLostParameters keeps the fallback of try_files if only its query has a variable that is missing or misplaced.
// Needed by: location / { try_files $uri /a.html?a=$cookie_a; }
func WithoutLostParameters(r Request, d *site.Directive) Request {
	if d.Name != "try_files" {
		return r
	}
	if path, ok := strings.CutSuffix(r.URI, tmpl.Query); ok && r.Query == "" {
		last := tmpl.Variable.FindAllString(d.Arg(len(d.Args)-1), -1)
		r.URI, r.Query = path, tmpl.Query
		return r.With(site.Note(d, "the fallback gets "+last[len(last)-1]+" as its query, where nginx appends it to the path: put $is_args before it if that is meant"))
	}
	if start, ok := strings.CutSuffix(strings.Replace(r.Query, tmpl.Path+"?"+tmpl.Query, tmpl.Target, 1), tmpl.Target); ok { // nginx lets the client's query follow in that parameter
		r.Query = start + tmpl.Path + "&" + tmpl.Query
		r = r.With(site.Note(d, "the fallback's last parameter has only the decoded path, and the client's query follows as further parameters: write $uri&$args if that is meant"))
	}
	var kept []string
	for parameter := range strings.SplitSeq(r.Query, "&") {
		if parameter == tmpl.Query || tmpl.IsOfPath(parameter) {
			kept = append(kept, parameter)
		} else {
			r = r.With(site.Note(d, "the fallback lacks a parameter: "+r.Site.Lacks(d, parameter)))
		}
	}
	r.Query = strings.Join(kept, "&")
	return r
}

// Choice is a location with the patterns that a path must match to get it.
type Choice struct {
	Patterns  []*pattern.Pattern
	Location  *site.Scope
	AddsSlash bool // the path is the location's without its final slash
}

// ChoicesIn returns the locations for the paths of a zone, in the order in which nginx prefers them.
func ChoicesIn(r Request, zone string) []Choice {
	if r.Found.choices[zone] == nil {
		r.Found.choices[zone] = findChoices(r.Patterns, r.Server, zone)
	}
	return r.Found.choices[zone]
}

func findChoices(patterns *pattern.Comparer, s *site.Server, zone string) []Choice {
	base, regexes := s.Descend(zone, false)
	partial := slices.DeleteFunc(slices.Clone(s.Partial), func(l *site.Scope) bool { return !strings.HasPrefix(l.Path, zone) || l.ZoneBelow(zone) != nil })
	slices.SortStableFunc(partial, func(a, b *site.Scope) int { return cmp.Compare(len(b.Path), len(a.Path)) })
	exact := func(path string) []*pattern.Pattern { return []*pattern.Pattern{pattern.Exact(path)} }
	var first, before, after []Choice
	for i, l := range partial {
		stem := strings.TrimSuffix(l.Path, "/")
		if found, _ := s.Descend(stem, true); found == l && stem != l.Path {
			first = append(first, Choice{exact(stem), l, true})
		}
		if l.Exact {
			first = append(first, Choice{Patterns: exact(l.Path), Location: l})
			continue
		}
		found, own := s.Descend(l.Path, false)
		self := Choice{Patterns: []*pattern.Pattern{patterns.Prefix(l.Path)}, Location: found}
		// The zone's expressions are written once for all prefixes that they come before.
		isRelated := func(o *site.Scope) bool {
			if o.Exact || !strings.HasPrefix(l.Path, o.Path) && !strings.HasPrefix(o.Path, l.Path) {
				return false
			}
			_, theirs := s.Descend(o.Path, false)
			return !slices.Equal(theirs, regexes)
		}
		nested := len(own) - len(regexes)
		sharesRegexes := nested >= 0 && slices.Equal(own[nested:], regexes) && !slices.ContainsFunc(partial[i+1:], isRelated)
		isBelow := func(o *site.Scope) bool { return strings.HasPrefix(o.Path, l.Path) }
		if sharesRegexes && (nested == 0 || !slices.ContainsFunc(partial[:i], isBelow)) {
			before, after = append(before, RegexChoices(own[:nested], self.Patterns...)...), append(after, self)
		} else {
			before = append(append(before, RegexChoices(own, self.Patterns...)...), self)
		}
	}
	return slices.Concat(first, before, RegexChoices(regexes), after, []Choice{{Location: base}})
}

// RegexChoices returns the choices for some locations with expressions, each after those of the locations within it.
func RegexChoices(regexes []*site.Scope, within ...*pattern.Pattern) (list []Choice) {
	for _, l := range regexes {
		own := append(slices.Clip(within), l.Regex)
		list = append(append(list, RegexChoices(l.Regexes, own...)...), Choice{Patterns: own, Location: l})
	}
	return list
}

// IsTakenEarlier reports whether an expression takes a path away from the request's location.
func (r Request) IsTakenEarlier(path string) bool {
	_, regexes := r.Server.Descend(path, true)
	i, l := slices.IndexFunc(regexes, func(l *site.Scope) bool { return l.Regex.Matches(path) }), r.Scope.Location()
	return i >= 0 && l == r.First && regexes[i] != l && regexes[i] != l.Parent
}
