package nginx

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// request stands for all requests that have taken the same way so far. It is copied where ways part.
type request struct {
	conv     *conversion
	site     *Site
	patterns *pattern.Comparer
	found    *findings // for its server

	server    *server
	listener  *listener
	anyScheme bool   // the server has both
	host      string // "" for many
	zone      string
	exact     bool
	pattern   *pattern.Pattern // that the client's path matches; captures are its own
	when      draft.When

	passed    draft.Guards // the login and the address rules that they have passed
	taken     *taken       // conditions that none of these requests meets
	missed    []string     // patterns that the clients' own paths do not match
	mediaType string       // of its file, if its location decides that
	maxBody   bodyLimit    // the lowest of the locations on its way

	uri, query string                  // the present ones, as templates
	variables  map[string]string       // also the captures
	settings   map[string]*flagSetting // of flags; they come before the value in variables
	unread     []string                // variables of maps that only this location's headers use, so nginx has not read them before a fallback
	scope      *scope
	noDirAt    string // a path at which the tests so far have let no directory pass
	indexName  string // the name of the index that a directory's path has got
	locatedAs  string // the path for which the location was chosen
	referers   *scope // in which $invalid_referer was first used; nginx keeps that value
	first      *scope // the location of the client's path
	notes      []draft.Note

	cause        *directive   // has last changed the path
	condition    *directive   // the last if that has held
	testedBy     []*directive // the ifs that have found its file missing
	hops, maps   int
	mapRoutes    int            // into how many routes splitValues has divided the requests so far, or 0
	internal     bool           // nginx has redirected it
	rewritten    bool           // since the location was chosen, so another is due
	broken       bool           // by "rewrite … break", so proxy_pass keeps the path
	isDecoded    bool           // nginx passes on its decoded path: it has got a new one, or proxy_pass has a path
	isFromTarget bool           // a rewrite has made its path of $request_uri, so for nginx that has the escapes and the query
	relocated    bool           // the location is that of a new path
	isIndex      bool           // the new path is that of a directory's index
	inErrorPage  bool           // the new path is that of an error_page
	isTrial      bool           // its answers are only looked at
	isAnswered   bool           // no condition follows
	onlyFiles    bool           // a condition has found that its file exists
	bypassed     []bypass       // locations that the new path may match
	origins      *deniedOrigins // is shared by all requests that got this path together
}

// newRequest returns one that stands for all requests to a server, before any step.
func (c *conversion) newRequest(s *server, l *listener) request {
	return request{conv: c, site: c.site, patterns: c.patterns, found: c.findingsOf(s), server: s, listener: l, scope: s.scope, uri: vPath, query: vQuery}
}

// way continues a request, and returns its answers. The first that matches counts.
type way func(request) []answer

// answer is a rule whose options are still templates.
type answer struct {
	draft.Rule
	patterns *pattern.Comparer
	found    *findings // for its server

	zone             string
	exact            bool
	from             *scope
	first            *scope // the location of the client's path
	reader           *scope // the location that reads the body for a service
	uri              string // the request's last path, as a template
	root             string // the root or alias of its last location, with the values of its variables
	rootKeepsSlash   bool   // for nginx, that root ends in a slash
	runsOtherScript  bool   // SCRIPT_FILENAME is fixed, and the request's path does not name that script
	isRewritten      bool   // a rewrite has given the request its path
	repeatsTarget    bool   // its redirect has the path as it was sent, and not the cleaned one
	needsNewName     bool   // a rule holds for it only because the proxy checks the new path too
	isOnlyForNewPath bool   // it is a denial that a client's own request for that path does not get
	endsCycle        bool   // it has 500 because of too many new locations
	isInvalid        bool   // it has 404 because nginx makes no valid request, and not because of a guard

	fallbackWidensScripts bool // its fallback has added scripts in every directory

	files           []candidate
	index           []string          // the names of a directory's index, if one of the files is a directory
	barriers        []string          // those of them that are never sent or run
	otherLocations  []*scope          // for an index: the locations that take it in only some directories, and respond differently
	indexConditions []draft.When      // under which its index has other answers
	headers         map[string]string // of its files, or of the response that it makes itself
	serviceHeaders  map[string]string // of its service's responses
	refusal         *answer           // what nginx answers for a missing file, if that is a guard and the route has 404
	endsAtService   bool              // a request for a missing file goes there
	dir             string            // the preferred root
	base            string            // the directory of scripts, as the FastCGI server sees it
}

