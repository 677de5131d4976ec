package request

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Request stands for all requests that have taken the same way so far. It is copied where ways part.
type Request struct {
	Conv     *Conversion
	Site     *site.Site
	Patterns *pattern.Comparer
	Found    *Findings // for its server

	Server    *site.Server
	Listener  *site.Listener
	AnyScheme bool   // the server has both
	Host      string // "" for many
	Zone      string
	Exact     bool
	Pattern   *pattern.Pattern // that the client's path matches; captures are its own
	When      draft.When

	Passed    draft.Guards   // the login and the address rules that they have passed
	Taken     *Taken         // conditions that none of these requests meets
	Missed    []string       // patterns that the clients' own paths do not match
	MediaType string         // of its file, if its location decides that
	MaxBody   site.BodyLimit // the lowest of the locations on its way

	URI, Query string                  // the current ones, as templates
	Variables  map[string]string       // also the captures
	Settings   map[string]*FlagSetting // of flags; they come before the value in Variables
	Unread     []string                // variables of maps that only this location's headers use, so nginx has not read them before a fallback
	Scope      *site.Scope
	NoDirAt    string      // a path at which the tests so far have let no directory pass
	IndexName  string      // the name of the index that a directory's path has got
	LocatedAs  string      // the path for which the location was chosen
	Referers   *site.Scope // in which $invalid_referer was first used; nginx keeps that value
	First      *site.Scope // the location of the client's path
	Notes      []draft.Note

	Cause        *site.Directive   // has last changed the path
	Condition    *site.Directive   // the last if that has held
	TestedBy     []*site.Directive // the ifs that have found its file missing
	Hops, Maps   int
	MapRoutes    int            // into how many routes maps have divided the requests so far, or 0
	Internal     bool           // nginx has redirected it
	Rewritten    bool           // since the location was chosen, so another is due
	Broken       bool           // by "rewrite … break", so proxy_pass keeps the path
	IsDecoded    bool           // nginx passes on its decoded path: it has got a new one, or proxy_pass has a path
	IsFromTarget bool           // a rewrite has made its path of $request_uri, so for nginx that has the escapes and the query
	Relocated    bool           // the location is that of a new path
	IsIndex      bool           // the new path is that of a directory's index
	InErrorPage  bool           // the new path is that of an error_page
	IsTrial      bool           // its answers are only looked at
	isAnswered   bool           // no condition follows
	OnlyFiles    bool           // a condition has found that its file exists
	Bypassed     []Bypass       // locations that the new path may match
	Origins      *DeniedOrigins // is shared by all requests that got this path together
}

// NewRequest returns the request that stands for all requests to a server, before any step.
func (c *Conversion) NewRequest(s *site.Server, l *site.Listener) Request {
	return Request{Conv: c, Site: c.Site, Patterns: c.Patterns, Found: c.FindingsOf(s), Server: s, Listener: l, Scope: s.Scope, URI: tmpl.Path, Query: tmpl.Query}
}

func (r Request) With(notes ...draft.Note) Request {
	r.Notes = slices.Concat(r.Notes, notes)
	return r
}

// Without returns the requests whose own path does not match a pattern.
func (r Request) Without(p *pattern.Pattern) Request {
	r.Missed = append(slices.Clip(r.Missed), p.Source)
	return r
}

// Answered returns the request for the values in its answer.
func (r Request) Answered() Request {
	r.isAnswered = true
	return r
}

// IsOwnIndex reports whether the present path is that of the index of the directory that the client has named.
func (r Request) IsOwnIndex() bool { return r.IndexName != "" && r.URI == tmpl.Path+"/"+r.IndexName }

func (r Request) ZonePaths() *pattern.Pattern { return r.Patterns.Prefix(r.Zone) }

// KnownPath returns the present path, if it is the same for all these requests.
func (r Request) KnownPath() (string, bool) {
	path := r.URI
	if r.Exact {
		path = strings.ReplaceAll(path, tmpl.Path, r.Zone)
	}
	return path, tmpl.IsFixed(path)
}

// Lead returns the text that a template begins with for all these requests.
func (r Request) Lead(template string) string {
	fixed, rest, _ := strings.Cut(template, "${")
	if !strings.HasPrefix("${"+rest, tmpl.Path) {
		return fixed
	}
	if r.Pattern != nil && len(r.Pattern.Lead) > len(r.Zone) {
		return fixed + r.Pattern.Lead
	}
	return fixed + r.Zone
}

// CutLead divides the present path into a text and a template for the rest. The text is empty if the path begins with the client's.
func (r Request) CutLead() (lead, tail string) {
	if strings.HasPrefix(r.URI, tmpl.Path) {
		return "", r.URI
	}
	uri := strings.Replace(r.URI, tmpl.Path, r.Zone+tmpl.Rest, 1)
	lead, _, _ = strings.Cut(uri, "${")
	return lead, uri[len(lead):]
}

// PathLead returns what the present path begins with, even within a capture. A path without a first slash counts as one below "/".
func (r Request) PathLead() string {
	lead := r.Lead(r.URI)
	if paths := r.Paths(); paths != nil {
		lead = max(lead, paths.Lead)
	}
	return cmp.Or(lead, "/")
}

