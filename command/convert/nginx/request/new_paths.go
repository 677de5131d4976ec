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

// Bypass is a location that nginx chooses for only some of the paths that a template stands for.
type Bypass struct {
	Location *site.Scope
	From     *Request         // as it was when it got the template as its path
	Paths    *pattern.Pattern // for which that stands
	Lost     *pattern.Pattern // those of the location's paths that must be denied, once checkBypassed has found them
	IsDenied bool             // the cause's own route denies the paths that match the location, so it keeps no client from the rules
}

func WithBypass(r Request, l *site.Scope) Request {
	from := r
	from.Bypassed = nil
	r.Bypassed = append(slices.Clip(r.Bypassed), Bypass{Location: l, From: &from, Paths: r.Paths()})
	return r
}

// DeniedOrigins collects what turns out to need a denial while the requests for one new path are followed.
type DeniedOrigins struct {
	Denied []Bypass // each has the requests that may get its location
	done   []Bypass
}

func (o *DeniedOrigins) has(b Bypass) bool {
	return slices.ContainsFunc(o.done, func(done Bypass) bool { return done.From == b.From && done.Lost.Source == b.Lost.Source })
}

// maxOrigins limits the denials of origins in one zone. Beyond it, a rewrite is denied as a whole, which takes only one route.
const maxOrigins = 50

// DenyOrigins adds the requests that may get these bypassed locations to their DeniedOrigins. If that is not possible
// for one of them, it adds none and returns that one.
func DenyOrigins(patterns *pattern.Comparer, lost []Bypass) *Bypass {
	lost = slices.DeleteFunc(lost, func(b Bypass) bool { return b.From.Origins.has(b) })
	origins := make([]*pattern.Pattern, len(lost))
	for i, b := range lost {
		if b.From.Found.OriginDenials+len(lost) > maxOrigins {
			return &b
		}
		prefix := b.Location.PrefixAround()
		if origins[i] = b.From.OriginsOf(prefix, b.Lost); origins[i] == nil { // a simpler target may have some
			origins[i] = b.From.OriginsOf(prefix, site.PatternOf(patterns, b.Location))
		}
		if origins[i] == nil {
			return &b
		}
	}
	for i, b := range lost {
		r := *b.From
		r.Origins.done = append(r.Origins.done, b)
		if r.Pattern = origins[i]; patterns.Overlap(r.ZonePaths(), r.Pattern) {
			r.Origins.Denied = append(r.Origins.Denied, Bypass{Location: b.Location, From: &r})
			r.Found.OriginDenials++
		}
	}
	return nil
}

// OriginsOf returns a pattern for the clients' paths whose new path may begin with a prefix and match a target. A route cannot
// test a new path, but it can deny these origins. The result is nil if no pattern is narrower than the request's own.
func (r Request) OriginsOf(prefix string, target *pattern.Pattern) *pattern.Pattern {
	if r.IsIndex {
		return nil
	}
	from, template := r.Pattern, r.URI
	if from == nil || !tmpl.Capture.MatchString(template) {
		from = r.Patterns.Compiled("^" + pattern.Quote(r.Zone) + "(.*)$")
		template = strings.NewReplacer(tmpl.Path, r.Zone+"${1}", tmpl.Rest, "${1}").Replace(template)
	}
	key := [4]string{from.Source, template, prefix, target.Source}
	if _, isKnown := r.Conv.origins[key]; !isKnown {
		r.Conv.origins[key] = from.Origins(template, prefix, target)
	}
	switch zone, origins := r.ZonePaths(), r.Conv.origins[key]; {
	case origins == nil, r.Patterns.Covers(origins, zone, r.Pattern):
		return nil
	case from == r.Pattern:
		return origins
	default:
		return r.Patterns.Both(zone, r.Pattern, origins)
	}
}

// ReadsChange reports whether a step names a variable to which a request's way so far has given another value.
// Needed by: rewrite ^/v\d/(.*) /$1? last; location /admin/ { if ($arg_key != a) { return 403; } }
func ReadsChange(r Request, d *site.Directive) bool {
	return slices.ContainsFunc(r.Site.VariablesIn(strings.Join(d.Args, " ")), func(name string) bool {
		_, isSet := r.Variables[name]
		isOfQuery := strings.HasPrefix(name, "arg_") || name == "args" || name == "query_string" || name == "is_args"
		return isSet || r.Settings[name] != nil || isOfQuery && r.Query != tmpl.Query
	})
}