// candidate is a file by its whole path, or a script below the answer's base.
type candidate struct {
	path, query string
	isScript    bool
}

func (r request) with(notes ...draft.Note) request {
	r.notes = slices.Concat(r.notes, notes)
	return r
}

// without returns the requests whose own path does not match a pattern.
func (r request) without(p *pattern.Pattern) request {
	r.missed = append(slices.Clip(r.missed), p.Source)
	return r
}

// isOwnIndex reports whether the present path is that of the index of the directory that the client has named.
func (r request) isOwnIndex() bool { return r.indexName != "" && r.uri == vPath+"/"+r.indexName }

func (r request) set(name, value string) request {
	variables := map[string]string{}
	maps.Copy(variables, r.variables)
	variables[name], r.variables = value, variables
	if r.settings[name] != nil {
		r.settings = maps.Clone(r.settings)
		delete(r.settings, name)
	}
	return r
}

func (r request) answer() answer {
	l := r.scope.location()
	a := answer{patterns: r.patterns, found: r.found, zone: r.zone, exact: r.exact, from: r.scope, first: cmp.Or(r.first, l), uri: r.uri, Rule: draft.Rule{At: place(l.d), Hint: cmp.Or(r.first, l).hint(), Pattern: r.pattern, When: r.when, Notes: slices.Clone(r.notes)}}
	a.isRewritten, a.MaxBody = r.cause != nil && r.cause.Name == "rewrite", string(r.maxBody)
	if a.Cites = []draft.Place{place(cmp.Or(r.first, l).d)}; r.condition != nil && l == r.server.scope {
		a.Cites = []draft.Place{place(r.condition)}
	} else if r.condition != nil {
		a.Cites = append(a.Cites, place(r.condition))
	}
	if r.zone != "/" && (a.Hint == "" || a.Hint == "/" || r.exact && l.re != nil) && (l != r.server.scope || r.condition == nil) {
		a.Hint = r.zone
	}
	for s := r.scope; s != r.server.scope; s = s.parent {
		a.Notes = append(a.Notes, s.notes...)
	}
	return a
}

func (r request) respond(status int) answer {
	a := r.answer()
	a.Status = status
	return a
}

// deny rejects requests because a guard cannot be kept.
func (r request) deny(d *directive, reason string) answer {
	return r.with(denialNote(d, reason)).respond(403)
}

// zonePaths returns the pattern for the paths that begin with the zone.
func (a answer) zonePaths() *pattern.Pattern { return a.patterns.Prefix(a.zone) }

// denied returns a refusal for the requests of an answer that cannot be kept.
func (a answer) denied(d *directive, reason string) answer {
	a.Body, a.files, a.headers, a.serviceHeaders = draft.Body{Status: 403}, nil, nil, nil
	a.Notes = append(slices.Clip(a.Notes), denialNote(d, reason))
	return a
}

// notKept is the status of an answer that cannot be translated. Its route gets 501, which a file may also return itself.
const notKept = 1501

// unable rejects requests whose answer cannot be kept.
func (r request) unable(d *directive, reason string) answer {
	return r.with(note(d, "requests get 501: "+reason)).respond(notKept)
}

// zonePaths returns the pattern for the paths that begin with the zone.
func (r request) zonePaths() *pattern.Pattern { return r.patterns.Prefix(r.zone) }

// knownPath returns the present path, if it is the same for all these requests.
func (r request) knownPath() (string, bool) {
	path := r.uri
	if r.exact {
		path = strings.ReplaceAll(path, vPath, r.zone)
	}
	return path, isFixed(path)
}

// lead returns the text that a template begins with for all these requests.
func (r request) lead(template string) string {
	fixed, rest, _ := strings.Cut(template, "${")
	if !strings.HasPrefix("${"+rest, vPath) {
		return fixed
	}
	if r.pattern != nil && len(r.pattern.Lead) > len(r.zone) {
		return fixed + r.pattern.Lead
	}
	return fixed + r.zone
}