// Paths returns a pattern for what the present path may be.
func (r Request) Paths() *pattern.Pattern { return r.TextsOf(r.URI) }

// PresentPaths returns the patterns that a request's present path matches.
func (r Request) PresentPaths() []*pattern.Pattern {
	switch r.URI {
	case tmpl.Path:
		return []*pattern.Pattern{r.ZonePaths(), r.Pattern}
	case r.LocatedAs:
		return []*pattern.Pattern{r.Paths(), r.Scope.Location().Regex}
	}
	return []*pattern.Pattern{r.Paths()}
}

// TextsOf returns a pattern for what a template may stand for.
func (r Request) TextsOf(template string) *pattern.Pattern {
	source := "^"
	for template != "" {
		fixed, rest, _ := strings.Cut(template, "${")
		name, after, found := strings.Cut(rest, "}")
		source, template = source+pattern.Quote(fixed), after
		if n, err := strconv.Atoi(name); err == nil {
			source += r.Pattern.Group(n)
		} else if name == "path" {
			source += pattern.Quote(r.Lead(tmpl.Path)) + ".*"
		} else if found {
			source += ".*"
		}
	}
	return r.Patterns.Compiled(source + "$")
}

// Narrowed returns the requests that match another pattern. What refers to the captures of the last one loses its value.
func (r Request) Narrowed(p *pattern.Pattern) Request {
	forget := func(template string) string { return tmpl.Capture.ReplaceAllLiteralString(template, tmpl.Unknown("1")) }
	variables := map[string]string{}
	for name, value := range r.Variables {
		variables[name] = forget(value)
	}
	r.Pattern, r.URI, r.Query, r.Variables = p, forget(r.URI), forget(r.Query), variables
	return r
}

// After returns what follows a prefix in the present path. The request may need another pattern for that.
func (r Request) After(prefix string) (Request, string) {
	uri := r.URI
	switch rest, ok := strings.CutPrefix(uri, tmpl.Path); {
	case ok && r.Exact:
		uri = r.Zone + rest
	case ok && strings.HasPrefix(r.Zone, prefix):
		uri = r.Zone + tmpl.Rest + rest
	case ok:
		if p := r.Patterns.Capturing(prefix, r.Pattern); p != nil {
			if p.Source != r.Pattern.Text() {
				r = r.Narrowed(p)
			}
			return r, "${1}" + rest
		}
	}
	if rest, ok := strings.CutPrefix(uri, prefix); ok {
		return r, rest
	}
	return r, tmpl.Unknown("uri")
}

// Whole writes a template that begins with the zone and its rest as the client's path.
func (r Request) Whole(template string) string {
	if rest, ok := strings.CutPrefix(template, r.Zone+tmpl.Rest); ok {
		return tmpl.Path + rest
	}
	return template
}

// StepsFor returns the steps that may concern a request.
func StepsFor(s *site.Script, r Request) []*site.Step {
	path, _ := r.KnownPath()
	if s.Literals[path] == nil {
		return s.General
	}
	return slices.SortedFunc(slices.Values(slices.Concat(s.General, s.Literals[path])), func(a, b *site.Step) int { return a.Directive.Index - b.Directive.Index })
}

// CheckHandlerOfIf reports a second if that takes away the upstream that an earlier one has set.
// Needed by: location / { if ($arg_a) { proxy_pass http://app; } if ($arg_b) { expires 1h; } }
func (r Request) CheckHandlerOfIf(second *site.Step) Request {
	if r.Scope.Handler == nil || second.Body.HandlerInForce() != nil || second.Body.MayReject() || second.RedirectsOrRewrites() {
		return r
	}
	return r.With(site.Note(second.Directive, "requests that also meet the condition before get files, where nginx fails with 500: repeat its "+r.Scope.Handler.Name+" in this block"))
}

// LimitedBy applies a location's limit. nginx checks it whenever it has chosen a location by the path, so not for a
// named location, and not before a server's own return.
func (r Request) LimitedBy(l *site.Scope) Request {
	if limit := l.MaxBody(); !strings.HasPrefix(l.Path, "@") && limit.IsBelow(r.MaxBody) {
		r.MaxBody = limit
	}
	return r
}

// ChunkedLimit returns the limit for a body without Content-Length. nginx compares that only with the limit of the location that reads it.
func (r Request) ChunkedLimit() site.BodyLimit {
	return cmp.Or(r.Scope.Location().MaxBody(), draft.HighestLimit)
}

// HasPageForMissing reports whether an error_page would answer in place of a missing file. A script is taken to exist.
func (r Request) HasPageForMissing() bool {
	return r.Scope.Replaces(404) && !r.InErrorPage && r.Scope.HandlerInForce() == nil
}

// HasFallback reports whether a request for a missing file may get something else than a plain 404.
func (r Request) HasFallback() bool {
	return r.OnlyFiles || r.Scope.Own["try_files"] != nil || r.Scope.ErrorPage(404) != nil
}

// GoesOnAfterNewPath reports whether a request has got a fixed path below the root, and gets another page if nothing is there.
func (r Request) GoesOnAfterNewPath() bool {
	return tmpl.IsFixed(r.URI) && r.URI != "/" && (r.Scope.FallsBack() || r.OnlyFiles || r.Scope.Replaces(404))
}
