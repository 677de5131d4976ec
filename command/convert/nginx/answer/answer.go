package answer

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Answer is a rule whose options are still templates.
type Answer struct {
	draft.Rule
	Patterns *pattern.Comparer
	Found    *request.Findings // for its server

	Zone             string
	Exact            bool
	From             *site.Scope
	First            *site.Scope // the location of the client's path
	Reader           *site.Scope // the location that reads the body for a service
	URI              string      // the request's last path, as a template
	LocationRoot     string      // the root or alias of its last location, with the values of its variables
	RootKeepsSlash   bool        // for nginx, that root ends in a slash
	RunsOtherScript  bool        // SCRIPT_FILENAME is fixed, and the request's path does not name that script
	IsRewritten      bool        // a rewrite has given the request its path
	repeatsTarget    bool        // its redirect has the path as it was sent, and not the cleaned one
	NeedsNewName     bool        // a rule holds for it only because the proxy checks the new path too
	IsOnlyForNewPath bool        // it is a denial that a client's own request for that path does not get
	RejectedIndexes  []string    // the paths of indexes that count as missing because nginx rejects them
	EndsCycle        bool        // it has 500 because of too many new locations
	isInvalid        bool        // it has 404 because nginx makes no valid request, and not because of a guard

	fallbackWidensScripts bool // its fallback has added scripts in every directory

	Files           []Candidate
	IndexNames      []string          // the names of a directory's index, if one of the files is a directory
	Barriers        []string          // those of them that are never sent or run
	OtherLocations  []*site.Scope     // for an index: the locations that take it in only some directories, and respond differently
	IndexConditions []draft.When      // under which its index has other answers
	OwnHeaders      map[string]string // of its files, or of the response that it makes itself
	ServiceHeaders  map[string]string // of its service's responses
	refusal         *Answer           // what nginx answers for a missing file, if that is a guard and the route has 404
	endsAtService   bool              // a request for a missing file goes there
	Dir             string            // the preferred root
	Base            string            // the directory of scripts, as the FastCGI server sees it
}

// Way continues a request, and returns its answers. The first that matches counts.
type Way func(request.Request) []Answer

func newAnswer(r request.Request) Answer {
	l := r.Scope.Location()
	a := Answer{Patterns: r.Patterns, Found: r.Found, Zone: r.Zone, Exact: r.Exact, From: r.Scope, First: cmp.Or(r.First, l), URI: r.URI}
	a.Rule = draft.Rule{At: site.Place(l.Directive), Hint: a.First.Hint(), Pattern: r.Pattern, When: r.When, Notes: slices.Clone(r.Notes)}
	a.IsRewritten, a.MaxBody = r.Cause != nil && r.Cause.Name == "rewrite", string(r.MaxBody)
	if a.Cites = []draft.Place{site.Place(a.First.Directive)}; r.Condition != nil && l == r.Server.Scope {
		a.Cites = []draft.Place{site.Place(r.Condition)}
	} else if r.Condition != nil {
		a.Cites = append(a.Cites, site.Place(r.Condition))
	}
	lacksOwnName := a.Hint == "" || a.Hint == "/" || r.Exact && l.Regex != nil
	if r.Zone != "/" && lacksOwnName && (l != r.Server.Scope || r.Condition == nil) {
		a.Hint = r.Zone
	}
	for s := r.Scope; s != r.Server.Scope; s = s.Parent {
		a.Notes = append(a.Notes, s.Notes...)
	}
	return a
}

// Begin returns the answer of a request that reaches files or a service.
func Begin(r request.Request, guards draft.Guards) Answer {
	a := newAnswer(r)
	a.Guards, a.LocationRoot, a.RootKeepsSlash = guards, r.Root(), r.RootKeepsSlash()
	addRate(r, &a)
	if r.Scope.HandlerInForce() == nil || site.PassesToFastCGI(r.Scope.Location()) {
		a.Notes = append(a.Notes, checkHeadersByQuery(r)...)
	}
	return a
}

// findNoFile returns an answer without candidates, whose requests get 404. A route with respond would count as an access
// rule, and also reject other requests that lead to its paths.
func findNoFile(r request.Request, guards draft.Guards) Answer {
	a := Begin(r, guards)
	a.Dir, a.Hint = tmpl.FixedDir(r.Root()+"/"), a.Hint+"-missing"
	return a
}

func Respond(r request.Request, status int) Answer {
	a := newAnswer(r)
	a.Status = status
	return a
}

// Deny rejects requests because a guard cannot be kept.
func Deny(r request.Request, d *site.Directive, reason string) Answer {
	return Respond(r.With(site.DenialNote(d, reason)), 403)
}

// Denied returns a refusal for the requests of an answer that cannot be kept.
func (a Answer) Denied(d *site.Directive, reason string) Answer {
	a.Body, a.Files, a.OwnHeaders, a.ServiceHeaders = draft.Body{Status: 403}, nil, nil, nil
	a.Notes = append(slices.Clip(a.Notes), site.DenialNote(d, reason))
	return a
}

// NotKept is the status of an answer that cannot be translated. Its route gets 501, which a file may also return itself.
const NotKept = 1501