// cutLead divides the present path into a text and a template for the rest. The text is empty if the path begins with the client's.
func (r request) cutLead() (lead, tail string) {
	if strings.HasPrefix(r.uri, vPath) {
		return "", r.uri
	}
	uri := strings.Replace(r.uri, vPath, r.zone+vRest, 1)
	lead, _, _ = strings.Cut(uri, "${")
	return lead, uri[len(lead):]
}

// pathLead returns what the present path begins with, even within a capture. A path without a first slash counts as one below "/".
func (r request) pathLead() string {
	lead := r.lead(r.uri)
	if paths := r.paths(); paths != nil {
		lead = max(lead, paths.Lead)
	}
	return cmp.Or(lead, "/")
}

// paths returns a pattern for what the present path may be.
func (r request) paths() *pattern.Pattern { return r.textsOf(r.uri) }

// textsOf returns a pattern for what a template may stand for.
func (r request) textsOf(template string) *pattern.Pattern {
	source := "^"
	for template != "" {
		fixed, rest, _ := strings.Cut(template, "${")
		name, after, found := strings.Cut(rest, "}")
		source, template = source+pattern.Quote(fixed), after
		if n, err := strconv.Atoi(name); err == nil {
			source += r.pattern.Group(n)
		} else if name == "path" {
			source += pattern.Quote(r.lead(vPath)) + ".*"
		} else if found {
			source += ".*"
		}
	}
	return r.patterns.Compiled(source + "$")
}

var capture = regexp.MustCompile(`\$\{\d+\}`)

// narrowed returns the requests that match another pattern. What refers to the captures of the last one loses its value.
func (r request) narrowed(p *pattern.Pattern) request {
	forget := func(template string) string { return capture.ReplaceAllLiteralString(template, unknown("1")) }
	variables := map[string]string{}
	for name, value := range r.variables {
		variables[name] = forget(value)
	}
	r.pattern, r.uri, r.query, r.variables = p, forget(r.uri), forget(r.query), variables
	return r
}

// withoutCaptures empties the numbered ones, as nginx does whenever an expression matches, or an if or a rewrite tries one.
func (r request) withoutCaptures() request {
	if _, ok := r.variables["1"]; ok {
		r.variables = maps.Clone(r.variables)
		for n := 1; n <= 9; n++ {
			delete(r.variables, strconv.Itoa(n))
		}
	}
	return r
}

// withLostCaptures is for an expression that some of the requests have matched.
func (r request) withLostCaptures() request {
	r = r.set("1", "")
	for n := 1; n <= 9; n++ {
		r.variables[strconv.Itoa(n)] = unknown(replacedCapture)
	}
	return r
}

// captured sets the variables of a pattern's captures.
func (r request) captured(p *pattern.Pattern, value func(n int) string) request {
	if p.NumSubexp() == 0 {
		return r
	}
	doubtful := p.DoubtfulCaptures()
	r = r.withoutCaptures().set("1", "")
	for n, name := range p.SubexpNames()[1:] {
		text := value(n + 1)
		if slices.Contains(doubtful, n+1) {
			text = unknown(repeatedCapture)
		}
		r.variables[strconv.Itoa(n+1)], r.variables[strings.ToLower(name)] = text, text
	}
	return r
}

// after returns what follows a prefix in the present path. The request may need another pattern for that.
func (r request) after(prefix string) (request, string) {
	uri := r.uri
	switch rest, ok := strings.CutPrefix(uri, vPath); {
	case ok && r.exact:
		uri = r.zone + rest
	case ok && strings.HasPrefix(r.zone, prefix):
		uri = r.zone + vRest + rest
	case ok:
		if p := r.patterns.Capturing(prefix, r.pattern); p != nil {
			if p.Source != r.pattern.Text() {
				r = r.narrowed(p)
			}
			return r, "${1}" + rest
		}
	}
	if rest, ok := strings.CutPrefix(uri, prefix); ok {
		return r, rest
	}
	return r, unknown("uri")
}