// ReachesDirectly reports whether the server's own steps let a client's request for the new path get to the location.
// The proxy judges a new path by the routes of that request, so otherwise no route has the rules.
// Needed by: rewrite ^/v\d/(.*) /$1 last; rewrite ^/admin/ /a redirect; location /admin/ { deny all; }
func ReachesDirectly(r Request, b Bypass) bool {
	if b.From.Cause.Name != "rewrite" { // after all other causes, nginx runs these steps for the new path too
		return true
	}
	paths := []*pattern.Pattern{b.Paths, cmp.Or(b.Location.Regex, r.Patterns.Prefix(b.Location.Path))}
	if HasSlashTwiceAfterVariable(*b.From) { // the proxy looks up the path with one of them
		paths[0] = r.Patterns.Prefix(b.From.PathLead())
	}
	hasPassed := true
	for _, st := range r.Server.Script.Steps {
		if (st.Directive != b.From.Cause || !b.IsDenied) && diverts(r, st, paths, hasPassed) {
			return false
		}
		if endsScript := b.From.Cause.Arg(2) != ""; endsScript && (st.Directive == b.From.Cause || slices.Contains(st.Directive.Block, b.From.Cause)) {
			hasPassed = false
		}
	}
	return true
}

// diverts reports whether a server's step may keep a client's request for one of these paths from its location, without rejecting it.
// hasPassed says that the step has let r pass. It then lets the other request pass too, unless it tests the path.
func diverts(r Request, st *site.Step, paths []*pattern.Pattern, hasPassed bool) bool {
	matches := func() bool { return r.Patterns.Overlap(append(paths, st.Regex)...) }
	switch st.Directive.Name {
	case "return":
		return !hasPassed && !r.Server.RefusesBy(st.Directive)
	case "set":
		return !hasPassed && slices.Contains(r.Server.Tested, tmpl.NameOf(st.Directive.Arg(0)))
	case "rewrite":
		if st.Regex == nil || !matches() || r.Conv.IsSpent(st.Directive) {
			return false
		}
		return !hasPassed || st.RedirectStatus() == 0 || !r.Patterns.Covers(st.Regex, r.ZonePaths(), r.Pattern)
	case "if":
		if isFileTest := len(st.Directive.Args) == 2; isFileTest { // the routes for a missing file have the rules of its location too
			return false
		}
		if st.Directive.Arg(0) == "$uri" && !strings.HasPrefix(st.Directive.Arg(1), "!") && !matches() {
			return false
		}
		testsPath := slices.ContainsFunc(r.Site.VariablesIn(strings.Join(st.Directive.Args, " ")), isPresentPath)
		return slices.ContainsFunc(st.Body.Script.Steps, func(inner *site.Step) bool { return diverts(r, inner, paths, hasPassed && !testsPath) })
	}
	return false
}

// isPresentPath reports whether a variable has the path. $request_uri does not count, since a route tests it as it was sent.
func isPresentPath(name string) bool {
	return name != "request_uri" && site.NamesPath.MatchString("$"+name)
}

// TakesClientsPath reports whether the new path only adds an ending to the client's, and nginx would already have chosen the location
// for the client's path. Then the ending cannot lead there.
// Needed by: location ~ /docs/ { expires 1h; }
func TakesClientsPath(r Request, b Bypass) bool {
	ending, keepsPath := strings.CutPrefix(b.From.URI, tmpl.Path)
	l := b.Location
	if !keepsPath || !tmpl.IsFixed(ending) || l.Regex == nil || !isTriedBefore(l, b.From.First) {
		return false
	}
	if r.IndexName != "" && ending == "/"+r.IndexName { // the client's path has that slash
		ending = r.IndexName
		if except := l.Regex.Except; except != nil && !r.Patterns.Covers(r.Patterns.Compiled(WithoutEnd(except)), except, DirectoryPath) {
			return false // a lookahead may exempt only the directory
		}
	}
	return MatchesWithoutEnding(r.Patterns, l.Regex, b.Paths, ending)
}

// MatchesWithoutEnding reports whether each of some paths that matches p also does so without its ending.
func MatchesWithoutEnding(patterns *pattern.Comparer, p, paths *pattern.Pattern, ending string) bool {
	matchesBefore := patterns.Compiled("(?:" + WithoutEnd(p) + ").*" + pattern.Quote(ending) + "$")
	return matchesBefore != nil && patterns.Covers(matchesBefore, p, paths)
}

// WithoutEnd returns an expression for those matches of a pattern that do not depend on where the path ends.
func WithoutEnd(p *pattern.Pattern) string {
	const never = `[^\s\S]`
	source := beforeWord.ReplaceAllString(openEnd.ReplaceAllString(p.Source, "$1"), "${1}"+never)
	return strings.NewReplacer("$", never, `\z`, never, `\B`, never).Replace(source)
}