// Unable rejects requests whose answer cannot be kept.
func Unable(r request.Request, d *site.Directive, reason string) Answer {
	return Respond(r.With(site.Note(d, "requests get 501: "+reason)), NotKept)
}

// EndCycle answers a request that nginx has given too many new locations.
func EndCycle(r request.Request) []Answer {
	a := Respond(r, 500)
	a.EndsCycle = true
	return []Answer{a}
}

// DenyUnjoined rejects the requests that may get a choice, where p is the first of its patterns that they cannot be tested for.
// Needed by: location ~ a.*b { location ~ c.*d { deny all; } }
func DenyUnjoined(r request.Request, first request.Choice, p *pattern.Pattern) Answer {
	l, own := first.Location, first.Patterns[len(first.Patterns)-1]
	r.Scope, r.Pattern = l, r.Patterns.Both(r.ZonePaths(), p, own)
	if r.Pattern == nil && p.Anchored {
		r.Pattern = pattern.Below(p.Lead, own)
	}
	if r.Pattern != nil {
		return Deny(r, l.Directive, "the location's pattern cannot be joined with that of the one around it: write one for both by hand")
	}
	r.Pattern = p
	return Deny(r, l.Parent.Directive, fmt.Sprintf("the pattern of line %d cannot be joined with this one: write one for both by hand", l.Directive.Line))
}

func (a Answer) ZonePaths() *pattern.Pattern { return a.Patterns.Prefix(a.Zone) }

// IsError reports whether clients get an error, and not for lack of a translation.
func (a Answer) IsError() bool { return a.Status >= 400 && a.Status != NotKept }

// AreAlike reports whether two statuses count as the same, as 403 and 404 do.
func AreAlike(a, b int) bool { return a == b || (a == 403 || a == 404) && (b == 403 || b == 404) }

func (a Answer) HasCondition() bool { return draft.Key(a.When) != draft.Key(draft.When{}) }

// IsLike reports whether two answers become the same route.
func (a Answer) IsLike(other Answer) bool {
	return draft.Key(a.Body, a.OwnHeaders) == draft.Key(other.Body, other.OwnHeaders) && slices.Equal(a.Files, other.Files)
}

// DiffersFrom reports whether a client can tell a refusal from another answer.
func (a Answer) DiffersFrom(other Answer) bool {
	return !AreAlike(a.Status, other.Status) || len(LostHeaders(a, other)) > 0
}

var (
	TargetCapture     = regexp.MustCompile(`\$\{target\d\}`)   // finds a capture of $request_uri
	RestInName        = regexp.MustCompile(`[^/=?]\$\{rest\}`) // finds a rest that does not begin a segment
	beginsWithCapture = regexp.MustCompile(`^\$\{(target)?\d+\}`)
	Lifetime          = regexp.MustCompile(`max-age=[1-9]`) // finds one in Cache-Control
)

// WithRestAsCapture writes the rest of the path as the first capture of p.
func (a Answer) WithRestAsCapture(p *pattern.Pattern) Answer {
	replace := strings.NewReplacer(tmpl.Rest, "${1}").Replace
	a.Pattern, a.Location, a.Rewrite, a.Files = p, replace(a.Location), replace(a.Rewrite), slices.Clone(a.Files)
	for i, f := range a.Files {
		a.Files[i].Path, a.Files[i].Query = replace(f.Path), replace(f.Query)
	}
	return a
}

var placeholder = regexp.MustCompile(`\$\{(path|rest|\d+|target\d)\}|\$\{[^}]*\}|[{} ]`)

// Placeholders writes the marks that all templates of routes have, and escapes what would be taken for one.
func Placeholders(template string) string {
	return placeholder.ReplaceAllStringFunc(template, func(found string) string {
		switch {
		case len(found) == 1:
			return fmt.Sprintf("%%%X", found[0])
		case placeholder.FindStringSubmatch(found)[1] != "":
			return found[1:]
		}
		return found
	})
}

// RenderLocation returns the location of a redirect as a route writes it.
func (a *Answer) RenderLocation() string {
	path, query := tmpl.CutQuery(a.Location)
	own, keeps := tmpl.OwnQuery(query)
	if path = strings.Replace(path, a.Zone+tmpl.Rest, tmpl.Path, 1); beginsWithCapture.MatchString(path) {
		path = "/" + path
	}
	stem, endsInPath := strings.CutSuffix(path, tmpl.Path)
	followed := strings.Contains(path+own, tmpl.Path) || strings.Contains(path+own, tmpl.Rest) || tmpl.Capture.MatchString(path+own)
	switch {
	case a.repeatsTarget && endsInPath && keeps && stem != "":
		path, query = strings.TrimSuffix(stem, "/")+tmpl.Target, own
	case keeps && !followed:
		query = tmpl.JoinQueries(own, tmpl.Query)
	case !keeps && followed:
		query = own + "?"
	default:
		query = own
	}
	if query != "" && query != "?" {
		path += "?"
	}
	return strings.NewReplacer(tmpl.Host, "{host}", tmpl.Target, "{target}", tmpl.Query, "{query}").Replace(Placeholders(path + query))
}