// beforeWord finds a \b that does not follow a letter or a digit. It may match only because a word is appended to the path.
var beforeWord = regexp.MustCompile(`(^|\W|\\\w)\\b`)

// openEnd finds the end of a pattern after which a path may go on.
var openEnd = regexp.MustCompile(`(\.[*+]\)?)\$$`)

// isTriedBefore reports whether nginx has tried a location's expression for the paths that get another location, which may be nil.
func isTriedBefore(l *site.Scope, chosen *site.Scope) bool {
	switch {
	case chosen == nil, chosen.Exact: // the server has rewritten the path before, or an exact match has ended the search
		return false
	case chosen.Regex != nil: // the search ends at the first expression that matches, and goes on within that location
		return l.Parent == chosen || l.Parent == chosen.Parent && l.Directive.Index < chosen.Directive.Index
	}
	_, tried := l.Server.Descend(chosen.Path, false)
	return slices.Contains(tried, l)
}

// ClientPathsFor returns a pattern for at least those requests whose present path matches a target, or nil for all.
func ClientPathsFor(r Request, target *pattern.Pattern) *pattern.Pattern {
	switch zone := r.ZonePaths(); {
	case r.URI != tmpl.Path:
		return r.OriginsOf("", target)
	case !r.Patterns.Overlap(zone, r.Pattern, target):
		return pattern.Nothing
	case r.Patterns.Covers(target, zone, r.Pattern):
		return nil
	default:
		return cmp.Or(r.Patterns.Both(zone, r.Pattern, target), target)
	}
}

// HasException reports whether an earlier expression opens some of the paths in a request's zone that a location would reject.
// Needed by: error_page 403 https://a.test/; rewrite ^/v\d/(.*)$ /b/$1 last; location ~ a\.sql$ { } location ~ \.sql$ { deny all; }
func HasException(r Request, l *site.Scope) bool {
	earlier := l.Parent.Regexes[:max(slices.Index(l.Parent.Regexes, l), 0)]
	return slices.ContainsFunc(earlier, func(o *site.Scope) bool {
		return !o.RefusesAll() && r.Patterns.Overlap(r.ZonePaths(), o.Regex) && r.Patterns.Covers(l.Regex, o.Regex)
	})
}

var lastCapture = regexp.MustCompile(`^([^$]*/)\$\{(\d)\}$`)

// EndingDecides reports whether a request's new path ends like the client's, and a location's expression tests only that ending.
// Needed by: error_page 403 https://a.test/; rewrite ^/v\d/(.*)$ /b/$1 last; location ~ \.sql$ { deny all; }
func EndingDecides(r Request, l *site.Scope) bool {
	found := lastCapture.FindStringSubmatch(r.URI)
	if found == nil || r.Pattern == nil {
		return false
	}
	last := r.Pattern.NumSubexp()
	keepsEnding := found[2] == strconv.Itoa(last) && r.Pattern.FollowsSlash(last) && strings.HasSuffix(r.Pattern.Source, "(.*)$")
	return keepsEnding && TestsOnlyRest(r.Patterns, l.Regex, found[1])
}

// readsBeginning finds what lets an expression see the text before its match.
var readsBeginning = regexp.MustCompile(`(^|[^\[])\^|\\[AbB]`)

// TestsOnlyRest reports whether each path in a directory that matches a pattern has a match after the directory's name.
func TestsOnlyRest(patterns *pattern.Comparer, p *pattern.Pattern, dir string) bool {
	inRest := patterns.Compiled("^" + pattern.Quote(strings.TrimSuffix(dir, "/")) + ".*(?:" + p.Source + ")")
	return !readsBeginning.MatchString(p.Source) && inRest != nil && patterns.Covers(inRest, patterns.Prefix(dir), p)
}

// GuardsOtherwise reports whether a location keeps a request out by something that is no rule in a route. What the request meets on
// its own way does not count.
// Needed by: rewrite ^/v\d/(.*) /$1 last; location /admin/ { try_files /none =403; }
func GuardsOtherwise(r Request, l *site.Scope) bool {
	met, lines := []*site.Scope{r.Scope.Location()}, l.Fallbacks()
	if r.Scope != r.Server.Scope { // otherwise it may still get any location
		own := r.Scope.Fallbacks()
		met = append(met, r.Server.LocationsAfter(r.Scope.LineForMissingFile())...)
		lines = slices.DeleteFunc(lines, func(d *site.Directive) bool { return slices.Contains(own, d) })
	}
	return r.Site.TurnsClientsAway(l) || l.LeadsToRules(lines, met...)
}
